/** A deploy copies a release, and switches the link `current` while the old program runs. */
import * as fs from 'node:fs';
import { expect, test } from 'vitest';
import { open, openReadOnly, openShared, realEnv, restoreBackup } from '../../src/index.ts';
import { listBackups, mergeBackups, verifyBackups, verifyExport } from '../../src/index.ts';
import { EAGER } from '../support/local_reads.ts';
import { scratchFolder } from '../support/processes.ts';

const CELL = { 'f:q': 'v' };
const TABLE = { name: 't', families: ['f'], SPLITS: ['m'] };

const treeOf = (dir: string) =>
  fs.readdirSync(dir, { recursive: true, encoding: 'utf8' }).map((name) => {
    const stat = fs.statSync(`${dir}/${name}`);
    return [name, stat.size, stat.mtimeMs];
  });

/** `deploy` switches from release 1 to its copy, and `expectCopyUntouched` compares that with then. */
function releases() {
  const root = fs.realpathSync(scratchFolder());
  const [old, copy, current] = [`${root}/1`, `${root}/2`, `${root}/current`];
  fs.mkdirSync(old);
  fs.symlinkSync('1', current);
  let copied: unknown = null;
  const deploy = () => {
    if (copied !== null) return;
    fs.cpSync(old, copy, { recursive: true, filter: (path) => !fs.statSync(path).isSocket() });
    fs.rmSync(current);
    fs.symlinkSync('2', current);
    copied = treeOf(copy);
  };
  const expectCopyUntouched = () => expect(treeOf(copy)).toEqual(copied);
  return { root, old, current, deploy, expectCopyUntouched };
}

async function countIn(dir: string) {
  await using db = await open(dir, { mustExist: true });
  return await db.table('t').count();
}

async function fill(db) {
  await db.admin.createTable(TABLE, { ifNotExists: true });
  for (const row of ['a', 'z']) await db.table('t').put(row, CELL);
  await db.admin.flush('t');
}

/** Returns a real `Env` that calls `deploy` before it opens a file whose path matches. */
function deployingAt(pattern: RegExp, deploy: () => void) {
  const env = realEnv({ workersMax: 0 });
  const openFile = env.fs.open.bind(env.fs);
  env.fs.open = (path, mode) => (pattern.test(path) && deploy(), openFile(path, mode));
  return env;
}

test.each(['db', 'not/yet/db', '.'])(
  'a store stays in the real folder of current/%s',
  async (name) => {
    const { old, current, deploy, expectCopyUntouched } = releases();
    const db = await open(`${current}/${name}`);
    await fill(db);
    deploy();
    await db.table('t').put('b', CELL);
    await db.admin.flush('t');
    await db.admin.compact('t', { major: true });
    await db.close();
    expectCopyUntouched();
    expect([await countIn(`${old}/${name}`), await countIn(`${current}/${name}`)]).toEqual([3, 2]);
  },
);

test('a caller reads from its real folder, and takes that over', async () => {
  const { old, current, deploy, expectCopyUntouched } = releases();
  const holder = await openShared(`${current}/db`);
  const caller = await openShared(`${current}/db`, EAGER);
  await fill(holder);
  await caller.table('t').get('a');
  deploy();
  await caller.table('t').put('a', { 'f:q': 'new' });
  for (let i = 0; i < 20; i++) expect((await caller.table('t').get('a'))!.text('f:q')).toBe('new');
  await holder.close();
  await caller.table('t').put('b', CELL);
  await caller.close();
  expectCopyUntouched();
  expect(await countIn(`${old}/db`)).toBe(3);
});

test('a read-only view goes on reading after the switch', async () => {
  const { current } = releases();
  await using db = await open(`${current}/db`);
  await fill(db);
  await db.close();
  await using view = await openReadOnly(`${current}/db`);
  fs.rmSync(current);
  expect(await view.table('t').count()).toBe(2);
});

test('automatic backups stay in their real folder', async () => {
  const { root, old, current, deploy, expectCopyUntouched } = releases();
  const db = await open(`${current}/db`, { backup: { to: `${current}/backups` } });
  await fill(db);
  await db.backups.sync();
  deploy();
  await db.table('t').put('b', CELL);
  await db.close();
  expect(db.status().backup).toMatchObject({ to: `${current}/backups`, lagMs: 0, warnings: [] });
  expectCopyUntouched();
  await restoreBackup(`${old}/backups`, `${root}/restored`);
  expect(await countIn(`${root}/restored`)).toBe(3);
});

