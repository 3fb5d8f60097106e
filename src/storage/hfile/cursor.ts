/** A cursor over the cells of one HFile. `#at` stands on a cell of the walk's current block. */
import { END, READY, rowStart } from '../../base/cell/index.ts';
import type { CellSource, CellView, RunSink, SeekKey, SourceState } from '../../base/cell/index.ts';
import { invariant } from '../../io/index.ts';
import { BlockWalk } from './rows/block_walk.ts';
import type { BlockSource, CursorOptions } from './rows/block_walk.ts';
import type { FileStamp } from './data_block.ts';
import { BlockCursor } from './rows/block_cursor.ts';
import type { RowBlock } from './rows/row_block.ts';

export class HFileCursor implements CellSource {
  readonly cell: CellView;
  readonly #at: BlockCursor = new BlockCursor();
  /** A second cursor for searches and row runs, which must not change `cell`. */
  readonly #searcher: BlockCursor = new BlockCursor();
  readonly #blocks: BlockWalk;
  readonly #stamp: FileStamp | null;

  constructor(reader: BlockSource, options: CursorOptions) {
    this.cell = this.#at.cell;
    this.#blocks = new BlockWalk(reader, options);
    this.#stamp = reader.stamp;
  }

  seek(key: SeekKey): SourceState {
    this.#blocks.jumped();
    return this.#seek(key);
  }

  #seek(key: SeekKey): SourceState {
    const blocks = this.#blocks;
    const block = blocks.find(key);
    if (block === null) return blocks.endOrWait();
    if (this.#searcher.seek(block, key, 0, this.#stamp)) {
      blocks.enter(block);
      return this.#followSearcher();
    }
    // The block has only cells before the key, so the next one begins with the wanted cell.
    return this.#enterFirst(blocks.after());
  }

  seekToFirst(): SourceState {
    return this.#enterFirst(this.#blocks.first());
  }

  next(): SourceState {
    const at = this.#at;
    invariant(this.#blocks.block !== null, 'a cursor moves on only from a cell');
    if (at.endsBlock) return this.#enterFirst(this.#blocks.next());
    at.step();
    at.fillValue();
    return READY;
  }

  reseek(key: SeekKey): SourceState {
    const block = this.#blocks.block;
    if (block === null) return this.#seek(key);
    const at = this.#at;
    const searcher = this.#searcher;
    const order = block.compareRow(at.entry, key);
    if (order > 0 || (order === 0 && at.compareInRow(key) >= 0)) return READY;
    if (order === 0 && !block.continuesRow(at.entry + 1)) {
      searcher.follow(at);
      return searcher.advanceInRow(key) ? this.#followSearcher() : this.#seek(key);
    }
    const isFound = searcher.seek(block, key, at.entry, this.#stamp);
    return isFound ? this.#followSearcher() : this.#seek(key);
  }

  openRow(sink: RunSink): boolean {
    const block = this.#blocks.block!;
    if (this.#entryAfterRow(block) === block.entryCount) {
      // `passRow` may not wait, and only the next block shows whether the row ends here.
      const after = this.#blocks.peek();
      if (after === null ? this.#blocks.isWaiting : after.continues(block)) return false;
    }
    this.#searcher.follow(this.#at);
    return sink.add(this.#searcher);
  }

  passRow(): SourceState {
    const block = this.#blocks.block!;
    const entry = this.#entryAfterRow(block);
    if (entry < block.entryCount) return this.#start(block, entry);
    return this.#blocks.upcoming === null ? END : this.#enterFirst(this.#blocks.upcoming);
  }

  seekBeforeRow(row: Uint8Array, rowAt: number, rowLength: number): SourceState {
    const blocks = this.#blocks;
    const key = rowStart(row, rowAt, rowLength);
    const current = blocks.block;
    const near = current?.search(key) ?? 0;
    if (near > 1 && near < current!.entryCount && !current!.continuesRow(near - 1)) {
      return this.#start(current!, near - 1);
    }
    const block = blocks.find(key);
    if (block === null) return blocks.endOrWait();
    const entry = block.search(key);
    return entry > 0 ? this.#seekRowOf(block, entry - 1) : this.#seekLastRowOf(blocks.before());
  }

  seekToLastRow(): SourceState {
    return this.#seekLastRowOf(this.#blocks.last());
  }

  load(): Promise<void> {
    return this.#blocks.load();
  }

  loadSync(): boolean {
    return this.#blocks.loadSync();
  }

  close(): void {
    this.#blocks.close();
    this.#at.rest();
    this.#searcher.rest();
  }

  rest(): void {
    this.close();
  }

  #start(block: RowBlock, entry: number): SourceState {
    this.#at.start(block, entry, this.#stamp);
    this.#at.fillValue();
    return READY;
  }

  #followSearcher(): SourceState {
    this.#at.follow(this.#searcher);
    this.#at.fillValue();
    return READY;
  }

  #entryAfterRow(block: RowBlock): number {
    let entry = this.#at.entry + 1;
    while (block.continuesRow(entry)) entry++;
    return entry;
  }

  #enterFirst(block: RowBlock | null): SourceState {
    if (block === null) return this.#blocks.endOrWait();
    this.#blocks.enter(block);
    return this.#start(block, 0);
  }

  #seekLastRowOf(block: RowBlock | null): SourceState {
    return block === null ? this.#blocks.endOrWait() : this.#seekRowOf(block, block.entryCount - 1);
  }

  /** Moves to the first cell of an entry's row, which may lie blocks before. */
  #seekRowOf(block: RowBlock, last: number): SourceState {
    let entry = last;
    while (block.continuesRow(entry)) entry--;
    if (entry > 0) {
      this.#blocks.enter(block);
      return this.#start(block, entry);
    }
    const at = block.rowLengthAt(0);
    return this.#seek(rowStart(block.bytes, at + 2, block.words.getUint16(at)));
  }
}
