/**
 * An external sort of rows. Each full piece is sorted in memory and appended to one spill file, and
 * one pass merges them all. The file is never synced, and the next open removes it after a crash.
 */
import { NO_BYTES, NO_WORDS, copyRange, wordsOf } from '../../../base/cell/index.ts';
import { invariant, parentOf } from '../../../io/index.ts';
import type { FileHandle, FileSystem } from '../../../io/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import { EDIT_HEADER_SIZE, ROW_HEADER_SIZE, compareRows, packRow } from './packed_row.ts';
import { sortRows } from './radix_sort.ts';
import { MemoryPiece, RowMerge, SpilledPiece, type Piece } from './row_merge.ts';

const WRITE_BYTES: number = 1024 * 1024;
/** The pieces share this much memory for their reads, within the bounds below. */
const MERGE_BYTES: number = 16 * 1024 * 1024;
const READ_BYTES_MIN: number = 16 * 1024;
const READ_BYTES_MAX: number = 256 * 1024;

export class RowSorter {
  /** The number of rows, in memory and spilled. */
  rowCount = 0;
  readonly #fs: FileSystem;
  readonly #path: string;
  readonly #pieceBytes: number;
  /** The piece in memory. The next row goes to `at`. */
  readonly #piece = { buf: NO_BYTES, words: NO_WORDS, at: 0 };
  #pieceRows = 0;
  #file: FileHandle | null = null;
  readonly #spilled: { from: number; to: number }[] = [];

  constructor(fs: FileSystem, spillPath: string, pieceBytes: number) {
    this.#fs = fs;
    this.#path = spillPath;
    this.#pieceBytes = pieceBytes;
  }

  /** Whether `spill` is due. */
  get isFull(): boolean {
    return this.#piece.at >= this.#pieceBytes;
  }

  /** The size of all packed rows. */
  get sizeBytes(): number {
    return this.spilledBytes + this.#piece.at;
  }

  get hasSpilled(): boolean {
    return this.#spilled.length > 0;
  }

  get spilledBytes(): number {
    return this.#spilled.at(-1)?.to ?? 0;
  }

  /** Adds the edits `[from, to)` of a buffer, which are all of one row. */
  add(edits: MutationBuffer, from: number, to: number): void {
    const piece = this.#piece;
    const endMax = piece.at + ROW_HEADER_SIZE + EDIT_HEADER_SIZE * (to - from) + edits.end;
    if (endMax > piece.buf.length) {
      // The pages that stay unwritten take no memory.
      const grown = Buffer.allocUnsafeSlow(Math.ceil(1.25 * Math.max(endMax, this.#pieceBytes)));
      grown.set(piece.buf.subarray(0, piece.at));
      piece.buf = grown;
      piece.words = wordsOf(grown);
    }
    piece.at = packRow(edits, from, to, piece);
    this.#pieceRows++;
    this.rowCount++;
  }

  /**
   * Moves the piece from memory to the spill file. Before each write, `requireSpace` gets the bytes
   * that are left to write, and may throw. Throws IoException.
   */
  async spill(requireSpace: (bytes: number) => Promise<void>): Promise<void> {
    if (this.#file === null) {
      await this.#fs.ensureFolder(parentOf(this.#path));
      this.#file = await this.#fs.open(this.#path, 'create');
    }
    const range = { from: this.spilledBytes, to: this.spilledBytes };
    for (const chunk of gather(this.#piece.buf, this.#sort())) {
      await requireSpace(this.sizeBytes - range.to);
      await this.#file.write(chunk, range.to);
      range.to += chunk.length;
    }
    invariant(range.to === this.sizeBytes, 'a spill writes its whole piece', range.to);
    this.#spilled.push(range);
    this.#piece.at = this.#pieceRows = 0;
  }

  /** Returns all rows in the order of their keys. Throws IoException. */
  merge(): RowMerge {
    const share = Math.floor(MERGE_BYTES / (1 + this.#spilled.length));
    const readBytes = Math.max(READ_BYTES_MIN, Math.min(READ_BYTES_MAX, share));
    return new RowMerge([
      ...this.#spilled.map((range) => new SpilledPiece(this.#file!, range, readBytes)),
      new MemoryPiece(this.#piece.buf, this.#sort()),
    ]);
  }

  /** Returns the rows in the order in which they came, or null if a key came twice. */
  listDistinct(): Piece | null {
    invariant(!this.hasSpilled, 'only rows in memory keep their order');
    const { buf } = this.#piece;
    const sorted = this.#sort();
    for (let i = 1; i < sorted.length; i++)
      if (compareRows(buf, sorted[i - 1]!, buf, sorted[i]!, 0) === 0) return null;
    return new MemoryPiece(buf, this.#list());
  }

  /** Forgets all rows, and removes the spill file. Throws IoException. */
  async clear(): Promise<void> {
    const file = this.#file;
    this.#file = null;
    this.#piece.at = this.#pieceRows = this.rowCount = this.#spilled.length = 0;
    if (file === null) return;
    await file.close().finally(() => this.#fs.remove(this.#path));
  }

  /** Returns the offsets of the piece's rows, in the order of their keys. */
  #sort(): Int32Array {
    const offsets = this.#list();
    sortRows(this.#piece.buf, offsets);
    return offsets;
  }

  #list(): Int32Array {
    const { words, at: end } = this.#piece;
    const offsets = new Int32Array(this.#pieceRows);
    let at = 0;
    for (let i = 0; i < offsets.length; at += words.getInt32(at)) offsets[i++] = at;
    invariant(at === end, 'the rows of a piece fill it', at, end);
    return offsets;
  }
}

/** Yields the bytes of the rows at these offsets, in chunks that are valid until the next. */
function* gather(buf: Uint8Array, offsets: Int32Array): Generator<Uint8Array> {
  const chunk = Buffer.allocUnsafeSlow(WRITE_BYTES);
  const [words, chunkWords] = [wordsOf(buf), wordsOf(chunk)];
  let filled = 0;
  for (let i = 0; i < offsets.length;) {
    // Rows that came in order lie side by side, and are taken together.
    const from = offsets[i]!;
    let to = from;
    for (; i < offsets.length && offsets[i] === to; i++) to += words.getInt32(to);
    if (filled > 0 && filled + to - from > chunk.length) {
      yield chunk.subarray(0, filled);
      filled = 0;
    }
    if (to - from > chunk.length) yield buf.subarray(from, to);
    else {
      copyRange(buf, words, from, chunk, chunkWords, filled, to - from);
      filled += to - from;
    }
  }
  if (filled > 0) yield chunk.subarray(0, filled);
}
