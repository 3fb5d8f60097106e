/**
 * One table as a transaction sees it: the table at the transaction's snapshot, under its own
 * writes. Records what was read, which the commit checks for conflicts.
 */
import { END, WAIT, toStringBinary, u32, u64 } from '../../cell/index.ts';
import type { CellSource } from '../../cell/index.ts';
import { Mutex } from '../../io/index.ts';
import {
  IllegalArgumentException,
  READ_DEFAULT,
  WrongRegionException,
  normalizeRead,
  normalizeScan,
  toRow,
} from '../../model/index.ts';
import type {
  AmountInput,
  Amounts,
  Bytes,
  CellInput,
  Condition,
  DeleteSpec,
  GroupTransaction,
  IncrementOptions,
  PutOptions,
  ReadOptions,
  ReadSpec,
  Result,
  ScanOptions,
  ScanSpec,
  TimeRangeSpec,
  TransactTable,
  Value,
  Values,
} from '../../model/index.ts';
import { needsNewestVersion, toByteCondition, toByteMutation } from '../../mutation/index.ts';
import type { ByteMutation } from '../../mutation/index.ts';
import { CellBatch, RegionScanner, openStores } from '../../region/index.ts';
import type { Memstore, MutationBuffer, Region, SourceWishes, Store } from '../../region/index.ts';
import { comparisonHolds } from '../../mutation/condition.ts';
import { columnAt } from '../write/encode_cells.ts';
import { watchedPuts } from '../write/hidden_puts.ts';
import type { WatchedPut } from '../write/hidden_puts.ts';
import { seeTable } from '../write/locked_commit.ts';
import type { SeenTable } from '../write/locked_commit.ts';
import type { RegionServer } from '../region_server.ts';
import { openPointReader } from '../read/point_readers.ts';
import { RegionWalk, cutToRegion } from '../read/region_walk.ts';
import { prepareFilter, prepareScan } from '../read/read_filter.ts';
import type { TableState } from '../state/table_state.ts';
import { isOvertaken, rangeOfRow } from '../read/written_since.ts';
import type { RowRange } from '../read/written_since.ts';
import { READ_OVERHEAD_BYTES } from './memory.ts';
import type { TransactMemory } from './memory.ts';
import { OwnWrites } from './own_writes.ts';

const SCAN_STEP = { resultsMax: 1000, bytesMax: 1024 * 1024, examinedMax: 20_000 };

/** What all tables of one transaction share. */
export interface TransactMoment {
  readonly server: RegionServer;
  /** Sees commits at or below this. */
  readonly high: number;
  readonly low: number;
  readonly nowMs: number;
  /** The work is done: what still runs of it is refused. */
  readonly isOver: () => boolean;
  readonly memory: TransactMemory;
}

export class TransactView implements GroupTransaction, TransactTable {
  readonly table: TableState;
  /** The version of the table that the transaction works with. */
  readonly seen: SeenTable;
  readonly #moment: TransactMoment;
  /** The one region that the transaction may touch; null: all. */
  readonly #only: Region | null;
  /** What was read of each region. */
  readonly #reads = new Map<Region, RowRange[]>();
  readonly #writes: OwnWrites;
  /** Puts with `onHidden`, which is called after the commit. */
  readonly watched: WatchedPut[] = [];
  /** Increments and appends run one after the other, so that each reads what the last wrote. */
  readonly #deltas = new Mutex();

  /** `own`: what was written before, by index of the family. */
  constructor(
    moment: TransactMoment,
    table: TableState,
    only: Region | null,
    own: (Memstore | null)[] = table.families.map(() => null),
  ) {
    this.#moment = moment;
    this.table = table;
    this.seen = seeTable(table);
    this.#only = only;
    this.#writes = new OwnWrites(moment, table, own);
    if (only !== null) this.#reads.set(only, []);
  }

  get name(): string {
    return this.table.name;
  }

  get hasWrites(): boolean {
    return !this.#writes.isEmpty;
  }

  /** The rows written, each once. */
  get rows(): Uint8Array[] {
    return this.#writes.rows;
  }

  /** The first nonce that a write carried. It stands for the whole transaction. */
  get nonce(): Uint8Array | null {
    return this.#writes.nonce;
  }

  /** Regions that were read. */
  get regions(): IterableIterator<Region> {
    return this.#reads.keys();
  }

  #region(row: Uint8Array): Region {
    if (this.#moment.isOver()) throw new IllegalArgumentException('the transaction is over');
    const only = this.#only;
    if (only === null) return this.table.regionOf(row);
    if (only.contains(row)) return only;
    const { startKey, endKey, encodedName } = only;
    throw new WrongRegionException(
      `Requested row out of range for transact on table ${this.name}, region ${encodedName} [${toStringBinary(startKey)}, ${toStringBinary(endKey)}), row='${toStringBinary(row)}'`,
    );
  }