test.each(['its own', "the holder's"])(
  'a caller that takes over goes on in the real folder of %s backups',
  async (whose) => {
    const { root, old, current, deploy, expectCopyUntouched } = releases();
    const options = { backup: { to: `${current}/backups` } };
    const holder = await openShared(`${current}/db`, options);
    const caller = await openShared(`${current}/db`, whose === 'its own' ? options : {});
    await fill(holder);
    await holder.backups.sync();
    deploy();
    await holder.close();
    await caller.table('t').put('b', CELL);
    await caller.close();
    expectCopyUntouched();
    await restoreBackup(`${old}/backups`, `${root}/restored`);
    expect(await countIn(`${root}/restored`)).toBe(3);
  },
);

test.each([
  ['a backup', (db, out) => db.backups.create(out), (out) => verifyBackups(out)],
  ['an export', (db, out) => db.backups.export(['t'], out), (out) => verifyExport(out)],
  ['a fork', (db, out) => db.backups.fork(out), (out) => countIn(out).then(() => ({ faults: [] }))],
])('%s ends in the folder where it began', async (_name, write, verify) => {
  const { root, old, current, deploy, expectCopyUntouched } = releases();
  await using db = await open(`${root}/db`, { env: deployingAt(/\/out[^/]*\/.+\//, deploy) });
  await fill(db);
  await write(db, `${current}/out`);
  expectCopyUntouched();
  expect(await verify(`${old}/out`)).toMatchObject({ faults: [] });
});

test('a merge replaces the backups that it has read', async () => {
  const { root, old, current, deploy, expectCopyUntouched } = releases();
  await using db = await open(`${root}/db`);
  const ids: string[] = [];
  for (const incremental of [false, true]) {
    await fill(db);
    ids.push((await db.backups.create(`${old}/out`, { incremental })).id);
  }
  await mergeBackups(deployingAt(/\.wal$/, deploy), `${current}/out`, ids);
  expectCopyUntouched();
  expect(await listBackups(`${old}/out`)).toMatchObject({ backups: [{ replaces: ids }] });
});

test('an import reads one folder to its end', async () => {
  const { root, old, current } = releases();
  await using source = await open();
  await fill(source);
  await source.backups.export(['t'], `${old}/out`);
  const unlink = () => fs.rmSync(current, { force: true });
  await using db = await open(`${root}/db`, { env: deployingAt(/\/out\/.+\//, unlink) });
  await db.backups.import(`${current}/out`, { create: true });
  expect([await db.table('t').count(), fs.existsSync(current)]).toEqual([2, false]);
});

test('a start that restores its store opens the folder that it has filled', async () => {
  const { root, old, current, deploy, expectCopyUntouched } = releases();
  const backup = { to: `${root}/backups`, restoreIfMissing: true };
  await using first = await open(`${root}/first`, { backup: { to: backup.to } });
  await fill(first);
  await first.close();
  const env = deployingAt(/\/(?:1|current)\/db\/.+\/data\//, deploy);
  await (await open(`${current}/db`, { backup, env })).close();
  expectCopyUntouched();
  expect(await countIn(`${old}/db`)).toBe(2);
});

test('a store is the same to its backups by its link and by its real path', async () => {
  const { root, old, current } = releases();
  for (const [i, dir] of [current, old, current].entries()) {
    const db = await open(`${dir}/db`, { backup: { to: `${root}/backups` } });
    await fill(db);
    await db.table('t').put(`r${i}`, CELL);
    const byHand = await db.backups.create(`${current}/by-hand`, { incremental: 'or-full' });
    await db.close();
    expect(byHand).toMatchObject({ kind: i === 0 ? 'full' : 'incremental', storeDir: `${old}/db` });
    expect(db.status().backup).toMatchObject({ lagMs: 0, warnings: [] });
  }
});

test.each(['', '/', '/new'])(
  'a caller resolves the link to its backups%s at its open',
  async (end) => {
    const { root, old, current, deploy, expectCopyUntouched } = releases();
    const options = { backup: { to: current + end } };
    const holder = await openShared(`${root}/db`, options);
    const caller = await openShared(`${root}/db`, options);
    await fill(holder);
    await holder.backups.sync();
    deploy();
    await holder.close();
    await caller.table('t').put('b', CELL);
    await caller.backups.sync();
    await caller.close();
    expectCopyUntouched();
    await restoreBackup(old + end, `${root}/restored`);
    expect(await countIn(`${root}/restored`)).toBe(3);
  },
);
