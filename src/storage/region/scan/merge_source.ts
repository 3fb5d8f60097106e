/**
 * A merging iterator over the sources of one store. They are kept in an array sorted by their
 * current cells. When the front source moves, it is shifted to its new position, which is usually
 * still the front. Beyond the first few, that position is found by binary search.
 *
 * A move that returns WAIT keeps its progress, and a retry of the same move resumes at the source
 * that waited. Until then `cell` is invalid, except that `next` leaves it unchanged.
 *
 * Lazy seeks (HBase: KeyValueHeap#requestSeek): a source that knows its newest timestamp does not
 * seek to a column at once. It is sorted by a fake cell with that column and timestamp, a lower
 * bound of its real position, and seeks only when that cell reaches the front. If a newer file has
 * the column, older files are not read for it.
 */
import {
  CellFields,
  END,
  KeptBytes,
  LATEST_HIGH,
  LATEST_LOW,
  READY,
  SeekTarget,
  TIMESTAMP_SIZE,
  TYPE_MAXIMUM,
  WAIT,
  compareRanges,
  copyBytes,
  putU32,
} from '../../../base/cell/index.ts';
import type {
  CellSource,
  CellView,
  NewestTimestamp,
  RunSink,
  SeekKey,
  SourceState,
} from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import type { CellTally } from './explain_cells.ts';
import { compareCellToKey, compareInRow, compareRows, sameRowAs } from './keys.ts';
import { NO_PREFIX, RowPrefixes } from './row_prefixes.ts';

/**
 * The positions that are searched linearly for a source that has moved. A binary search covers the
 * rest, as with the many sorted files of a large transaction.
 */
const LINEAR_SEARCH_MAX = 8;
/** Row prefixes are recomputed after failing this many times to tell two rows apart. */
const TIES_MAX = 64;

/** What the merge keeps of one source. */
class Slot {
  readonly source: CellSource;
  /** Caches `source.cell`. */
  cell: CellView;
  /** Breaks ties between equal keys and write numbers. Newer sources have smaller ages and win. */
  readonly age: number;
  /** The fake cell of a lazy seek. While `isLazy` is set, `cell` points to it. */
  readonly bound: BoundCell | null;
  isLazy = false;
  /** The row prefix of `cell` (row_prefixes.ts). Maintained only while several sources are live. */
  prefix: number = NO_PREFIX;
  /** Reversed only: it has no row before the one asked for. */
  exhausted = false;
  /** Reversed only: it has no cell in the row being read, but stands on its greatest row before it (or is exhausted). */
  parked = false;
  constructor(source: CellSource, age: number) {
    this.source = source;
    this.cell = source.cell;
    this.age = age;
    this.bound = isKnown(source.newest) ? new BoundCell(source.newest) : null;
  }
}

/** The one source itself, or a merge. `sources` are newest first and belong to the result. */
export function mergeOf(
  sources: readonly CellSource[],
  reversed: boolean,
  tally: CellTally | null = null,
): CellSource {
  return sources.length === 1 ? sources[0]! : new MergeSource(sources, reversed, tally);
}

export class MergeSource implements CellSource {
  cell: CellView;
  readonly #slots: readonly Slot[];
  /** The first `#live` entries stand on a cell, in order. */
  readonly #order: Slot[];
  #live = 0;
  readonly #prefixes: RowPrefixes = new RowPrefixes();
  /**
   * Starts at the limit, so that a short scan computes its rows' common prefix at the first tie.
   */
  #ties: number = TIES_MAX;
  readonly #reversed: boolean;
  /** Counts lazy seeks for an explained read. */
  readonly #tally: CellTally | null;
  /** The last move is complete except for the front's lazy seek, which returned WAIT. */
  #isResolving = false;
  /** A lazy seek may be pending in some slot. */
  #hasLazySeeks = false;
  /** The index of the slot at which a seek resumes after WAIT. */
  #step = 0;
  #waiting: CellSource | null = null;
  /** The number of leading slots of `#order` that are in the row of the last `openRow`. */
  #rowSlots = 0;
  /** Reversed only: the current row, and whether the slots are positioned for it. */
  readonly #row: KeptBytes = new KeptBytes();
  #inRow = false;

  /**
   * `sources` are newest first, and the merge closes them. A reversed merge changes rows only by
   * `seekBeforeRow` and `seekToLastRow`. Its `next` and `reseek` return END at the end of a row.
   */
  constructor(
    sources: readonly CellSource[],
    reversed: boolean = false,
    tally: CellTally | null = null,
  ) {
    this.#slots = sources.map((source, age) => new Slot(source, age));
    this.#order = [...this.#slots];
    this.#reversed = reversed;
    this.#tally = tally;
    this.cell = sources.length > 0 ? sources[0]!.cell : new CellFields();
  }

