/**
 * The drop TSO of a cell in a merged history file. The cells that one flush or compaction drops
 * share one drop TSO, which the manifest records for their history file. When history files are
 * merged, each cell gets its drop TSO as its last tag:
 *
 *     offset  size  field
 *          0     2  length  9
 *          2     1  type    TAG_DROP_TSO
 *          3     8  the drop TSO, big-endian
 *
 * The tag is ours, in the range that HBase leaves to its users, and never leaves the history: readers do not see it.
 *
 * Reads of the past are rare, so a copy that strips the tag is cheaper than a check in every
 * reader.
 */
import {
  END,
  KEY_AT,
  READY,
  WAIT,
  compareRanges,
  putU16,
  putU32,
  u32,
  CellFields,
} from '../../base/cell/index.ts';
import type { CellSource, CellView, SeekKey, SourceState } from '../../base/cell/index.ts';
import { DROP_TAG_SIZE } from '../../base/mutation/index.ts';

/** The cursor operations of `DroppedAfter`, by which it recognizes a retry after WAIT. */
const NEXT = 0;
const SEEK = 1;
const SEEK_TO_FIRST = 2;
const SEEK_BEFORE_ROW = 3;
const SEEK_TO_LAST_ROW = 4;

/** Tag type of a cell's drop TSO. On disk: never changes. */
export const TAG_DROP_TSO = 200;
const TAGS_LENGTH_SIZE = 2;

/** A cell in a buffer of its own, with the drop tag added or taken away. */
export class CellCopy extends CellFields {
  override block: Uint8Array = Buffer.allocUnsafeSlow(256);

  /** Copies a cell and appends a drop tag to its tags. */
  setWithDrop(cell: CellView, dropHigh: number, dropLow: number): void {
    const tagsLength = cell.tagsLength + DROP_TAG_SIZE;
    this.#set(cell, tagsLength);
    const at = this.tagsAt + cell.tagsLength;
    putU16(this.block, at, DROP_TAG_SIZE - 2);
    this.block[at + 2] = TAG_DROP_TSO;
    putU32(this.block, at + 3, dropHigh);
    putU32(this.block, at + 7, dropLow);
  }

  /** Copies a cell without its last tag, which is the drop tag. */
  setWithoutDrop(cell: CellView): void {
    this.#set(cell, cell.tagsLength - DROP_TAG_SIZE);
  }

  /** Copies the cell with its tags resized to `tagsLength`. The caller fills any added bytes. */
  #set(cell: CellView, tagsLength: number): void {
    const bare = KEY_AT + u32(cell.block, cell.at) + cell.valueLength;
    const length = bare + (tagsLength === 0 ? 0 : TAGS_LENGTH_SIZE + tagsLength);
    if (length > this.block.length) this.block = Buffer.allocUnsafeSlow(2 * length);
    const { block } = this;
    block.set(cell.block.subarray(cell.at, cell.at + bare), 0);
    const tagsAt = bare + TAGS_LENGTH_SIZE;
    if (tagsLength > 0) {
      putU16(block, bare, tagsLength);
      const kept = Math.min(tagsLength, cell.tagsLength);
      block.set(cell.block.subarray(cell.tagsAt, cell.tagsAt + kept), tagsAt);
    }
    this.length = length;
    this.rowAt = cell.rowAt - cell.at;
    this.rowLength = cell.rowLength;
    this.qualifierAt = cell.qualifierAt - cell.at;
    this.qualifierLength = cell.qualifierLength;
    this.timestampAt = cell.timestampAt - cell.at;
    this.valueAt = cell.valueAt - cell.at;
    this.valueLength = cell.valueLength;
    this.tagsAt = tagsLength > 0 ? tagsAt : bare;
    this.tagsLength = tagsLength;
    this.writeHigh = cell.writeHigh;
    this.writeLow = cell.writeLow;
  }
}

/** Whether the cell, of a merged history file, left the live files after this TSO (in halves). */
export function isDroppedAfter(cell: CellView, high: number, low: number): boolean {
  const at = cell.tagsAt + cell.tagsLength - DROP_TAG_SIZE + 3;
  const dropHigh = u32(cell.block, at);
  return dropHigh > high || (dropHigh === high && u32(cell.block, at + 4) > low);
}

/** The high half of the drop TSO of a cell of a merged history file. */
export const dropHighOf = (cell: CellView): number =>
  u32(cell.block, cell.tagsAt + cell.tagsLength - 8);

/** The low half. */
export const dropLowOf = (cell: CellView): number =>
  u32(cell.block, cell.tagsAt + cell.tagsLength - 4);

/**
 * The cells of a merged history file that a reader at this TSO must see, without their drop tags.
 * Every cell is copied so that its length and tags stay consistent. Time-travel reads are rare
 * enough for that cost.
 *
 * A seek that returns WAIT while skipping hidden cells resumes from that position when it is
 * retried. If it started again, it would never finish with a cache too small for two blocks.
 */
