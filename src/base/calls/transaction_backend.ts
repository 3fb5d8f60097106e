/** The store beneath a transaction's table, and the reads that are built on any such store. */
import { andThen, toError } from '../../io/index.ts';
import type { ReadSpec, Result, ScanSpec } from '../model/index.ts';
import type { RankedRecord } from '../model/saved_types/record_encoder.ts';
import type { CallerMutation, Replacement } from '../mutation/index.ts';

/** The condition of a typed table's `update`. Each table has one object, so identity compares them. */
export interface RecordTest {
  /** Each of these reads must find the row. A transaction on Apache HBase takes no filter. */
  readonly reads: readonly ReadSpec[];
  /** The same as one read, whose result must pass `keeps`. */
  readonly spec: ReadSpec;
  /** Null if every result is a record. */
  readonly keeps: ((result: Result) => boolean) | null;
}

/** Runs the checked operations of one attempt on one table. A read sees the writes before it. */
export interface TransactionBackend {
  readonly name: string;
  /** Whether the backend orders overlapping operations itself, so that they need not wait here. */
  readonly keepsOrder: boolean;
  /** Whether the commit can check only that named columns are absent, and not that a row is. */
  readonly checksOnlyColumns?: boolean;
  /** Returns the time from which the store would count a TTL now. */
  nowMs(): number;
  /** With `mayBorrow`, no program gets the result, which may therefore be borrowed. */
  get(row: Uint8Array, spec: ReadSpec, mayBorrow?: boolean): Result | null | Promise<Result | null>;
  /** Omitted by a backend that must read the values anyway, to build its commit's conditions. */
  exists?(row: Uint8Array, spec: ReadSpec): boolean | Promise<boolean>;
  /** Omitted by a backend that has no cheaper way than an `exists` for each of `test.reads`. */
  isRecord?(row: Uint8Array, test: RecordTest): boolean | Promise<boolean>;
  scan(spec: ScanSpec): Promise<Result[]>;
  /** Checks a write before it is queued. Throws if the table or the region cannot take it. */
  checkWrite(mutation: CallerMutation): void;
  /** Adds a put or a delete. */
  write(mutation: CallerMutation): void;
  /**
   * The fast path of `checkWrite` and `write` for a typed put without options. Returns the function
   * that adds the put, or null if it must take those methods.
   */
  prepareRecord?(row: Uint8Array, record: RankedRecord): (() => void) | null;
  /** Adds a replace. If it throws or rejects, the attempt fails. */
  replace(replacement: Replacement): void | Promise<void>;
  /** Adds an increment or an append, and returns the new values in the order of its cells. */
  change(mutation: CallerMutation): Uint8Array[] | Promise<Uint8Array[]>;
}

export const isFound = (result: Result | null): boolean => result !== null;

/** Reads whether the row has a cell that `spec` selects. */
export const existsIn = (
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
    allOf(test.reads, (spec) => existsIn(backend, row, spec)),
    (found) => !found.includes(false),
  );

/** As `Promise.all` of `map`, but without a promise if no result is one. */
export function allOf<T, U>(
  items: readonly T[],
  map: (item: T) => U | Promise<U>,
): U[] | Promise<U[]> {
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
