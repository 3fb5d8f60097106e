/**
 * Works out the index entries of a two-phase transaction at its prepare, without locks.
 *
 * The transaction alone decides a record's entry if it puts or deletes all columns of the index, or
 * deletes the first, at the commit's time. So whatever is written before the commit, that entry is
 * right afterwards and every other entry of the record is stale. The record's present entry is
 * deleted. One that another write adds before the commit stays, and reads ignore it.
 *
 * If it deletes a later column and leaves another alone, the record is *late*: the commit adds its
 * entry, under the lock of its row.
 */
import {
  BEFORE_LOW,
  LATEST_HIGH,
  TIMESTAMP_SIZE,
  TYPE_PUT,
  compareRanges,
  u32,
} from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';
import { AHEAD_MS_MAX } from '../../../base/model/times.ts';
import { ttlOfTags } from '../../../base/mutation/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import type { RowTimes } from '../commit/row_times.ts';
import type { Reads } from '../read/reads.ts';
import type { Steps } from '../read/steps.ts';
import { isOfFamily } from '../state/table_indexes.ts';
import type { MaintainedIndex, TableIndexes } from '../state/table_indexes.ts';
import type { TableState } from '../state/table_state.ts';
import { EntryCells, includesRow, storedEntriesOf } from './entry_cells.ts';
import {
  AT_COMMIT,
  BEFORE_COMMIT,
  addErasure,
  aheadOfClock,
  storedVersion,
  valuesOf,
} from './index_values.ts';
import type { Version, Versions } from './index_values.ts';
import { checkHidden } from './stored_markers.ts';

const UNIQUE =
  'the index is unique, and a two-phase transaction cannot keep a value free until its commit';
const PARTIAL = "a two-phase transaction must put all of the index's fields, or delete one";
const DATED =
  "a two-phase transaction cannot give the index's fields a timestamp, by ts or by timestamps: 'load'";

interface EntryDependencies {
  readonly reads: Pick<Reads, 'appliedRow' | 'openRegion' | 'clock'>;
  readonly oracle: Oracle;
  readonly queue: { readonly rowTimes: RowTimes };
}

/** Columns after the commit: null if one is deleted, undefined if it is left alone. */
type Nexts = readonly (Version | null | undefined)[];

/** A record that gets its entries in one index at the commit. */
export interface LateRecord {
  readonly table: TableState;
  /** The family of the index. */
  readonly family: string;
  readonly key: Uint8Array;
  /** Those of the index's columns. */
  readonly after: Nexts;
}

/** Serves the folded cells of one family, row by row. */
export class PreparedEntries {
  /** `endRow` has met a late record. */
  hasLateRecords = false;
  readonly #engine: EntryDependencies;
  readonly #table: TableState;
  readonly #indexes: TableIndexes;
  readonly #familyIndex: number;
  readonly #cells = new EntryCells();
  /** Those of all indexed columns. */
  #nexts: (Version | null | undefined)[] = [];

  constructor(
    engine: EntryDependencies,
    table: TableState,
    indexes: TableIndexes,
    familyIndex: number,
  ) {
    this.#engine = engine;
    this.#table = table;
    this.#indexes = indexes;
    this.#familyIndex = familyIndex;
  }

