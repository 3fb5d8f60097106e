/**
 * Typed reads of a time before a map was declared. The table refuses a family that it did not have
 * then, so such a read is repeated without those families, and finds their maps empty.
 */
import type { OwnTable, TableBackend } from '../base/calls/index.ts';
import { StoreException, overriding } from '../io/index.ts';
import { copyArgument } from '../base/model/argument_copy.ts';
import { ALL_OUTCOMES, failed } from '../base/model/conveniences.ts';
import { normalizeScan, splitColumn } from '../base/model/index.ts';
import type {
  Bytes,
  Operation,
  ReadOptions,
  Result,
  ScanOptions,
  Scanner,
  Table,
} from '../base/model/index.ts';
import { Groups } from './types/groups.ts';
import { PagedScanner } from '../base/calls/scanner.ts';
import type { RecordSchema } from './record_schema.ts';

const lacksFamily = (error: unknown): boolean =>
  error instanceof StoreException && error.code === 'NoSuchColumnFamilyException';

/** Returns a view of a connection's or pin's table whose reads of the past retry in this way. */
export function withLaterMapsEmpty(table: OwnTable, { maps }: RecordSchema): OwnTable {
  if (maps.length === 0) return table;
  const isPresent = (options?: ReadOptions): boolean =>
    options?.asOf === undefined && table.put !== undefined;
  const narrow: Narrow = async (options, error) => {
    if (!lacksFamily(error)) throw error;
    const later = new Set<string>();
    for (const { name } of maps) {
      const probe = { columns: [`${name}:`], asOf: options.asOf } as ReadOptions;
      if (await table.exists('any', probe).then(() => false, lacksFamily)) later.add(name);
    }
    if (later.size === 0) throw error;
    const columns = options.columns?.filter((one) => !later.has(splitColumn(one).family)) ?? [];
    const families = options.families?.filter((one) => !later.has(one)) ?? [];
    if (columns.length + families.length === 0) return null;
    return Object.assign(copyArgument(options), { columns, families });
  };
  const read = <Rows, T>(
    rows: Rows,
    options: ScanOptions | undefined,
    run: (rows: Rows, options?: ScanOptions) => Promise<T>,
    empty: (rows: Rows) => T,
  ): Promise<T> => {
    if (isPresent(options)) return run(rows, options);
    const own = copyArgument({ rows, options: options ?? {} });
    return run(rows, options).catch(async (error: unknown) => {
      const narrowed = await narrow(own.options, error);
      return narrowed === null ? empty(own.rows) : run(own.rows, narrowed);
    });
  };
  const get: Table['get'] = (row, options) => read(row, options, table.get.bind(table), () => null);
  const { backend } = table;
  const fold: TableBackend['fold'] = (options, spec) =>
    read(
      null,
      options,
      (_, range) => backend.fold!(range!, spec),
      () => new Groups(spec),
    );
  return overriding(table, {
    backend: backend.fold === undefined ? backend : overriding(backend, { fold }),
    get,
    async batch(operations: readonly Operation[]) {
      const gets = operations.map((one) =>
        'get' in one && !isPresent(one.options) ? copyArgument(one) : null,
      );
      const outcomes = await table.batch(operations, ALL_OUTCOMES);
      for (const [i, one] of gets.entries()) {
        if (one === null || outcomes[i]!.ok || !lacksFamily(outcomes[i]!.error)) continue;
        outcomes[i] = await get(one.get, one.options).then(
          (result) => ({ ok: true, tso: null, result }),
          failed,
        );
      }
      return outcomes;
    },
    exists: (row, options) => read(row, options, table.exists.bind(table), () => false),
    getMany: (rows: readonly Bytes[], options) =>
      read(rows, options, table.getMany.bind(table), (all) => all.map(() => null)),
    count: (options) =>
      read(
        null,
        options,
        (_, range) => table.count(range),
        () => 0,
      ),
    scan: (options = {}) =>
      isPresent(options) ? table.scan(options) : scanPast(table, copyArgument(options), narrow),
  });
}

/**
 * Returns the options without the later maps; null if nothing is left. Rethrows `error` if no such
 * map caused it.
 */
type Narrow = (options: ScanOptions, error: unknown) => Promise<ScanOptions | null>;

function scanPast(table: Table, options: ScanOptions, narrow: Narrow): Scanner {
  let scanner = table.scan(options);
  let mayRepeat = true;
  const fetch = async (count: number): Promise<Result[] | null> => {
    const results = await scanner.nextBatch(count).catch(async (error: unknown) => {
      if (!mayRepeat) throw error;
      const narrowed = await narrow(options, error);
      return narrowed === null || !mayRepeat
        ? []
        : (scanner = table.scan(narrowed)).nextBatch(count);
    });
    mayRepeat = false;
    return results.length === 0 ? null : results;
  };
  const close = (): void => {
    mayRepeat = false;
    void scanner.close();
  };
  return new PagedScanner({ fetch, close }, normalizeScan(options));
}
