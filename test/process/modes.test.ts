/** Who may enter the folders that Cellar creates for a store and for its copies. */
import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { writeHistory } from '../../src/cli/shell/history.ts';
import { open, openShared, realEnv, startServer } from '../../src/index.ts';
import { scratchFolder } from '../support/processes.ts';

const CLI = path.resolve(import.meta.dirname, '../../dist/cli/main.cjs');
const modeOf = (entry) => (fs.statSync(entry).mode & 0o777).toString(8);

function start(umask = 0o022) {
  const before = process.umask(umask);
  onTestFinished(() => void process.umask(before));
  const root = scratchFolder();
  const cellar = (line) =>
    promisify(execFile)(process.execPath, [CLI, ...line.split(' ')], { cwd: root });
  return { root, cellar, modes: (...names) => names.map((name) => modeOf(`${root}/${name}`)) };
}

async function fill(db) {
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.table('t').put('r', { 'f:q': 'v' });
  return db;
}

describe.skipIf(process.platform === 'win32')('modes', () => {
  test.each([
    [0o022, '750'],
    [0o002, '770'],
    [0o077, '700'],
  ])('under the umask %i, a new store has %s', async (umask, want) => {
    const { root, cellar, modes } = start(umask);
    await (await open(`${root}/a/opened`)).close();
    await (await openShared(`${root}/shared`)).close();
    await cellar('create t f --data made/.');
    const backup = { to: `${root}/backups`, restoreIfMissing: true };
    await (await fill(await open(`${root}/first`, { backup }))).close();
    await (await open(`${root}/second`, { backup })).close();
    const names = ['a/opened', 'shared', 'made', 'backups', 'first', 'second'];
    expect(modes(...names)).toEqual(names.map(() => want));
    expect(modes('a')).toEqual([(0o777 & ~umask).toString(8)]);
  });

  test.each([
    ['700', '700', '700'],
    ['750', '750', '750'],
    ['755', '755', '750'],
  ])('a store of %s has copies of %s, and forks of %s', async (mode, copy, store) => {
    const { root, cellar, modes } = start();
    fs.mkdirSync(`${root}/db`, { mode });
    const db = await fill(await openShared(`${root}/db`));
    await cellar('export t beside --data db');
    await cellar('backup create deep/backups --data db');
    await db.backups.export(['t'], `${root}/library`);
    await db.admin.snapshot('s', 't');
    await db.table('t').put('s', { 'f:q': 'v' });
    await cellar('backup create deep/backups --incremental --data db');
    await db.close();
    await cellar('export t alone --data db');
    await cellar('export t series --incremental-or-full --data db');
    await cellar('at deep/backups export t viewed');
    await cellar('snapshot export s snapshot --data db');
    await cellar('wal replay deep/backups --hfiles replayed');
    await cellar('fork db fork');
    await cellar('restore deep/backups restored');
    const copies = 'beside deep/backups library alone series viewed snapshot replayed'.split(' ');
    expect(modes(...copies)).toEqual(copies.map(() => copy));
    expect(modes('db', 'fork', 'restored')).toEqual([mode, store, store]);
  });

  test('in a folder that exists the umask decides', async () => {
    const { root, cellar, modes } = start();
    await (await fill(await open(`${root}/db`))).close();
    for (const name of ['out', 'series', 'backups']) fs.mkdirSync(`${root}/${name}`);
    await cellar('export t out --data db');
    await cellar('export t series --incremental-or-full --data db');
    await cellar('backup create backups --data db');
    for (const name of ['out', 'series', 'backups']) {
      const inner = fs.readdirSync(`${root}/${name}`, { withFileTypes: true });
      const folder = inner.find((one) => one.isDirectory()).name;
      expect(modes(name, `${name}/${folder}`)).toEqual(['755', '755']);
    }
  });

  test('an export over RPC is private', async () => {
    const { cellar, modes } = start();
    await using db = await fill(await open());
    await using server = await startServer({ connection: db, port: 0, http: { port: 0 } });
    await cellar(`export t out --server hbase+rpc://${server.addresses.rpc}`);
    expect(modes('out')).toEqual(['700']);
  });

  test.runIf(process.geteuid?.() === 0)("a copy admits no group but its source's", async () => {
    const { root, cellar, modes } = start(0o002);
    await (await fill(await open(`${root}/db`))).close();
    fs.mkdirSync(`${root}/team`);
    fs.chmodSync(`${root}/team`, 0o2775);
    for (const name of ['db', 'team']) fs.chownSync(`${root}/${name}`, 0, 61_000);
    await cellar('export t out --data db');
    await cellar('export t team/out --data db');
    expect(modes('out', 'team/out')).toEqual(['700', '770']);
  });

  test("the shell's history is private, also if it was not", async () => {
    const { root, modes } = start();
    fs.writeFileSync(`${root}/history`, 'old\n');
    await writeHistory(realEnv().fs, `${root}/history`, ["put 't', 'r', 'f:q', 'secret'"]);
    expect(modes('history')).toEqual(['600']);
  });
});
