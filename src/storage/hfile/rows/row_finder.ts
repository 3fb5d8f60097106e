/**
 * Finds the run of cells that a file has of one row, without a cursor.
 *
 * It asks the row index first. If that cannot tell, it searches: Bloom filter, block index, then
 * the block, from the cache or by a read that needs no wait. Every so many searches it
 * adds some more blocks to the row index, so that building the index costs about as much as the
 * searches that were made without it.
 */
import type { SeekKey } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import type { BlockKind, BlockRequest, CacheFile, CachedBlock } from '../block_cache.ts';
import type { KeyHash } from '../bloom.ts';
import { PROBE_ABSENT, PROBE_WAIT } from '../bloom_probe.ts';
import type { BloomProbe } from '../bloom_probe.ts';
import type { FileStamp } from '../data_block.ts';
import type { IndexChunk } from '../index_chunk.ts';
import type { Trailer } from '../metadata.ts';
import type { ReadAround } from '../read_around.ts';
import { ROW_BLOCK_BYTES } from './row_block.ts';
import type { RowBlock } from './row_block.ts';
import { NEEDS_SEARCH, RowIndex } from './row_index.ts';
import type { BlockEdges } from './row_index.ts';
import type { RowIndexBudget } from './row_index_budget.ts';
import { ABSENT, FOUND, NEEDS_BLOCK, SPANS_BLOCKS } from './row_lookup.ts';
import type { LookupResult, MissingBlock, RowLookup } from './row_lookup.ts';

/** Searches that cost as much as reading and indexing STEP_BYTES of blocks. */
const SEARCHES_PER_STEP = 64;
/**
 * Steps are rarer if the cache has no room for the file, because only the index gains from them.
 */
const SEARCHES_PER_UNCACHED_STEP = 16 * SEARCHES_PER_STEP;
const STEP_BYTES = 64 * 1024;
/** A program that reads a few rows and ends gets no index. */
const SEARCHES_BEFORE_INDEX = SEARCHES_PER_STEP - 1;
/** Searches between two requests for the memory of a row index. */
const SEARCHES_PER_REQUEST = 4096;

/** The part of `HFileReader` that a finder uses. */
interface SearchedFile {
  readonly trailer: Trailer;
  readonly stamp: FileStamp | null;
  readonly root: IndexChunk;
  readonly indexLevels: number;
  readonly rowsMax: number;
  readonly probe: BloomProbe;
  readonly cached: CacheFile;
  readonly around: ReadAround;
  load(request: BlockRequest, isKept: boolean): Promise<CachedBlock>;
  borrow(request: BlockRequest): Promise<CachedBlock>;
  loadSync(request: BlockRequest, isKept: boolean): CachedBlock;
  readNow(request: BlockRequest, isKept: boolean, range: null): CachedBlock | null;
}

