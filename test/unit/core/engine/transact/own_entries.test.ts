/** A transaction's read of an index does not check the entries that its own writes have made stale. */
import { expect, test } from 'vitest';
import { codecs, declareTable, required } from '../../../../../src/index.ts';
import { onStore } from '../../../../support/transactions.ts';

const COUNT = 200;

test('a transaction that takes jobs by an index reads as few rows for the last as for the first', () =>
  onStore(1, async (db) => {
    const fields = { state: required(codecs.text) };
    const indexes = { byState: { on: ['state'] } };
    const jobs = await declareTable(db, { name: 'jobs', fields, indexes });
    const names = Array.from({ length: COUNT }, (_, i) => `job ${1000 + i}`);
    await Promise.all(names.map((name) => jobs.put(name, { state: 'open' })));
    const { reads } = db.engine;
    const getIn = reads.getIn.bind(reads);
    let gets = 0;
    reads.getIn = (...args) => (gets++, getIn(...args));
    const costs = [];
    await db.transact(async (tx) => {
      const own = jobs.within(tx);
      for (const name of names) {
        gets = 0;
        const { row } = await own.index('byState').get(['open']);
        expect(row).toBe(name);
        await own.update(row, { state: 'done' });
        costs.push(gets);
      }
      await own.update(names[5], { state: 'open' });
      expect(await own.index('byState').count({ prefix: ['open'] })).toBe(1);
    });
    expect(Math.max(...costs)).toBe(costs[5]);
    expect(await jobs.index('byState').count({ prefix: ['done'] })).toBe(COUNT - 1);
  }));
