/** Several stores of one process, whose file server stops responding. */
import { mkdirSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { open, realEnv } from '../../../src/index.ts';
import { SILENT } from '../../../src/core/engine/index.ts';
import { PATIENT, scratchFolder } from '../../support/processes.ts';

const TENANTS = ['a', 'b', 'c', 'd'];

/** Returns new real environments, in which the calls below `dir` hang while the server is dead. */
function fileServer(dir: string) {
  const server = { isDead: false, hung: [] as (() => void)[] };
  const stalling = (fs) =>
    new Proxy(fs, {
      get(target, name) {
        if (typeof target[name] !== 'function') return target[name];
        const isCall = ['stat', 'list', 'readFile', 'open', 'realPath'].includes(String(name));
        return (path, ...rest) =>
          isCall && server.isDead && path.startsWith(dir)
            ? new Promise<void>((go) => server.hung.push(go)).then(() => fs[name](path, ...rest))
            : fs[name](path, ...rest);
      },
    });
  const newEnv = () => {
    const env = realEnv({ workersMax: 0 });
    return { ...env, fs: stalling(env.fs) };
  };
  const recover = () => {
    server.isDead = false;
    for (const go of server.hung.splice(0)) go();
  };
  return { server, newEnv, recover };
}

test('a dead server takes two calls, beside a rescue and the backups of another store', async () => {
  const root = scratchFolder();
  mkdirSync(`${root}/nas`);
  const { server, newEnv, recover } = fileServer(`${root}/nas`);
  const start = async (name: string, to = `${root}/nas/${name}`) => {
    const backup = { to, every: '1s', closeTimeout: 100 };
    const db = await open(`${root}/${name}`, { env: newEnv(), backup, logger: { ...SILENT } });
    onTestFinished(() => (recover(), db.close()));
    await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
    await db.table('t').put('r', { 'f:q': 'v' });
    return db;
  };
  const stores = await Promise.all(TENANTS.map((name) => start(name)));
  await Promise.all(stores.map((db) => db.backups.sync()));

  server.isDead = true;
  for (const db of stores) await db.table('t').put('late', { 'f:q': 'v' });
  const waiting = stores.slice(1).map((db) => db.backups.sync());
  const byHand = stores[1]!.backups.create(`${root}/nas/by-hand`);
  await vi.waitFor(() => expect(server.hung.length).toBeGreaterThanOrEqual(2), PATIENT);
  await stores[0]!.close();
  const reopened = await start('a');
  expect(await reopened.backups.create(`${root}/rescue`)).toMatchObject({ kind: 'full' });
  await (await start('healthy', `${root}/disk/healthy`)).backups.sync();
  expect(server.hung).toHaveLength(2);

  recover();
  await Promise.all([...waiting, byHand, reopened.backups.sync()]);
});
