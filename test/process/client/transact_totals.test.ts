/** `count` and `aggregate` in a transaction read page by page, and give what a scan would. */
import { AsyncResource } from 'node:async_hooks';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { codecs, declareTable, orderedKey, pageFilter, required } from '../../../src/index.ts';
import { TransactView } from '../../../src/core/engine/transact/view.ts';
import { BACKENDS, dropAll, uniqueName } from '../../support/backends.ts';

const ROWS = 3000;
const SUM = (ROWS * (ROWS - 1)) / 2;
const fields = { n: required(codecs.int), doc: codecs.json(), hits: codecs.long };
const ACME = { prefix: ['acme'] };

describe.each(BACKENDS.filter(({ isNative }) => !isNative))('$name', (backend) => {
  const name = uniqueName();
  let opened, db, table;

  beforeAll(async () => {
    ({ db } = opened = await backend.open());
    table = await declareTable(db, { name, key: orderedKey('text', 'int'), fields });
    const put = (_, n) => ({ put: ['acme', n], values: { n, doc: { odd: n % 2, of: 'acme' } } });
    await table.batch(Array.from({ length: ROWS }, put));
    for (const tenant of ['a', 'z']) await table.put([tenant, 0], { n: 7 });
  });
  afterAll(async () => {
    await dropAll(db, name);
    await opened.close();
  });

  /** Returns what `work` returns, in both kinds of transaction, and commits nothing. */
  const tried = async (work) => {
    const undone = async (own) =>
      Promise.reject(Object.assign(new Error('undone'), { value: await work(own) }));
    const valueOf = (error) => error.value ?? Promise.reject(error as Error);
    const value = await db.transact((tx) => undone(table.within(tx))).catch(valueOf);
    expect(await table.transact(ACME, undone).catch(valueOf)).toEqual(value);
    return value;
  };

  test.each([
    [ACME, ROWS],
    [{ ...ACME, reversed: true }, ROWS],
    [{ start: ['acme', 500], stop: ['acme', 2501] }, 2001],
    [{ ...ACME, where: { n: { gte: 1999 } } }, 1001],
    [{ ...ACME, where: { doc: { eq: { of: 'acme', odd: 1 } } } }, ROWS / 2],
    [{ ...ACME, limit: 1500 }, 1500],
    [{ ...ACME, filter: pageFilter(1200) }, 1200],
  ])('count(%j)', async (options, expected) => {
    expect(await tried((own) => own.count(options))).toBe(expected);
  });

  test('a sum has the writes before its call, and none after it', async () => {
    const found = await tried(async (own) => {
      const sum = () => own.aggregate({ ...ACME, sum: ['n', 'hits'] });
      const earlier = own.update(['acme', 2999], { n: 0 });
      const first = sum();
      const later = own.increment(['acme', 2500], { hits: 10 });
      own.put(['acme', ROWS], { n: 5 });
      own.delete(['acme', 2000]);
      const all = await Promise.all([first, sum(), earlier, later]);
      return all.slice(0, 2).map(({ count, sum }) => [count, sum.n, sum.hits]);
    });
    expect(found).toEqual([
      [ROWS, SUM - 2999, 0n],
      [ROWS, SUM - 2999 + 5 - 2000, 10n],
    ]);
    const blind = await tried((own) => {
      const count = own.count(ACME);
      own.delete(['acme', 2999]);
      return count;
    });
    expect(blind).toBe(ROWS);
  });

  test.each([999, 1000, 2999])('a write of record %i conflicts with the sum', async (n) => {
    let rival = AsyncResource.bind(() => table.update(['acme', n], { n: n + 1 }));
    const { value } = await db.transact(async (tx) => {
      const { sum } = await table.within(tx).aggregate({ ...ACME, sum: ['n'] });
      await rival();
      rival = async () => null;
      table.within(tx).put(['z', 0], { n: sum.n });
      return sum.n;
    });
    await table.update(['acme', n], { n });
    expect(value).toBe(SUM + 1);
  });

  test.runIf(backend.name === 'embedded')('one page is in memory at a time', async () => {
    using scan = vi.spyOn(TransactView.prototype, 'scan');
    const held = (options) =>
      db.transact(async (tx) => (await table.within(tx).count(options), db.engine.transactBytes));
    const [page, all] = [await held({ ...ACME, limit: 1000 }), await held(ACME)];
    expect(all.value).toBeLessThan(page.value);
    expect(Math.max(...scan.mock.settledResults.map(({ value }) => value.length))).toBe(1000);
  });
});
