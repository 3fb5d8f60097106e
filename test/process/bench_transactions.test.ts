/** The benchmark's ledger and TPC-C balance their books on Cellar, and the audit notices a lost write. */
import { expect, test } from 'vitest';
import { booksInCellar } from '../../bench/workloads/transactions/cellar.ts';
import { BooksDriver } from '../../bench/workloads/transactions/driver.ts';
import * as library from '../../src/index.ts';

test.each([
  ['ledger', ['accounts', [1], { owner: 'x', balance: 1 }], 'sum of the balances'],
  ['tpcc', ['warehouses', [0], { name: 'x', tax: 0, paid: -1 }], 'paid in warehouses'],
  ['tpcc-prefix', ['stock', [0, 0], { sold: -1 }], 'stock sold'],
  ['tpcc-prefix-exact', ['stock', [0, 0], { sold: -1 }], 'stock sold'],
])('%s', async (books, damage, complaint) => {
  await using db = await library.open();
  const store = await booksInCellar(books, library, db);
  const driver = new BooksDriver(store, { books, rows: 100 });
  const turn = { kind: 'transact', callers: 32, ms: 0, audits: true };
  await driver.take(turn);
  await store.load(damage);
  await expect(driver.take(turn)).rejects.toThrow(complaint);
});
