/** A table of Cellar or Apache HBase as the driver's store, with a cell for each column. */
import type { PortableTable, ReadOptions, Result } from '../../base/model/index.ts';
import type { Shape, Store } from './driver.ts';

const COUNTER_COLUMN = 'f:n';
const NO_VALUE = new Uint8Array(0);

/** How a benchmark's use of the table differs from the defaults. */
export interface TableUse {
  /** The columns are spread over them. Default: `f`. */
  readonly families?: readonly string[];
  /** The options of every get and scan. */
  readonly options?: ReadOptions | undefined;
  readonly reversed?: boolean;
  /** The TTL of the cells that a batch writes. */
  readonly ttlMs?: number;
}

/** Returns the store. Its calls throw what the table's calls throw. */
export function tableStore(table: PortableTable, shape: Shape, use: TableUse = {}): Store {
  const { families = ['f'], options, reversed = false, ttlMs } = use;
  const columns = Array.from(
    { length: shape.columns },
    (_, i) => `${families[Math.floor((i * families.length) / shape.columns)]!}:c${i}`,
  );
  const cut = (record: Uint8Array): Record<string, Uint8Array> => {
    const values: Record<string, Uint8Array> = {};
    for (let i = 0; i < columns.length; i++) {
      values[columns[i]!] = record.subarray(i * shape.valueLength, (i + 1) * shape.valueLength);
    }
    return values;
  };
  const collect = (result: Result, found: Uint8Array[]): void => {
    for (const column of columns) found.push(result.value(column) ?? NO_VALUE);
  };
  const putOptions = ttlMs === undefined ? {} : { options: { ttl: ttlMs } };
  return {
    isReversed: reversed,
    put: (key, record) => table.put(key, cut(record)),
    async putBatch(keys, records) {
      const puts = keys.map((put, i) => ({ put, values: cut(records[i]!), ...putOptions }));
      await table.batch(puts);
    },
    async read(key, found) {
      const result = await table.get(key, options);
      if (result !== null) collect(result, found);
    },
    async scan(start, limit, found) {
      for (const result of await table.scan({ start, limit, reversed, ...options }).toArray()) {
        found.push(result.row);
        collect(result, found);
      }
    },
    increment: (key) => table.increment(key, { [COUNTER_COLUMN]: 1 }),
  };
}

/** Rows that hold one 64-bit integer each, in the counter's column. */
export interface Accounts {
  /** Returns the integer of each row, or 0 for a row that does not exist. */
  read(rows: readonly string[]): Promise<bigint[]>;
  /** Adds an amount to each row, by gets and puts in one transaction on their prefix. */
  add(prefix: string, rows: readonly string[], amounts: readonly number[]): Promise<unknown>;
}

/** Returns the accounts of an untyped table. */
export function tableAccounts(table: PortableTable): Accounts {
  const balanceOf = (found?: Result | null): bigint => found?.int64(COUNTER_COLUMN) ?? 0n;
  return {
    read: async (rows) => (await table.getMany(rows)).map(balanceOf),
    add: (prefix, rows, amounts) =>
      table.transact({ prefix }, async (tx) => {
        const found = await Promise.all(
          rows.map((row) => tx.get(row, { columns: [COUNTER_COLUMN] })),
        );
        for (const [i, row] of rows.entries())
          tx.put(row, { [COUNTER_COLUMN]: balanceOf(found[i]) + BigInt(amounts[i]!) });
      }),
  };
}
