/** Checks the calls of a transaction's table, and adds their operations to the attempt's list. */
import { u64 } from '../cell/index.ts';
import { andThen } from '../../io/index.ts';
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
  Condition,
  DeleteSpec,
  IncrementOptions,
  Mistakes,
  Mutation,
  PutOptions,
  ReadOptions,
  ReadSpec,
  ReplaceOptions,
  Result,
  ScanOptions,
  SteadyReads,
  TimeRangeSpec,
  Values,
} from '../model/index.ts';
import { comparisonHolds } from '../mutation/condition.ts';
import {
  isReplacement,
  needsNewestVersion,
  ownRow,
  toByteCondition,
  toByteMutation,
  toReplacement,
} from '../mutation/index.ts';
import type { CallerMutation, Replacement } from '../mutation/index.ts';
import type { OperationList } from './operation_list.ts';
import { guardPrefix } from './prefix_guard.ts';
import type { PrefixGuard } from './prefix_guard.ts';
import { toRead, toScan } from './reads.ts';
import { scanInTransaction } from './prefix_scan.ts';
import type { PrefixScope, TransactScan } from './prefix_scan.ts';
import { allOf, existsIn, isFound } from './transaction_backend.ts';
import type { TransactionBackend } from './transaction_backend.ts';
import type { RowUses } from './work_uses.ts';

/** Its methods are those of `TransactTable`, unless they say otherwise. */
export class TableOperations {
  readonly name: string;
  readonly list: OperationList;
  readonly backend: TransactionBackend;
  readonly mistakes: Mistakes;
  /** For the tables above to note the program's calls. Null in Cellar's own transactions. */
  uses: RowUses | null = null;
  readonly #prefix: PrefixScope | null;
  readonly #guard: PrefixGuard | null;
  readonly #unguarded: TransactionBackend;
  #pagedScans = 0;

  /** Throws IllegalArgumentException under `strict`, for a prefix that a split may cut. */
  constructor(
    list: OperationList,
    backend: TransactionBackend,
    prefix: PrefixScope | null,
    mistakes: Mistakes,
  ) {
    this.name = backend.name;
    this.list = list;
    this.mistakes = mistakes;
    this.#guard = prefix && guardPrefix(list, backend, prefix, mistakes);
    this.#unguarded = backend;
    this.backend = this.#guard ?? backend;
    this.#prefix = prefix;
  }

  get(given: Bytes, options?: ReadOptions): Promise<Result | null> {
    return this.list.add(false, () => {
      const row = ownRow(given);
      const spec = readable(toRead(options).spec);
      return () => this.backend.get(row, spec);
    });
  }

  exists(given: Bytes, options?: ReadOptions): Promise<boolean> {
    return this.list.add(false, () => {
      const row = ownRow(given);
      const spec = readable(toRead(options).spec);
      return () => existsIn(this.backend, row, spec);
    });
  }

