/**
 * Abbreviated row keys for the merging iterator. A row's *prefix* is a number made of the six bytes
 * after the start that all current rows share, and it decides most comparisons. The shared start is
 * computed from the first and the last row, and again when a row lacks it or prefixes tie too
 * often.
 */
import { KeptBytes, sameBytes, u16, u32 } from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';

/** The prefix of a row that lacks the shared start. Such a row is compared by its bytes. */
export const NO_PREFIX = -0.5;
const PREFIX_LENGTH = 6;
/**
 * The shared start is shortened by this many bytes, so that later rows are likely to have it too.
 */
const SLACK = 3;

export class RowPrefixes {
  /** The shared start of the rows. */
  readonly #start: KeptBytes = new KeptBytes();
  /** `#start` as 32-bit words. Creating a DataView would cost a short scan more than it saves. */
  readonly #startWords: number[] = [];

  /** Returns the row's prefix. Unequal prefixes sort as their rows do, unless one is NO_PREFIX. */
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
    // At least ten key bytes follow the row, so reading past its end is safe. They are masked out.
    const high = words.getUint16(rowAt + skip);
    const low = words.getUint32(rowAt + skip + 2);
    if (left >= PREFIX_LENGTH) return high * 2 ** 32 + low;
    if (left <= 2) return (left === 2 ? high : high & 0xff00) * 2 ** 32;
    return high * 2 ** 32 + ((low & (-1 << (8 * (PREFIX_LENGTH - left)))) >>> 0);
  }

  /** Returns whether two rows with the same prefix, other than NO_PREFIX, are equal. */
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

  /**
   * Recomputes the shared start of the rows from `first` to `last`. Invalidates earlier prefixes.
   */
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