  /** Takes a cell of the row `key`. Throws IllegalArgumentException if it has a timestamp. */
  note(cell: CellView, key: Uint8Array): void {
    const { block, qualifierAt, qualifierLength, timestampAt, valueAt, valueLength } = cell;
    const { all, columns } = this.#indexes;
    const type = block[timestampAt + TIMESTAMP_SIZE]!;
    for (let at = 0; at < columns.length; at++) {
      const { familyIndex, qualifier } = columns[at]!;
      const isCovered =
        isOfFamily(type) ||
        compareRanges(block, qualifierAt, qualifierLength, qualifier, 0, qualifier.length) === 0;
      if (familyIndex !== this.#familyIndex || !isCovered) continue;
      if (u32(block, timestampAt) !== LATEST_HIGH || u32(block, timestampAt + 4) < BEFORE_LOW)
        throw all.find((index) => index.columns.includes(at))!.entries.refusal(key, DATED);
      // A put that has survived the fold is later than each marker.
      if (type !== TYPE_PUT) this.#nexts[at] ??= null;
      else {
        const value = Buffer.from(block.subarray(valueAt, valueAt + valueLength));
        const ttlMs = ttlOfTags(block, cell.tagsAt, cell.tagsLength);
        this.#nexts[at] = { value, ts: AT_COMMIT, ttlMs };
      }
    }
  }

  /**
   * Adds the entries and markers for the row whose cells were noted. Throws IllegalArgumentException
   * if an index could not follow it.
   */
  *endRow(key: Uint8Array, buffer: MutationBuffer): Steps<void> {
    if (this.#nexts.length === 0) return;
    const [table, nexts] = [this.#table, yield* this.#takeNexts(key)];
    const { oracle, reads } = this.#engine;
    const { all, columns, spec } = this.#indexes;
    const record = yield* reads.appliedRow(table, table.regionOf(key), key, spec);
    const olds = columns.map((column) => record && storedVersion(record, column));
    let lastMs = 0;
    for (const index of all) {
      const after = index.columns.map((at) => nexts[at]);
      if (after.every((next) => next === undefined)) continue;
      const before = index.columns.map((at) => olds[at]!);
      for (const old of before) lastMs = Math.max(lastMs, old?.ts ?? 0);
      if (lastMs > oracle.physicalMs && lastMs > reads.clock.followedMs() + AHEAD_MS_MAX)
        throw aheadOfClock(index.entries, key, lastMs);
      this.#move(buffer, index, key, before, after);
    }
    // An earlier value must not reappear, without its entry, when this one expires.
    for (const [at, column] of columns.entries())
      if ((nexts[at]?.ttlMs ?? 0) > 0) addErasure(buffer, key, column, BEFORE_COMMIT);
    // The commit must be later than the stored values, or they would hide its own.
    if (lastMs > oracle.physicalMs) yield oracle.reach(lastMs);
  }

  /** An entry that the record has now may be gone by the commit, so each is put again. */
  #move(
    buffer: MutationBuffer,
    index: MaintainedIndex,
    key: Uint8Array,
    before: Versions,
    after: Nexts,
  ): void {
    const { entries } = index;
    if (!after.includes(null)) {
      if (entries.index.isUnique) throw entries.refusal(key, UNIQUE);
      if (after.includes(undefined)) throw entries.refusal(key, PARTIAL);
    }
    const olds = storedEntriesOf(index, key, before);
    // This throws for values that do not fit.
    entries.rowOf(valuesOf(merged(before, after)), key);
    if (isDecided(after)) {
      const news = storedEntriesOf(index, key, merged(before, after));
      for (const { row, versions } of news) this.#cells.put(buffer, index, row, key, versions);
      for (const { row } of olds)
        if (!includesRow(news, row)) this.#cells.delete(buffer, index, row, key);
      return;
    }
    this.hasLateRecords = true;
    // The commit may need any entry that has none of the deleted values.
    for (const { row, versions } of olds)
      if (versions.some((one, i) => one !== null && after[i] === null))
        this.#cells.delete(buffer, index, row, key);
  }

  /**
   * Returns what the row whose cells were noted needs at the commit. Without `hasSealed`, that includes
   * all entries with an absent value.
   */
  *endLateRow(key: Uint8Array, hasSealed: boolean): Steps<LateRecord[]> {
    const nexts = yield* this.#takeNexts(key);
    return this.#indexes.all.flatMap((index) => {
      const after = index.columns.map((at) => nexts[at]);
      if (after.every((next) => next === undefined)) return [];
      const lacksEntry = (): boolean =>
        storedEntriesOf(index, key, merged([], after)).some(({ row }) =>
          index.entries.mayLack(row),
        );
      const isLate = !isDecided(after) || (!hasSealed && lacksEntry());
      return isLate ? { table: this.#table, family: index.entries.index.family, key, after } : [];
    });
  }

  /** Returns the values that were noted since the last call. */
  *#takeNexts(key: Uint8Array): Steps<Nexts> {
    const [table, nexts] = [this.#table, this.#nexts];
    this.#nexts = [];
    const ms = this.#engine.queue.rowTimes.freshMs;
    for (const [at, next] of nexts.entries()) {
      const column = this.#indexes.columns[at]!;
      if (!next || !column.isLater) continue;
      const store = table.regionOf(key).stores[table.knownFamilyIndex(column.family)];
      if (store?.mayHaveMarkerSince(ms) === true)
        nexts[at] = yield* checkHidden(this.#engine, table, key, column, next, ms);
    }
    return nexts;
  }
}

/** Returns whether the transaction alone decides a record's entries. */
const isDecided = (after: Nexts): boolean => after[0] === null || !after.includes(undefined);

const merged = (before: Versions, after: Nexts): Versions =>
  after.map((next, i) => (next === undefined ? (before[i] ?? null) : next));

/**
 * Adds the entries that a record needs after the commit. Its row must be locked. It refuses nothing,
 * because a prepared transaction always commits.
 */
export function* addLateEntries(
  { reads }: Pick<EntryDependencies, 'reads'>,
  { table, family, key, after }: LateRecord,
  bufferOf: (row: Uint8Array) => MutationBuffer,
): Steps<void> {
  const { indexes } = table.current;
  const index = indexes?.all.find(({ entries }) => entries.index.family === family);
  if (indexes === null || index === undefined) return;
  const record = yield* reads.appliedRow(table, table.regionOf(key), key, indexes.spec);
  const before = index.columns.map((at) => record && storedVersion(record, indexes.columns[at]!));
  const cells = new EntryCells();
  for (const { row, versions } of storedEntriesOf(index, key, merged(before, after)))
    cells.put(bufferOf(row), index, row, key, versions);
}
