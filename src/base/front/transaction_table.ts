/** A table as the work of a transaction sees it, on every kind of connection. */
import { u64 } from '../cell/index.ts';
import { andThen, toError } from '../../io/index.ts';
import {
  IllegalArgumentException,
  READ_DEFAULT,
  normalizeRead,
  normalizeScan,
  toArgumentBytes,
} from '../model/index.ts';
import type {
  Amounts,
  Bytes,
  Column,
  Condition,
  IncrementOptions,
  Mutation,
  ReadOptions,
  ReadSpec,
  Result,
  ScanOptions,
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
import { FoundRecords } from './found_records.ts';
import type { RecordTest } from './found_records.ts';
import type { OperationList } from './operation_list.ts';
import { scanInTransaction } from './prefix_scan.ts';
import type { PrefixScope, TransactScan } from './prefix_scan.ts';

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
  /** Omitted by a backend that has no cheaper way than an `exists` for each of `test.reads`. */
  isRecord?(row: Uint8Array, test: RecordTest): boolean | Promise<boolean>;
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
  readonly test: RecordTest;
  readonly mutations: readonly Mutation[];
  /** Returns the error for a row that is not found. */
  readonly refusal: (row: Bytes) => Error;
}

/** A typed table's read of whole records. */
export interface RecordGet<T> {
  readonly options: ReadOptions;
  readonly test: RecordTest;
  /** Returns null unless the result passes `test`. */
  readonly decode: (result: Result | null) => T | null;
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
export function partsOf(tx: object): TableParts {
  if (PARTS in tx) return (tx as GuardingTable)[PARTS];
  throw new IllegalArgumentException(
    "Cannot write a record with expiry: 'record' through a wrapper: use the transaction's own table",
  );
}

export interface GuardingTable extends TransactTable {
  readonly [PARTS]: TableParts;
  /** Runs the reads of an index as one operation, so that no write comes between them. */
  [READ_AS_ONE]<T>(read: (reads: SteadyReads) => Promise<T>): Promise<T>;
  /** Checks and writes as one operation, in the order of the calls. Returns the sums of an increment. */
  [WRITE_IF_FOUND](write: GuardedWrite): Promise<bigint[] | undefined>;
}

/** The internals of a transaction's table, and the operations of typed tables on it. */
export class TableParts {
  readonly list: OperationList;
  readonly backend: TransactionBackend;
  /** The table's own methods. A wrapper that has replaced one expects every call there. */
  readonly own: Pick<TransactTable, 'get' | 'scan' | 'put'>;
  readonly #prefix: PrefixScope | null;
  #found: FoundRecords | null = null;

  constructor(
    list: OperationList,
    backend: TransactionBackend,
    prefix: PrefixScope | null,
    { get, scan, put }: TableParts['own'],
  ) {
    this.list = list;
    this.backend = backend;
    this.#prefix = prefix;
    this.own = { get, scan, put };
  }

  /** As `TransactTable#scan`. For `keeps`, see `TransactScan`. */
  scan(options: ScanOptions | undefined, keeps: TransactScan['keeps']): Promise<Result[]> {
    return this.list.add(false, () => {
      const spec = readable(normalizeScan(options));
      const hasPrefix = toArgumentBytes(options?.prefix ?? '', 'prefix').length > 0;
      return () => scanInTransaction(this.backend, this.#prefix, { spec, hasPrefix, keeps });
    });
  }

  /** Gets and decodes a record as one operation. */
  getRecord<T>(given: Bytes, read: RecordGet<T>): Promise<T | null> {
    return this.list.add(false, () => {
      const row = ownRow(given);
      const get = this.#reader(read);
      return () => get(row);
    });
  }

  /** As `getRecord`. All gets reach the backend in one tick. */
  getRecords<T>(given: readonly Bytes[], read: RecordGet<T>): Promise<(T | null)[]> {
    return this.list.add(false, () => {
      const rows = given.map(ownRow);
      const get = this.#reader(read);
      return () => allOf(rows, get);
    });
  }

  #reader<T>(read: RecordGet<T>): (row: Uint8Array) => T | null | Promise<T | null> {
    const spec = normalizeRead(read.options);
    const found = this.#foundNow(read.test);
    return (row) =>
      andThen(this.backend.get(row, spec), (result) => {
        const record = read.decode(result);
        if (record !== null) found.add(row);
        return record;
      });
  }

  /** As `GuardingTable[WRITE_IF_FOUND]`. */
  writeIfFound(given: GuardedWrite): Promise<bigint[] | undefined> {
    const { list, backend } = this;
    return list.add(true, () => {
      const row = ownRow(given.row);
      const found = this.#foundNow(given.test);
      const writes = given.mutations.map((one) => checkedWrite(list, backend, one));
      const write = (isThere: boolean): Promise<bigint[]> | bigint[] | undefined => {
        if (!isThere) throw given.refusal(typeof given.row === 'string' ? given.row : row);
        if (!isBlind(writes[0]!)) return andThen(backend.change(writes[0]!), toSums);
        for (const one of writes) backend.write(one);
        return undefined;
      };
      return () => andThen(found.has(row) || findsRecord(backend, row, given.test), write);
    });
  }

