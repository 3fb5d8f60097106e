/** A table as the work of a transaction sees it, on every kind of connection. */
import { u64 } from '../cell/index.ts';
import { andThen } from '../../io/index.ts';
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
  SteadyReads,
  TimeRangeSpec,
  TransactTable,
  Values,
} from '../model/index.ts';
import { comparisonHolds } from '../mutation/condition.ts';
import {
  isBlind,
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
  /** Whether the backend orders overlapping operations itself, so that they need not wait here. */
  readonly keepsOrder: boolean;
  /** Whether the commit can check only that named columns are absent, and not that a row is. */
  readonly checksOnlyColumns?: boolean;
  /** Returns the time from which the store would count a TTL now. */
  nowMs(): number;
  get(row: Uint8Array, spec: ReadSpec): Result | null | Promise<Result | null>;
  /** Omitted by a backend that must read the values anyway, to build its commit's conditions. */
  exists?(row: Uint8Array, spec: ReadSpec): boolean | Promise<boolean>;
  scan(spec: ScanSpec): Promise<Result[]>;
  /** Checks a write before it is queued. Throws if the table or the region cannot take it. */
  checkWrite(mutation: CallerMutation): void;
  /** Adds a put or a delete. */
  write(mutation: CallerMutation): void;
  /** Adds a replace. If it throws or rejects, the attempt fails. */
  replace(replacement: Replacement): void | Promise<void>;
  /** Adds an increment or an append, and returns the new values in the order of its cells. */
  change(mutation: CallerMutation): Uint8Array[] | Promise<Uint8Array[]>;
}

/** Puts and deletes, or an increment, that need an existing row. */
export interface GuardedWrite {
  readonly row: Bytes;
  /** Each of these reads must find the row. */
  readonly needs: readonly ReadOptions[];
  readonly mutations: readonly Mutation[];
  /** Returns the error for a row that is not found. */
  readonly refusal: () => Error;
}

/** These three are the keys of internal members of `GuardingTable`, which typed tables use. */
export const WRITE_IF_FOUND: unique symbol = Symbol('write if found');
export const READ_AS_ONE: unique symbol = Symbol('read as one');
export const PARTS: unique symbol = Symbol('parts');
/** Marks the `tx` of `db.transact` on a server of a release up to 0.5.0, which does not send its time. */
export const LACKS_STORE_TIME: unique symbol = Symbol('lacks store time');

/**
 * Returns the operation list and backend of a transaction's table. Throws IllegalArgumentException
 * for a wrapper.
 */
export function partsOf(tx: object): GuardingTable[typeof PARTS] {
  if (PARTS in tx) return (tx as GuardingTable)[PARTS];
  throw new IllegalArgumentException(
    "Cannot write a record with expiry: 'record' through a wrapper: use the transaction's own table",
  );
}

export interface GuardingTable extends TransactTable {
  readonly [PARTS]: { readonly list: OperationList; readonly backend: TransactionBackend };
  /** Runs the reads of an index as one operation, so that no write comes between them. */
  [READ_AS_ONE]<T>(read: (reads: SteadyReads) => Promise<T>): Promise<T>;
  /** Checks and writes as one operation, in the order of the calls. Returns the sums of an increment. */
  [WRITE_IF_FOUND](write: GuardedWrite): Promise<bigint[]>;
}

/** Returns the table whose operations join `list` and run on `backend`. */
export function transactionTable(
  list: OperationList,
  backend: TransactionBackend,
  prefix: PrefixScope | null = null,
): GuardingTable {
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
    if (backend.keepsOrder && !list.hasWrites) backend.write(mutation);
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
    exists: (row, options) => read(row, options, (own, spec) => exists(backend, own, spec)),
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
    [PARTS]: { list, backend },
    [WRITE_IF_FOUND]: (guarded) => list.add(true, () => prepareGuarded(backend, guarded)),
    [READ_AS_ONE]: (run) => list.add(true, () => prepareIndexRead(backend, prefix, run)),
  };
}

function prepareIndexRead<T>(
  backend: TransactionBackend,
  prefix: PrefixScope | null,
  run: (reads: SteadyReads) => Promise<T>,
): () => Promise<T> {
  if (prefix === null) return () => run(steadyReadsIn(backend));
  throw new IllegalArgumentException(
    'A prefix transaction cannot read an index, whose records lie in any region: use db.transact',
  );
}

const steadyReadsIn = (backend: TransactionBackend): SteadyReads => ({
  getMany(rows, options) {
    const spec = normalizeRead(options);
    return Promise.all(rows.map(async (row) => backend.get(ownRow(row), spec)));
  },
  scan: (options) => backend.scan(normalizeScan(options)),
  release: () => undefined,
});

const exists = (
  backend: TransactionBackend,
  row: Uint8Array,
  spec: ReadSpec,
): boolean | Promise<boolean> =>
  backend.exists?.(row, spec) ?? andThen(backend.get(row, spec), isFound);

/** Returns whether each of these reads finds the row. */
export async function findsAll(
  backend: TransactionBackend,
  row: Uint8Array,
  needs: GuardedWrite['needs'],
): Promise<boolean> {
  const found = needs.map(async (options) => exists(backend, row, normalizeRead(options)));
  return !(await Promise.all(found)).includes(false);
}

/** Checks the arguments, and returns the operation. */
function prepareGuarded(backend: TransactionBackend, given: GuardedWrite): () => Promise<bigint[]> {
  const row = ownRow(given.row);
  const writes = given.mutations.map((one) => checkedWrite(backend, one));
  return async () => {
    if (!(await findsAll(backend, row, given.needs))) throw given.refusal();
    if (!isBlind(writes[0]!)) return (await backend.change(writes[0]!)).map(toSum);
    for (const write of writes) backend.write(write);
    return [];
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
export const toSum = (value: Uint8Array): bigint => BigInt.asIntN(64, u64(value, 0));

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