export class DroppedAfter implements CellSource {
  readonly #source: CellSource;
  readonly #high: number;
  readonly #low: number;
  readonly #singleRows: boolean;
  readonly #copy: CellCopy = new CellCopy();
  #row: Uint8Array = new Uint8Array(0);
  /**
   * The last move, whether WAIT interrupted its skipping, and whether the block was loaded since.
   */
  #move: number = NEXT;
  #isInterrupted = false;
  #isLoaded = false;
  /** A backward move found no visible cell in its row, and got WAIT seeking the previous row. */
  #isSeekingPreviousRow = false;

  /** With `singleRows` it is read only within the row of its last `seek`, and looks no further. */
  constructor(source: CellSource, high: number, low: number, singleRows: boolean = false) {
    this.#singleRows = singleRows;
    this.#source = source;
    this.#high = high;
    this.#low = low;
  }

  get cell(): CellView {
    return this.#copy;
  }

  seek(key: SeekKey): SourceState {
    if (this.#resumes(SEEK)) return this.#resumeForward();
    const { row, rowAt, rowLength } = key;
    if (this.#singleRows)
      this.#row = Uint8Array.prototype.slice.call(row, rowAt, rowAt + rowLength);
    return this.#forward(this.#source.seek(key));
  }

  seekToFirst(): SourceState {
    return this.#resumes(SEEK_TO_FIRST)
      ? this.#resumeForward()
      : this.#forward(this.#source.seekToFirst());
  }

  next(): SourceState {
    this.#move = NEXT;
    return this.#forward(this.#source.next());
  }

  reseek(key: SeekKey): SourceState {
    this.#move = NEXT;
    return this.#forward(this.#source.reseek(key));
  }

  seekBeforeRow(row: Uint8Array, rowAt: number, rowLength: number): SourceState {
    return this.#resumes(SEEK_BEFORE_ROW)
      ? this.#resumeBackward()
      : this.#backward(this.#source.seekBeforeRow(row, rowAt, rowLength));
  }

  seekToLastRow(): SourceState {
    return this.#resumes(SEEK_TO_LAST_ROW)
      ? this.#resumeBackward()
      : this.#backward(this.#source.seekToLastRow());
  }

  async load(): Promise<void> {
    await this.#source.load();
    this.#isLoaded = true;
  }

  loadSync(): boolean {
    this.#isLoaded = this.#source.loadSync?.() === true;
    return this.#isLoaded;
  }

  close(): void {
    this.#source.close();
  }

  /** Begins a move. Returns true if it is the retry of an interrupted move, after the load. */
  #resumes(move: number): boolean {
    const resumes = this.#isInterrupted && this.#isLoaded && this.#move === move;
    this.#move = move;
    this.#isInterrupted = false;
    this.#isLoaded = false;
    return resumes;
  }

  /** Marks the move as interrupted, so that its retry need not read the skipped blocks again. */
  #interrupt(): typeof WAIT {
    this.#isInterrupted = true;
    this.#isLoaded = false;
    return WAIT;
  }

  /** Resumes a forward move. It stays resumable, because one step may need several loads. */
  #resumeForward(): SourceState {
    const state = this.#source.next();
    return state === WAIT ? this.#interrupt() : this.#forward(state);
  }

  /** Passes over hidden cells. */
  #forward(first: SourceState): SourceState {
    let state = first;
    while (state === READY && !isDroppedAfter(this.#source.cell, this.#high, this.#low)) {
      if (this.#singleRows && !this.#isInRow()) return END;
      state = this.#source.next();
      if (state === WAIT) return this.#interrupt();
    }
    if (state === READY) this.#copy.setWithoutDrop(this.#source.cell);
    return state;
  }

  /** Skips hidden cells, and moves to the previous row whenever a row has no visible cell. */
  #backward(first: SourceState): SourceState {
    let state = first;
    while (state === READY) {
      const { block, rowAt, rowLength } = this.#source.cell;
      this.#row = Uint8Array.prototype.slice.call(block, rowAt, rowAt + rowLength);
      state = this.#skipHiddenInRow(READY);
      if (state !== END) return state;
      state = this.#seekPreviousRow();
    }
    return state;
  }

  /** Resumes a backward move where it got WAIT. */
  #resumeBackward(): SourceState {
    if (this.#isSeekingPreviousRow) return this.#backward(this.#seekPreviousRow());
    const state = this.#skipHiddenInRow(this.#source.next());
    return state === END ? this.#backward(this.#seekPreviousRow()) : state;
  }

  /** Skips hidden cells within the row. Returns END if the row has no visible cell. */
  #skipHiddenInRow(first: SourceState): SourceState {
    let state = first;
    while (state === READY && this.#isInRow()) {
      if (isDroppedAfter(this.#source.cell, this.#high, this.#low)) {
        this.#copy.setWithoutDrop(this.#source.cell);
        return READY;
      }
      state = this.#source.next();
    }
    if (state !== WAIT) return END;
    this.#isSeekingPreviousRow = false;
    return this.#interrupt();
  }

  /** Seeks to the previous row. */
  #seekPreviousRow(): SourceState {
    const state = this.#source.seekBeforeRow(this.#row, 0, this.#row.length);
    if (state !== WAIT) return state;
    this.#isSeekingPreviousRow = true;
    return this.#interrupt();
  }

  #isInRow(): boolean {
    const { block, rowAt, rowLength } = this.#source.cell;
    return compareRanges(block, rowAt, rowLength, this.#row, 0, this.#row.length) === 0;
  }
}
