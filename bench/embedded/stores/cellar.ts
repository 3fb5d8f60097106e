/** Cellar as its users get it: the built package, through its public API, at FSYNC_WAL. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Connection, Result } from '../../../src/model/index.ts';
import { splitKeys } from '../../common/rows.ts';
import type { OpenStore, Sink, Store, StoreOptions } from '../store.ts';

interface Library {
  open(dir: string, options: object): Promise<Connection>;
}

const TABLE = 'bench';

/** Returns an opener that passes these options to `open`. */
export const cellar =
  (settings: object): OpenStore =>
  async (options) => {
    const url = pathToFileURL(path.join(options.dist, 'bundle/library.js')).href;
    const library = (await import(url)) as Library;
    const connection = await library.open(path.join(options.dir, 'cellar'), settings);
    if (options.create) {
      const { regions } = options.layout;
      const splits = regions === 1 ? {} : { SPLITS: splitKeys(regions) };
      await connection.admin.createTable({ name: TABLE, families: [{ name: 'f' }], ...splits });
    }
    return wrap(connection, options);
  };

function wrap(connection: Connection, { layout }: StoreOptions): Store {
  const table = connection.table(TABLE);
  const { valueLength } = layout;
  const columns = Array.from({ length: layout.columns }, (_, i) => `f:c${i}`);
  const cut = (record: Uint8Array): Record<string, Uint8Array> => {
    if (columns.length === 1) return { 'f:c0': record };
    const values: Record<string, Uint8Array> = {};
    for (let i = 0; i < columns.length; i++) {
      values[columns[i]!] = record.subarray(i * valueLength, (i + 1) * valueLength);
    }
    return values;
  };
  const consume = (result: Result, sink: Sink): void => {
    for (const column of columns) sink.add(result.value(column)!);
  };
  return {
    put: (key, record) => table.put(key, cut(record)),
    async putBatch(keys, records) {
      const outcomes = await table.batch(keys.map((put, i) => ({ put, values: cut(records[i]!) })));
      for (const outcome of outcomes) if (!outcome.ok) throw outcome.error;
    },
    async read(key, sink) {
      const result = await table.get(key);
      if (result !== null) consume(result, sink);
      return result !== null;
    },
    async scan(start, limit, sink) {
      const scanner = table.scan({ start, limit });
      let count = 0;
      while (count < limit) {
        const results = await scanner.nextBatch(limit - count);
        if (results.length === 0) break;
        for (const result of results) {
          sink.add(result.row);
          consume(result, sink);
        }
        count += results.length;
      }
      await scanner.close();
      return count;
    },
    increment: (key) => table.increment(key, { 'f:n': 1 }),
    close: () => connection.close(),
  };
}
