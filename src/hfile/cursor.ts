/**
 * A cursor over the cells of one HFile.
 *
 * `#at` stands on a cell of the current block. `#path[l]` and `#pathAt[l]` say which entry of which
 * index block of each level led there, so that the next block is found without a search.
 *
 * A block comes from the cache, the read-ahead buffer or a quick synchronous read. Otherwise the
 * move records it in `#wanted` and returns WAIT without changing the position. The cursor holds
 * loaded blocks until the move completes, so it makes progress even if the cache evicts them.
 */
import { END, READY, WAIT, rowStart } from '../cell/index.ts';
import type { CellSource, CellView, RunSink, SeekKey, SourceState } from '../cell/index.ts';
import { CorruptionException, invariant } from '../io/index.ts';
import type { BlockKind, BlockLookup, BlockRequest, CachedBlock } from './block_cache.ts';
import type { FileStamp } from './data_block.ts';
import type { IndexChunk } from './index_chunk.ts';
import { READ_AHEAD_DEFAULT, ReadAhead } from './read_ahead.ts';
import type { FileRange, ReadRange } from './read_ahead.ts';
import type { ReadAround } from './read_around.ts';
import { BlockCursor } from './rows/block_cursor.ts';
import type { Memory, RowBlock } from './rows/row_block.ts';

/** What a cursor needs of its reader; see `HFileReader`. */
export interface BlockSource {
  readonly path: string;
  readonly root: IndexChunk;
  readonly indexLevels: number;
  readonly stamp: FileStamp | null;
  readonly cached: BlockLookup;
  readonly readRange?: ReadRange;
  readonly around?: ReadAround;
  load(request: BlockRequest, isKept: boolean): Promise<CachedBlock>;
  loadSync?(request: BlockRequest, isKept: boolean): CachedBlock;
  readNow?(request: BlockRequest, isKept: boolean, range: FileRange | null): CachedBlock | null;
}

export interface CursorOptions {
  /** Whether blocks it reads go into the cache (HBase: Scan#setCacheBlocks). Default true. */
  readonly cacheBlocks?: boolean;
  /** 0 reads block by block. */
  readonly readAheadBytes?: number;
  /** Reads ahead from the first block on, into three buffers of `readAheadBytes`: for compactions. */
  readonly sequential?: boolean;
}

export class HFileCursor implements CellSource {
  readonly cell: CellView;
  readonly #at: BlockCursor = new BlockCursor();
  /** A second cursor for searches and row runs, which must not change `cell`. */
  readonly #searcher: BlockCursor = new BlockCursor();
  readonly #reader: BlockSource;
  readonly #cacheBlocks: boolean;
  readonly #ahead: ReadAhead | null;
  readonly #levels: number;
  readonly #path: IndexChunk[];
  readonly #pathAt: number[];
  /** The path of the move in progress. It replaces `#path` once its data block is in memory. */
  readonly #nextPath: IndexChunk[];
  readonly #nextPathAt: number[];
  #block: RowBlock | null = null;
  /** The block after the current one, once `openRow` has looked at it. */
  #upcoming: RowBlock | null = null;
  #wanted: BlockRequest | null = null;
  #held: Map<number, CachedBlock> | null = null;

  constructor(reader: BlockSource, options: CursorOptions) {
    const { readAheadBytes = READ_AHEAD_DEFAULT, sequential = false } = options;
    this.cell = this.#at.cell;
    this.#reader = reader;
    this.#cacheBlocks = options.cacheBlocks ?? true;
    this.#ahead =
      reader.readRange === undefined || readAheadBytes === 0
        ? null
        : new ReadAhead(reader.readRange, readAheadBytes, sequential, reader.cached.readAhead);
    this.#levels = reader.indexLevels;
    this.#path = [reader.root];
    this.#pathAt = [0];
    for (let level = 1; level < this.#levels; level++) {
      this.#path.push(reader.root);
      this.#pathAt.push(0);
    }
    this.#nextPath = this.#path.slice();
    this.#nextPathAt = this.#pathAt.slice();
  }

  seek(key: SeekKey): SourceState {
    this.#ahead?.jumped();
    return this.#seek(key);
  }

