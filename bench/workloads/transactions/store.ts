/** The transactions that each store runs, and the arithmetic of TPC-C that all share. */
import type { Books } from '../../harness/run/plan.ts';
import type { Eventually } from '../applications/store.ts';
import type { StoreOptions } from '../embedded/store.ts';
import type { Fields, Key, ReadAll, Row } from './books.ts';

/** Moves `amount` to the hot account and records that, unless the reference has an entry. */
export interface Entry {
  readonly id: number;
  readonly reference: string;
  readonly payer: number;
  readonly amount: number;
}

export interface Order {
  readonly customer: Key;
  /** Each item is named once. */
  readonly lines: readonly { readonly item: number; readonly quantity: number }[];
}

export interface Payment {
  /** With `last`, the payer is the second of the district's customers who have that name. */
  readonly customer: Key;
  readonly last: string | null;
  readonly amount: number;
}

/** Each transaction returns whether it has written, and is on the disk by then. */
export interface BooksStore {
  load(row: Row): Promise<unknown>;
  readonly readAll: ReadAll;
  enter(entry: Entry): Promise<boolean>;
  /** Writes nothing if an item does not exist. */
  order(order: Order): Promise<boolean>;
  pay(payment: Payment): Promise<boolean>;
  close(): unknown;
}

export type OpenBooks = (
  books: Books,
  options: Pick<StoreOptions, 'dir' | 'dist'>,
) => Eventually<BooksStore>;

/** The records that both transactions of TPC-C read. */
export type Heads = readonly [warehouse: Fields, district: Fields, customer: Fields];

/** New records, and new values for some fields of records that the transaction has read. */
export interface Writes {
  readonly inserts: Row[];
  readonly updates: (readonly [...Row, old: Fields])[];
}

export const headKeys = ([w, d, c]: Key) =>
  [
    ['warehouses', [w!]],
    ['districts', [w!, d!]],
    ['customers', [w!, d!, c!]],
  ] as const satisfies [string, Key][];

const numberIn = (record: Fields, field: string): number => record[field] as number;

/** Returns the writes of an order. `items` and `stock` have a record for each of its lines. */
export function orderWrites(
  { customer: [w, d, c], lines }: Order,
  [warehouse, district, customer]: Heads,
  items: readonly Fields[],
  stock: readonly Fields[],
): Writes {
  const next = numberIn(district, 'next');
  const key = [w!, d!, next];
  const writes: Writes = {
    inserts: [],
    updates: [['districts', [w!, d!], { next: next + 1 }, district]],
  };
  let sum = 0;
  for (const [i, { item, quantity }] of lines.entries()) {
    const old = stock[i]!;
    const left = numberIn(old, 'quantity') - quantity;
    const changes = {
      quantity: left < 10 ? left + 91 : left,
      sold: numberIn(old, 'sold') + quantity,
    };
    const amount = quantity * numberIn(items[i]!, 'price');
    sum += amount;
    writes.updates.push(['stock', [w!, item], changes, old]);
    writes.inserts.push(['lines', [...key, i], { item, quantity, amount, data: old['data']! }]);
  }
  const taxes = numberIn(warehouse, 'tax') + numberIn(district, 'tax');
  const total = sum * (1 + taxes) * (1 - numberIn(customer, 'discount'));
  writes.inserts.push(['orders', key, { customer: c!, lines: lines.length, total }]);
  return writes;
}

/** Returns the writes of a payment by the customer of this key. */
export function paymentWrites(key: Key, amount: number, heads: Heads): Writes {
  const payments = numberIn(heads[2], 'payments');
  const data = `${heads[0]['name']} ${heads[1]['name']}`;
  return {
    inserts: [['history', [...key, payments], { amount, data }]],
    updates: headKeys(key).map(([table, own], i) => {
      const paid = numberIn(heads[i]!, 'paid') + amount;
      return [
        table,
        own,
        table === 'customers' ? { paid, payments: payments + 1 } : { paid },
        heads[i]!,
      ];
    }),
  };
}
