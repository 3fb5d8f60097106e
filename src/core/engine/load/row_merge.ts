/** Merges sorted pieces of packed rows, which lie in memory or in a spill file. */
import { NO_BYTES, NO_WORDS, wordsOf } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import type { FileHandle } from '../../../io/index.ts';
import { PACKED_KEY_AT, compareRows, keyLengthAt } from './packed_row.ts';
import type { PackedRow } from './packed_row.ts';

/** A cursor that starts before its first row. Of a large row, `buf` may have no more than the key. */
export interface Piece extends PackedRow {
  /** Moves to the next row. Returns false at the end. Throws IoException. */
  next(): boolean;
  /** Returns the whole row. Throws IoException. */
  load(): PackedRow;
}

export class MemoryPiece implements Piece {
  readonly buf: Uint8Array;
  readonly words: DataView;
  at = 0;
  readonly #offsets: Int32Array;
  #index = 0;

  constructor(buf: Uint8Array, offsets: Int32Array) {
    this.buf = buf;
    this.words = wordsOf(buf);
    this.#offsets = offsets;
  }

  next(): boolean {
    if (this.#index === this.#offsets.length) return false;
    this.at = this.#offsets[this.#index++]!;
    return true;
  }

  load(): PackedRow {
    return this;
  }
}

/** Its reads block the thread, which has no other callers to serve while a command loads. */
export class SpilledPiece implements Piece {
  buf: Uint8Array = NO_BYTES;
  words: DataView = NO_WORDS;
  at = 0;
  readonly #file: FileHandle;
  readonly #fileEnd: number;
  readonly #readBytes: number;
  /** The offset in the file at which `buf` begins. */
  #fileAt: number;
  #filled = 0;
  #size = 0;

  constructor(file: FileHandle, range: { from: number; to: number }, readBytes: number) {
    this.#file = file;
    this.#fileAt = range.from;
    this.#fileEnd = range.to;
    this.#readBytes = readBytes;
  }

  next(): boolean {
    this.at += this.#size;
    if (this.#fileAt + this.at === this.#fileEnd) return false;
    if (this.at + PACKED_KEY_AT > this.#filled) this.#read(PACKED_KEY_AT);
    this.#size = this.words.getInt32(this.at);
    if (this.at + this.#size > this.#filled)
      this.#read(PACKED_KEY_AT + keyLengthAt(this.buf, this.at));
    return true;
  }

  load(): PackedRow {
    if (this.at + this.#size <= this.#filled) return this;
    const buf = Buffer.allocUnsafeSlow(this.#size);
    const count = this.#file.readSync(buf, this.#fileAt + this.at);
    invariant(count === buf.length, 'a spill file has whole rows', this.#file.path);
    return { buf, words: wordsOf(buf), at: 0 };
  }

  /** Fills the buffer from the current row on. */
  #read(bytesMin: number): void {
    const size = Math.max(bytesMin, this.#readBytes);
    if (size > this.buf.length) {
      this.buf = Buffer.allocUnsafeSlow(size);
      this.words = wordsOf(this.buf);
    }
    this.#fileAt += this.at;
    this.at = 0;
    this.#filled = this.#file.readSync(this.buf, this.#fileAt);
    invariant(this.#filled >= bytesMin, 'a spill file has whole rows', this.#file.path);
  }
}

export class RowMerge {
  /** The current row, which is valid until `next`; undefined at the end. */
  row: PackedRow | undefined;
  /** A binary heap, with the piece of the least row first. */
  readonly #heap: Piece[];

  constructor(pieces: readonly Piece[]) {
    this.#heap = pieces.filter((piece) => piece.next()).toSorted(comparePieces);
    this.row = this.#heap[0]?.load();
  }

  /** Throws IoException. */
  next(): void {
    const heap = this.#heap;
    const moved = heap[0]!.next() ? heap[0]! : heap.pop()!;
    if (heap.length > 0) this.#replaceFirst(moved);
    this.row = heap[0]?.load();
  }

  #replaceFirst(moved: Piece): void {
    const heap = this.#heap;
    let at = 0;
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && comparePieces(heap[child + 1]!, heap[child]!) < 0) child++;
      if (comparePieces(moved, heap[child]!) <= 0) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = moved;
  }
}

const comparePieces = (a: Piece, b: Piece): number => compareRows(a.buf, a.at, b.buf, b.at, 0);