  /** For `keeps` and `takePage`, see `TransactScan`. */
  scan(
    options?: ScanOptions,
    keeps: TransactScan['keeps'] = null,
    takePage?: TransactScan['takePage'],
  ): Promise<Result[]> {
    const reach = this.#guard?.reachOfScans();
    // A scan that waits for the split policy must not see the writes after it.
    return this.list.add(reach instanceof Promise, () => {
      const given = readable(toScan(options).spec);
      const hasPrefix = toArgumentBytes(options?.prefix ?? '', 'prefix').length > 0;
      const prepare = (prefix: Uint8Array | undefined): (() => Promise<Result[]>) => {
        const spec = prefix === undefined ? given : this.#guard!.checkScan(given, prefix);
        const scan = { spec, hasPrefix, keeps, takePage };
        const run = (): Promise<Result[]> => scanInTransaction(this.#unguarded, this.#prefix, scan);
        if (takePage === undefined) return run;
        this.#pagedScans++;
        return () => run().finally(() => this.#pagedScans--);
      };
      return reach instanceof Promise
        ? () => reach.then((prefix) => prepare(prefix)())
        : prepare(reach);
    });
  }

  /** Whether the backend puts a write after all earlier reads. It does not know of a scan's later pages. */
  get #keepsOrder(): boolean {
    return this.backend.keepsOrder && this.#pagedScans === 0;
  }

  check(given: Bytes, condition: Condition): Promise<boolean> {
    const { list, backend } = this;
    return list.add(false, () => {
      const { row, comparison, givenFilter, timeRange } = toByteCondition(ownRow(given), condition);
      if (comparison === null) {
        const spec = { ...WHOLE_ROW, timeRange, filter: givenFilter };
        return () => andThen(backend.get(row, spec), isFound);
      }
      const spec = newestOf([[comparison.family, comparison.qualifier]], timeRange);
      const holds = (result: Result | null): boolean =>
        comparisonHolds(comparison, result?.cells[0]?.value ?? null);
      return () => andThen(backend.get(row, spec), holds);
    });
  }

  /** Runs the reads of an index as one operation, so that no write comes between them. */
  readAsOne<T>(run: (reads: SteadyReads) => T | Promise<T>): Promise<T> {
    return this.list.add(true, () => {
      // On Apache HBase, the backend itself refuses the scan of the entries.
      const isOpen = this.#prefix?.covers === 'region' && this.backend.checksOnlyColumns === true;
      if (this.#prefix === null || isOpen) return () => run(steadyReadsIn(this.#unguarded));
      throw new IllegalArgumentException(
        'A prefix transaction cannot read an index, whose records lie in any region: use db.transact',
      );
    });
  }

  put(row: Bytes, values: Values, options?: PutOptions): void {
    this.#write({ put: row, values, options });
  }

  delete(row: Bytes, spec?: DeleteSpec): void {
    this.#write({ delete: row, spec });
  }

  #write(given: Mutation): void {
    this.list.checkRunning();
    const mutation = this.checkedWrite(given);
    this.addBlind(() => this.backend.write(mutation));
  }

  protected addBlind(write: () => void): void {
    if (this.#keepsOrder && !this.list.hasWrites) write();
    else this.list.addBlind(write);
  }

  replace(row: Bytes, values: Values, options?: ReplaceOptions): void {
    const { list, backend } = this;
    list.checkRunning();
    const replacement = toReplacement(row, values, options);
    backend.checkWrite(replacement);
    list.removals++;
    this.#addReplace(replacement);
  }

  #addReplace(replacement: Replacement): void {
    const { list, backend } = this;
    list.require(list.add(!this.#keepsOrder, () => () => backend.replace(replacement)));
  }

  increment(row: Bytes, amounts: Amounts, options?: IncrementOptions): Promise<never> {
    return this.#change({ increment: row, amounts, options }, amounts, toSum);
  }

  append(row: Bytes, values: Values, options?: IncrementOptions): Promise<never> {
    return this.#change({ append: row, values, options }, values, (value) => value);
  }

  /** Adds an increment or an append of these `cells`. `map` converts each new value. */
  #change(given: Mutation, cells: object, map: (value: Uint8Array) => unknown): Promise<never> {
    const { list, backend } = this;
    return list.add(!this.#keepsOrder, () => {
      const mutation = this.checkedWrite(given);
      const names = Array.isArray(cells) ? null : Object.keys(cells);
      return () => andThen(backend.change(mutation), (values) => named(names, values.map(map)));
    }) as Promise<never>;
  }

  /** Adds a client's put, replace or delete. */
  writeSent(mutation: CallerMutation): void {
    this.list.checkRunning();
    this.#check(mutation);
    this.list.removals++;
    if (isReplacement(mutation)) this.#addReplace(mutation);
    else this.addBlind(() => this.backend.write(mutation));
  }

  /** Adds a client's increment or append, and returns the new values in the order of its cells. */
  changeSent(mutation: CallerMutation): Promise<unknown> {
    return this.list.add(!this.#keepsOrder, () => {
      this.#check(mutation);
      this.list.removals++;
      return () => this.backend.change(mutation);
    });
  }

  #check(mutation: CallerMutation): void {
    if (needsNewestVersion(mutation)) {
      throw new IllegalArgumentException('a transaction deletes versions only with ts');
    }
    this.backend.checkWrite(mutation);
  }

  protected checkedWrite(given: Mutation): CallerMutation {
    const mutation = toByteMutation(given);
    this.#check(mutation);
    // A cell with a TTL may have expired already, and a list of cells may give each its own.
    if (
      'delete' in given ||
      mutation.ttlMs > 0 ||
      Array.isArray('amounts' in given ? given.amounts : given.values)
    )
      this.list.removals++;
    return mutation;
  }
}

const steadyReadsIn = (backend: TransactionBackend): SteadyReads => ({
  getMany(rows, options) {
    const spec = normalizeRead(options);
    return allOf(rows, (row) => backend.get(ownRow(row), spec));
  },
  scan: (options) => backend.scan(normalizeScan(options)),
  release: () => undefined,
});

/** As in HBase, the filter of a condition sees all families. */
const WHOLE_ROW: ReadSpec = { ...READ_DEFAULT, loadColumnFamiliesOnDemand: false };

/** Returns a read of the newest cell of each column within the time range. */
export function newestOf(
  columns: readonly (readonly [family: string, qualifier: Uint8Array])[],
  timeRange: TimeRangeSpec,
): ReadSpec {
  const [first] = columns;
  // Most increments have one column, which needs no grouping or sorting.
  if (columns.length === 1) {
    const families = [{ family: first![0], qualifiers: [first![1]], timeRange }];
    return { ...READ_DEFAULT, timeRange, families };
  }
  const spec = normalizeRead({ columns });
  if (timeRange.isAllTime) return spec;
  return { ...spec, timeRange, families: spec.families!.map((one) => ({ ...one, timeRange })) };
}

export const toSum = (value: Uint8Array): bigint => BigInt.asIntN(64, u64(value, 0));

/** Returns the values by column or as a list, as the caller gave the columns. */
const named = (names: readonly string[] | null, values: unknown[]): unknown =>
  names === null ? values : Object.fromEntries(names.map((name, i) => [name, values[i]]));

function readable<Spec extends ReadSpec>(spec: Spec): Spec {
  if (spec.asOf === null && !spec.readUncommitted) return spec;
  throw new IllegalArgumentException(
    "reads of a transaction take no asOf or isolation: they read at the transaction's read point",
  );
}
