/** Damaged files of large transactions, whose cells are in no WAL record. */
import { describe, expect, test } from 'vitest';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { hiddenName } from '../../../../src/core/engine/index.ts';
import { type SimEnv, simEnv } from '../../../../src/io/index.ts';
import { LEDGER_TABLE } from '../../../../src/storage/manifest/index.ts';
import { on, openOn, session } from '../../../support/machine.ts';
import { findings, key, keysIn, offsetOf, repair, unreported } from '../../../support/sim_check.ts';

const NAME = { label: 'job' };
const KEYS = Array.from({ length: 40 }, (_, i) => key(i));

/** Takes a full backup, and then prepares a transaction with a file in each of two regions. */
async function prepare(env: SimEnv) {
  const db = await openOn(env, { transactions: { txn_spill_bytes: 200 } });
  const families = [{ name: 'f', BLOCKSIZE: 1024 }];
  await db.admin.createTable({ name: 't', families, SPLITS: [key(20)] });
  await db.backups.create('/backups');
  const rows = KEYS.map((row) => ({ put: row, values: { 'f:q': `of ${row}`.padEnd(400) } }));
  await db.transactions.begin(NAME);
  await db.transactions.load(NAME, 0, rows, { table: 't' });
  await db.transactions.prepare(NAME);
  return db;
}

/** Returns the machine as a kill leaves it when the manifest is to follow what `decide` did. */
function killedAfter(decide: (db: StoreConnection) => Promise<unknown>) {
  const env = simEnv({ seed: 1 });
  return on(env, async () => {
    const db = await prepare(env);
    const { manifest } = db.engine;
    const commit = manifest.commit.bind(manifest);
    return new Promise<SimEnv>((resolve, reject) => {
      manifest.commit = (edits, options) => {
        if (!edits.some(({ collection }) => collection === 'file')) return commit(edits, options);
        resolve(env.kill());
        return new Promise(() => undefined);
      };
      decide(db).catch(reject);
    });
  });
}

/** Damages the staged file with the row r010, and returns its path and former bytes. */
async function harm(env: SimEnv, how: string) {
  const staged = env.fs.paths().filter((one) => /^db\/data\/.*\.staged$/.test(one));
  const path = staged.map((one) => `/${one}`).find((one) => offsetOf(env, one, 'of r010') >= 0)!;
  const bytes = Uint8Array.from(env.fs.peek(path));
  if (how === 'missing') await env.drive(env.fs.remove(path));
  else env.fs.flip(path, offsetOf(env, path, 'of r010'));
  return { path, bytes };
}

const incremental = (env: SimEnv) =>
  session(env, (db) => db.backups.create('/backups', { incremental: true }));

describe.each(['missing', 'flipped'])('a %s file', (how) => {
  test('that only the archive needs ends the backup chains', async () => {
    const env = simEnv({ seed: 1 });
    await on(env, async () => {
      await using db = await prepare(env);
      await db.transactions.commit(NAME);
      await db.admin.compact('t', { major: true });
    });
    await harm(env, how);
    const { losses, actions } = await repair(env);
    expect(losses).toEqual([]);
    expect(actions).toContain('end the backup chains: take a full backup');
    expect(await keysIn(env)).toEqual(KEYS);
    await expect(incremental(env)).rejects.toThrow('take a full backup');
  });

  test('of a commit that only the WAL has is repaired, and can come back', async () => {
    const env = await killedAfter((db) => db.transactions.commit(NAME));
    const { path, bytes } = await harm(env, how);
    expect(await findings(env)).toMatchObject([
      { path, remedy: expect.stringContaining('already committed') },
    ]);
    const planned = await repair(env, true);
    expect(await repair(env)).toEqual(planned);
    expect(planned).toMatchObject({ losses: [{ kind: 'rows', table: 't', path }], remaining: [] });
    const { tso } = await session(env, (db) => db.transactions.status(NAME));
    expect(await unreported(env, new Map(KEYS.map((row) => [row, tso!])), planned.losses)).toEqual(
      [],
    );
    expect((await keysIn(env)).length).toBeGreaterThanOrEqual(how === 'missing' ? 20 : 35);
    expect(await findings(env)).toEqual([]);
    await expect(incremental(env)).rejects.toThrow('take a full backup');

    env.fs.plant(path, bytes);
    await repair(env);
    const rows = await session(env, (db) => db.table('t').scan().toArray());
    expect(rows.map(({ rowText, cells }) => [rowText, BigInt(cells[0]!.ts)])).toEqual(
      KEYS.map((row) => [row, tso! >> 18n]),
    );
  });

  test('of a rollback that only the WAL has is gone after one repair', async () => {
    const env = await killedAfter((db) => db.transactions.rollback(NAME));
    await harm(env, how);
    const staged = (folder: string) =>
      env.fs.paths().filter((path) => path.startsWith(folder) && path.includes('.staged'));
    const { length } = staged('db/data/');
    const planned = await repair(env, true);
    expect(await repair(env)).toEqual(planned);
    expect(planned).toMatchObject({ losses: [], remaining: [] });
    expect(await findings(env)).toEqual([]);
    expect(staged('db/data/')).toEqual([]);
    expect(staged('db/lost+found/')).toHaveLength(length);
    expect(await keysIn(env)).toEqual([]);
    const status = await session(env, (db) => db.transactions.status(NAME));
    expect(status).toMatchObject({ state: 'ABORTED' });
    await incremental(env);
    await session(env, (db) => db.backups.restore('/backups', { overwrite: true }));
    expect(await keysIn(env)).toEqual([]);
  });

  test('of an undecided transaction is left alone', async () => {
    const env = simEnv({ seed: 1 });
    await on(env, async () => (await prepare(env)).close());
    const { path } = await harm(env, how);
    expect(await repair(env)).toMatchObject({ actions: [], losses: [], remaining: [{ path }] });
    expect(await keysIn(env)).toEqual([]);
  });
});

