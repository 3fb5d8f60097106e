/**
 * Finds the run of cells that a file has of one row, synchronously and without a cursor.
 *
 * It asks the row index first. If that cannot tell, it searches: Bloom filter, block index, then
 * the cached block or a sub-block from the operating system's cache. Every so many searches it
 * adds one more block to the row index, so that building the index costs about as much as the
 * searches that were made without it.
 */
import { END, KEY_AT, READY, ROW_AT, WAIT, u16, wordsOf } from '../../cell/index.ts';
import type { SeekKey, SourceState } from '../../cell/index.ts';
import type { BlockRequest, CacheFile, CachedBlock } from '../block_cache.ts';
import type { CellsShape } from '../block_decoding.ts';
import type { PieceReader } from '../pieces/piece_reader.ts';
import { BlockRun, cellEnd } from './block_run.ts';
import type { CellRange } from './block_run.ts';
import type { BloomMeta, KeyHash } from '../bloom.ts';
import { PROBE_ABSENT, PROBE_WAIT } from '../bloom_probe.ts';
import type { BloomProbe } from '../bloom_probe.ts';
import { compareShort } from '../data_block.ts';
import type { DataBlock, FileStamp } from '../data_block.ts';
import type { IndexChunk } from '../index_chunk.ts';
import type { Trailer } from '../metadata.ts';
import type { HFileProperties } from '../properties.ts';
import { RowIndex } from './row_index.ts';
import type { RowIndexBudget } from './row_index_budget.ts';

/** Searches that cost as much as reading and indexing one block. */
const SEARCHES_PER_BLOCK = 64;
/** Searches between two requests for the memory of a row index. */
const SEARCHES_PER_REQUEST = 4096;
/** A sub-block with a larger row is read by a cursor. */
const READ_BUFFER_SIZE = 16 * 1024;

/** The part of `HFileReader` that a finder uses. */
export interface SearchedFile {
  readonly sizeBytes: number;
  readonly trailer: Trailer;
  readonly properties: HFileProperties;
  readonly shape: CellsShape;
  readonly stamp: FileStamp | null;
  readonly root: IndexChunk;
  readonly indexLevels: number;
  readonly bloom: BloomMeta | null;
  readonly probe: BloomProbe;
  readonly cached: CacheFile;
  readonly pieces: PieceReader;
  load(request: BlockRequest, isKept: boolean): Promise<CachedBlock>;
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
  readonly run: BlockRun = new BlockRun();
  /** Set when the finder has begun to index a block. It never rejects. */
  indexing: Promise<void> | null = null;
  #buffer: { -readonly [Field in keyof CellRange]: CellRange[Field] } | null = null;

