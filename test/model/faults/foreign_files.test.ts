/** Cellar deletes only what it made, and refuses a place where it would collide. */
import { expect, test } from 'vitest';
import { restoreBackup } from '../../../src/tools/backup/index.ts';
import { simEnv } from '../../../src/io/index.ts';
import { createFilled, on, openOn, rowsOf, session } from '../../support/machine.ts';

const MINE = Buffer.from('mine');
const HEX = 'a'.repeat(32);

test.each([
  'tmp/a/thesis.doc',
  'txn/2025.csv',
  'archive/old.zip',
  'wal/x',
  'manifest/app.json',
  'data/a.csv',
  'tmp',
])('no store is created over %s', async (name) => {
  const env = simEnv({ seed: 1 });
  env.fs.plant(`/db/${name}`, MINE);
  await expect(on(env, () => openOn(env))).rejects.toThrow(`/db/${name.split('/')[0]}`);
  expect(env.fs.paths()).toEqual([`db/${name}`]);
});

test('recovery removes its own leftovers, sets whole store files aside and leaves the rest', async () => {
  const first = simEnv({ seed: 1 });
  first.fs.plant('/db/README', MINE);
  const file = await on(first, async () => {
    const db = await openOn(first);
    await createFilled(db);
    await db.admin.flush();
    return first.fs.paths().find((path) => path.startsWith('db/data/'))!;
  });
  const env = first.kill();
  const family = file.slice(0, file.lastIndexOf('/'));
  const foreign = ['db/tmp/x', 'db/tmp/bulk/x', 'db/txn/7/a.csv', 'db/wal/x', `${family}/notes`];
  const leftovers = [`db/tmp/bulk/${HEX}/f/x`, 'db/txn/7/run-1-2-3', `${family}/${HEX}.history`];
  for (const path of [...foreign, ...leftovers]) env.fs.plant(path, MINE);
  env.fs.plant(`${family}/${HEX}`, env.fs.peek(file));
  expect(await session(env, rowsOf)).toEqual(['r=t']);
  const paths = env.fs.paths();
  expect(paths).toEqual(expect.arrayContaining([...foreign, 'db/README']));
  expect(paths.filter((path) => leftovers.includes(path))).toEqual([]);
  expect(env.fs.peek(`db/lost+found/${family.slice(3)}/${HEX}`)).toEqual(env.fs.peek(file));
});

test.each([
  'tmp',
  'tmp/x',
  'wal/0000000099.wal',
  'data/x',
  'TXN/x',
  'archive/x',
  'x/../manifest/y',
])('nothing is exported, forked or backed up into %s of any store', async (place) => {
  const env = simEnv({ seed: 1 });
  await on(env, async () => (await openOn(env, {}, '/other')).close());
  await session(env, async (db) => {
    await createFilled(db);
    for (const to of [`/db/${place}`, `/other/${place}`]) {
      await expect(db.backups.export(['t'], to)).rejects.toThrow('is managed by');
      await expect(db.backups.fork(to)).rejects.toThrow(/is managed by|not empty/);
      await expect(db.backups.create(to)).rejects.toThrow(/is managed by|must be outside/);
    }
    await db.backups.export(['t'], '/db/exports');
  });
});

test('an unfinished export is replaced only if it holds nothing else', async () => {
  const env = simEnv({ seed: 1 });
  const left = ['out/_cellar.partial', 'out/default/old/part-m-00000', 'out/default/old/notes'];
  for (const path of left) env.fs.plant(path, MINE);
  await session(env, async (db) => {
    await createFilled(db);
    await expect(db.backups.export(['t'], '/out')).rejects.toThrow('/out/default/old/notes');
    expect(env.fs.paths()).toEqual(expect.arrayContaining(left));
    await env.fs.remove('/out/default/old/notes');
    await db.backups.export(['t'], '/out');
    expect(await env.fs.list('/out/default')).toEqual(['t']);
  });
});

test.each(['/new.restoring/x', '/new/.restoring/x'])('fork and restore keep %s', async (path) => {
  const env = simEnv({ seed: 1 });
  env.fs.plant(path, MINE);
  await session(env, async (db) => {
    await createFilled(db);
    await db.backups.create('/b');
    await expect(db.backups.fork('/new')).rejects.toThrow(/other files|not empty/);
    await expect(restoreBackup(env, '/b', '/new')).rejects.toThrow('other files');
  });
  expect(Buffer.from(env.fs.peek(path))).toEqual(MINE);
});
