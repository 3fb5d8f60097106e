/** The rows of the keys `[from, to)` of one store, in order. */
import { compareRanges, copyRange, isLess, sameBytes, wordsOf } from '../../../base/cell/index.ts';
import {
  ABSENT,
  END_MASK,
  copyOut,
  endOf,
  keyLengthOf,
  startOf,
} from '../../../base/model/page_row.ts';
import type { PageBytes, PageLayout } from '../../../base/model/page_row.ts';
import type { PageMemory } from '../../../storage/hfile/index.ts';
import type { ReadMoment } from '../../../storage/region/index.ts';
import { PAGE_BYTES, PAGE_ROWS } from './limits.ts';
import type { PageBuilder } from './page_builder.ts';

/** The memory of a page's objects, and of a vector's. */
const OBJECT_BYTES = 800;
const VECTOR_BYTES = 250;
/** What a row takes in the hash table, which is between a third and two thirds full. */
const INDEXED_BYTES = 16;

/** The room for patches that a page has after its fill, and after it has grown. Offsets stay below 2^16. */
const FILL_SPARE = 1 / 16;
const GROWN_SPARE = 1 / 4;

/** Returns a number that stands for a value in a vector. */
export type Digest = (page: PageBytes, at: number, length: number) => number;

/** The digest of each row's value in one column, or NaN where that is absent. */
interface Vector {
  readonly column: number;
  readonly digest: Digest;
  readonly values: Float64Array;
}

/** A read point. */
export type Point = Pick<ReadMoment, 'high' | 'low'>;

export class Page implements PageMemory {
  readonly from: Uint8Array;
  /** Empty for no end. */
  to: Uint8Array;
  /** A patch only appends to it, or replaces it, so a result keeps its bytes. */
  data: PageBytes;
  /** The offset of each row, in the order of the keys. */
  starts: Uint16Array;
  rows: number;
  /** The first read point that it serves, in halves. */
  high = 0;
  low = 0;
  /** The first and the last millisecond that it serves. */
  fromMs = 0;
  untilMs: number = Infinity;
  /** The keys, one character for each byte, whose rows must be read again. Null for none. */
  marked: Set<string> | null = null;
  /** Its number in the hash table, or 0, and whether that has each of its rows that is not marked. */
  number = 0;
  isIndexed = false;
  /** Whether a fill that began at its end would probably not reach the key that is read. */
  isBeforeLongGap = false;
  gets = 0;
  chargedBytes = 0;
  usedAt = 0;
  readonly #owner: { drop(page: Page): void };
  /** The bytes of all rows that it has had since they last moved, and of those that it has now. */
  #usedBytes: number;
  #liveBytes: number;
  #vectors: Vector[] = [];

  /** Copies the builder's rows. */
  constructor(
    owner: { drop(page: Page): void },
    from: Uint8Array,
    to: Uint8Array,
    built: PageBuilder,
  ) {
    this.#owner = owner;
    this.from = from;
    this.to = to;
    this.rows = built.rows;
    this.#usedBytes = this.#liveBytes = built.usedBytes;
    [this.data, this.starts] = allocate(built.layout, built.rows, built.usedBytes, FILL_SPARE);
    this.data.bytes.set(built.bytes.subarray(0, built.usedBytes));
    this.starts.set(built.starts.subarray(0, built.rows));
    this.#takeBounds(built);
  }

  get sizeBytes(): number {
    const { length } = this.starts;
    const vectors = this.#vectors.length * (VECTOR_BYTES + 8 * length);
    const indexed = this.number === 0 ? 0 : INDEXED_BYTES * length;
    return OBJECT_BYTES + this.data.bytes.length + 2 * length + vectors + indexed;
  }

  drop(): void {
    this.#owner.drop(this);
  }

  serves({ high, low }: Point, nowMs: number): boolean {
    return !isLess(high, low, this.high, this.low) && this.fromMs <= nowMs && nowMs <= this.untilMs;
  }

  /** From now on, it serves no read point before this one. */
  raise(high: number, low: number): void {
    if (!isLess(this.high, this.low, high, low)) return;
    this.high = high;
    this.low = low;
  }

  /** Returns the position of the first row that is not before the key. */
  search(key: Uint8Array): number {
    const { starts } = this;
    const { bytes, words } = this.data;
    let low = 0;
    for (let high = this.rows; low < high;) {
      const middle = (low + high) >>> 1;
      const at = starts[middle]!;
      if (compareRanges(bytes, at, keyLengthOf(words, at), key, 0, key.length) < 0)
        low = middle + 1;
      else high = middle;
    }
    return low;
  }

  hasKeyAt(position: number, key: Uint8Array): boolean {
    return position < this.rows && hasKey(this.data, this.starts[position]!, key, 0, key.length);
  }

  /** Returns a copy of a row's key. */
  keyAt(position: number): Uint8Array {
    const at = this.starts[position]!;
    return copyOut(this.data.bytes, at, keyLengthOf(this.data.words, at));
  }