  seek(key: SeekKey): SourceState {
    this.#begin();
    for (; this.#step < this.#slots.length; this.#step++) {
      const slot = this.#slots[this.#step]!;
      const state = slot.source.seek(key);
      if (state === WAIT) return this.#wait(slot);
      if (state === READY) this.#insert(slot);
    }
    this.#step = 0;
    return this.#finishMove();
  }

  seekToFirst(): SourceState {
    this.#begin();
    for (; this.#step < this.#slots.length; this.#step++) {
      const slot = this.#slots[this.#step]!;
      const state = slot.source.seekToFirst();
      if (state === WAIT) return this.#wait(slot);
      if (state === READY) this.#insert(slot);
    }
    this.#step = 0;
    return this.#finishMove();
  }

  /** Whether the second source has a lazy seek pending, which `next` might force. */
  get isNextLazy(): boolean {
    return this.#live > 1 && this.#order[1]!.isLazy;
  }

  get seeksNear(): boolean {
    return this.#live > 0 && this.#order[0]!.source.seeksNear === true;
  }

  next(): SourceState {
    if (this.#isResolving) return this.#finishMove();
    const front = this.#order[0]!;
    const state = front.source.next();
    if (state === READY) {
      front.cell = front.source.cell;
      if (this.#live > 1) this.#reorder(front, 0);
      return this.#inRow ? this.#finishMoveInRow() : this.#finishMove();
    }
    if (state === WAIT) {
      this.#waiting = front.source;
      return WAIT;
    }
    this.#drop(0);
    return this.#inRow ? this.#finishMoveInRow() : this.#finishMove();
  }

  reseek(key: SeekKey): SourceState {
    const mayDefer = !this.#reversed && isColumnStart(key);
    while (this.#live > 0) {
      const front = this.#order[0]!;
      if (compareCellToKey(front.cell, key) >= 0) break;
      if (mayDefer && front.bound !== null && this.#live > 1) {
        front.bound.set(key);
        front.cell = front.bound;
        front.isLazy = true;
        this.#hasLazySeeks = true;
        if (this.#tally !== null) this.#tally.seeksPostponed++;
        this.#reorder(front, 0);
        continue;
      }
      front.isLazy = false;
      const state = front.source.reseek(key);
      if (state === WAIT) {
        this.#waiting = front.source;
        return WAIT;
      }
      if (state === END) this.#drop(0);
      else {
        front.cell = front.source.cell;
        if (this.#live > 1) this.#reorder(front, 0);
      }
    }
    return this.#inRow ? this.#finishMoveInRow() : this.#finishMove();
  }

  openRow(sink: RunSink): boolean {
    const order = this.#order;
    const front = order[0]!;
    let count = 1;
    while (count < this.#live && this.#sameRow(front, order[count]!)) count++;
    this.#rowSlots = count;
    // By age, which decides between equal cells.
    for (let added = 0, age = -1; added < count; added++) {
      let next: Slot | null = null;
      for (let i = 0; i < count; i++) {
        const slot = order[i]!;
        if (slot.age > age && (next === null || slot.age < next.age)) next = slot;
      }
      if (next!.isLazy || next!.source.openRow?.(sink) !== true) return false;
      age = next!.age;
    }
    return true;
  }

  passRow(): SourceState {
    const order = this.#order;
    // Go backwards, so that each slot is sorted in among slots that have already left the row.
    for (let at = this.#rowSlots - 1; at >= 0; at--) {
      const slot = order[at]!;
      if (slot.source.passRow!() === END) this.#drop(at);
      else {
        slot.cell = slot.source.cell;
        if (this.#live > 1) this.#reorder(slot, at);
      }
    }
    // A postponed seek is to a column of the row that was read, so none is left here.
    this.#hasLazySeeks = false;
    return this.#finishMove();
  }

  #sameRow(a: Slot, b: Slot): boolean {
    if (a.prefix === NO_PREFIX || b.prefix === NO_PREFIX) return compareRows(a.cell, b.cell) === 0;
    return a.prefix === b.prefix && this.#prefixes.sameRest(a.cell, b.cell);
  }

  hidesNothingOlder(): boolean {
    return this.#slots.every(({ source }) => source.hidesNothingOlder?.() === true);
  }

  seekBeforeRow(row: Uint8Array, rowAt: number, rowLength: number): SourceState {
    invariant(this.#reversed, 'only a reversed merge moves to earlier rows');
    // Unless the target is after the current row, sources parked before the target need no seek.
    const keeps =
      this.#inRow && compareRanges(row, rowAt, rowLength, this.#row.buf, 0, this.#row.length) <= 0;
    for (; this.#step < this.#slots.length; this.#step++) {
      const slot = this.#slots[this.#step]!;
      if (keeps && this.#standsBefore(slot, row, rowAt, rowLength)) continue;
      const state = slot.source.seekBeforeRow(row, rowAt, rowLength);
      if (state === WAIT) return this.#wait(slot);
      slot.exhausted = state === END;
      slot.cell = slot.source.cell;
    }
    return this.#enterGreatestRow();
  }

  seekToLastRow(): SourceState {
    invariant(this.#reversed, 'only a reversed merge moves to the last row');
    for (; this.#step < this.#slots.length; this.#step++) {
      const slot = this.#slots[this.#step]!;
      const state = slot.source.seekToLastRow();
      if (state === WAIT) return this.#wait(slot);
      slot.exhausted = state === END;
      slot.cell = slot.source.cell;
    }
    return this.#enterGreatestRow();
  }

  async load(): Promise<void> {
    await this.#waiting?.load();
  }

  loadSync(): boolean {
    return this.#waiting?.loadSync?.() === true;
  }

  close(): void {
    for (const slot of this.#slots) slot.source.close();
    this.#live = 0;
  }

  /** Abandons a move that returned WAIT, so that a different move may follow. */
  reset(): void {
    this.#step = 0;
    this.#isResolving = false;
    this.#inRow = false;
  }

  rest(): void {
    this.reset();
    for (const { source } of this.#slots) source.rest?.();
  }

  #begin(): void {
    this.#isResolving = false;
    this.#inRow = false;
    this.#hasLazySeeks = false;
    if (this.#step === 0) this.#live = 0;
  }

  #wait(slot: Slot): SourceState {
    this.#waiting = slot.source;
    return WAIT;
  }

  #finishMove(): SourceState {
    if (this.#hasLazySeeks) return this.#resolveLazySeeks();
    if (this.#live === 0) return END;
    this.cell = this.#order[0]!.cell;
    return READY;
  }

  /** Performs lazy seeks until the front source is on a real cell. */
  #resolveLazySeeks(): SourceState {
    this.#isResolving = false;
    while (this.#live > 0) {
      const front = this.#order[0]!;
      if (!front.isLazy) {
        this.cell = front.cell;
        return READY;
      }
      const state = front.source.reseek(front.bound!.key);
      if (state === WAIT) {
        this.#isResolving = true;
        this.#waiting = front.source;
        return WAIT;
      }
      front.isLazy = false;
      if (this.#tally !== null) this.#tally.seeksMade++;
      if (state === END) this.#drop(0);
      else {
        front.cell = front.source.cell;
        if (this.#live > 1) this.#reorder(front, 0);
      }
    }
    return END;
  }

  #finishMoveInRow(): SourceState {
    if (this.#live === 0) return END;
    const cell = this.#order[0]!.cell;
    if (!sameRowAs(cell, this.#row.buf, 0, this.#row.length)) return END;
    this.cell = cell;
    return READY;
  }

  /** Restores the order after the slot at index `from` has moved forward. */
  #reorder(slot: Slot, from: number): void {
    const order = this.#order;
    const far = from + LINEAR_SEARCH_MAX;
    const near = Math.min(this.#live - 1, far);
    slot.prefix = this.#prefixes.of(slot.cell);
    let at = from;
    while (at < near && this.#isBefore(order[at + 1]!, slot)) {
      order[at] = order[at + 1]!;
      at++;
    }
    if (at === far) at = this.#reorderFar(slot, far);
    order[at] = slot;
    if (slot.prefix === NO_PREFIX || this.#ties > TIES_MAX) this.#learnPrefixes();
  }

  #learnPrefixes(): void {
    const prefixes = this.#prefixes;
    const order = this.#order;
    const live = this.#live;
    prefixes.learn(order[0]!.cell, order[live - 1]!.cell);
    for (let i = 0; i < live; i++) order[i]!.prefix = prefixes.of(order[i]!.cell);
    this.#ties = 0;
  }

  #isBefore(a: Slot, b: Slot): boolean {
    if (a.prefix !== b.prefix && a.prefix !== NO_PREFIX && b.prefix !== NO_PREFIX) {
      return a.prefix < b.prefix;
    }
    return this.#isBeforeByBytes(a, b);
  }

  #isBeforeByBytes(a: Slot, b: Slot): boolean {
    const isSameRow = this.#sameRow(a, b);
    if (!isSameRow) this.#ties++;
    const order = isSameRow ? compareInRow(a.cell, b.cell) : compareRows(a.cell, b.cell);
    return order < 0 || (order === 0 && a.age < b.age);
  }

  /**
   * Continues `#reorder` past index `far` by binary search. Returns the index freed for the slot.
   */
  #reorderFar(slot: Slot, far: number): number {
    const order = this.#order;
    let low = far + 1;
    let high = this.#live;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#isBefore(order[middle]!, slot)) low = middle + 1;
      else high = middle;
    }
    // `copyWithin` is a slow call into the runtime.
    for (let at = far; at < low - 1; at++) order[at] = order[at + 1]!;
    return low - 1;
  }

  #drop(at: number): void {
    const order = this.#order;
    const slot = order[at]!;
    this.#live--;
    for (let i = at; i < this.#live; i++) order[i] = order[i + 1]!;
    order[this.#live] = slot;
  }

  #insert(slot: Slot): void {
    slot.isLazy = false;
    slot.cell = slot.source.cell;
    slot.prefix = this.#prefixes.of(slot.cell);
    const order = this.#order;
    let at = this.#live++;
    while (at > 0 && this.#isBefore(slot, order[at - 1]!)) {
      order[at] = order[at - 1]!;
      at--;
    }
    order[at] = slot;
  }

  /** Whether a slot stands on its greatest row before `row` already: it was parked while a greater row was read. */
  #standsBefore(slot: Slot, row: Uint8Array, rowAt: number, rowLength: number): boolean {
    if (!slot.parked || slot.exhausted) return slot.parked;
    const cell = slot.cell;
    return compareRanges(cell.block, cell.rowAt, cell.rowLength, row, rowAt, rowLength) < 0;
  }

  /** All slots stand on their greatest row before the one asked for, or are exhausted: read the greatest of these. */
  #enterGreatestRow(): SourceState {
    this.#step = 0;
    let greatest: CellView | null = null;
    for (const { cell, exhausted } of this.#slots) {
      if (!exhausted && (greatest === null || compareRows(cell, greatest) > 0)) greatest = cell;
    }
    this.#live = 0;
    this.#inRow = true;
    if (greatest === null) {
      this.#inRow = false;
      return END;
    }
    this.#row.set(greatest.block, greatest.rowAt, greatest.rowLength);
    for (const slot of this.#slots) {
      slot.parked = slot.exhausted || compareRows(slot.cell, greatest) !== 0;
      if (!slot.parked) this.#insert(slot);
    }
    return this.#finishMove();
  }
}

const isKnown = (newest: NewestTimestamp | null | undefined): newest is NewestTimestamp =>
  newest !== null && newest !== undefined;

/** Returns whether the key lies at the start of a column, before all its versions. */
const isColumnStart = (key: SeekKey): boolean =>
  key.qualifier !== null && key.timestampHigh === LATEST_HIGH && key.timestampLow === LATEST_LOW;

/** Bytes of a key beside row and qualifier: row length, family length, timestamp and type. */
const BOUND_OVERHEAD = 2 + 1 + 9;

/** The first cell that a source can have in a column, by its newest timestamp. */
class BoundCell extends CellFields {
  /** The target of the deferred seek: the start of the column. */
  readonly key: SeekTarget = new SeekTarget();
  readonly #newest: NewestTimestamp;

  constructor(newest: NewestTimestamp) {
    super();
    this.#newest = newest;
    // It stands before every real cell of this timestamp.
    this.writeHigh = 0xffffffff;
    this.writeLow = 0xffffffff;
  }

  /** Copies the row and column of `column`. */
  set(column: SeekKey): void {
    const { row, rowAt, rowLength, qualifierAt, qualifierLength } = column;
    const length = BOUND_OVERHEAD + rowLength + qualifierLength;
    if (length > this.block.length) this.block = new Uint8Array(Math.max(64, 2 * length));
    const { block, key } = this;
    copyBytes(row, rowAt, block, 0, rowLength);
    copyBytes(column.qualifier!, qualifierAt, block, rowLength, qualifierLength);
    const at = rowLength + qualifierLength;
    putU32(block, at, this.#newest.high);
    putU32(block, at + 4, this.#newest.low);
    block[at + TIMESTAMP_SIZE] = TYPE_MAXIMUM;
    this.rowLength = rowLength;
    this.qualifierAt = rowLength;
    this.qualifierLength = qualifierLength;
    this.timestampAt = at;
    key.toRow(block, 0, rowLength);
    key.toColumnAt(block, rowLength, qualifierLength);
  }
}
