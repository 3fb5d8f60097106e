/**
 * A declared table as the driver's store. Each column is a field of bytes. Each index has a further
 * field of text, whose value differs between rows and changes with every update.
 */
import { codecs } from '../../base/model/index.ts';
import type { Codec, PortableConnection } from '../../base/model/index.ts';
import { declareTable } from '../../records/index.ts';
import type { Shape, Store } from './driver.ts';
import { hash, rowOfKey } from './rows.ts';
import type { Accounts } from './table_store.ts';

type Values = Record<string, unknown>;

const numbered = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, i) => `${prefix}${i}`);

/** A record's offset in the driver's pool tells the versions of a row apart. */
const indexedValue = (row: number, record: Uint8Array, index: number): string =>
  `${hash(hash(record.byteOffset) + index) >>> 2}-${row}`;

/** Declares the existing, empty table, and returns its two uses. Throws as `declareTable` does. */
export async function declareStore(
  db: PortableConnection,
  name: string,
  { columns: columnCount, valueLength }: Shape,
  indexCount: number,
): Promise<[Store, Accounts]> {
  const [columns, indexed] = [numbered('c', columnCount), numbered('i', indexCount)];
  const fields: Record<string, Codec<unknown>> = { n: codecs.long };
  for (const column of columns) fields[column] = codecs.bytes;
  for (const field of indexed) fields[field] = codecs.text;
  const indexes = Object.fromEntries(indexed.map((field) => [field, { on: [field] } as const]));
  const table = await declareTable(db, { name, family: 'f', fields, indexes });
  const cut = (key: Uint8Array, record: Uint8Array): Values => {
    const values: Values = {};
    const row = rowOfKey(key);
    for (let i = 0; i < columnCount; i++)
      values[columns[i]!] = record.subarray(i * valueLength, (i + 1) * valueLength);
    for (let i = 0; i < indexCount; i++) values[indexed[i]!] = indexedValue(row, record, i);
    return values;
  };
  const collect = (values: Values | null | undefined, found: Uint8Array[]): void => {
    if (values) for (const column of columns) found.push(values[column] as Uint8Array);
  };
  const store: Store = {
    put: (key, record) => table.put(key, cut(key, record)),
    async putBatch(keys, records) {
      const puts = keys.map((put, i) => ({ put, values: cut(put, records[i]!) }));
      await table.batch(puts);
    },
    read: async (key, found) => collect(await table.get(key), found),
    async lookUp(key, record, found) {
      const row = rowOfKey(key);
      const i = row % indexCount;
      collect((await table.index(indexed[i]!).get([indexedValue(row, record, i)]))?.values, found);
    },
    async scan(start, limit, found) {
      for (const { key, values } of await table.scan({ start, limit }).toArray()) {
        found.push(key);
        collect(values, found);
      }
    },
    // The fields are made at run time, so their type does not say that one is a counter.
    increment: (key) => table.increment(key, { n: 1n as never }),
  };
  const balanceOf = (values?: Values | null): bigint => (values?.['n'] ?? 0n) as bigint;
  const accounts: Accounts = {
    read: async (rows) => (await table.getMany(rows)).map(balanceOf),
    add: (prefix, rows, amounts) =>
      table.transact({ prefix }, async (tx) => {
        const found = await Promise.all(rows.map((row) => tx.get(row)));
        for (const [i, row] of rows.entries())
          tx.put(row, { n: balanceOf(found[i]) + BigInt(amounts[i]!) });
      }),
  };
  return [store, accounts];
}