  /** Returns the read buffer, laid out for `size` bytes of the file's cells. */
  bufferFor({ shape }: SearchedFile, size: number): CellRange {
    if (this.#buffer === null) {
      const bytes = Buffer.allocUnsafeSlow(READ_BUFFER_SIZE);
      const words = wordsOf(bytes);
      this.#buffer = { bytes, words, end: 0, hasTags: false, hasWriteNumbers: false };
    }
    this.#buffer.end = size;
    this.#buffer.hasTags = shape.hasTags;
    this.#buffer.hasWriteNumbers = shape.hasWriteNumbers;
    return this.#buffer;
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

  /** As `RowIndex#qualifiers`. */
  get qualifiers(): readonly Uint8Array[] | null {
    return this.#index?.qualifiers ?? null;
  }

  /** As `RowIndex#prefetch`. */
  prefetch(hash: number): number {
    const index = this.#index;
    return index === null || index.isDropped ? 0 : index.prefetch(hash);
  }

  /**
   * Returns READY if `lookup.run` stands on the row's first cell, END if the file lacks the row,
   * and WAIT if a cursor must read it: it needs a block from the disk, or it spans blocks.
   * `key` is the start of the row. Throws IoException and CorruptionException.
   */
  find(key: SeekKey, hash: KeyHash, lookup: RowLookup, range: KeyRange): SourceState {
    const index = this.#index;
    let state: SourceState = END;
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

  /** Adds a whole block that was read for a get to the row index, if the file has one. */
  learn(block: DataBlock): void {
    this.#index?.add(block, this.#reader.cached.handle(block.offset));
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
    let chunk = reader.root;
    if (chunk.entries.count === 0) return END;
    for (let level = 1; ; level++) {
      const entry = Math.max(chunk.search(key), 0);
      if (reaches(chunk, entry + 1, key)) return WAIT;
      const offset = chunk.entries.offsets[entry]!;
      const handle = reader.cached.handle(offset);
      const block = handle?.block;
      if (level === reader.indexLevels) {
        if (block?.kind !== 'data') {
          return this.#searchDisk(key, offset, chunk.entries.sizes[entry]!, lookup);
        }
        handle!.touch();
        this.#index?.add(block, handle);
        return this.#startRun(block, block.search(key, 0), key, lookup);
      }
      if (block?.kind !== 'index') return WAIT;
      handle!.touch();
      chunk = block;
    }
  }

  #searchDisk(key: SeekKey, offset: number, sizeOnDisk: number, lookup: RowLookup): SourceState {
    const reader = this.#reader;
    const known = reader.cached.outlineOf(offset);
    if (known !== null && reader.cached.wantsWhole(known, sizeOnDisk)) return WAIT;
    const outline = known ?? reader.pieces.outlineNow({ kind: 'data', offset, sizeOnDisk });
    if (outline === null) return WAIT;
    const piece = outline.pieceAt(outline.indexOf(key));
    if (piece.size > READ_BUFFER_SIZE) return WAIT;
    const cells = lookup.bufferFor(reader, piece.size);
    if (!reader.pieces.readPieceNow(piece, cells.bytes.subarray(0, piece.size))) return WAIT;
    reader.cached.countMiss();
    // The checksum shows that these are the cells that were checked when the outline was made.
    let at = 0;
    while (at < cells.end && compareRow(cells, at, key) < 0) at = cellEnd(cells, at);
    return this.#startRun(cells, at, key, lookup);
  }

  #startRun(cells: CellRange, at: number, key: SeekKey, lookup: RowLookup): SourceState {
    if (at === cells.end || compareRow(cells, at, key) !== 0) return END;
    lookup.run.start(cells, at, this.#reader.stamp, false);
    return READY;
  }

  #countSearch(lookup: RowLookup, range: KeyRange): void {
    const count = this.#searches++;
    if (this.#index?.isDropped === true) this.#index = null;
    if (this.#index === null) {
      if (count % SEARCHES_PER_REQUEST === 0) this.#makeIndex();
    } else if (count % SEARCHES_PER_BLOCK === 0 && this.#sweep.length > 0) {
      lookup.indexing = this.#indexing ??= this.#indexNext(this.#index, this.#sweep, range);
    }
  }

  #makeIndex(): void {
    const { bloom, properties, trailer, cached, root, sizeBytes } = this.#reader;
    const hasKeyPerRow = properties.bloomType === 'ROW' || properties.bloomType === 'ROWCOL';
    const rowCount = Math.max(
      0,
      bloom !== null && hasKeyPerRow ? bloom.keyCount : trailer.cellCount,
    );
    const blockCount = Math.max(root.entries.count, Math.ceil(sizeBytes / 65_536));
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

  /** Adds the next block that the index lacks, or finishes the index. */
  async #sweepOn(index: RowIndex, sweep: Level[], range: KeyRange): Promise<void> {
    const reader = this.#reader;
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
      else if (block.kind === 'data') return reader.pieces.noteRowRead(block);
    }
    index.finish();
    const isWhole = range.info.fromRow.length + range.info.toRow.length === 0;
    if (isWhole && index.isComplete) reader.cached.rowIndex ??= index;
  }

  /** Returns a block without adding it to the cache: no get has asked for it. */
  async #fetch(request: BlockRequest): Promise<CachedBlock> {
    const cached = this.#reader.cached.handle(request.offset)?.block;
    const block = cached?.kind === request.kind ? cached : await this.#reader.load(request, false);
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

function compareRow({ bytes, words }: CellRange, at: number, key: SeekKey): number {
  const length = words.getUint16(at + KEY_AT);
  return compareShort(bytes, at + ROW_AT, length, key.row, key.rowAt, key.rowLength);
}