  /** Call it at the operation's call, because operations take effect in the order of their calls. */
  #foundNow(test: RecordTest): FoundRecords {
    const { removals } = this.list;
    if (this.#found?.test !== test || this.#found.removals !== removals)
      this.#found = new FoundRecords(test, removals);
    return this.#found;
  }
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
    const mutation = checkedWrite(list, backend, given);
    if (backend.keepsOrder && !list.hasWrites) backend.write(mutation);
    else list.addBlind(() => backend.write(mutation));
  };
  const change = (given: Mutation, cells: object, map: (value: Uint8Array) => unknown): unknown =>
    list.add(!backend.keepsOrder, () => {
      const mutation = checkedWrite(list, backend, given);
      const names = Array.isArray(cells) ? null : Object.keys(cells);
      return () => andThen(backend.change(mutation), (values) => named(names, values.map(map)));
    });
  const table: TransactTable = {
    name: backend.name,
    get: (row, options) => read(row, options, (own, spec) => backend.get(own, spec)),
    exists: (row, options) => read(row, options, (own, spec) => exists(backend, own, spec)),
    scan: (options) => parts.scan(options, null),
    check: (row, condition) => list.add(false, () => prepareCheck(backend, row, condition)),
    put: (row, values, options) => write({ put: row, values, options }),
    replace(row, values, options) {
      list.checkRunning();
      const replacement = toReplacement(row, values, options);
      backend.checkWrite(replacement);
      list.removals++;
      list.require(list.add(!backend.keepsOrder, () => () => backend.replace(replacement)));
    },
    delete: (row, spec) => write({ delete: row, spec }),
    increment: (row: Bytes, amounts: Amounts, options?: IncrementOptions) =>
      change({ increment: row, amounts, options }, amounts, toSum) as Promise<never>,
    append: (row: Bytes, values: Values, options?: IncrementOptions) =>
      change({ append: row, values, options }, values, same) as Promise<never>,
  };
  // V8 builds a literal with computed keys several times as slowly.
  const guarding = table as { -readonly [K in keyof GuardingTable]: GuardingTable[K] };
  const parts: TableParts = new TableParts(list, backend, prefix, table);
  guarding[PARTS] = parts;
  guarding[WRITE_IF_FOUND] = (guarded) => parts.writeIfFound(guarded);
  guarding[READ_AS_ONE] = (run) => list.add(true, () => prepareIndexRead(backend, prefix, run));
  return guarding;
}

/** As `Promise.all` of `map`, but without a promise if no result is one. */
function allOf<T, U>(items: readonly T[], map: (item: T) => U | Promise<U>): U[] | Promise<U[]> {
  const results: (U | Promise<U>)[] = [];
  let waits = false;
  try {
    for (const item of items) {
      const result = map(item);
      waits ||= result instanceof Promise;
      results.push(result);
    }
  } catch (error) {
    if (!waits) throw error;
    results.push(Promise.reject(toError(error)));
  }
  return waits ? settledAll(results) : (results as U[]);
}

/** An operation has ended only when all its reads have, even if one fails. */
const settledAll = <T>(results: (T | Promise<T>)[]): Promise<T[]> =>
  Promise.allSettled(results).then(() => Promise.all(results));

function prepareCheck(
  backend: TransactionBackend,
  given: Bytes,
  condition: Condition,
): () => boolean | Promise<boolean> {
  const { row, comparison, givenFilter, timeRange } = toByteCondition(ownRow(given), condition);
  if (comparison === null) {
    const spec = { ...WHOLE_ROW, timeRange, filter: givenFilter };
    return () => andThen(backend.get(row, spec), isFound);
  }
  const spec = newestOf([[comparison.family, comparison.qualifier]], timeRange);
  const holds = (result: Result | null): boolean =>
    comparisonHolds(comparison, result?.cells[0]?.value ?? null);
  return () => andThen(backend.get(row, spec), holds);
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
    return allOf(rows, (row) => backend.get(ownRow(row), spec));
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

/** Reads whether the row passes the test. */
export const findsRecord = (
  backend: TransactionBackend,
  row: Uint8Array,
  test: RecordTest,
): boolean | Promise<boolean> =>
  backend.isRecord?.(row, test) ??
  andThen(
    allOf(test.reads, (spec) => exists(backend, row, spec)),
    (found) => !found.includes(false),
  );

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
const toSums = (values: Uint8Array[]): bigint[] => values.map(toSum);

/** Returns the values by column or as a list, as the caller gave the columns. */
const named = (names: readonly string[] | null, values: unknown[]): unknown =>
  names === null ? values : Object.fromEntries(names.map((name, i) => [name, values[i]]));

function checkedWrite(
  list: OperationList,
  backend: TransactionBackend,
  given: Mutation,
): CallerMutation {
  const mutation = toByteMutation(given);
  if (needsNewestVersion(mutation)) {
    throw new IllegalArgumentException('a transaction deletes versions only with ts');
  }
  backend.checkWrite(mutation);
  // A cell with a TTL may have expired already, and a list of cells may give each its own.
  if (
    'delete' in given ||
    mutation.ttlMs > 0 ||
    Array.isArray('amounts' in given ? given.amounts : given.values)
  )
    list.removals++;
  return mutation;
}

function readable<Spec extends ReadSpec>(spec: Spec): Spec {
  if (spec.asOf === null && !spec.readUncommitted) return spec;
  throw new IllegalArgumentException(
    "reads of a transaction take no asOf or isolation: they read at the transaction's read point",
  );
}
