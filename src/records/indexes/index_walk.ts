/** Reads records through the entries of an index, and checks each entry against its record. */
import { ROW_LENGTH_MAX, afterPrefix, compareBytes } from '../../base/cell/index.ts';
import { StoreException, andThen } from '../../io/index.ts';
import { ONLY_VALUES, justAfter, withOnlyValues } from '../../base/model/index.ts';
import type {
  AsOf,
  IndexEntries,
  PortableTable,
  Result,
  ScanSpec,
  SteadyReads,
} from '../../base/model/index.ts';
import type { EntryBounds } from '../../base/model/saved_types/indexes/entry_test.ts';
import { countUpTo } from '../pages.ts';
import type { ReadPlan } from '../record_reads.ts';
import { RecordPlaces } from './record_places.ts';

/** What is read of each record, and which rows count as records. */
export interface RecordRead {
  readonly options: ReadPlan['options'];
  readonly decoder: Pick<ReadPlan['decoder'], 'keeps'> & { readonly keepsByValue?: boolean };
}

/** Bounds memory, because a step holds all its records at once. */
const STEP_ROWS_MAX = 256;
/** A walk with a limit of bytes begins with a short step, which shows the size of its records. */
const FIRST_STEP_ROWS = 8;

/** Entries are shorter than the longest row, so the cut does not change which ones lie in a range. */
const asBound = (place: Uint8Array): Uint8Array =>
  place.length > ROW_LENGTH_MAX ? place.subarray(0, ROW_LENGTH_MAX) : place;

/** Returns the options that read the entries of these records. */
export const entryReadOf = <T extends object>(options: T, plan: RecordRead): T =>
  ONLY_VALUES in plan.options ? withOnlyValues(options) : options;

/** Returns reads as of a TSO or a time. Without `asOf`, each read has its own read point. */
export function steadyReadsOf(
  table: Pick<PortableTable, 'getMany' | 'scan'>,
  asOf: AsOf | undefined,
  release: () => void = () => undefined,
): SteadyReads {
  const at = <T>(options: T): T => (asOf === undefined ? options : { ...options, asOf });
  return {
    getMany: (rows, options) => table.getMany(rows, at(options)),
    scan: (options) => table.scan(at(options)).toArray(),
    release,
  };
}

/**
 * Returns the records that these entries name, that still have the entries' values, and that lack none
 * of the first `bounded` fields.
 */
export function checkedRecords(
  reads: SteadyReads,
  entries: IndexEntries,
  found: readonly (Result | null)[],
  plan: RecordRead,
  bounded: number = entries.columns.length,
): Result[] | Promise<Result[]> {
  const rows: Uint8Array[] = [];
  const keys: Uint8Array[] = [];
  for (const entry of found) {
    for (const key of entry === null ? [] : entries.keysOf(entry)) {
      rows.push(entry!.row);
      keys.push(key);
    }
  }
  return readCurrent(reads, entries, rows, keys, plan, bounded);
}

function readCurrent(
  reads: SteadyReads,
  entries: IndexEntries,
  rows: readonly Uint8Array[],
  keys: readonly Uint8Array[],
  { options, decoder }: RecordRead,
  bounded: number,
): Result[] | Promise<Result[]> {
  if (keys.length === 0) return [];
  const isCurrent = (record: Result | null, i: number): record is Result => {
    if (record === null || decoder.keeps?.(record) === false) return false;
    return entries.isEntryOf(rows[i]!, record, keys[i]!, bounded);
  };
  return andThen(reads.getMany(keys, options), (records) => records.filter(isCurrent));
}

/**
 * Reads a range of an index in steps. The bounds of `range` omit the index's prefix, so that a
 * cursor outlasts a rebuild. If the range may hold records that an incomplete index lacks, it reads
 * the table in place of the entries.
 */
export class IndexWalk {
  readonly #reads: SteadyReads;
  readonly #entries: IndexEntries;
  readonly #plan: RecordRead;
  readonly #bounded: number;
  readonly #isReversed: boolean;
  readonly #signal: AbortSignal | undefined;
  #from: Uint8Array;
  #to: Uint8Array;
  #left: number;
  /** Grows while entries are stale or fail the conditions. */
  #stepRowsMin = 1;
  #places: RecordPlaces | null;

  /** `bounded` is that of `IndexRange`. */
  constructor(
    reads: SteadyReads,
    entries: IndexEntries,
    range: ScanSpec,
    bounded: number,
    plan: RecordRead,
  ) {
    const mayLack = !entries.index.isComplete && bounded < entries.columns.length;
    this.#places = mayLack ? new RecordPlaces(reads, entries) : null;
    this.#bounded = bounded;
    this.#reads = reads;
    this.#entries = entries;
    this.#plan = plan;
    this.#isReversed = range.reversed;
    this.#signal = range.signal;
    this.#from = Buffer.concat([entries.prefix, range.from]);
    this.#to = Buffer.concat([entries.prefix, range.to]);
    this.#left = range.limit;
  }