  #seek(key: SeekKey): SourceState {
    if (this.#reader.root.entries.count === 0) return END;
    const block = this.#find(key);
    if (block === null) return WAIT;
    if (this.#searcher.seek(block, key, 0, this.#reader.stamp)) {
      this.#enter(block);
      return this.#followSearcher();
    }
    // The block has only cells before the key, so the next one begins with the wanted cell.
    const after = this.#blockAfter();
    return after === null ? this.#endOrWait() : this.#enterFirst(after);
  }

  seekToFirst(): SourceState {
    if (this.#reader.root.entries.count === 0) return END;
    this.#nextPath[0] = this.#reader.root;
    this.#nextPathAt[0] = 0;
    const block = this.#descend(1, false);
    return block === null ? WAIT : this.#enterFirst(block);
  }

  next(): SourceState {
    const at = this.#at;
    invariant(this.#block !== null, 'a cursor moves on only from a cell');
    if (at.endsBlock) {
      const block = this.#nextBlock();
      return block === null ? this.#endOrWait() : this.#enterFirst(block);
    }
    at.step();
    at.fillValue();
    return READY;
  }

  reseek(key: SeekKey): SourceState {
    const block = this.#block;
    if (block === null) return this.#seek(key);
    const at = this.#at;
    const searcher = this.#searcher;
    const order = block.compareRow(at.entry, key);
    if (order > 0 || (order === 0 && at.compareInRow(key) >= 0)) return READY;
    if (order === 0 && !block.continuesRow(at.entry + 1)) {
      searcher.follow(at);
      return searcher.advanceInRow(key) ? this.#followSearcher() : this.#seek(key);
    }
    const isFound = searcher.seek(block, key, at.entry, this.#reader.stamp);
    return isFound ? this.#followSearcher() : this.#seek(key);
  }

  endsRow(): boolean {
    // The next block may go on with the row.
    return this.#block !== null && this.#at.endsRow && !this.#at.endsBlock;
  }

  openRow(sink: RunSink): boolean {
    const block = this.#block!;
    if (this.#entryAfterRow(block) === block.entryCount) {
      // `passRow` may not wait, and only the next block shows whether the row ends here.
      const after = (this.#upcoming = this.#nextBlock());
      if (after === null ? this.#wanted !== null : after.continues(block)) return false;
    }
    this.#searcher.follow(this.#at);
    return sink.add(this.#searcher);
  }

  passRow(): SourceState {
    const block = this.#block!;
    const entry = this.#entryAfterRow(block);
    if (entry < block.entryCount) return this.#start(block, entry);
    return this.#upcoming === null ? END : this.#enterFirst(this.#upcoming);
  }

  /**
   * From the first cell of a row, passes at most `rowsMax` rows before `end` that are plain
   * (`RowBlock#isPlain`), and returns their number. It decodes none of their cells. It stays on the
   * last row of a block unless the next one is in memory and begins with another row.
   */
  passPlainRows(rowsMax: number, end: SeekKey | null): number {
    let block = this.#block!;
    let { entry } = this.#at;
    let rows = 0;
    for (;;) {
      const last = block.entryCount - 1;
      const endsHere = end !== null && block.compareRow(last, end) >= 0;
      for (; entry < last && rows < rowsMax && block.isPlain(entry); entry++, rows++) {
        if (endsHere && block.compareRow(entry, end) >= 0) break;
      }
      if (endsHere || rows === rowsMax || !block.isPlain(entry)) break;
      const after = (this.#upcoming = this.#nextBlock());
      if (after === null || after.continues(block)) break;
      this.#enter((block = after));
      entry = 0;
      rows++;
    }
    if (rows > 0) this.#start(block, entry);
    return rows;
  }

  seekBeforeRow(row: Uint8Array, rowAt: number, rowLength: number): SourceState {
    if (this.#reader.root.entries.count === 0) return END;
    const key = rowStart(row, rowAt, rowLength);
    const current = this.#block;
    const near = current?.search(key) ?? 0;
    if (near > 1 && near < current!.entryCount && !current!.continuesRow(near - 1)) {
      return this.#start(current!, near - 1);
    }
    const block = this.#find(key);
    if (block === null) return WAIT;
    const entry = block.search(key);
    if (entry > 0) return this.#seekRowOf(block, entry - 1);
    const before = this.#blockBefore();
    return before === null ? this.#endOrWait() : this.#seekRowOf(before, before.entryCount - 1);
  }

  seekToLastRow(): SourceState {
    const root = this.#reader.root;
    if (root.entries.count === 0) return END;
    this.#nextPath[0] = root;
    this.#nextPathAt[0] = root.entries.count - 1;
    const block = this.#descend(1, true);
    return block === null ? WAIT : this.#seekRowOf(block, block.entryCount - 1);
  }

  async load(): Promise<void> {
    const wanted = this.#wanted;
    if (wanted === null) return;
    const ahead = this.#ahead;
    const isAhead =
      wanted.kind === 'data' &&
      ahead?.isOn === true &&
      (await ahead.load(wanted, (memory) => this.#hasBlockIn(memory)));
    const block = isAhead ? this.#readNow(wanted) : null;
    this.#hold(block ?? (await this.#reader.load(wanted, this.#cacheBlocks)));
  }

  #hasBlockIn({ bytes }: Memory): boolean {
    const blocks = [this.#block, this.#upcoming, ...(this.#held?.values() ?? [])];
    return blocks.some((block) => block?.kind === 'data' && block.bytes.buffer === bytes.buffer);
  }

  loadSync(): boolean {
    const wanted = this.#wanted;
    if (wanted === null || this.#reader.loadSync === undefined) return false;
    this.#hold(this.#reader.loadSync(wanted, this.#cacheBlocks));
    return true;
  }

  #hold(block: CachedBlock): void {
    (this.#held ??= new Map()).set(block.offset, block);
    this.#wanted = null;
  }

  close(): void {
    // A late `load` would reserve read-ahead that is never released.
    this.#wanted = null;
    this.rest();
  }

  rest(): void {
    // Level 0 is always the root. `fill` would be a call into the runtime for each file of a scan.
    for (let level = 1; level < this.#levels; level++) {
      this.#path[level] = this.#nextPath[level] = this.#reader.root;
    }
    this.#leave(null);
    this.#ahead?.rest();
    this.#at.rest();
    this.#searcher.rest();
  }

  #start(block: RowBlock, entry: number): SourceState {
    this.#at.start(block, entry, this.#reader.stamp);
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

  /** Makes `block` the current one, by the path just taken to it. */
  #enter(block: RowBlock): void {
    const last = this.#levels - 1;
    if (block !== this.#block && this.#ahead !== null) {
      const size = this.#nextPath[last]!.entries.sizes[this.#nextPathAt[last]!]!;
      const gap = block.offset - (this.#block?.offset ?? -Infinity);
      // Index and Bloom blocks lie between the data blocks.
      if (gap > 0 && gap <= 8 * size) this.#ahead.passed(size);
      else this.#ahead.jumped();
    }
    for (let level = 0; level <= last; level++) {
      this.#path[level] = this.#nextPath[level]!;
      this.#pathAt[level] = this.#nextPathAt[level]!;
    }
    this.#leave(block);
  }

  #enterFirst(block: RowBlock): SourceState {
    this.#enter(block);
    return this.#start(block, 0);
  }

  /** Releases the blocks that the cursor has, but for `next`. */
  #leave(next: RowBlock | null): void {
    if (this.#block !== next) this.#block?.release();
    if (this.#upcoming !== next) this.#upcoming?.release();
    this.#block = next;
    this.#upcoming = this.#held = null;
  }

  /** Returns why no block was found. */
  #endOrWait(): SourceState {
    if (this.#wanted !== null) return WAIT;
    this.#held = null;
    return END;
  }

  /** Moves to the first cell of an entry's row, which may lie blocks before. */
  #seekRowOf(block: RowBlock, last: number): SourceState {
    let entry = last;
    while (block.continuesRow(entry)) entry--;
    if (entry > 0) {
      this.#enter(block);
      return this.#start(block, entry);
    }
    const at = block.rowLengthAt(0);
    return this.#seek(rowStart(block.bytes, at + 2, block.words.getUint16(at)));
  }

  /** Returns the data block that may hold the first cell at or after `key`, with `#nextPath` leading there; null: WAIT. */
  #find(key: SeekKey): RowBlock | null {
    let chunk = this.#reader.root;
    for (let level = 0; ; level++) {
      // A key before the first index key belongs to the first block.
      const index = Math.max(chunk.search(key), 0);
      this.#nextPath[level] = chunk;
      this.#nextPathAt[level] = index;
      if (level === this.#levels - 1) return this.#get('data', chunk, index);
      const child = this.#get('index', chunk, index);
      if (child === null) return null;
      chunk = child;
    }
  }

  /** Descends to the first or the last block below the entry of `#nextPath` above `from`; null: WAIT. */
  #descend(from: number, toLast: boolean): RowBlock | null {
    for (let level = from; level < this.#levels; level++) {
      const child = this.#get('index', this.#nextPath[level - 1]!, this.#nextPathAt[level - 1]!);
      if (child === null) return null;
      this.#nextPath[level] = child;
      this.#nextPathAt[level] = toLast ? child.entries.count - 1 : 0;
    }
    const last = this.#levels - 1;
    return this.#get('data', this.#nextPath[last]!, this.#nextPathAt[last]!);
  }

  /** As `#blockAfter`, from the current block. */
  #nextBlock(): RowBlock | null {
    for (let level = 0; level < this.#levels; level++) {
      this.#nextPath[level] = this.#path[level]!;
      this.#nextPathAt[level] = this.#pathAt[level]!;
    }
    return this.#blockAfter();
  }

  /** Returns the block after that of `#nextPath`, which moves there. Null: there is none, or with `#wanted` set, WAIT. */
  #blockAfter(): RowBlock | null {
    this.#wanted = null;
    let level = this.#levels - 1;
    const from = this.#nextPath[level]!.entries.offsets[this.#nextPathAt[level]!]!;
    while (level >= 0 && this.#nextPathAt[level]! + 1 >= this.#nextPath[level]!.entries.count)
      level--;
    if (level < 0) return null;
    this.#nextPathAt[level]!++;
    const block = this.#descend(level + 1, false);
    if (block !== null && block.offset <= from) {
      throw new CorruptionException('an index leads backwards', this.#reader.path, block.offset);
    }
    return block;
  }

  #blockBefore(): RowBlock | null {
    this.#wanted = null;
    let level = this.#levels - 1;
    while (level >= 0 && this.#nextPathAt[level] === 0) level--;
    if (level < 0) return null;
    this.#nextPathAt[level]!--;
    return this.#descend(level + 1, true);
  }

  /** Returns the block of an index entry; null, with `#wanted` set, if it must be loaded. */
  #get<Kind extends BlockKind>(
    kind: Kind,
    chunk: IndexChunk,
    index: number,
  ): Extract<CachedBlock, { kind: Kind }> | null {
    const offset = chunk.entries.offsets[index]!;
    // Check the cursor's own blocks first, because a cache lookup would count as a second use.
    let block: CachedBlock | null | undefined =
      this.#block?.offset === offset
        ? this.#block
        : this.#upcoming?.offset === offset
          ? this.#upcoming
          : (this.#held?.get(offset) ?? this.#reader.cached.get(offset));
    if (block?.kind !== kind) {
      const request = { kind, offset, sizeOnDisk: chunk.entries.sizes[index]! };
      block = this.#readNow(request);
      if (block === null) this.#wanted = request;
      if (block === null && kind === 'data' && this.#cacheBlocks && this.#ahead?.isOn !== true) {
        this.#reader.around?.missed(chunk, index);
      }
    }
    return block as Extract<CachedBlock, { kind: Kind }> | null;
  }

  #readNow(request: BlockRequest): CachedBlock | null {
    const range = this.#ahead?.rangeOf(request) ?? null;
    if (range === null && request.kind === 'data' && this.#ahead?.isOn === true) return null;
    return this.#reader.readNow?.(request, this.#cacheBlocks, range) ?? null;
  }
}
