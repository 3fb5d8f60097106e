/**
 * Finds the run of cells that a file has of one row, synchronously and without a cursor.
 *
 * It asks the row index first. If that cannot tell, it searches: Bloom filter, block index, then
 * the block, from the cache or by a read that needs no wait. Every so many searches it
 * adds some more blocks to the row index, so that building the index costs about as much as the
 * searches that were made without it.
 */
import { END, READY, WAIT, u16 } from '../../cell/index.ts';
import type { SeekKey, SourceState } from '../../cell/index.ts';
import type { BlockKind, BlockRequest, CacheFile, CachedBlock } from '../block_cache.ts';
import { BlockCursor } from './block_cursor.ts';
import type { BloomMeta, KeyHash } from '../bloom.ts';
import { PROBE_ABSENT, PROBE_WAIT } from '../bloom_probe.ts';
import type { BloomProbe } from '../bloom_probe.ts';
import { compareShort } from '../data_block.ts';
import type { FileStamp } from '../data_block.ts';
import type { IndexChunk, IndexEntries } from '../index_chunk.ts';
import type { Trailer } from '../metadata.ts';
import type { HFileProperties } from '../properties.ts';
import type { ReadAround } from '../read_around.ts';
import { ROW_BLOCK_BYTES } from './row_block.ts';
import type { RowBlock } from './row_block.ts';
import { RowIndex } from './row_index.ts';
import type { BlockEdges } from './row_index.ts';
import type { RowIndexBudget } from './row_index_budget.ts';

/** Searches that cost as much as reading and indexing STEP_BYTES of blocks. */
const SEARCHES_PER_STEP = 64;
const STEP_BYTES = 64 * 1024;
/** Searches between two requests for the memory of a row index. */
const SEARCHES_PER_REQUEST = 4096;

/** The part of `HFileReader` that a finder uses. */
export interface SearchedFile {
  readonly trailer: Trailer;
  readonly properties: HFileProperties;
  readonly stamp: FileStamp | null;
  readonly root: IndexChunk;
  readonly indexLevels: number;
  readonly bloom: BloomMeta | null;
  readonly probe: BloomProbe;
  readonly cached: CacheFile;
  readonly around: ReadAround;
  load(request: BlockRequest, isKept: boolean): Promise<CachedBlock>;
  readNow(request: BlockRequest, isKept: boolean, range: null): CachedBlock | null;
}

/** The rows that a finder is asked for: the same in every call. */
export interface KeyRange {
  /** The part of the file that counts after a split; empty bounds are open. No other block is indexed. */
  readonly info: { readonly fromRow: Uint8Array; readonly toRow: Uint8Array };
  /** Rules rows out before a search. */
  mayHoldRow(row: Uint8Array, rowAt: number, rowLength: number): boolean;
}

/** Scratch space for one `find`. The run's cells are valid until the lookup is used again. */
export class RowLookup {
  readonly run: BlockCursor = new BlockCursor();
  /** Set when blocks are being read for the row index or the cache, and the get should wait. It never rejects. */
  indexing: Promise<void> | null = null;
  /** The block that was read for the run, which may be lent. */
  read: RowBlock | null = null;

  release(): void {
    this.read?.release();
    this.read = null;
  }
}

/** A position in one level of the block index. */
interface Level {
  readonly chunk: IndexChunk;
  next: number;
}

/** One for each open file. */
export class RowFinder {
  readonly #reader: SearchedFile;
  readonly #stamp: FileStamp | null;
  readonly #budget: RowIndexBudget;
  #index: RowIndex | null = null;
  #searches = 0;
  /** The path to the next block to offer to the index. Empty when there is none left. */
  #sweep: Level[] = [];
  #indexing: Promise<void> | null = null;

  constructor(reader: SearchedFile) {
    this.#reader = reader;
    this.#stamp = reader.stamp;
    this.#budget = reader.cached.indexes;
    const shared = reader.cached.rowIndex;
    if (shared instanceof RowIndex) this.#index = shared;
  }

