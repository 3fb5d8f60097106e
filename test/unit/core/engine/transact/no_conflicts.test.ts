/** Transactions that wait for no I/O do not conflict, whatever their commits have to do. */
import { expect, test } from 'vitest';
import { codecs, declareTable, required } from '../../../../../src/index.ts';
import { reach } from '../../../../support/ways.ts';

const COUNT = 12;
const TABLES = {
  plain: {},
  'an index': { indexes: { byRef: { on: ['ref'] } } },
  'a unique index': { indexes: { byRef: { on: ['ref'], unique: true } } },
  'three versions': { versions: 3 },
  "expiry: 'record'": { ttl: 86_400_000, expiry: 'record' },
  "expiry: 'record' and an index": {
    ttl: 86_400_000,
    expiry: 'record',
    indexes: { byRef: { on: ['ref'] } },
  },
  CHANGE_BEFORE: {},
};
const CASES = ['open', 'holder'].flatMap((way) => Object.keys(TABLES).map((kind) => [way, kind]));

test.each(CASES)('on %s, with %s', async (way, kind) => {
  const db = await reach(way);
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
  const results = await Promise.all(
    Array.from({ length: COUNT }, (_, i) =>
      i % 2 === 0
        ? db.transact((tx) => pay(table.within(tx), i))
        : table.transact('fees', (tx) => pay(tx, i)),
    ),
  );
  expect(results.map(({ value, attempts }) => [value, attempts])).toEqual(
    results.map((_, i) => [i, 1]),
  );
  expect(await table.count()).toBe(COUNT + 1);
});
