/** Reads the cells of a data block in place: one at a time, or the run of cells that one row has. */
import {
  CellFields,
  END,
  KEY_AT,
  READY,
  ROW_AT,
  TYPE_PUT,
  WAIT,
  sameWords,
} from '../../cell/index.ts';
import type { RowRun, SourceState } from '../../cell/index.ts';
import { vlongHigh, vlongLow, vlongSize } from '../../codec/index.ts';

/** First byte of a vlong that eight follow, as those of every TSO since 1978 do. */
export const VLONG_OF_EIGHT = 0x88;

/** A seek is cheaper than stepping over more versions than these. */
const VERSIONS_MAX = 32;

/** The write number of all cells of a stamped file. */
type WriteStamp = Pick<CellFields, 'writeHigh' | 'writeLow'>;

/** Checked cells in `bytes[0, end)`: a data block, or a sub-block in a read buffer. */
export interface CellRange {
  readonly bytes: Uint8Array;
  readonly words: DataView;
  readonly end: number;
  readonly hasTags: boolean;
  readonly hasWriteNumbers: boolean;
}

/** Points `cell` at the bytes of a block, with the write number that all cells of a stamped file have. */
export function enterBlock(cell: CellFields, block: CellRange, stamp: WriteStamp | null): void {
  cell.block = block.bytes;
  cell.words = block.words;
  cell.writeHigh = stamp === null ? 0 : stamp.writeHigh;
  cell.writeLow = stamp === null ? 0 : stamp.writeLow;
}

/** Sets `cell` on the cell at `at` of the block that it has entered. Returns the offset after it. */
export function placeCell(
  cell: CellFields,
  block: CellRange,
  at: number,
  hasStamp: boolean,
): number {
  const { bytes, words } = block;
  const keyEnd = at + KEY_AT + words.getInt32(at);
  const valueLength = words.getInt32(at + 4);
  const rowLength = words.getUint16(at + KEY_AT);
  const qualifierAt = at + ROW_AT + 1 + rowLength + bytes[at + ROW_AT + rowLength]!;
  cell.at = at;
  cell.rowAt = at + ROW_AT;
  cell.rowLength = rowLength;
  cell.qualifierAt = qualifierAt;
  cell.timestampAt = keyEnd - 9;
  cell.qualifierLength = keyEnd - 9 - qualifierAt;
  cell.valueAt = keyEnd;
  cell.valueLength = valueLength;
  let end = keyEnd + valueLength;
  let tagsLength = 0;
  cell.length = end - at;
  cell.tagsAt = end;
  if (block.hasTags) {
    tagsLength = words.getUint16(end);
    end += 2 + tagsLength;
    if (tagsLength > 0) {
      // In a file every cell has a tags length; the cells of the engine have it only before tags.
      cell.length = end - at;
      cell.tagsAt = end - tagsLength;
    }
  }
  cell.tagsLength = tagsLength;
  if (!block.hasWriteNumbers) return end;
  const first = bytes[end]!;
  if (!hasStamp) {
    const isFull = first === VLONG_OF_EIGHT;
    cell.writeHigh = isFull ? words.getUint32(end + 1) : vlongHigh(bytes, end);
    cell.writeLow = isFull ? words.getUint32(end + 5) : vlongLow(bytes, end);
  }
  return end + (first <= 0x7f ? 1 : 0x91 - first);
}

/** Returns the offset after the cell at `at`. */
export function cellEnd(block: CellRange, at: number): number {
  const { words } = block;
  let end = at + KEY_AT + words.getInt32(at) + words.getInt32(at + 4);
  if (block.hasTags) end += 2 + words.getUint16(end);
  return block.hasWriteNumbers ? end + vlongSize(words.getUint8(end)) : end;
}

/** Returns whether the cells at two offsets of a block are of one row. */
export function sameRowAt(words: DataView, at: number, otherAt: number): boolean {
  const length = words.getUint16(at + KEY_AT);
  // With the lengths of row and family, the range has the four bytes that `sameWords` needs.
  return (
    words.getUint16(otherAt + KEY_AT) === length &&
    sameWords(words, at + KEY_AT, words, otherAt + KEY_AT, length + 3)
  );
}

/** The cells of one row in one block. Reusable; it keeps the block alive until the next `start`. */
export class BlockRun implements RowRun {
  readonly cell: CellFields = new CellFields();
  /** Offset after the current cell. After END: of the next row. */
  nextAt = 0;
  block: CellRange | null = null;
  hasStamp = false;
  #atBlockEnd: SourceState = END;

  /** Stands on the cell at `at`. `mayGoOn`: the block's last row may continue in the next block. */
  start(block: CellRange, at: number, stamp: WriteStamp | null, mayGoOn: boolean): void {
    this.block = block;
    this.hasStamp = stamp !== null;
    this.#atBlockEnd = mayGoOn ? WAIT : END;
    enterBlock(this.cell, block, stamp);
    this.nextAt = placeCell(this.cell, block, at, this.hasStamp);
  }

  /** Stands on the cell at `at`, which is of the same row. */
  moveTo(at: number): void {
    this.nextAt = placeCell(this.cell, this.block!, at, this.hasStamp);
  }

  next(): SourceState {
    const block = this.block!;
    const at = this.nextAt;
    if (at >= block.end) return this.#atBlockEnd;
    if (!sameRowAt(block.words, this.cell.at, at)) return END;
    this.nextAt = placeCell(this.cell, block, at, this.hasStamp);
    return READY;
  }

  nextColumn(): SourceState {
    const { cell } = this;
    const { block: bytes, qualifierAt, qualifierLength } = cell;
    for (let passed = 0; passed < VERSIONS_MAX; passed++) {
      const state = this.next();
      if (state !== READY || cell.qualifierLength !== qualifierLength) return state;
      const nextAt = cell.qualifierAt;
      for (let i = qualifierLength - 1; i >= 0; i--) {
        if (bytes[qualifierAt + i] !== bytes[nextAt + i]) return READY;
      }
      if (bytes[cell.timestampAt + 8] !== TYPE_PUT) break;
    }
    return WAIT;
  }
}