  /** Returns the vector of a column. Without `makes`, it returns null if there is none yet. */
  vectorOf(column: number, digest: Digest, makes: boolean): Float64Array | null {
    for (const one of this.#vectors)
      if (one.column === column && one.digest === digest) return one.values;
    if (!makes) return null;
    const vector = { column, digest, values: new Float64Array(this.starts.length) };
    for (let position = 0; position < this.rows; position++) this.#setDigest(vector, position);
    this.#vectors.push(vector);
    return vector.values;
  }

  #setDigest({ column, digest, values }: Vector, position: number): void {
    const { data } = this;
    const at = this.starts[position]!;
    const end = endOf(data.words, at, column);
    const start = startOf(data.words, at, column);
    values[position] = end >= ABSENT ? NaN : digest(data, at + start, (end & END_MASK) - start);
  }

  hasRoomFor(bytes: number): boolean {
    return this.rows < this.starts.length && this.#usedBytes + bytes <= this.data.bytes.length;
  }

  /** Whether it may get more rows. A page that may not is filled again, as two. */
  get mayGrow(): boolean {
    return this.rows < 2 * PAGE_ROWS && this.#liveBytes < 1.25 * PAGE_BYTES;
  }

  /** Whether `grow` changes the offsets of the rows, to leave out those that were replaced. */
  get movesRows(): boolean {
    return this.#usedBytes > 1.5 * Math.min(this.#liveBytes, PAGE_BYTES);
  }

  /** Gets new memory, which has room for a row of so many bytes, and for some more. */
  grow(bytes: number): void {
    const { rows, data: old, starts: oldStarts, movesRows } = this;
    const size = movesRows ? this.#liveBytes : this.#usedBytes;
    const [data, starts] = allocate(old.layout, rows + 1, size + bytes, GROWN_SPARE);
    if (movesRows) {
      const { headerBytes } = old.layout;
      for (let i = 0, to = 0; i < rows; to += this.#sizeAt(i++)) {
        const at = oldStarts[i]! - headerBytes;
        copyRange(old.bytes, old.words, at, data.bytes, data.words, to, this.#sizeAt(i));
        starts[i] = to + headerBytes;
      }
    } else {
      data.bytes.set(old.bytes.subarray(0, size));
      starts.set(oldStarts.subarray(0, rows));
    }
    [data.lacks, data.misfits] = [old.lacks, old.misfits];
    [this.data, this.starts, this.#usedBytes] = [data, starts, size];
    this.#vectors = this.#vectors.map((one) => {
      const values = new Float64Array(starts.length);
      values.set(one.values.subarray(0, rows));
      return { ...one, values };
    });
  }

  #sizeAt(position: number): number {
    const { layout, words } = this.data;
    return layout.headerBytes + startOf(words, this.starts[position]!, layout.sizes.length);
  }

  /** Replaces the row of a key by the builder's, which may be none. Returns its offset, or -1. */
  splice(key: Uint8Array, built: PageBuilder): number {
    const position = this.search(key);
    const next = position + Number(this.hasKeyAt(position, key));
    this.#liveBytes += built.usedBytes - (next > position ? this.#sizeAt(position) : 0);
    if (next !== position + built.rows) {
      this.starts.copyWithin(position + built.rows, next, this.rows);
      for (const { values } of this.#vectors)
        values.copyWithin(position + built.rows, next, this.rows);
      this.rows += position + built.rows - next;
    }
    this.#takeBounds(built);
    if (built.rows === 0) return -1;
    const { bytes, words } = this.data;
    copyRange(built.bytes, built.words, 0, bytes, words, this.#usedBytes, built.usedBytes);
    const at = (this.starts[position] = this.#usedBytes + built.starts[0]!);
    this.#usedBytes += built.usedBytes;
    for (const vector of this.#vectors) this.#setDigest(vector, position);
    return at;
  }

  #takeBounds({ fromMs, untilMs, lacks, misfits }: PageBuilder): void {
    this.fromMs = Math.max(this.fromMs, fromMs);
    this.untilMs = Math.min(this.untilMs, untilMs);
    this.data.lacks |= lacks;
    this.data.misfits |= misfits;
  }
}

function allocate(
  layout: PageLayout,
  rowsMin: number,
  size: number,
  spare: number,
): [PageBytes, Uint16Array] {
  const rows = Math.ceil(rowsMin * (1 + spare));
  const memory = new ArrayBuffer(2 * rows + Math.ceil(size * (1 + spare)));
  const bytes = Buffer.from(memory, 2 * rows);
  return [
    { bytes, words: wordsOf(bytes), layout, lacks: 0, misfits: 0 },
    new Uint16Array(memory, 0, rows),
  ];
}

/** Returns whether the row at `at` has the key of `length` bytes at `keyAt`. */
export function hasKey(
  { bytes, words }: PageBytes,
  at: number,
  key: Uint8Array,
  keyAt: number,
  length: number,
): boolean {
  return keyLengthOf(words, at) === length && sameBytes(bytes, at, key, keyAt, length);
}