/** The rows that a finder is asked for: the same in every call. */
export interface KeyRange {
  /** The part of the file that counts after a split; empty bounds are open. No other block is indexed. */
  readonly info: { readonly fromRow: Uint8Array; readonly toRow: Uint8Array };
  /** Rules rows out before a search. */
  mayHoldRow(row: Uint8Array, rowAt: number, rowLength: number): boolean;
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
   * Looks up the row that begins at `key`, synchronously. After NEEDS_BLOCK, `load` and call again
   * with the same arguments, or release the lookup. Throws IoException and CorruptionException.
   */
  find(key: SeekKey, hash: KeyHash, lookup: RowLookup, range: KeyRange): LookupResult {
    const { missing } = lookup;
    if (missing !== null) return this.#descend(key, lookup, missing.chunk, missing.level);
    const index = this.#index;
    let isLikely = false;
    lookup.release();
    if (index !== null && !index.isDropped) {
      const result = index.find(key, hash.first, lookup, this.#stamp);
      const isKnown = result === FOUND || (result === ABSENT && index.isComplete);
      this.#budget.use(index, isKnown);
      if (isKnown) return result;
      isLikely = result === NEEDS_SEARCH;
    } else this.#budget.use(null, false);
    if (!range.mayHoldRow(key.row, key.rowAt, key.rowLength)) return ABSENT;
    this.#countSearch(lookup, range);
    return this.#search(key, hash, lookup, isLikely);
  }

  /** Loads what `find` needed. Rejects with IoException or CorruptionException. */
  async load({ row, rowAt, rowLength }: SeekKey, { missing }: RowLookup): Promise<void> {
    if (missing === null) return this.#reader.probe.loadForRow(row, rowAt, rowLength);
    this.#countMiss(missing);
    missing.loaded = await this.#reader.borrow(missing.request);
  }

  /** As `load`, blocking the thread. Returns false if the file cannot do that. */
  loadSync({ row, rowAt, rowLength }: SeekKey, { missing }: RowLookup): boolean {
    if (missing === null) return this.#reader.probe.loadForRowSync(row, rowAt, rowLength);
    this.#countMiss(missing);
    missing.loaded = this.#reader.loadSync(missing.request, true);
    return true;
  }

  /** Adds the block of this entry to the row index, if there is one. */
  addToIndex(block: RowBlock, chunk: IndexChunk, entry: number): void {
    this.#index?.add(block, this.#reader.cached.handle(block.offset), edgesOf(chunk, entry));
  }

  /** Releases the row index, unless it is shared. */
  close(): void {
    const index = this.#index;
    if (index !== null && index !== this.#reader.cached.rowIndex) this.#budget.drop(index);
    this.#index = null;
  }

  #search(key: SeekKey, hash: KeyHash, lookup: RowLookup, isLikely: boolean): LookupResult {
    const { probe, root } = this.#reader;
    if (!isLikely) {
      const answer = probe.mightContainRow(key.row, key.rowAt, key.rowLength, hash);
      if (answer === PROBE_ABSENT) return ABSENT;
      if (answer === PROBE_WAIT) return NEEDS_BLOCK;
    }
    return root.entries.count === 0 ? ABSENT : this.#descend(key, lookup, root, 1);
  }

  /** Searches below a chunk of the block index, whose root has level 1. */
  #descend(key: SeekKey, lookup: RowLookup, chunk: IndexChunk, level: number): LookupResult {
    const entry = Math.max(chunk.search(key), 0);
    if (reaches(chunk, entry + 1, key)) return SPANS_BLOCKS;
    const block = this.#blockOf(chunk, level, entry, lookup);
    if (block === null) return NEEDS_BLOCK;
    if (block.kind === 'index') return this.#descend(key, lookup, block, level + 1);
    invariant(block.kind === 'data', 'a search ends in a data block', block.offset);
    this.addToIndex(block, chunk, entry);
    const found = block.search(key);
    if (found === block.entryCount || block.compareRow(found, key) !== 0) return ABSENT;
    lookup.set(block, found, this.#stamp);
    return FOUND;
  }

  /** Returns null, with `lookup.missing` set, if the entry's block must be loaded. */
  #blockOf(chunk: IndexChunk, level: number, entry: number, lookup: RowLookup): CachedBlock | null {
    const { cached, around, indexLevels } = this.#reader;
    const kind: BlockKind = level === indexLevels ? 'data' : 'index';
    const offset = chunk.entries.offsets[entry]!;
    if (lookup.missing !== null) {
      const { request, loaded } = lookup.missing;
      invariant(request.offset === offset, 'a search goes on where it stopped', offset);
      lookup.missing = null;
      if (loaded?.kind === 'data') lookup.read = loaded;
      if (loaded?.kind === kind) return loaded;
    }
    // A damaged index may name a block of another kind. The read then reports that.
    const handle = cached.handle(offset);
    if (handle?.block?.kind === kind) {
      handle.touch();
      return handle.block;
    }
    const request: BlockRequest = { kind, offset, sizeOnDisk: chunk.entries.sizes[entry]! };
    const missing = { chunk, level, entry, request, loaded: null };
    const block = this.#reader.readNow(request, true, null);
    if (block === null) lookup.missing = missing;
    else this.#countMiss(missing);
    if (block?.kind !== 'data') return block;
    lookup.read = block;
    lookup.indexing ??= around.backlog;
    return block;
  }

  #countMiss({ chunk, entry, request }: MissingBlock): void {
    this.#reader.cached.countMiss();
    if (request.kind === 'data') this.#reader.around.missed(chunk, entry);
  }

  #countSearch(lookup: RowLookup, range: KeyRange): void {
    const count = this.#searches++;
    if (this.#index?.isDropped === true) this.#index = null;
    if (this.#index === null) {
      if (count % SEARCHES_PER_REQUEST === SEARCHES_BEFORE_INDEX) this.#makeIndex();
    } else if (count % SEARCHES_PER_STEP === 0 && this.#sweep.length > 0) {
      if (count % SEARCHES_PER_UNCACHED_STEP !== 0 && !this.#reader.around.hasRoom) return;
      lookup.indexing = this.#indexing ??= this.#indexNext(this.#index, this.#sweep, range);
    }
  }

  #makeIndex(): void {
    const { rowsMax: rowCount, trailer, cached, root } = this.#reader;
    // Most gets then read a block, beside which the index would save little.
    if (trailer.plainSize > cached.budgetBytes) return;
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
      index.add(block, reader.cached.handle(offset), edgesOf(level.chunk, entry));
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
    entry < chunk.entries.count && chunk.compareRow(entry, key.row, key.rowAt, key.rowLength) <= 0
  );
}

/** Returns whether the blocks of this entry have no row of the range. */
function liesOutside(chunk: IndexChunk, entry: number, { info }: KeyRange): boolean {
  const { fromRow, toRow } = info;
  if (toRow.length > 0 && chunk.compareRow(entry, toRow, 0, toRow.length) >= 0) return true;
  const next = entry + 1;
  return next < chunk.entries.count && chunk.compareRow(next, fromRow, 0, fromRow.length) < 0;
}

const edgesOf = (chunk: IndexChunk, entry: number): BlockEdges => ({
  startsRow: chunk.separatesRows(entry),
  endsRow: chunk.separatesRows(entry + 1),
});
