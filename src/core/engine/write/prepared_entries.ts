/**
 * Works out the index entries of a two-phase transaction at its prepare, without locks.
 *
 * The transaction alone decides a record's entry: it puts all columns of the index, or deletes one,
 * at the commit's time. So whatever is written before the commit, that entry is right afterwards and
 * every other entry of the record is stale. The record's present entry is deleted. One that another
 * write adds before the commit stays, and reads ignore it.
 */
import { BEFORE_LOW, LATEST_HIGH, TYPE_PUT, u32 } from '../../../base/cell/index.ts';
import { TIMESTAMP_SIZE, compareRanges, equalBytes } from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';
import { ttlOfTags } from '../../../base/mutation/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import type { Reads } from '../read/reads.ts';
import type { Steps } from '../read/steps.ts';
import { isOfFamily } from '../state/table_indexes.ts';
import type { MaintainedIndex, TableIndexes } from '../state/table_indexes.ts';
import type { TableState } from '../state/table_state.ts';
import { EntryCells } from './entry_cells.ts';
import { AT_COMMIT, BEFORE_COMMIT, addErasure } from './index_values.ts';
import { aheadOfClock, storedVersion, valuesOf } from './index_values.ts';
import type { Version } from './index_values.ts';
import { AHEAD_MS_MAX } from '../../../base/model/times.ts';

const UNIQUE =
  'the index is unique, and a two-phase transaction cannot keep a value free until its commit';
const PARTIAL = "a two-phase transaction must put all of the index's fields, or delete one";
const DATED =
  "a two-phase transaction cannot give the index's fields a timestamp, by ts or by timestamps: 'load'";

interface EntryDependencies {
  readonly reads: Pick<Reads, 'appliedRow' | 'clock'>;
  readonly oracle: Oracle;
}

/** Serves the folded cells of one family, row by row. */
export class PreparedEntries {
  readonly #engine: EntryDependencies;
  readonly #table: TableState;
  readonly #indexes: TableIndexes;
  readonly #familyIndex: number;
  readonly #cells = new EntryCells();
  /** Each indexed column after the commit: null if it is deleted, undefined if it is left alone. */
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
    const [table, nexts] = [this.#table, this.#nexts];
    if (nexts.length === 0) return;
    this.#nexts = [];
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
      const from = index.entries.storedRowOf(valuesOf(before), key);
      const to = after.includes(null) ? null : this.#put(buffer, index, key, after);
      if (from !== null && (to === null || !equalBytes(from, to)))
        this.#cells.delete(buffer, index, from, key);
    }
    // An earlier value must not reappear, without its entry, when this one expires.
    for (const [at, column] of columns.entries())
      if ((nexts[at]?.ttlMs ?? 0) > 0) addErasure(buffer, key, column, BEFORE_COMMIT);
    // The commit must be later than the stored values, or they would hide its own.
    if (lastMs > oracle.physicalMs) yield oracle.reach(lastMs);
  }

  /** Adds the entry and returns its row. One that the record has now may be gone by the commit. */
  #put(
    buffer: MutationBuffer,
    index: MaintainedIndex,
    key: Uint8Array,
    after: readonly (Version | null | undefined)[],
  ): Uint8Array {
    const { entries } = index;
    if (entries.index.isUnique) throw entries.refusal(key, UNIQUE);
    if (after.includes(undefined)) throw entries.refusal(key, PARTIAL);
    const row = entries.rowOf(valuesOf(after as Version[]), key)!;
    this.#cells.put(buffer, index, row, key, after as Version[]);
    return row;
  }
}
