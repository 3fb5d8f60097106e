/** The state and the results of looking one row up in one file. */
import type { BlockRequest, CachedBlock } from '../block_cache.ts';
import type { FileStamp } from '../data_block.ts';
import type { IndexChunk } from '../index_chunk.ts';
import { BlockCursor } from './block_cursor.ts';
import type { RowBlock } from './row_block.ts';

/** The file has no cell of the row. */
export const ABSENT = 0;
/** The lookup has the row's block and its first entry. */
export const FOUND = 1;
/** The search goes on after a load, with the same lookup. */
export const NEEDS_BLOCK = 2;
/** The row may have cells in several blocks, so only a cursor can read it. */
export const SPANS_BLOCKS = 3;
export type LookupResult = typeof ABSENT | typeof FOUND | typeof NEEDS_BLOCK | typeof SPANS_BLOCKS;

/** The entry of the block index at which a search has stopped. */
export interface MissingBlock {
  readonly chunk: IndexChunk;
  readonly level: number;
  readonly entry: number;
  readonly request: BlockRequest;
  /**
   * Holds the loaded block, so that the search makes progress even if the cache does not keep it.
   */
  loaded: CachedBlock | null;
}

/** Scratch space for one search. The run's cells are valid until the lookup is used again. */
export class RowLookup {
  block: RowBlock | null = null;
  entry = 0;
  stamp: FileStamp | null = null;
  readonly #run: BlockCursor = new BlockCursor();
  /** Set when blocks are being read for the row index or the cache, and the get should wait. It never rejects. */
  indexing: Promise<void> | null = null;
  /** The block that was read for the run, which may be lent. */
  read: RowBlock | null = null;
  /** After NEEDS_BLOCK; null if the search has not reached the block index. */
  missing: MissingBlock | null = null;

  /** Notes where the row lies. */
  set(block: RowBlock, entry: number, stamp: FileStamp | null): void {
    this.block = block;
    this.entry = entry;
    this.stamp = stamp;
  }

  /** Returns a cursor on the first cell of the row that was found. */
  openRun(): BlockCursor {
    this.#run.start(this.block!, this.entry, this.stamp);
    return this.#run;
  }

  /** Ends the search, and releases its blocks. */
  release(): void {
    this.read?.release();
    this.read = this.missing = null;
  }
}