  /**
   * Returns READY if `lookup.run` stands on the row's first cell, END if the file lacks the row,
   * and WAIT if a cursor must read it: it needs a block from the disk, or it spans blocks.
   * `key` is the start of the row. Throws IoException and CorruptionException.
   */
  find(key: SeekKey, hash: KeyHash, lookup: RowLookup, range: KeyRange): SourceState {
    const index = this.#index;
    let state: SourceState = END;
    lookup.release();
    if (index !== null && !index.isDropped) {
      state = index.find(key, hash.first, lookup.run, this.#stamp);
      const isKnown = state === READY || (state === END && index.isComplete);
      this.#budget.use(index, isKnown);
      if (isKnown) return state;
    } else this.#budget.use(null, false);
    if (!range.mayHoldRow(key.row, key.rowAt, key.rowLength)) return END;
    this.#countSearch(lookup, range);
    return this.#search(key, hash, lookup, state === WAIT);
  }

  /** Adds the block of this entry to the row index, if there is one. */
  addToIndex(block: RowBlock, entries: IndexEntries, entry: number): void {
    this.#index?.add(block, this.#reader.cached.handle(block.offset), edgesOf(entries, entry));
  }

  /** Releases the row index, unless it is shared. */
  close(): void {
    const index = this.#index;
    if (index !== null && index !== this.#reader.cached.rowIndex) this.#budget.drop(index);
    this.#index = null;
  }

  #search(key: SeekKey, hash: KeyHash, lookup: RowLookup, isLikely: boolean): SourceState {
    const reader = this.#reader;
    if (!isLikely) {
      const answer = reader.probe.mightContainRow(key.row, key.rowAt, key.rowLength, hash);
      if (answer === PROBE_ABSENT) return END;
      if (answer === PROBE_WAIT) return WAIT;
    }
    let chunk: IndexChunk = reader.root;
    if (chunk.entries.count === 0) return END;
    for (let level = 1; ; level++) {
      const entry = Math.max(chunk.search(key), 0);
      if (reaches(chunk, entry + 1, key)) return WAIT;
      const kind: BlockKind = level === reader.indexLevels ? 'data' : 'index';
      const block = this.#blockOf(kind, chunk, entry, lookup);
      if (block?.kind !== kind) return WAIT;
      if (block.kind === 'data') {
        this.addToIndex(block, chunk.entries, entry);
        const found = block.search(key);
        if (found === block.entryCount || block.compareRow(found, key) !== 0) return END;
        lookup.run.start(block, found, this.#stamp);
        return READY;
      }
      chunk = block;
    }
  }

  /** Returns null if the block must be loaded. */
  #blockOf(
    kind: BlockKind,
    chunk: IndexChunk,
    entry: number,
    lookup: RowLookup,
  ): CachedBlock | null {
    const { cached, around } = this.#reader;
    const offset = chunk.entries.offsets[entry]!;
    const handle = cached.handle(offset);
    if (handle !== null) {
      handle.touch();
      return handle.block;
    }
    const request: BlockRequest = { kind, offset, sizeOnDisk: chunk.entries.sizes[entry]! };
    const block = this.#reader.readNow(request, true, null);
    if (block !== null) cached.countMiss();
    if (block?.kind !== 'data') return block;
    lookup.read = block;
    around.missed(chunk.entries, entry);
    lookup.indexing ??= around.backlog;
    return block;
  }

  #countSearch(lookup: RowLookup, range: KeyRange): void {
    const count = this.#searches++;
    if (this.#index?.isDropped === true) this.#index = null;
    if (this.#index === null) {
      if (count % SEARCHES_PER_REQUEST === 0) this.#makeIndex();
    } else if (count % SEARCHES_PER_STEP === 0 && this.#sweep.length > 0) {
      lookup.indexing = this.#indexing ??= this.#indexNext(this.#index, this.#sweep, range);
    }
  }

  #makeIndex(): void {
    const { bloom, properties, trailer, cached, root } = this.#reader;
    const hasKeyPerRow = properties.bloomType === 'ROW' || properties.bloomType === 'ROWCOL';
    const rowCount = Math.max(
      0,
      bloom !== null && hasKeyPerRow ? bloom.keyCount : trailer.cellCount,
    );
    const blockCount = Math.max(root.entries.count, Math.ceil(trailer.plainSize / ROW_BLOCK_BYTES));
    if (!cached.indexes.admits(RowIndex.sizeOf(rowCount, blockCount))) return;
    this.#index = new RowIndex(rowCount, blockCount);
    cached.indexes.add(this.#index);
    this.#sweep = [{ chunk: root, next: 0 }];
  }

  async #indexNext(index: RowIndex, sweep: Level[], range: KeyRange): Promise<void> {
    try {
      await this.#sweepOn(index, sweep, range);
    } catch {
      // The index stays incomplete. The get that needs the unreadable block reports the error.
      sweep.length = 0;
    }
    this.#indexing = null;
  }

