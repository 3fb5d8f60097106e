/** Missing or shortened files of transactions: no rows are lost silently, and each remedy works. */
import { describe, expect, test } from 'vitest';
import { restoreBackup } from '../../../../src/tools/backup/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { hiddenName } from '../../../../src/core/engine/index.ts';
import { simEnv } from '../../../../src/io/index.ts';
import { LEDGER_REMEDY, STAGED_REMEDY } from '../../../../src/storage/manifest/index.ts';
import { runTask } from '../../../../src/tools/tasks/index.ts';
import { LEDGER_TABLE } from '../../../../src/core/two_phase/ledger.ts';
import { contentOf, openOn, SMALL } from '../../../support/transactions.ts';

const OPTIONS = { transactions: { txn_spill_bytes: 200 } };
const NAME = { label: 'job' };
const ROWS = Array.from({ length: 400 }, (_, i) => ({ put: `r${i}`, values: { 'f:q': 'v' } }));

async function load(db) {
  await db.transactions.begin(NAME);
  await db.transactions.load(NAME, 0, ROWS, { table: 't' });
}

const faultsOf = async (db) =>
  (await runTask(db, { task: 'check', options: {} }, {})).filter(({ ok }) => !ok);

describe.each(['missing', 'shortened'])('%s', (how) => {
  /** Runs `work` with a loaded transaction. `harm` damages a file and returns its path and bytes. */
  function withLoaded(work) {
    const env = simEnv({ seed: 1 });
    const harm = async (pattern: RegExp) => {
      const path = `/${env.fs.paths().find((one) => pattern.test(one))!}`;
      const bytes = env.fs.peek(path);
      if (how === 'missing') await env.fs.remove(path);
      else env.fs.cut(path, bytes.length - 100);
      return { path, bytes };
    };
    const run = async () => {
      const db = await openOn(env, OPTIONS);
      await db.admin.createTable({ name: 't', families: ['f'] });
      await load(db);
      await work({ env, db, harm });
    };
    return env.drive(run(), 10_000_000);
  }

  test('a run fails the prepare', () =>
    withLoaded(async ({ db, harm }) => {
      const { path } = await harm(/\/run-/);
      await expect(db.transactions.prepare(NAME)).rejects.toThrow(path);
      await expect(db.transactions.commit(NAME, { onePhase: true })).rejects.toThrow(path);
      expect(await contentOf(db)).toEqual([]);
      await db.close();
    }));

  test.each([
    { isReopened: false, remedy: 'restore' },
    { isReopened: false, remedy: 'roll back' },
    { isReopened: true, remedy: 'roll back' },
  ])('a staged file fails the commit: %j', ({ isReopened, remedy }) =>
    withLoaded(async ({ env, db, harm }) => {
      const reopen = async () => {
        await db.close();
        db = await openOn(env, OPTIONS);
      };
      await db.backups.create('/backups');
      await db.transactions.prepare(NAME);
      const { path, bytes } = await harm(/^data\/.*\.staged$/);
      if (isReopened) await reopen();
      await expect(db.transactions.commit(NAME)).rejects.toMatchObject({
        code: 'TXN_DATA_CORRUPT',
        message: expect.stringContaining(STAGED_REMEDY),
      });
      expect(await contentOf(db)).toEqual([]);
      expect(JSON.stringify(await faultsOf(db))).toContain(STAGED_REMEDY);
      if (remedy === 'restore') {
        env.fs.plant(path, bytes);
        await reopen();
      } else {
        await db.transactions.rollback(NAME);
        await load(db);
        await db.transactions.prepare(NAME);
      }
      await db.transactions.commit(NAME);
      await reopen();
      expect(await contentOf(db)).toHaveLength(ROWS.length);
      expect(await faultsOf(db)).toEqual([]);
      await db.backups.create('/backups', { incremental: true });
      await restoreBackup(env, '/backups', '/restored');
      await using restored = await openEmbedded('/restored', { ...SMALL, env });
      expect(await contentOf(restored)).toHaveLength(ROWS.length);
      await db.close();
    }),
  );

  test('a ledger file refuses transactions, and the tables move to a new store', () =>
    withLoaded(async ({ env, db, harm }) => {
      await db.transactions.prepare(NAME);
      await db.transactions.commit(NAME);
      await db.engine.background.flushTable(db.engine.catalog.find(hiddenName(LEDGER_TABLE)));
      await db.close();
      await harm(/^data\/.*\/r\/[^/]+$/);
      await using damaged = await openOn(env, { ...OPTIONS, salvage: true });
      await expect(damaged.transactions.begin(NAME)).rejects.toMatchObject({
        code: 'TXN_LEDGER_CORRUPT',
        message: expect.stringContaining(LEDGER_REMEDY),
      });
      expect(JSON.stringify(await faultsOf(damaged))).toContain(LEDGER_REMEDY);
      await damaged.backups.export(['t'], '/out');
      await using fresh = await openEmbedded('/new', { ...SMALL, env });
      await fresh.backups.import('/out', { create: true });
      expect(await contentOf(fresh)).toHaveLength(ROWS.length);
    }));
});
