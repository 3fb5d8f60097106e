/** The tables of the ledger and of TPC-C, their first rows, and the rules that their books must keep. */
import { equal } from 'node:assert/strict';

export type Key = number[];
export type Fields = Record<string, number | string>;

export interface TableShape {
  /** The number of the key's integers. */
  readonly keyParts: number;
  /** All are required. */
  readonly fields: Readonly<Record<string, 'text' | 'int' | 'long' | 'double'>>;
  readonly index?: { readonly on: string; readonly unique: boolean };
}

export const LEDGER = {
  accounts: { keyParts: 1, fields: { owner: 'text', balance: 'long' } },
  entries: {
    keyParts: 1,
    fields: { reference: 'text', payer: 'int', amount: 'int' },
    index: { on: 'reference', unique: true },
  },
} as const satisfies Record<string, TableShape>;

/** Every key but an item's begins with the warehouse. */
export const TPCC = {
  items: { keyParts: 1, fields: { name: 'text', price: 'int' } },
  warehouses: { keyParts: 1, fields: { name: 'text', tax: 'double', paid: 'double' } },
  districts: { keyParts: 2, fields: { name: 'text', tax: 'double', paid: 'double', next: 'int' } },
  customers: {
    keyParts: 3,
    fields: { last: 'text', discount: 'double', paid: 'double', payments: 'int', data: 'text' },
    index: { on: 'last', unique: false },
  },
  stock: { keyParts: 2, fields: { quantity: 'int', sold: 'int', data: 'text' } },
  orders: { keyParts: 3, fields: { customer: 'int', lines: 'int', total: 'double' } },
  lines: { keyParts: 4, fields: { item: 'int', quantity: 'int', amount: 'int', data: 'text' } },
  history: { keyParts: 4, fields: { amount: 'int', data: 'text' } },
} as const satisfies Record<string, TableShape>;

export type TableName = keyof typeof LEDGER | keyof typeof TPCC;
export type Row = readonly [table: TableName, key: Key, fields: Fields];
/** Returns all records of a table. */
export type ReadAll = (table: TableName) => Promise<Fields[]> | Fields[];

export const WAREHOUSES = 4;
export const DISTRICTS = 10;
export const CUSTOMERS = 300;
/** The account that every payment of the ledger credits. */
export const HOT_ACCOUNT = 0;
const DEPOSIT = 1e9;

/** Three customers of a district share each name. */
export const lastNameOf = ([warehouse, district, customer]: Key): string =>
  `Name ${customer! % (CUSTOMERS / 3)} in ${warehouse}/${district}`;

export function* ledgerRows(accounts: number): Generator<Row> {
  for (let id = 0; id < accounts; id++)
    yield ['accounts', [id], { owner: `Owner ${id}`, balance: DEPOSIT }];
}

export function* tpccRows(items: number): Generator<Row> {
  for (let i = 0; i < items; i++)
    yield ['items', [i], { name: `Item ${i}`, price: 100 + (i % 900) }];
  for (let w = 0; w < WAREHOUSES; w++) {
    yield ['warehouses', [w], { name: `Warehouse ${w}`, tax: 0.1, paid: 0 }];
    for (let i = 0; i < items; i++)
      yield ['stock', [w, i], { quantity: 50, sold: 0, data: 's'.repeat(24) }];
    for (let d = 0; d < DISTRICTS; d++) {
      yield ['districts', [w, d], { name: `District ${d}`, tax: 0.05, paid: 0, next: 0 }];
      for (let c = 0; c < CUSTOMERS; c++) {
        const [last, data] = [lastNameOf([w, d, c]), 'c'.repeat(200)];
        yield ['customers', [w, d, c], { last, discount: 0.2, paid: 0, payments: 0, data }];
      }
    }
  }
}

const sum = (records: readonly Fields[], field: string): number =>
  records.reduce((total, record) => total + Number(record[field]), 0);

/** Throws unless money is conserved, and each of `commits` has made one entry. */
export async function auditLedger(read: ReadAll, commits: number): Promise<void> {
  const [accounts, entries] = [await read('accounts'), await read('entries')];
  equal(entries.length, commits, 'entries');
  equal(sum(accounts, 'balance'), accounts.length * DEPOSIT, 'sum of the balances');
  equal(Number(accounts[HOT_ACCOUNT]!['balance']), DEPOSIT + sum(entries, 'amount'), 'hot account');
}

/** Throws unless the totals agree with the orders and payments, of which there are `commits`. */
export async function auditTpcc(read: ReadAll, commits: number): Promise<void> {
  const [orders, lines, history] = [
    await read('orders'),
    await read('lines'),
    await read('history'),
  ];
  equal(orders.length + history.length, commits, 'orders and payments');
  for (const table of ['warehouses', 'districts', 'customers'] as const)
    equal(sum(await read(table), 'paid'), sum(history, 'amount'), `paid in ${table}`);
  equal(sum(await read('customers'), 'payments'), history.length, 'payments of the customers');
  equal(sum(await read('districts'), 'next'), orders.length, 'order numbers');
  equal(sum(orders, 'lines'), lines.length, 'order lines');
  equal(sum(await read('stock'), 'sold'), sum(lines, 'quantity'), 'stock sold');
}
