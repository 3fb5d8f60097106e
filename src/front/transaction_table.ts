/** A table as the work of a transaction sees it, on every kind of connection. */
import { u64 } from '../cell/index.ts';
import { andThen } from '../io/index.ts';
import {
  IllegalArgumentException,
  READ_DEFAULT,
  normalizeRead,
  normalizeScan,
} from '../model/index.ts';
import type {
  Amounts,
  Bytes,
  Column,
  IncrementOptions,
  Mutation,
  ReadOptions,
  ReadSpec,
  Result,
  ScanSpec,
  TimeRangeSpec,
  TransactTable,
  Values,
} from '../model/index.ts';
import { comparisonHolds } from '../mutation/condition.ts';
import {
  needsNewestVersion,
  ownRow,
  toByteCondition,
  toByteMutation,
  toReplacement,
} from '../mutation/index.ts';
import type { CallerMutation, Replacement } from '../mutation/index.ts';
import type { OperationList } from './operation_list.ts';
import { scanInPrefix } from './prefix_scan.ts';
import type { PrefixScope } from './prefix_scan.ts';

/** Runs the checked operations of one attempt on one table. A read sees the writes before it. */
export interface TransactionBackend {
  readonly name: string;
  /** It puts overlapping operations in order itself, so none needs to wait for another here. */
  readonly keepsOrder: boolean;
  get(row: Uint8Array, spec: ReadSpec): Result | null | Promise<Result | null>;
  /** Absent if the backend needs the whole `get`, as for the conditions of its commit. */
  exists?(row: Uint8Array, spec: ReadSpec): boolean | Promise<boolean>;
  scan(spec: ScanSpec): Promise<Result[]>;
  /** Called at the call of each write. Throws if the table or the region cannot take it. */
  checkWrite(mutation: CallerMutation): void;
  /** Adds a put or a delete. */
  write(mutation: CallerMutation): void;
  /** Adds a replace. If it throws or rejects, the attempt fails. */
  replace(replacement: Replacement): void | Promise<void>;
  /** Adds an increment or an append, and returns the new values in the order of its cells. */
  change(mutation: CallerMutation): Uint8Array[] | Promise<Uint8Array[]>;
}

/** Returns the table whose operations join `list` and run on `backend`. */
export function transactionTable(
  list: OperationList,
  backend: TransactionBackend,
  prefix: PrefixScope | null = null,
): TransactTable {
  const read = <T>(
    given: Bytes,
    options: ReadOptions | undefined,
    run: (row: Uint8Array, spec: ReadSpec) => T | Promise<T>,
  ): Promise<T> =>
    list.add(false, () => {
      const row = ownRow(given);
      const spec = readable(normalizeRead(options));
      return () => run(row, spec);
    });
  const write = (given: Mutation): void => {
    list.checkRunning();
    const mutation = checkedWrite(backend, given);
    if (backend.keepsOrder) backend.write(mutation);
    else list.addBlind(() => backend.write(mutation));
  };
  const change = (given: Mutation, cells: object, map: (value: Uint8Array) => unknown): unknown =>
    list.add(!backend.keepsOrder, () => {
      const mutation = checkedWrite(backend, given);
      const names = Array.isArray(cells) ? null : Object.keys(cells);
      return () => andThen(backend.change(mutation), (values) => named(names, values.map(map)));
    });
  return {
    name: backend.name,
    get: (row, options) => read(row, options, (own, spec) => backend.get(own, spec)),
    exists: (row, options) =>
      read(
        row,
        options,
        (own, spec) => backend.exists?.(own, spec) ?? andThen(backend.get(own, spec), isFound),
      ),
    scan: (options) =>
      list.add(false, () => {
        const spec = readable(normalizeScan(options));
        return () => (prefix === null ? backend.scan(spec) : scanInPrefix(backend, prefix, spec));
      }),
    check: (given, condition) =>
      list.add(false, () => {
        const { row, comparison, givenFilter, timeRange } = toByteCondition(
          ownRow(given),
          condition,
        );
        if (comparison === null) {
          const spec = { ...WHOLE_ROW, timeRange, filter: givenFilter };
          return () => andThen(backend.get(row, spec), isFound);
        }
        const spec = newestOf([[comparison.family, comparison.qualifier]], timeRange);
        const holds = (result: Result | null): boolean =>
          comparisonHolds(comparison, result?.cells[0]?.value ?? null);
        return () => andThen(backend.get(row, spec), holds);
      }),
    put: (row, values, options) => write({ put: row, values, options }),
    replace(row, values, options) {
      list.checkRunning();
      const replacement = toReplacement(row, values, options);
      backend.checkWrite(replacement);
      list.require(list.add(!backend.keepsOrder, () => () => backend.replace(replacement)));
    },
    delete: (row, spec) => write({ delete: row, spec }),
    increment: (row: Bytes, amounts: Amounts, options?: IncrementOptions) =>
      change({ increment: row, amounts, options }, amounts, toSum) as Promise<never>,
    append: (row: Bytes, values: Values, options?: IncrementOptions) =>
      change({ append: row, values, options }, values, same) as Promise<never>,
  };
}

/** As in HBase, the filter of a condition sees all families. */
const WHOLE_ROW: ReadSpec = { ...READ_DEFAULT, loadColumnFamiliesOnDemand: false };

/** Returns a read of the newest cell of each column within the time range. */
export function newestOf(columns: readonly Column[], timeRange: TimeRangeSpec): ReadSpec {
  const spec = normalizeRead({ columns });
  if (timeRange.isAllTime) return spec;
  return { ...spec, timeRange, families: spec.families!.map((one) => ({ ...one, timeRange })) };
}

const same = <T>(value: T): T => value;
const isFound = (result: Result | null): boolean => result !== null;
const toSum = (value: Uint8Array): bigint => BigInt.asIntN(64, u64(value, 0));

/** Returns the values by column or as a list, as the caller gave the columns. */
const named = (names: readonly string[] | null, values: unknown[]): unknown =>
  names === null ? values : Object.fromEntries(names.map((name, i) => [name, values[i]]));

function checkedWrite(backend: TransactionBackend, given: Mutation): CallerMutation {
  const mutation = toByteMutation(given);
  if (needsNewestVersion(mutation)) {
    throw new IllegalArgumentException('a transaction deletes versions only with ts');
  }
  backend.checkWrite(mutation);
  return mutation;
}

function readable<Spec extends ReadSpec>(spec: Spec): Spec {
  if (spec.asOf === null && !spec.readUncommitted) return spec;
  throw new IllegalArgumentException(
    "reads of a transaction take no asOf or isolation: they read at the transaction's read point",
  );
}
