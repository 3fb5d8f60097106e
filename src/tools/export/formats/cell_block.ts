/** Cell blocks, in which an import passes its cells on: KeyValues, each after its u32 length. */
import {
  KEY_AT,
  ROW_AT,
  TIMESTAMP_SIZE,
  compareRanges,
  putU16,
  putU32,
  rowLengthAt,
  u32,
} from '../../../base/cell/index.ts';

/** The bytes of a block's cell beside its row, family, qualifier, value and tags. */
export const CELL_OVERHEAD: number = 4 + ROW_AT + 1 + TIMESTAMP_SIZE + 1;

export class BlockBuilder {
  buf: Uint8Array = new Uint8Array(0);
  at = 0;

  /** Makes room for so many bytes from `at` on, and returns `buf`. */
  reserve(size: number): Uint8Array {
    if (this.at + size > this.buf.length) {
      const grown = Buffer.allocUnsafe(2 * this.at + size);
      grown.set(this.buf.subarray(0, this.at));
      this.buf = grown;
    }
    return this.buf;
  }

  add(keyValue: Uint8Array): void {
    putU32(this.reserve(4 + keyValue.length), this.at, keyValue.length);
    this.buf.set(keyValue, this.at + 4);
    this.at += 4 + keyValue.length;
  }

  /** The offset at which the next cell's row is written. */
  get rowAt(): number {
    return this.at + 4 + ROW_AT;
  }

  /**
   * Adds the cell without tags whose parts the caller has written in their places, which end at
   * these offsets. Returns false, and adds nothing, if no cell can have such a row or family.
   */
  addWritten(rowEnd: number, familyEnd: number, keyEnd: number, end: number): boolean {
    const { buf, at, rowAt } = this;
    const familyLength = familyEnd - rowEnd - 1;
    if (rowEnd === rowAt || rowEnd - rowAt > 0x7fff || familyLength > 127) return false;
    putU32(buf, at, end - at - 4);
    putU32(buf, at + 4, keyEnd - at - 4 - KEY_AT);
    putU32(buf, at + 8, end - keyEnd);
    putU16(buf, at + 4 + KEY_AT, rowEnd - rowAt);
    buf[rowEnd] = familyLength;
    this.at = end;
    return true;
  }

  /** Returns the cells so far, which the builder never changes again. */
  take(): Uint8Array {
    const block = this.buf.subarray(0, this.at);
    this.buf = this.buf.subarray(this.at);
    this.at = 0;
    return block;
  }
}

/** Returns the block of these KeyValues. */
export function blockOf(cells: readonly Uint8Array[]): Uint8Array {
  const block = new BlockBuilder();
  block.reserve(cells.reduce((sum, { length }) => sum + 4 + length, 0));
  for (const cell of cells) block.add(cell);
  return block.take();
}

/** Returns views of the block's KeyValues. */
export function cellsIn(block: Uint8Array): Uint8Array[] {
  const cells: Uint8Array[] = [];
  for (let at = 0, end; at < block.length; at = end) {
    end = at + 4 + u32(block, at);
    cells.push(block.subarray(at + 4, end));
  }
  return cells;
}

/** Returns a view of the row of the block's cell at this offset. */
export const rowAt = (block: Uint8Array, at: number): Uint8Array =>
  block.subarray(at + 4 + ROW_AT, at + 4 + ROW_AT + rowLengthAt(block, at + 4));

/** Returns whether the cells at these offsets of blocks have the same row. */
export function isSameRow(a: Uint8Array, aAt: number, b: Uint8Array, bAt: number): boolean {
  const [aLength, bLength] = [rowLengthAt(a, aAt + 4), rowLengthAt(b, bAt + 4)];
  return compareRanges(a, aAt + 4 + ROW_AT, aLength, b, bAt + 4 + ROW_AT, bLength) === 0;
}