  #noteRead(region: Region, range: RowRange): void {
    this.#moment.memory.take(range.from.length + range.to.length + READ_OVERHEAD_BYTES);
    const ranges = this.#reads.get(region);
    if (ranges === undefined) this.#reads.set(region, [range]);
    else ranges.push(range);
  }

  async get(row: Bytes, options?: ReadOptions): Promise<Result | null> {
    return this.#get(Uint8Array.from(toRow(row)), prepareFilter(normalizeRead(options)));
  }

  async #get(bytes: Uint8Array, spec: ReadSpec): Promise<Result | null> {
    const region = this.#region(bytes);
    checkReadable(spec);
    for (const { family } of spec.families ?? []) this.table.familyIndex(family);
    this.#noteRead(region, rangeOfRow(bytes));
    const stores = region.stores.map((store, i) => ({
      settings: store.settings,
      sources: this.#sources(store, i, true),
    }));
    const reader = openPointReader(stores, this.table.settings.maxRowSizeBytes);
    try {
      const moment = this.#moment;
      reader.begin(bytes, spec, moment.server.reads.filterOf(spec));
      while (reader.read(moment, true) === WAIT) {
        await (reader.isPaused ? moment.server.env.timers.sleep(0) : reader.load());
      }
      if (reader.result !== null) this.#writes.noteRead(reader.result);
      return reader.result;
    } finally {
      reader.close();
    }
  }

  async exists(row: Bytes, options?: ReadOptions): Promise<boolean> {
    return (await this.get(row, options)) !== null;
  }

  async check(row: Bytes, condition: Condition): Promise<boolean> {
    const bytes = Uint8Array.from(toRow(row));
    const { comparison, filter, timeRange } = toByteCondition(bytes, condition);
    if (comparison === null) {
      const spec = { ...READ_DEFAULT, timeRange, filter, loadColumnFamiliesOnDemand: false };
      return (await this.#get(bytes, spec)) !== null;
    }
    const column = [comparison.family, comparison.qualifier] as const;
    const result = await this.#get(bytes, newestOf([column], timeRange));
    return comparisonHolds(comparison, result?.cells[0]?.value ?? null);
  }

  async scan(options?: ScanOptions): Promise<Result[]> {
    if (this.#moment.isOver()) throw new IllegalArgumentException('the transaction is over');
    const spec = prepareScan(normalizeScan(options));
    checkReadable(spec);
    for (const { family } of spec.families ?? []) this.table.familyIndex(family);
    if (this.#only !== null) return (await this.#scanRegion(this.#only, spec)).slice(0, spec.limit);
    const results: Result[] = [];
    const walk = new RegionWalk(this.table, spec);
    for (let step = walk.next(); step !== null; step = walk.next()) {
      const { region, from, to } = step;
      const rest = spec.limit - results.length;
      if (rest <= 0) break;
      // Not as arguments of one push: a region may have more rows than the stack has room for.
      for (const result of await this.#scanRegion(region, { ...spec, from, to, limit: rest }))
        results.push(result);
    }
    return results.slice(0, spec.limit);
  }

  async #scanRegion(region: Region, spec: ScanSpec): Promise<Result[]> {
    const cut = cutToRegion(spec, region);
    if (cut === null) return [];
    const stores = region.stores.map((store, i) => ({
      settings: store.settings,
      sources: (): CellSource[] => this.#sources(store, i, false),
    }));
    this.#noteRead(region, { from: cut.from, to: cut.to });
    const { high, low, nowMs } = this.#moment;
    const scanner = new RegionScanner({
      stores: openStores(stores, cut, { high, low, nowMs }),
      spec: cut,
      readHigh: high,
      readLow: low,
      nowMs,
      filter: this.#moment.server.reads.filterOf(cut),
    });
    try {
      return await this.#collect(scanner, cut.limit);
    } finally {
      scanner.close();
    }
  }

  /** Returns the scanner's rows, which count as the transaction's memory. Yields between steps. */
  async #collect(scanner: RegionScanner, limit: number): Promise<Result[]> {
    const { memory, server } = this.#moment;
    const batch = new CellBatch();
    batch.rowBytesMax = this.table.settings.maxRowSizeBytes;
    const results: Result[] = [];
    for (let examined = 0; results.length < limit;) {
      const resultsMax = Math.min(SCAN_STEP.resultsMax, limit - results.length);
      const state = scanner.next(batch, { ...SCAN_STEP, resultsMax });
      memory.take(batch.bytes + batch.size * READ_OVERHEAD_BYTES);
      for (let i = 0; i < batch.size; i++) {
        results.push(batch.result(i));
        this.#writes.noteRead(results.at(-1)!);
      }
      batch.clear();
      examined += batch.examined;
      if (state === END) break;
      if (state === WAIT) await scanner.load();
      else if (examined >= SCAN_STEP.examinedMax) {
        examined = 0;
        await server.env.timers.sleep(0);
      }
    }
    return results;
  }

  #sources(store: Store, familyIndex: number, points: boolean): CellSource[] {
    const { high, low } = this.#moment;
    const wishes: SourceWishes = { high, low, points, cacheBlocks: true };
    const own = this.#writes.memstores[familyIndex] ?? null;
    const sources = store.sources(wishes);
    return own === null ? sources : [own.cursor(), ...sources];
  }

  put(row: Bytes, values: Values, options?: PutOptions): void {
    const given = { put: row, values, options };
    const mutation = toByteMutation(given);
    this.#region(mutation.row);
    this.#writes.addBlind(mutation);
    this.watched.push(...watchedPuts([given], [mutation]));
  }

  delete(row: Bytes, spec?: DeleteSpec): void {
    const mutation = toByteMutation({ delete: row, spec });
    if (needsNewestVersion(mutation)) {
      throw new IllegalArgumentException('a transaction deletes versions only with ts');
    }
    this.#region(mutation.row);
    this.#writes.addBlind(mutation);
  }

  increment(
    row: Bytes,
    amounts: Readonly<Record<string, bigint | number>>,
    options?: IncrementOptions,
  ): Promise<Readonly<Record<string, bigint>>>;
  increment(
    row: Bytes,
    amounts: readonly AmountInput[],
    options?: IncrementOptions,
  ): Promise<bigint[]>;
  async increment(
    row: Bytes,
    amounts: Amounts,
    options?: IncrementOptions,
  ): Promise<Readonly<Record<string, bigint>> | bigint[]> {
    const mutation = toByteMutation({ increment: row, amounts, options });
    const names = namesOf(amounts);
    const values = await this.#applyDelta(mutation);
    return named(
      names,
      values.map((value) => BigInt.asIntN(64, u64(value, 0))),
    );
  }

  append(
    row: Bytes,
    values: Readonly<Record<string, Value>>,
    options?: IncrementOptions,
  ): Promise<Readonly<Record<string, Uint8Array>>>;
  append(
    row: Bytes,
    values: readonly CellInput[],
    options?: IncrementOptions,
  ): Promise<Uint8Array[]>;
  async append(
    row: Bytes,
    values: Values,
    options?: IncrementOptions,
  ): Promise<Readonly<Record<string, Uint8Array>> | Uint8Array[]> {
    const mutation = toByteMutation({ append: row, values, options });
    const names = namesOf(values);
    return named(names, await this.#applyDelta(mutation));
  }

  /** Runs an increment or append and returns the new values in the order of its cells. */
  #applyDelta(mutation: ByteMutation): Promise<Uint8Array[]> {
    const { table } = this;
    const { row, cells, from, to } = mutation;
    const columns: (readonly [string, Uint8Array])[] = [];
    for (let at = from; at < to; at += 4 + u32(cells, at)) {
      const { familyIndex, qualifier } = columnAt(table, cells, at + 4);
      columns.push([table.families[familyIndex]!.settings.name, qualifier]);
    }
    const apply = async (): Promise<Uint8Array[]> => {
      const old = await this.#get(row, newestOf(columns, mutation.timeRange));
      this.#region(row);
      return this.#writes.addDelta(mutation, old);
    };
    return this.#deltas.run(apply);
  }

  /**
   * Encodes every write into the buffer of the region that holds its row. Returns the strongest
   * durability among the writes; `requested` stands in for those that requested none.
   */
  encode(bufferOf: (region: Region) => MutationBuffer, requested: number): number {
    return this.#writes.encode(
      (row) => bufferOf(this.#only ?? this.table.regionOf(row)),
      requested,
    );
  }

  /** Whether anything that was read has been written since. May err to the safe side: when it was flushed meanwhile. */
  isReadOvertaken(): boolean {
    const { high, low } = this.#moment;
    for (const [region, ranges] of this.#reads) {
      if (isOvertaken(region, ranges, high, low)) return true;
    }
    return false;
  }

  /** Whether anything that is to be written has been written since: the first committer wins. */
  isWriteOvertaken(): boolean {
    const { high, low } = this.#moment;
    for (const row of this.rows) {
      if (isOvertaken(this.table.regionOf(row), [rangeOfRow(row)], high, low)) return true;
    }
    return false;
  }
}

/** Returns a read of the newest cell of each column within the time range. */
function newestOf(
  columns: readonly (readonly [string, Uint8Array])[],
  timeRange: TimeRangeSpec,
): ReadSpec {
  const spec = normalizeRead({ columns });
  return { ...spec, timeRange, families: spec.families!.map((one) => ({ ...one, timeRange })) };
}

/** Returns the column names of the object form, or null for the array form. */
const namesOf = (cells: Amounts | Values): string[] | null =>
  Array.isArray(cells) ? null : Object.keys(cells);

function named<T>(names: readonly string[] | null, values: T[]): Record<string, T> | T[] {
  return names === null ? values : Object.fromEntries(names.map((name, i) => [name, values[i]!]));
}

/** Throws IllegalArgumentException. */
function checkReadable(spec: ReadSpec): void {
  if (spec.asOf !== null || spec.readUncommitted) {
    throw new IllegalArgumentException(
      "reads of a transaction take no asOf or isolation: they read at the transaction's read point",
    );
  }
}
