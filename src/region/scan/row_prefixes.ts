/**
 * Rows of sources that are merged as numbers: six bytes of each behind those that all share, which mostly order them without a
 * look at their bytes. What the rows share is learned from the first and the last of them, and again when a row does not share
 * it or when numbers are equal too often.
 */
import { KeptBytes, sameBytes, u16, u32 } from '../../cell/index.ts';
import type { CellView } from '../../cell/index.ts';

/** The number of a row that does not share the start: its bytes decide. */
export const NO_PREFIX = -0.5;
/** Bytes that a number holds. */
const PREFIX_LENGTH = 6;
/** So many of them lie within what is shared, so that the rows to come share the rest. */
const SLACK = 3;

export class RowPrefixes {
  /** The start that rows share; its length counts. */
  readonly #start: KeptBytes = new KeptBytes();
  /** Its whole words. A DataView would cost a short scan more than its comparisons do. */
  readonly #startWords: number[] = [];

  /** Numbers of two rows that differ are ordered as the rows are, unless one is NO_PREFIX. */
  of(cell: CellView): number {
    const { words, rowAt, rowLength } = cell;
    const skip = this.#start.length;
    const left = rowLength - skip;
    if (!words || left <= 0) return this.#ofBytes(cell);
    let at = 0;
    for (; at + 4 <= skip; at += 4) {
      if (words.getInt32(rowAt + at) !== this.#startWords[at >> 2]) return NO_PREFIX;
    }
    for (; at < skip; at++)
      if (words.getUint8(rowAt + at) !== this.#start.buf[at]) return NO_PREFIX;
    // Behind a row stand ten bytes of its key at least: what is read of them is masked.
    const high = words.getUint16(rowAt + skip);
    const low = words.getUint32(rowAt + skip + 2);
    if (left >= PREFIX_LENGTH) return high * 2 ** 32 + low;
    if (left <= 2) return (left === 2 ? high : high & 0xff00) * 2 ** 32;
    return high * 2 ** 32 + ((low & (-1 << (8 * (PREFIX_LENGTH - left)))) >>> 0);
  }

  /** Whether two rows whose numbers are equal, and not NO_PREFIX, are equal too. */
  sameRest(a: CellView, b: CellView): boolean {
    const known = this.#start.length + PREFIX_LENGTH;
    const { rowLength } = a;
    if (rowLength !== b.rowLength) return false;
    return sameBytes(a.block, a.rowAt + known, b.block, b.rowAt + known, rowLength - known);
  }

  #ofBytes({ block, rowAt, rowLength }: CellView): number {
    const start = this.#start;
    const skip = start.length;
    if (rowLength < skip || !sameBytes(start.buf, 0, block, rowAt, skip)) return NO_PREFIX;
    const at = rowAt + skip;
    const left = rowLength - skip;
    if (left >= PREFIX_LENGTH) return u16(block, at) * 2 ** 32 + u32(block, at + 2);
    let value = 0;
    // Shorter rows count as padded with zeros.
    for (let i = 0; i < PREFIX_LENGTH; i++) value = value * 256 + (i < left ? block[at + i]! : 0);
    return value;
  }

  /** Learns anew what all rows from the first to the last share: numbers given before are void. */
  learn(first: CellView, last: CellView): void {
    const max = Math.min(first.rowLength, last.rowLength);
    let shared = 0;
    while (shared < max && first.block[first.rowAt + shared] === last.block[last.rowAt + shared]) {
      shared++;
    }
    this.#start.set(first.block, first.rowAt, Math.max(shared - SLACK, 0));
    const { buf, length } = this.#start;
    for (let at = 0; at + 4 <= length; at += 4) this.#startWords[at >> 2] = u32(buf, at) | 0;
  }
}
