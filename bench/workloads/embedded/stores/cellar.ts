/** Cellar as its users get it: the built package, through its public API, at FSYNC_WAL. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as filters from '../../../../src/base/filter/builders.ts';
import type { Connection, ReadOptions } from '../../../../src/base/model/index.ts';
import { tableStore } from '../../../../src/cli/bench/table_store.ts';
import type { TableUse } from '../../../../src/cli/bench/table_store.ts';
import type { OpenStore, Store, StoreOptions } from '../store.ts';

type Library = typeof filters & { open(dir: string, options: object): Promise<Connection> };

/** How the table and its use differ from the defaults. */
export interface Usage extends Omit<TableUse, 'options'> {
  readonly attributes?: object;
  /** Returns the options of every get and scan. */
  readonly options?: (cellar: Library) => ReadOptions;
  /** A load deletes each row before it writes it. */
  readonly deletesFirst?: true;
  /** `flush` first repeats the load. */
  readonly overwrites?: true;
  /** Reads are as of the time before that. */
  readonly readsPast?: true;
}

const TABLE = 'bench';

/** Returns an entry of a build, typed as the part that the caller uses. */
export const importCellar = <T>(dist: string, entry = 'library'): Promise<T> =>
  import(pathToFileURL(path.join(dist, `bundle/${entry}.js`)).href) as Promise<T>;

/** Returns an opener that passes these settings to `open`. */
export const cellar =
  (settings: object, usage: Usage = {}): OpenStore =>
  async (options) => {
    const library = await importCellar<Library>(options.dist);
    const connection = await library.open(path.join(options.dir, 'cellar'), settings);
    if (options.create) {
      const families = (usage.families ?? ['f']).map((name) => ({ name, ...usage.attributes }));
      await connection.admin.createTable({ name: TABLE, families });
    }
    return wrap(connection, options, usage, usage.options?.(library));
  };

function wrap(
  connection: Connection,
  { layout }: StoreOptions,
  usage: Usage,
  options: ReadOptions | undefined,
): Store {
  const table = connection.table(TABLE);
  const plain = tableStore(table, layout, { ...usage, options });
  const store: Store = {
    ...plain,
    async putBatch(keys, records) {
      if (usage.deletesFirst) await table.batch(keys.map((key) => ({ delete: key })));
      await plain.putBatch(keys, records);
    },
    async flush(loadAgain) {
      if (usage.readsPast) {
        Object.assign(
          store,
          tableStore(table, layout, { options: { asOf: await connection.tso() } }),
        );
      }
      if (usage.overwrites) await loadAgain();
      await connection.admin.flush(TABLE);
    },
    check() {
      const { backup } = connection.status();
      if (backup?.restorableTso === null) throw new Error('no backup was taken');
      if (backup?.warnings[0] !== undefined) throw new Error(backup.warnings[0]);
    },
    close: () => connection.close(),
  };
  return store;
}
