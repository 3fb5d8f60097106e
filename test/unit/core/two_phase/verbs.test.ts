/** The verbs of two-phase transactions on one server. */
import { describe, expect, test } from 'vitest';
import { openOn, codeOf, contentOf, onStore } from '../../../support/transactions.ts';

describe('two-phase transactions', () => {
  test('begin, load, prepare, commit: invisible before, whole after, one TSO', async () => {
    await onStore(1, async (connection) => {
      await connection.table('t').put('a', { 'f:q': 'old' });
      const txn = connection.transaction({ label: 'job-1' });
      const begun = await txn.begin();
      expect(begun.state).toBe('OPEN');
      await txn.load(
        [
          { put: 'a', values: { 'f:q': 'new' } },
          { put: 'z', values: { 'g:q': 'x' } },
        ],
        { table: 't' },
      );
      expect(await contentOf(connection)).toEqual(['a f:q=old']);
      const prepared = await txn.prepare();
      expect([prepared.state, prepared.rows, prepared.cells]).toEqual(['PREPARED', 2, 2]);
      expect(prepared.digest).toMatch(/^crc32c:[0-9a-f]{8}$/);
      const pending = connection.status().transactions;
      expect(pending).toMatchObject({ open: 0, prepared: 1 });
      expect(pending?.oldestPreparedMs).toBeGreaterThanOrEqual(0);
      expect(await contentOf(connection)).toEqual(['a f:q=old']);
      const committed = await txn.commit();
      expect(committed.state).toBe('COMMITTED');
      expect(await contentOf(connection)).toEqual(['a f:q=new', 'z g:q=x']);
      expect(await contentOf(connection, 't', committed.tso! - 1n)).toEqual(['a f:q=old']);
      const again = await txn.commit();
      expect([again.already, again.tso]).toEqual([true, committed.tso]);
      expect(await codeOf(txn.rollback())).toBe('TXN_COMMITTED');
      expect(await connection.admin.listTables()).toEqual(['t']);
    });
  });

  test('a fence shuts out older epochs from begin, load and prepare, also after a restart, and never from a decision', async () => {
    await onStore(4, async (connection, env) => {
      const { transactions } = connection;
      const put = [{ put: 'a', values: { 'f:q': '1' } }];
      const begin = (label: string, epoch: number, on = transactions): Promise<unknown> =>
        on.begin({ label, producer: 'p', epoch });
      const load = (label: string, epoch: number, on = transactions): Promise<unknown> =>
        on.load({ label }, epoch, put, { table: 't', epoch });
      expect(await transactions.fence('p')).toEqual({ epoch: 1, aborted: [] });
      for (const label of ['prepared', 'undone', 'open']) {
        await begin(label, 1);
        await load(label, 1);
        if (label !== 'open') await transactions.prepare({ label });
      }
      await transactions.begin({ label: 'of-nobody' });
      // A checkpoint may hold what is PREPARED: it stays.
      expect(await transactions.fence('p')).toEqual({ epoch: 2, aborted: ['open'] });
      expect((await transactions.status({ label: 'open' })).reason).toBe('FENCED');
      expect((await transactions.status({ label: 'of-nobody' })).state).toBe('OPEN');
      const next = env.kill();
      await next.drive(
        (async (): Promise<void> => {
          const again = await openOn(next);
          const verbs = again.transactions;
          expect(await codeOf(begin('late', 1, verbs))).toBe('FENCED');
          await begin('new', 2, verbs);
          expect(await codeOf(load('new', 1, verbs))).toBe('FENCED');
          expect(await codeOf(load('new', 2, verbs))).toBe('OK');
          expect(await codeOf(verbs.prepare({ label: 'new' }, { epoch: 1 }))).toBe('FENCED');
          expect(await codeOf(verbs.prepare({ label: 'new' }, { epoch: 2 }))).toBe('OK');
          // Of an older epoch, and decided all the same.
          expect(await codeOf(verbs.commit({ label: 'prepared' }))).toBe('OK');
          expect(await codeOf(verbs.rollback({ label: 'undone' }))).toBe('OK');
          expect(await verbs.fence('p')).toEqual({ epoch: 3, aborted: [] });
          expect(await verbs.fence('q')).toEqual({ epoch: 1, aborted: [] });
          await again.close();
        })(),
      );
    });
  });

  test('what is prepared outlives the server; open ones do not', async () => {
    await onStore(2, async (connection, env) => {
      const prepared = connection.transaction({ label: 'p' });
      await prepared.begin();
      await prepared.load([{ put: 'a', values: { 'f:q': '1' } }], { table: 't' });
      await prepared.prepare();
      const opened = connection.transaction({ label: 'o' });
      await opened.begin();
      await opened.load([{ put: 'b', values: { 'f:q': '1' } }], { table: 't' });
      const next = env.kill();
      await next.drive(
        (async (): Promise<void> => {
          const again = await openOn(next);
          expect((await again.transactions.list()).map(({ label }) => label)).toEqual(['p']);
          expect(await codeOf(again.transactions.status({ label: 'o' }))).toBe('TXN_NOT_FOUND');
          expect(await contentOf(again)).toEqual([]);
          const { tso } = await again.transactions.commit({ label: 'p' });
          expect(await contentOf(again)).toEqual(['a f:q=1']);
          await again.close();
          const third = await openOn(next);
          const status = await third.transactions.status({ label: 'p' });
          expect([status.state, status.tso]).toEqual(['COMMITTED', tso]);
          expect((await third.transactions.commit({ label: 'p' })).tso).toBe(tso);
          await third.close();
        })(),
      );
    });
  });

  test('folded by seq and line: a put after a delete survives, a delete after a put hides it', async () => {
    await onStore(3, async (connection) => {
      const table = connection.table('t');
      await table.put('k', { 'f:a': 'old', 'f:b': 'old', 'g:c': 'old' });
      await table.put('n', { 'f:a': 'old' });
      const txn = connection.transaction({ label: 'fold' });
      await txn.begin();
      await txn.load([{ put: 'k', values: { 'f:b': 'late' } }, { delete: 'n' }], {
        table: 't',
        seq: 1,
      });
      await txn.load([{ put: 'n', values: { 'f:a': 'early' } }, { delete: 'k' }], {
        table: 't',
        seq: 0,
      });
      await txn.prepare();
      await txn.commit();
      expect(await contentOf(connection)).toEqual(['k f:b=late']);
    });
  });
});
