/** Transactions that wait for no I/O do not conflict, whatever their commits have to do. */
import { expect, test } from 'vitest';
import { codecs, declareTable, required } from '../../../../../src/index.ts';
import { onStore } from '../../../../support/transactions.ts';
import { reach, firstRegion } from '../../../../support/ways.ts';

/** More than the milliseconds by which a row may lead the clock, so that some commits wait for it. */
const COUNT = 100;
const TABLES = {
  plain: {},
  'an index': { indexes: { byRef: { on: ['ref'] } } },
  'a unique index': { indexes: { byRef: { on: ['ref'], unique: true } } },
  'three versions': { versions: 3 },
  "expiry: 'record'": { ttl: '1d', expiry: 'record' },
  "expiry: 'record' and an index": {
    ttl: '1d',
    expiry: 'record',
    indexes: { byRef: { on: ['ref'] } },
  },
  CHANGE_BEFORE: {},
};

async function payAtOnce(db, kind) {
  const fields = { ref: required(codecs.text), balance: required(codecs.long) };
  const table = await declareTable(db, { name: 'accounts', fields, ...TABLES[kind] });
  if (kind === 'CHANGE_BEFORE')
    await db.admin.alterTable({ name: 'accounts', CHANGE_BEFORE: true });
  await table.put('fees', { ref: 'fees', balance: 0n });
  const pay = async (tx, i) => {
    const { balance } = await tx.get('fees');
    await tx.update('fees', { balance: balance + 1n });
    tx.put(`entry ${i}`, { ref: `order ${i}`, balance });
    return Number(balance);
  };
  const region = await firstRegion(table);
  const results = await Promise.all(
    Array.from({ length: COUNT }, (_, i) =>
      i % 2 === 0
        ? db.transact((tx) => pay(table.within(tx), i))
        : table.transact(region, (tx) => pay(tx, i)),
    ),
  );
  expect(results.map(({ value, attempts }) => [value, attempts])).toEqual(
    results.map((_, i) => [i, 1]),
  );
  expect(await table.count()).toBe(COUNT + 1);
}

// The simulated clock stands still while transactions run, as if the machine were very fast.
test.each(Object.keys(TABLES))('with %s', (kind) => onStore(1, (db) => payAtOnce(db, kind)));

test('in the holder of a shared folder', async () => payAtOnce(await reach('holder'), 'an index'));

test('work keeps its place through several pauses of the time slice', () =>
  onStore(2, async (db, { timers }) => {
    timers.overdueYield = () => new Promise((resolve) => timers.soon(resolve));
    const add = async (tx) => {
      for (const row of ['a', 'b', 'c']) await tx.table('t').get(row);
      tx.table('t').put('a', { 'f:q': 'x' });
    };
    const results = await Promise.all([1, 2, 3].map(() => db.transact(add)));
    expect(results.map(({ attempts }) => attempts)).toEqual([1, 1, 1]);
  }));

test('commits that wait for the clock delay only the readers of their rows', () =>
  onStore(3, async (db) => {
    const fields = { balance: required(codecs.long) };
    const table = await declareTable(db, {
      name: 'accounts',
      fields,
      ...TABLES["expiry: 'record'"],
    });
    for (const row of ['hot', 'cold', 'rate']) await table.put(row, { balance: 1n });
    const order = [];
    const add = (row) =>
      db
        .transact(async (tx) => {
          const own = table.within(tx);
          const rate = await own.get('rate');
          const { balance } = await own.get(row);
          await own.update(row, { balance: balance + rate.balance });
          return rate.balance;
        })
        .finally(() => order.push(row));
    const hot = Array.from({ length: 2 * COUNT }, () => add('hot'));
    expect((await add('cold')).attempts).toBe(1);
    expect(order.length).toBeLessThan(COUNT);
    // The waiting transactions have read the old rate, and must not commit with it.
    const tso = await table.put('rate', { balance: 1000n });
    const results = await Promise.all(hot);
    expect(results.map(({ value }) => value)).toEqual(
      results.map((one) => (one.tso > tso ? 1000n : 1n)),
    );
    expect((await table.get('hot')).balance).toBe(
      results.reduce((sum, { value }) => sum + value, 1n),
    );
  }));

test('work that waits for a timer keeps its place through only one pause of a busy process', () =>
  onStore(4, async (db, { timers }) => {
    let pauses = 0;
    timers.overdueYield = () => (pauses++, new Promise((resolve) => timers.soon(resolve)));
    const waiting = db.transact(() => timers.sleep(1000));
    const next = db.transact(async (tx) => {
      await tx.table('t').get('a');
      return pauses;
    });
    pauses = 0;
    // The other pause is that of the get.
    expect((await next).value).toBe(2);
    await waiting;
  }));

test('a commit that waits for the clock and then for a fence delays no reader of its row', () =>
  onStore(5, async (db, { timers, clock }) => {
    const fields = { balance: required(codecs.long) };
    const table = await declareTable(db, { name: 'a', fields, ...TABLES["expiry: 'record'"] });
    await table.put('hot', { balance: 0n });
    const writes = Array.from({ length: 2 * COUNT }, () =>
      table.transact('hot', (tx) => tx.increment('hot', { balance: 1n })),
    );
    await timers.sleep(5);
    // The lease of a backup schedule stops all writes in this way.
    const { admission } = db.engine.queue;
    const lifted = timers.sleep(5000).then(() => void (admission.fence = null));
    admission.fence = { tryPass: () => false, wait: () => lifted };
    const startMs = clock.monotonicMs();
    const { value } = await table.transact('hot', (tx) => tx.get('hot'));
    expect(clock.monotonicMs() - startMs).toBeLessThan(1000);
    expect(value.balance).toBeLessThan(2 * COUNT);
    await Promise.all(writes);
    expect((await table.get('hot')).balance).toBe(BigInt(2 * COUNT));
  }));
