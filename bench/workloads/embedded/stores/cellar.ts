/** Cellar as its users get it: the built package, through its public API, at FSYNC_WAL. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as filters from '../../../../src/base/filter/builders.ts';
import type { Connection, ReadOptions, Result } from '../../../../src/base/model/index.ts';
import { splitKeys } from '../../../harness/common/rows.ts';
import type { OpenStore, Sink, Store, StoreOptions } from '../store.ts';

type Library = typeof filters & { open(dir: string, options: object): Promise<Connection> };

/** How the table and its use differ from the defaults. */
export interface Usage {
  /** The columns are spread over them. */
  readonly families?: readonly string[];
  readonly attributes?: object;
  /** Returns the options of every get and scan. */
  readonly options?: (cellar: Library) => ReadOptions;
  readonly reversed?: true;
  readonly ttlMs?: number;
  /** A load deletes each row before it writes it. */
  readonly deletesFirst?: true;
  /** `flush` first repeats the load. */
  readonly overwrites?: true;
  /** Reads are as of the time before that. */
  readonly readsPast?: true;
}

const TABLE = 'bench';

/** Returns the library of a build, typed as the part that the caller uses. */
export const importCellar = <T>(dist: string): Promise<T> =>
  import(pathToFileURL(path.join(dist, 'bundle/library.js')).href) as Promise<T>;

/** Returns an opener that passes these settings to `open`. */
export const cellar =
  (settings: object, usage: Usage = {}): OpenStore =>
  async (options) => {
    const library = await importCellar<Library>(options.dist);
    const connection = await library.open(path.join(options.dir, 'cellar'), settings);
    if (options.create) {
      const { regions } = options.layout;
      const splits = regions === 1 ? {} : { SPLITS: splitKeys(regions) };
      const families = (usage.families ?? ['f']).map((name) => ({ name, ...usage.attributes }));
      await connection.admin.createTable({ name: TABLE, families, ...splits });
    }
    return wrap(connection, options, usage, usage.options?.(library));
  };

function wrap(
  connection: Connection,
  { layout }: StoreOptions,
  { families = ['f'], reversed, ttlMs, ...usage }: Usage,
  readOptions: ReadOptions | undefined,
): Store {
  const table = connection.table(TABLE);
  const { valueLength } = layout;
  const columns = Array.from(
    { length: layout.columns },
    (_, i) => `${families[Math.floor((i * families.length) / layout.columns)]!}:c${i}`,
  );
  let options = readOptions;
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
  const write = async (operations: Parameters<typeof table.batch>[0]): Promise<void> => {
    for (const outcome of await table.batch(operations)) if (!outcome.ok) throw outcome.error;
  };
  return {
    put: (key, record) => table.put(key, cut(record)),
    async putBatch(keys, records) {
      if (usage.deletesFirst) await write(keys.map((key) => ({ delete: key })));
      await write(
        keys.map((put, i) => {
          const values = cut(records[i]!);
          return ttlMs === undefined ? { put, values } : { put, values, options: { ttl: ttlMs } };
        }),
      );
    },
    async flush(loadAgain) {
      if (usage.readsPast) options = { asOf: await connection.tso() };
      if (usage.overwrites) await loadAgain();
      await connection.admin.flush(TABLE);
    },
    async read(key, sink) {
      const result = await table.get(key, options);
      if (result !== null) consume(result, sink);
      return result !== null;
    },
    async scan(start, limit, sink) {
      const scanner = table.scan({ start, limit, reversed: reversed ?? false, ...options });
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
    check() {
      const { backup } = connection.status();
      if (backup?.restorableTso === null) throw new Error('no backup was taken');
      if (backup?.warnings[0] !== undefined) throw new Error(backup.warnings[0]);
    },
    close: () => connection.close(),
  };
}
