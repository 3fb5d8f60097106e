/** Copies a row that only one source has, and of which the read wants every column, in one pass. */
import {
  NO_BYTES,
  NO_WORDS,
  RowRoom,
  qualifierAtOf,
  sameBytes,
  timestampAt,
} from '../../cell/index.ts';
import type { RowRun } from '../../cell/index.ts';
import type { CellBatch } from './cell_batch.ts';

/** After this many successive failures, one row in RETRY_ROWS is tried. */
const FAILURES_MAX = 2;
const RETRY_ROWS = 32;
/** The most free space that is requested for a row, which bounds the waste at a chunk's end. */
const RESERVED_BYTES_MAX = 2048;

export class WholeRows {
  readonly #room: RowRoom = new RowRoom();
  #qualifiers: readonly Uint8Array[] | null = null;
  #failures = 0;
  /** The next row is expected to be about as long as the last. */
  #expectedBytes = 1;

  /** `qualifiers` are in byte order; null stands for all. */
  begin(qualifiers: readonly Uint8Array[] | null, readHigh: number, readLow: number): void {
    this.#qualifiers = qualifiers;
    this.#room.readHigh = readHigh;
    this.#room.readLow = readLow;
  }

  /**
   * Appends the row of a run that stands on its first cell, and does not move it. Returns false,
   * with the batch as it was, if the row has to be read by columns. Throws RowTooBigException.
   */
  copy(run: RowRun, batch: CellBatch): boolean {
    const qualifiers = this.#qualifiers;
    if (qualifiers?.length === 1) return false;
    const attempt = this.#failures++;
    if (attempt >= FAILURES_MAX && attempt % RETRY_ROWS !== 0) return false;
    const room = this.#room;
    batch.exposeFreeSpace(room, this.#expectedBytes);
    const from = room.at;
    const isCopied =
      run.copyRow?.(room) === true && (qualifiers === null || hasOnly(room, from, qualifiers));
    // An idle reader must not keep a chunk alive.
    room.bytes = NO_BYTES;
    room.words = NO_WORDS;
    if (!isCopied) return false;
    batch.setOpenRow(batch.openBytes + room.at - from, batch.openCells + room.cells);
    this.#expectedBytes = Math.min(room.at - from, RESERVED_BYTES_MAX);
    this.#failures = 0;
    return true;
  }
}

/** Returns whether each cell that was written from `from` on has one of these qualifiers. */
function hasOnly(room: RowRoom, from: number, qualifiers: readonly Uint8Array[]): boolean {
  const { bytes, words, header } = room;
  const qualifierFrom = qualifierAtOf(bytes, from + header) - from;
  let at = from;
  for (let i = 0; i < qualifiers.length && at < room.at; i++) {
    const wanted = qualifiers[i]!;
    const length = timestampAt(bytes, at + header) - at - qualifierFrom;
    if (length === wanted.length && sameBytes(bytes, at + qualifierFrom, wanted, 0, length))
      at += header + words.getInt32(at);
  }
  return at === room.at;
}