  get isDone(): boolean {
    return this.#left <= 0 || compareBytes(this.#from, this.#to) >= 0;
  }

  /** The entries that it has yet to read. */
  get rest(): Omit<EntryBounds, 'isComplete'> {
    return { from: this.#from, to: this.#to, bounded: this.#bounded };
  }

  /** Returns the records of the next `rowsMax` entries at most, which may be none. */
  async next(rowsMax: number = STEP_ROWS_MAX): Promise<Result[]> {
    const records = await this.nextByEntries(false, rowsMax);
    return records ?? this.#nextFromRecords(this.#places!, this.#limitOf(rowsMax));
  }

  #limitOf(rowsMax: number): number {
    return Math.min(Math.max(this.#left, this.#stepRowsMin), rowsMax, STEP_ROWS_MAX);
  }

  /**
   * As `next`, but returns null if the index is incomplete, and may lack some of the records. With
   * `ifLast`, it takes the step only if that ends the walk.
   */
  async nextByEntries(ifLast: boolean, rowsMax: number = STEP_ROWS_MAX): Promise<Result[] | null> {
    this.#signal?.throwIfAborted();
    if (this.isDone) return [];
    if (this.#places !== null) return null;
    const limit = this.#limitOf(rowsMax);
    let found: Result[];
    try {
      found = await this.#scan(limit, this.#bounded < this.#entries.columns.length);
    } catch (error) {
      if (!(error instanceof StoreException) || error.code !== 'IndexNotReadyException')
        throw error;
      // This throws too, unless the index is merely incomplete.
      await this.#scan(1, false);
      this.#places = new RecordPlaces(this.#reads, this.#entries);
      return null;
    }
    if (ifLast && found.length === limit) return [];
    const records = await checkedRecords(
      this.#reads,
      this.#entries,
      found,
      this.#plan,
      this.#bounded,
    );
    return this.#advance(found, records, limit);
  }

  #scan(limit: number, needsCompleteIndex: boolean): Promise<Result[]> {
    const { columns } = this.#entries.read;
    const [from, to] = [asBound(this.#from), asBound(this.#to)];
    const range = this.#isReversed
      ? {
          columns,
          limit,
          needsCompleteIndex,
          reversed: true,
          start: to,
          startInclusive: false,
          stop: from,
          stopInclusive: true,
        }
      : { columns, limit, needsCompleteIndex, start: from, stop: to };
    return this.#reads.scan(entryReadOf(range, this.#plan));
  }

  async #nextFromRecords(places: RecordPlaces, limit: number): Promise<Result[]> {
    const range = { from: this.#from, to: this.#to, reversed: this.#isReversed };
    const found = await places.take({ ...range, signal: this.#signal }, limit);
    const [rows, keys] = [found.map(({ row }) => row), found.map(({ key }) => key)];
    const records = readCurrent(this.#reads, this.#entries, rows, keys, this.#plan, this.#bounded);
    return this.#advance(found, await records, limit);
  }

  /**
   * Moves past the entries of a step that has asked for `limit`, and returns its records. If the last
   * one lacks a bounded field, it also skips the adjacent ones that do.
   */
  #advance(found: readonly { row: Uint8Array }[], records: Result[], limit: number): Result[] {
    if (records.length < found.length) this.#stepRowsMin = 2 * limit;
    if (records.length > this.#left) records.length = this.#left;
    this.#left = found.length < limit ? 0 : this.#left - records.length;
    const last = found.at(-1)?.row;
    if (last === undefined) return records;
    const lacking = this.#entries.lackingPrefixOf(last, this.#bounded);
    if (this.#isReversed) this.#to = lacking ?? last;
    else this.#from = lacking === null ? justAfter(last) : afterPrefix(lacking);
    return records;
  }

  /** Returns the remaining records. It may stop once it has a record beyond `bytesMax`. */
  async toArray(bytesMax: number = Infinity): Promise<Result[]> {
    if (bytesMax !== Infinity) return this.#readUpTo(bytesMax);
    const all = await this.next();
    while (!this.isDone) all.push(...(await this.next()));
    return all;
  }

  async #readUpTo(bytesMax: number): Promise<Result[]> {
    const all: Result[] = [];
    let rows = FIRST_STEP_ROWS;
    let bytes = 0;
    do {
      const records = await this.next(rows);
      all.push(...records);
      const stepBytes = records.reduce((sum, { byteLength }) => sum + byteLength, 0);
      bytes += stepBytes;
      const leftBytes = Math.max(0, bytesMax - bytes);
      const fitting = stepBytes === 0 ? Infinity : (leftBytes * records.length) / stepBytes;
      // Steps at most double, since the later records may be larger.
      rows = Math.min(2 * rows, Math.ceil(fitting) + 1, STEP_ROWS_MAX);
    } while (!this.isDone && countUpTo(all, bytesMax) === all.length);
    return all;
  }
}
