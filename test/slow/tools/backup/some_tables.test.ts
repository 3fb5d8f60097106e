/** Chains of some tables, in a store whose commits write others too. */
import { expect, test } from 'vitest';
import { entriesOf } from '../../../../src/tools/backup/chain/format.ts';
import { listBackups, mergeBackups, restoreBackup } from '../../../../src/tools/backup/index.ts';
import { verifyBackups } from '../../../../src/tools/backup/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { contentOf, onStore, openOn } from '../../../support/transactions.ts';

/** Returns the bytes of all files of the backups, as text. */
async function readBackups(env: SimEnv): Promise<string> {
  let text = '';
  for (const backup of (await listBackups(env, '/b')).backups) {
    for (const { path } of entriesOf(backup)) {
      text += Buffer.from(await env.fs.readFile(`/b/${backup.id}/${path}`)).toString('latin1');
    }
  }
  return text;
}

test('a chain has no cell, new or old, that its commits wrote to other tables', () =>
  onStore(1, async (db, env) => {
    for (const name of ['u', 'v', 'w']) {
      await db.admin.createTable({ name, families: ['f'], CHANGE_BEFORE: true });
    }
    const tables = ['t', 'v'];
    const ids = [(await db.backups.create('/b', { tables })).id];
    // The values have every length modulo 8, to which records are padded.
    for (let i = 0; i < 16; i++) {
      await db.table('t').put(`before${i}`, { 'f:q': 'kept' });
      await db.transact((tx) => {
        tx.table('u').put('r', { 'f:q': 'secret' });
        tx.table('t').put(`r${i}`, { 'f:q': 'x'.repeat(i), 'f:p': 'kept', 'g:q': 'kept' });
        tx.table('w').put('r', { 'f:q': 'secret' });
        tx.table('v').put('r', { 'f:q': `kept${i}` });
      });
      if (i % 8 === 7) ids.push((await db.backups.create('/b', { incremental: true })).id);
    }
    for (const dir of ['/taken', '/merged']) {
      const text = await readBackups(env);
      expect([text.includes('kept'), text.includes('secret')]).toEqual([true, false]);
      expect((await verifyBackups(env, '/b', null)).faults).toEqual([]);
      expect(await restoreBackup(env, '/b', dir)).toMatchObject({ tables, commits: 32 });
      const restored = await openEmbedded(dir, { env, logSegmentBytes: 65_536 });
      for (const table of tables) {
        const cellsIn = async (store: typeof db) =>
          (await store.table(table).scan().toArray()).map(({ cells }) => cells);
        expect(await cellsIn(restored)).toEqual(await cellsIn(db));
      }
      await restored.close();
      if (dir === '/taken') await mergeBackups(env, '/b', ids);
    }
  }));

/** Takes a full backup of `t`, and fills several WAL segments with commits that write `u` too. */
async function writeMixedCommits(db: StoreConnection): Promise<string[]> {
  await db.admin.createTable({ name: 'u', families: ['f'] });
  await db.backups.create('/b', { tables: ['t'] });
  for (let i = 0; i < 16; i++) {
    await db.table('t').put(`alone${i}`, { 'f:q': 'kept' });
    await db.transact((tx) => {
      tx.table('u').put('r', { 'f:q': 'secret'.repeat(1000) });
      tx.table('t').put(`r${i}`, { 'f:q': 'x'.repeat(4000 + i) });
    });
  }
  return contentOf(db);
}

/** Checks that the chain is intact, and that its next backup restores `cells` and nothing of `u`. */
async function expectChainContinues(db: StoreConnection, env: SimEnv, cells: string[]) {
  expect((await listBackups(env, '/b')).broken).toEqual([]);
  expect((await verifyBackups(env, '/b', null)).faults).toEqual([]);
  await db.backups.create('/b', { incremental: true });
  expect((await env.fs.list('/b')).filter((name) => name.startsWith('.partial'))).toEqual([]);
  expect((await readBackups(env)).includes('secret')).toBe(false);
  expect(await restoreBackup(env, '/b', '/r')).toMatchObject({ tables: ['t'], commits: 32 });
  const restored = await openEmbedded('/r', { env, logSegmentBytes: 65_536 });
  expect(await contentOf(restored)).toEqual(cells);
  await restored.close();
}

const isCopiedSegment = (path: string): boolean => /^\/b\/.*\/log\/0\//.test(path);

test.each(['kill', 'power cut'])('a %s at each I/O of the rewritten segments', async (how) => {
  const crashed: SimEnv[] = [];
  const written = new Set<string>();
  let cells: string[] = [];
  await onStore(1, async (db, env) => {
    cells = await writeMixedCommits(db);
    env.fs.failWhen = ({ kind, path }) => {
      if (!isCopiedSegment(path)) return null;
      if (kind === 'write') written.add(path);
      crashed.push(how === 'kill' ? env.kill() : env.crash({ keepUnsynced: 0.5 }));
      return null;
    };
    await db.backups.create('/b', { incremental: true });
    env.fs.failWhen = null;
  });
  expect(written.size).toBeGreaterThan(2);
  for (const env of crashed) {
    const recover = async () => {
      const db = await openOn(env);
      await expectChainContinues(db, env, cells);
      await db.close();
    };
    await env.drive(recover());
  }
});

test.each([
  { fault: 'io', code: 'IoException' },
  { fault: 'full', code: 'DiskFullException' },
] as const)('$code at each write and sync of the rewritten segments', async ({ fault, code }) => {
  let failures = 0;
  for (let step = 0; step === failures; step++) {
    await onStore(1, async (db, env) => {
      const cells = await writeMixedCommits(db);
      let seen = 0;
      env.fs.failWhen = ({ kind, path }) =>
        isCopiedSegment(path) && (kind === 'write' || kind === 'sync') && seen++ === step
          ? fault
          : null;
      const error = await db.backups.create('/b', { incremental: true }).then(
        () => null,
        (thrown: unknown) => thrown,
      );
      env.fs.failWhen = null;
      if (seen <= step) return;
      failures++;
      expect(error).toMatchObject({ code });
      expect((await listBackups(env, '/b')).backups).toHaveLength(1);
      await expectChainContinues(db, env, cells);
    });
  }
  expect(failures).toBeGreaterThan(8);
});