test('a missing file of a rollback that only the WAL has does not get into the archive', async () => {
  const env = await killedAfter((db) => db.transactions.rollback(NAME));
  await harm(env, 'missing');
  expect(await keysIn(env)).toEqual([]);
  expect(await findings(env)).toEqual([]);
});

test('a manifest that has lost a compaction of the status table leaves transactions working', async () => {
  const env = simEnv({ seed: 1 });
  const [manifest, copy] = ['/db/manifest/MANIFEST-000001', '/db/cellar-manifest.copy'];
  const endAt = await on(env, async () => {
    await using db = await prepare(env);
    await db.admin.flush(hiddenName(LEDGER_TABLE));
    await db.transactions.commit(NAME);
    await db.admin.flush(hiddenName(LEDGER_TABLE));
    const { length } = env.fs.peek(copy);
    await db.admin.compact(hiddenName(LEDGER_TABLE), { major: true });
    return length;
  });
  for (const path of [manifest, copy]) env.fs.cut(path, endAt);
  expect((await repair(env)).remaining).toEqual([]);
  expect(await keysIn(env)).toEqual(KEYS);
  expect(await findings(env)).toEqual([]);
  expect(await session(env, (db) => db.transactions.status(NAME))).toMatchObject({
    state: 'COMMITTED',
  });
});

describe('without the manifest and its copy', () => {
  async function loseManifest(env: SimEnv) {
    for (const path of ['/db/manifest', '/db/cellar-manifest.copy'])
      await env.drive(env.fs.remove(path));
  }

  test('the status table is not taken for the table that has its commit', async () => {
    const env = simEnv({ seed: 1 });
    await on(env, async () => {
      await using db = await prepare(env);
      await db.transactions.commit(NAME);
      await db.admin.compact('t', { major: true });
    });
    await loseManifest(env);
    await repair(env);
    expect(await keysIn(env)).toEqual(KEYS);
    expect(await session(env, (db) => db.admin.listTables())).toEqual(['t']);
    const status = await session(env, (db) => db.transactions.status(NAME));
    expect(status).toMatchObject({ state: 'COMMITTED' });
  });

  test('a table is named if the timestamps of a salvaged file must be guessed', async () => {
    const env = simEnv({ seed: 1 });
    await on(env, async () => {
      await using db = await prepare(env);
      await db.transactions.commit(NAME);
    });
    await harm(env, 'flipped');
    await repair(env);
    await loseManifest(env);
    const { losses } = await repair(env);
    const path = expect.stringMatching(/\/f\/[0-9a-f]+$/);
    expect(losses).toContainEqual(expect.objectContaining({ kind: 'rows', table: 't', path }));
  });

  test("an open names the damage, and not another program's file", async () => {
    const env = simEnv({ seed: 1 });
    await on(env, async () => (await prepare(env)).close());
    await loseManifest(env);
    env.fs.plant('/db/manifest/notes.txt', Buffer.from('notes'));
    await expect(keysIn(env)).rejects.toMatchObject({ code: 'CorruptionException' });
  });

  test("a file that is only named like a segment does not make another's folder a store", async () => {
    const env = simEnv({ seed: 1 });
    for (const name of ['0000000001.wal', 'notes.txt'])
      env.fs.plant(`/db/wal/${name}`, Buffer.from('notes'));
    await expect(keysIn(env)).rejects.toThrow("notes.txt is not Cellar's");
  });
});