  /** Adds the next blocks that the index lacks, or finishes the index. */
  async #sweepOn(index: RowIndex, sweep: Level[], range: KeyRange): Promise<void> {
    const reader = this.#reader;
    let bytesLeft = STEP_BYTES;
    for (let level = sweep.at(-1); level !== undefined; level = sweep.at(-1)) {
      const { count, offsets, sizes } = level.chunk.entries;
      if (level.next === count) {
        sweep.pop();
        continue;
      }
      const entry = level.next++;
      if (liesOutside(level.chunk, entry, range)) continue;
      const offset = offsets[entry]!;
      const sizeOnDisk = sizes[entry]!;
      const kind = sweep.length === reader.indexLevels ? 'data' : 'index';
      if (kind === 'data' && index.has(offset)) continue;
      const block = await this.#fetch({ kind, offset, sizeOnDisk });
      if (block.kind === 'index') sweep.push({ chunk: block, next: 0 });
      if (block.kind !== 'data') continue;
      index.add(block, reader.cached.handle(offset), edgesOf(level.chunk.entries, entry));
      bytesLeft -= block.sizeBytes;
      block.release();
      if (bytesLeft <= 0) return;
    }
    index.finish();
    const isWhole = range.info.fromRow.length + range.info.toRow.length === 0;
    if (isWhole && index.isComplete) reader.cached.rowIndex ??= index;
  }

  /** Returns a block that no get has asked for, so it is cached only if the whole file has room. */
  async #fetch(request: BlockRequest): Promise<CachedBlock> {
    const reader = this.#reader;
    const cached = reader.cached.handle(request.offset)?.block;
    const isKept = reader.around.hasRoom;
    const block =
      cached?.kind === request.kind
        ? cached
        : (reader.readNow(request, isKept, null) ?? (await reader.load(request, isKept)));
    if (block.kind !== request.kind) throw new RangeError('an index names a block of another kind');
    return block;
  }
}

/** Returns whether the block of this entry may have cells of the key's row, or of an earlier one. */
function reaches(chunk: IndexChunk, entry: number, key: SeekKey): boolean {
  return (
    entry < chunk.entries.count &&
    compareEntry(chunk, entry, key.row, key.rowAt, key.rowLength) <= 0
  );
}

/** Returns whether the blocks of this entry have no row of the range. */
function liesOutside(chunk: IndexChunk, entry: number, { info }: KeyRange): boolean {
  const { fromRow, toRow } = info;
  if (toRow.length > 0 && compareEntry(chunk, entry, toRow, 0, toRow.length) >= 0) return true;
  const next = entry + 1;
  return next < chunk.entries.count && compareEntry(chunk, next, fromRow, 0, fromRow.length) < 0;
}

/** Orders the row of an index key against another row. */
function compareEntry(
  { entries }: IndexChunk,
  entry: number,
  row: Uint8Array,
  rowAt: number,
  rowLength: number,
): number {
  const at = entries.keysAt[entry]!;
  return compareShort(entries.keys, at + 2, u16(entries.keys, at), row, rowAt, rowLength);
}

/** An index key has no family only if it separates two rows. */
function edgesOf(entries: IndexEntries, entry: number): BlockEdges {
  const separates = (index: number): boolean => {
    const at = entries.keysAt[index];
    return at !== undefined && entries.keys[at + 2 + u16(entries.keys, at)] === 0;
  };
  return { startsRow: separates(entry), endsRow: separates(entry + 1) };
}
