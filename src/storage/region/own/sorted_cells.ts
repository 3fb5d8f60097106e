/**
 * A transaction's cells of one family in key order. Unlike a memstore, it supports removal.
 * Of the cells with one key, cursors show only that of the latest write.
 */
import { CellFields, END, READY, rowStart, standOnKeyValue } from '../../../base/cell/index.ts';
import type { CellSource, CellView, SeekKey, SourceState } from '../../../base/cell/index.ts';
import { compareCellToKey, compareInRow, compareRows } from '../scan/keys.ts';

/** A KeyValue, and the number of its write within the transaction. */
export interface OwnCell {
  readonly block: Uint8Array;
  readonly at: number;
  readonly length: number;
  readonly sequence: number;
}

const CHUNK_CELLS_MAX = 256;

const compareKeys = (a: CellView, b: CellView): number => compareRows(a, b) || compareInRow(a, b);

export class SortedCells {
  /** No chunk is empty. */
  readonly #chunks: OwnCell[][] = [];
  readonly #finder: SortedCellsCursor = new SortedCellsCursor(this.#chunks, 0, 0);
  readonly #wanted = new CellFields();

  insert(cell: OwnCell): void {
    const chunks = this.#chunks;
    const { chunkAt, at } = this.#find(cell);
    const chunk = (chunks[chunkAt] ??= []);
    chunk.splice(at, 0, cell);
    if (chunk.length > CHUNK_CELLS_MAX)
      chunks.splice(chunkAt + 1, 0, chunk.splice(chunk.length >> 1));
  }

  /** Removes a cell that was inserted. */
  remove(cell: OwnCell): void {
    const { chunkAt, at } = this.#find(cell);
    const chunk = this.#chunks[chunkAt]!;
    chunk.splice(at, 1);
    if (chunk.length === 0) this.#chunks.splice(chunkAt, 1);
  }

  /** Returns a cursor whose cells have this write number. It is valid until the next change. */
  cursor(high: number, low: number): SortedCellsCursor {
    return new SortedCellsCursor(this.#chunks, high, low);
  }

  #find({ block, at, length, sequence }: OwnCell): SortedCellsCursor {
    const wanted = standOnKeyValue(this.#wanted, block, at, length);
    this.#finder.search((cell, own) => (compareKeys(cell, wanted) || sequence - own.sequence) < 0);
    return this.#finder;
  }
}

export class SortedCellsCursor implements CellSource {
  readonly cell: CellFields = new CellFields();
  /** The position. Only after the last cell is `at` the length of its chunk. */
  chunkAt = 0;
  at = 0;
  readonly #chunks: readonly (readonly OwnCell[])[];
  readonly #previous = new CellFields();

  constructor(chunks: readonly (readonly OwnCell[])[], high: number, low: number) {
    this.#chunks = chunks;
    this.cell.writeHigh = this.#previous.writeHigh = high;
    this.cell.writeLow = this.#previous.writeLow = low;
  }

  /** The cell at the position; undefined at the end. */
  get current(): OwnCell | undefined {
    return this.#chunks[this.chunkAt]?.[this.at];
  }

  /** Moves to the first cell for which `isBefore` is false. */
  search(isBefore: (cell: CellView, own: OwnCell) => boolean): SourceState {
    const chunks = this.#chunks;
    const passes = (own: OwnCell): boolean =>
      isBefore(standOnKeyValue(this.cell, own.block, own.at, own.length), own);
    this.chunkAt = countPassing(chunks.length - 1, (i) => passes(chunks[i]!.at(-1)!));
    const chunk = chunks[this.chunkAt] ?? [];
    this.at = countPassing(chunk.length, (i) => passes(chunk[i]!));
    return this.#stand();
  }

  seek(key: SeekKey): SourceState {
    return this.search((cell) => compareCellToKey(cell, key) < 0);
  }

  reseek(key: SeekKey): SourceState {
    if (this.#stand() === END) return END;
    return compareCellToKey(this.cell, key) < 0 ? this.seek(key) : READY;
  }

  seekToFirst(): SourceState {
    this.chunkAt = this.at = 0;
    return this.#stand();
  }

  next(): SourceState {
    const { block, at, length } = this.cell;
    const previous = standOnKeyValue(this.#previous, block, at, length);
    this.at++;
    if (this.current === undefined && this.chunkAt + 1 < this.#chunks.length) {
      this.chunkAt++;
      this.at = 0;
    }
    if (this.#stand() === END) return END;
    if (compareKeys(this.cell, previous) !== 0) return READY;
    return this.search((cell) => compareKeys(cell, previous) <= 0);
  }

  seekBeforeRow(row: Uint8Array, rowAt: number, rowLength: number): SourceState {
    this.seek(rowStart(row, rowAt, rowLength));
    const { chunkAt, at } = this;
    return this.#toRowOf(
      at > 0 ? this.#chunks[chunkAt]![at - 1] : this.#chunks[chunkAt - 1]?.at(-1),
    );
  }

  seekToLastRow(): SourceState {
    return this.#toRowOf(this.#chunks.at(-1)?.at(-1));
  }

  load(): Promise<void> {
    return Promise.resolve();
  }

  close(): void {
    // The cursor pins nothing.
  }

  #toRowOf(own: OwnCell | undefined): SourceState {
    if (own === undefined) return this.search(() => true);
    const { block, rowAt, rowLength } = standOnKeyValue(this.cell, own.block, own.at, own.length);
    return this.seek(rowStart(block, rowAt, rowLength));
  }

  #stand(): SourceState {
    const own = this.current;
    if (own === undefined) return END;
    standOnKeyValue(this.cell, own.block, own.at, own.length);
    return READY;
  }
}

/** Returns how many of the indexes below `count` pass. Those that pass come first. */
function countPassing(count: number, passes: (index: number) => boolean): number {
  let low = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >>> 1;
    if (passes(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
