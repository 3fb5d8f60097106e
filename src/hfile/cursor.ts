/**
 * A cursor over the cells of one HFile.
 *
 * It stands on a cell of `#block`; `#path[l]` and `#pathAt[l]` say which entry of which index block of each level led there,
 * so that the block after is found without a search. A move that needs a block which is not in memory notes it in
 * `#wanted`, leaves everything else as it was and answers WAIT.
 *
 * Blocks that `load` brought are in `#held` until the move they were for has been made, whatever the cache does with them
 * meanwhile: so every load is progress. Blocks read ahead are in `#ahead` until the scan has passed them. A long
 * scan has the run behind those read, as `#coming`, while it works on them.
 */
import { CellFields, END, NO_BYTES, READY, WAIT, sameColumnAt, u16, u32 } from '../cell/index.ts';
import type { CellSource, RunSink, SeekKey, SourceState } from '../cell/index.ts';
import { CorruptionException, invariant } from '../io/index.ts';
import type { BlockKind, BlockLookup, BlockRequest, CachedBlock } from './block_cache.ts';
import { BlockRun, enterBlock, placeCell } from './rows/block_run.ts';
import { compareCellToKey } from './data_block.ts';
import type { DataBlock, FileStamp } from './data_block.ts';
import type { IndexChunk, IndexEntries } from './index_chunk.ts';
import { PieceFinder } from './pieces/piece_finder.ts';
import type { PieceSource } from './pieces/piece_finder.ts';

/** Bytes read at once when a scan runs through a file whose blocks are not in memory. */
export const READ_AHEAD_DEFAULT: number = 256 * 1024;

/** Blocks passed one after the other before a scan counts as sequential and reads ahead. */
const SEQUENTIAL_MIN = 2;

/** The same before it counts as long. */
const LONG_MIN = 16;

/** So many versions are stepped over for the price of a search. */
const VERSIONS_NEAR = 8;

/** What a cursor needs of its reader. */
export interface BlockSource {
  readonly path: string;
  readonly root: IndexChunk;
  readonly indexLevels: number;
  readonly stamp: FileStamp | null;
  readonly cached: BlockLookup;
  readonly pieces: PieceSource;
  load(request: BlockRequest, isKept: boolean): Promise<CachedBlock>;
  loadSync?(request: BlockRequest, isKept: boolean): CachedBlock;
  loadRun(requests: readonly BlockRequest[], isKept: boolean): Promise<CachedBlock[]>;
  readAround?(entries: IndexEntries, index: number): void;
  keep(block: CachedBlock): void;
}

export interface CursorOptions {
  /** Whether blocks it reads go into the cache (HBase: Scan#setCacheBlocks). Default true. */
  readonly cacheBlocks?: boolean;
  /** 0 reads block by block. */
  readonly readAheadBytes?: number;
  /** Reads ahead from the first block on: for compactions. */
  readonly sequential?: boolean;
  /** It moves forward within the row of its last `seek` only, and may answer END behind that: so pieces of blocks will do. */
  readonly singleRows?: boolean;
}

/** The start of a row, as a place to seek to. */
class RowKey implements SeekKey {
  row: Uint8Array = NO_BYTES;
  rowAt = 0;
  rowLength = 0;
  readonly qualifier = null;
  readonly qualifierAt = 0;
  readonly qualifierLength = 0;
  readonly timestampHigh = 0;
  readonly timestampLow = 0;
  readonly type = 0;
}

/** A run that is read before it is wanted. Its failure is told to the scan that gets there. */
interface ComingRun {
  readonly offset: number;
  readonly outcome: Promise<readonly [PromiseSettledResult<CachedBlock[]>]>;
}

/** Answers of the inner steps, beside a block. */
const NEED_LOAD = 0;

export class HFileCursor implements CellSource {
  readonly cell: CellFields = new CellFields();
  readonly #reader: BlockSource;
  readonly #cacheBlocks: boolean;
  readonly #readAheadBytes: number;
  readonly #levels: number;
  readonly #hasStamp: boolean;
  readonly #path: IndexChunk[];
  readonly #pathAt: number[];
  /** The path being looked for; takes the place of `#path` when its data block is there. */
  readonly #nextPath: IndexChunk[];
  readonly #nextPathAt: number[];
  #block: DataBlock | null = null;
  /** Offset after the current cell in `#block`. */
  #nextAt = 0;
  #wanted: BlockRequest | null = null;
  #held: Map<number, CachedBlock> | null = null;
  #ahead: Map<number, CachedBlock> | null = null;
  #coming: ComingRun | null = null;
  /** Blocks passed since the last jump, up to LONG_MIN, and what it is after a jump. */
  #sequentialBlocks: number;
  readonly #sequentialFrom: number;
  #rowKey: RowKey | null = null;
  #pieces: PieceFinder | null;
  #run: BlockRun | null = null;

  constructor(reader: BlockSource, options: CursorOptions) {
    this.#reader = reader;
    this.#cacheBlocks = options.cacheBlocks ?? true;
    this.#pieces =
      options.singleRows === true && this.#cacheBlocks ? new PieceFinder(reader.pieces) : null;
    this.#readAheadBytes = options.readAheadBytes ?? READ_AHEAD_DEFAULT;
    this.#sequentialFrom = options.sequential === true ? SEQUENTIAL_MIN : 0;
    this.#sequentialBlocks = this.#sequentialFrom;
    this.#levels = reader.indexLevels;
    this.#hasStamp = reader.stamp !== null;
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
    if (this.#reader.root.entries.count === 0) return END;
    const block = this.#find(key);
    if (block === null) return WAIT;
    if (block !== this.#block) this.#sequentialBlocks = this.#sequentialFrom;
    const at = block.search(key, 0);
    if (at < block.end) {
      this.#enter(block);
      return this.#place(at);
    }
    return block.form === 'cut' ? this.#end() : this.#enterAfter(block);
  }

  seekToFirst(): SourceState {
    if (this.#reader.root.entries.count === 0) return END;
    this.#nextPath[0] = this.#reader.root;
    this.#nextPathAt[0] = 0;
    const block = this.#descendFirst(1);
    if (block === null) return WAIT;
    this.#enter(block);
    return this.#place(0);
  }

  next(): SourceState {
    const block = this.#block;
    invariant(block !== null, 'a cursor moves on only from a cell');
    if (this.#nextAt < block.end) return this.#place(this.#nextAt);
    if (block.form === 'cut') return END;
    const answer = this.#stepBlock();
    if (answer !== READY) return answer;
    if (this.#sequentialBlocks < LONG_MIN) this.#sequentialBlocks++;
    return this.#place(0);
  }

  reseek(key: SeekKey): SourceState {
    const block = this.#block;
    if (block === null) return this.seek(key);
    if (compareCellToKey(block.bytes, this.cell.at, key) >= 0) return READY;
    // Most reseeks go to the next column or row, a cell or two away.
    let at = this.#nextAt;
    if (at < block.end) {
      if (compareCellToKey(block.bytes, at, key) >= 0) return this.#place(at);
      at = block.after(at);
      if (at < block.end && compareCellToKey(block.bytes, at, key) >= 0) return this.#place(at);
    }
    if (compareCellToKey(block.bytes, block.lastCellAt, key) >= 0) {
      return this.#place(block.search(key, at));
    }
    return this.seek(key);
  }

  endsRow(): boolean {
    const at = this.#nextAt;
    const block = this.#block;
    // Behind the last cell of a whole block nobody knows.
    if (block === null || at >= block.end) return block?.form === 'cut';
    const { bytes } = block;
    const { rowAt, rowLength } = this.cell;
    return u16(bytes, at + 8) !== rowLength || !sameShort(bytes, at + 10, rowAt, rowLength);
  }

  endsColumn(): boolean {
    const at = this.#nextAt;
    const block = this.#block;
    if (block === null || at >= block.end) return block?.form === 'cut';
    const { bytes } = block;
    const { rowLength, qualifierAt, qualifierLength } = this.cell;
    if (u16(bytes, at + 8) !== rowLength) return true;
    // All cells of a file are of one family: equal lengths put the next qualifier where it is compared.
    const nextAt = at + qualifierAt - this.cell.at;
    if (at + u32(bytes, at) - 1 - nextAt !== qualifierLength) return true;
    return !sameShort(bytes, nextAt, qualifierAt, qualifierLength) || this.endsRow();
  }

  passColumn(): boolean {
    const block = this.#block;
    if (block === null) return false;
    const { words, end } = block;
    for (let at = this.#nextAt, i = 0; at < end && i < VERSIONS_NEAR; at = block.after(at), i++) {
      if (!sameColumnAt(words, this.cell.at, words, at)) return this.#place(at) === READY;
    }
    return false;
  }

  openRow(sink: RunSink): boolean {
    const run = (this.#run ??= new BlockRun());
    run.start(this.#block!, this.cell.at, this.#reader.stamp, true);
    return sink.add(run);
  }

  passRow(): SourceState {
    return this.#place(this.#run!.nextAt);
  }

  seekBeforeRow(row: Uint8Array, rowAt: number, rowLength: number): SourceState {
    if (this.#reader.root.entries.count === 0) return END;
    const key = this.#keyOf(row, rowAt, rowLength);
    const block = this.#find(key);
    if (block === null) return WAIT;
    const before = block.before(block.search(key, 0));
    if (before >= 0) return this.#seekRowOf(block, before);
    const previous = this.#blockBefore();
    if (previous === null) return this.#wanted === null ? this.#end() : WAIT;
    return this.#seekRowOf(previous, previous.lastCellAt);
  }

  seekToLastRow(): SourceState {
    const root = this.#reader.root;
    if (root.entries.count === 0) return END;
    this.#nextPath[0] = root;
    this.#nextPathAt[0] = root.entries.count - 1;
    const block = this.#descendLast(1);
    return block === null ? WAIT : this.#seekRowOf(block, block.lastCellAt);
  }

  async load(): Promise<void> {
    const wanted = this.#wanted;
    if (wanted === null) return;
    const pieces = this.#pieces;
    const run = wanted.kind === 'data' ? this.#runFrom(wanted) : null;
    if (pieces?.wantsPiece === true) await pieces.load();
    else if (run === null) {
      if (wanted.kind === 'data' && this.#cacheBlocks) this.#readAround(wanted);
      this.#hold(await this.#reader.load(wanted, this.#cacheBlocks));
    } else {
      const blocks = await this.#loadRun(run);
      this.#ahead ??= new Map();
      for (const block of blocks) {
        if (this.#cacheBlocks) this.#reader.keep(block);
        this.#ahead.set(block.offset, block);
      }
      if (this.#sequentialBlocks === LONG_MIN && this.#block !== null) this.#readOn(blocks.length);
    }
    this.#wanted = null;
  }

  loadNow(): boolean {
    return this.#pieces?.loadNow(false) === true;
  }

  loadSync(): boolean {
    const wanted = this.#wanted;
    if (wanted === null || this.#reader.loadSync === undefined) return false;
    if (this.#pieces?.loadNow(true) !== true) {
      this.#hold(this.#reader.loadSync(wanted, this.#cacheBlocks));
    }
    this.#wanted = null;
    return true;
  }

  #readAround(wanted: BlockRequest): void {
    const { entries } = this.#nextPath[this.#levels - 1]!;
    const index = this.#nextPathAt[this.#levels - 1]!;
    if (entries.offsets[index] === wanted.offset) this.#reader.readAround?.(entries, index);
  }

  #hold(block: CachedBlock): void {
    if (this.#pieces !== null && block.kind === 'data') this.#reader.pieces.noteRowRead(block);
    (this.#held ??= new Map()).set(block.offset, block);
  }

  async #loadRun(run: readonly BlockRequest[]): Promise<CachedBlock[]> {
    const coming = this.#coming;
    this.#coming = null;
    if (coming?.offset !== run[0]!.offset) return this.#reader.loadRun(run, this.#cacheBlocks);
    const [outcome] = await coming.outcome;
    if (outcome.status === 'rejected') throw outcome.reason;
    return outcome.value;
  }

  /** Starts to read the run that begins `count` blocks behind the one looked for. */
  #readOn(count: number): void {
    const run = this.#runAt(this.#nextPathAt[this.#levels - 1]! + count);
    if (run === null || this.#reader.cached.has(run[0]!.offset)) return;
    const outcome = Promise.allSettled([this.#reader.loadRun(run, this.#cacheBlocks)]);
    this.#coming = { offset: run[0]!.offset, outcome };
  }

  close(): void {
    this.rest();
    this.#pieces = null;
  }

  rest(): void {
    this.#coming = null;
    this.#pieces?.rest();
    // Level 0 is always the root. `fill` would be a call into the runtime for each file of a scan.
    for (let level = 1; level < this.#levels; level++) {
      this.#path[level] = this.#nextPath[level] = this.#reader.root;
    }
    this.#block = null;
    this.#held = null;
    this.#ahead = null;
    this.#run = null;
    this.cell.block = NO_BYTES;
    this.cell.words = null;
  }

  /** The current cell becomes that at `at` of the current block. */
  #place(at: number): SourceState {
    this.#nextAt = placeCell(this.cell, this.#block!, at, this.#hasStamp);
    return READY;
  }

  /** Makes `block` the current one, by the path just taken to it. */
  #enter(block: DataBlock): void {
    this.#held = null;
    if (this.#ahead !== null) this.#passAhead(this.#ahead, block.offset);
    for (let level = 0; level < this.#levels; level++) {
      this.#path[level] = this.#nextPath[level]!;
      this.#pathAt[level] = this.#nextPathAt[level]!;
    }
    this.#block = block;
    enterBlock(this.cell, block, this.#reader.stamp);
  }

  /** Forgets the blocks read ahead up to the one entered; all of them, if the scan has left the run. */
  #passAhead(ahead: Map<number, CachedBlock>, offset: number): void {
    const isInRun = ahead.has(offset);
    for (const at of ahead.keys()) {
      if (isInRun && at > offset) break;
      ahead.delete(at);
    }
    if (ahead.size === 0) this.#ahead = null;
  }

  #end(): SourceState {
    this.#held = null;
    return END;
  }

  #keyOf(row: Uint8Array, rowAt: number, rowLength: number): RowKey {
    const key = (this.#rowKey ??= new RowKey());
    key.row = row;
    key.rowAt = rowAt;
    key.rowLength = rowLength;
    return key;
  }

  /** Moves to the first cell of the row of the cell at `at`, which may lie blocks before. */
  #seekRowOf(block: DataBlock, at: number): SourceState {
    return this.seek(this.#keyOf(block.bytes, at + 10, u16(block.bytes, at + 8)));
  }

  /** The data block that may hold the first cell at or after `key`, with `#nextPath` leading there; null: WAIT. */
  #find(key: SeekKey): DataBlock | null {
    let chunk = this.#reader.root;
    for (let level = 0; ; level++) {
      // An index key may lie after the wanted one and still be the first of its block.
      const index = Math.max(chunk.search(key), 0);
      this.#nextPath[level] = chunk;
      this.#nextPathAt[level] = index;
      if (level === this.#levels - 1) return this.#dataBlock(chunk, index, key);
      const child = this.#indexChunk(chunk, index);
      if (child === null) return null;
      chunk = child;
    }
  }

  /** Descends to the first block below the entry of `#nextPath` above `from`; null: WAIT. */
  #descendFirst(from: number): DataBlock | null {
    for (let level = from; level < this.#levels; level++) {
      const child = this.#indexChunk(this.#nextPath[level - 1]!, this.#nextPathAt[level - 1]!);
      if (child === null) return null;
      this.#nextPath[level] = child;
      this.#nextPathAt[level] = 0;
    }
    const last = this.#levels - 1;
    return this.#dataBlock(this.#nextPath[last]!, this.#nextPathAt[last]!);
  }

  #descendLast(from: number): DataBlock | null {
    for (let level = from; level < this.#levels; level++) {
      const child = this.#indexChunk(this.#nextPath[level - 1]!, this.#nextPathAt[level - 1]!);
      if (child === null) return null;
      this.#nextPath[level] = child;
      this.#nextPathAt[level] = child.entries.count - 1;
    }
    const last = this.#levels - 1;
    return this.#dataBlock(this.#nextPath[last]!, this.#nextPathAt[last]!);
  }

  /** Enters the block after the current one. */
  #stepBlock(): SourceState {
    for (let level = 0; level < this.#levels; level++) {
      this.#nextPath[level] = this.#path[level]!;
      this.#nextPathAt[level] = this.#pathAt[level]!;
    }
    const block = this.#blockAfter();
    if (block === null) return this.#wanted === null ? this.#end() : WAIT;
    this.#enter(block);
    return READY;
  }

  /** As `seek` when the block found holds only cells before the key: the next begins with the wanted one. */
  #enterAfter(found: DataBlock): SourceState {
    const block = this.#blockAfter();
    if (block !== null) {
      this.#enter(block);
      return this.#place(0);
    }
    if (this.#wanted !== null) return WAIT;
    invariant(found.cellCount > 0, 'a block has cells');
    return this.#end();
  }

  /** The block after that of `#nextPath`, which moves there. Null: there is none, or with `#wanted` set, WAIT. */
  #blockAfter(): DataBlock | null {
    this.#wanted = null;
    let level = this.#levels - 1;
    const from = this.#nextPath[level]!.entries.offsets[this.#nextPathAt[level]!]!;
    while (level >= 0 && this.#nextPathAt[level]! + 1 >= this.#nextPath[level]!.entries.count)
      level--;
    if (level < 0) return null;
    this.#nextPathAt[level]!++;
    const block = this.#descendFirst(level + 1);
    if (block !== null && block.offset <= from) {
      throw new CorruptionException('an index leads backwards', this.#reader.path, block.offset);
    }
    return block;
  }

  #blockBefore(): DataBlock | null {
    this.#wanted = null;
    let level = this.#levels - 1;
    while (level >= 0 && this.#nextPathAt[level] === 0) level--;
    if (level < 0) return null;
    this.#nextPathAt[level]!--;
    return this.#descendLast(level + 1);
  }

  /** Or, for single rows, its piece with the key's row; without a key, its first. */
  #dataBlock(chunk: IndexChunk, index: number, key: SeekKey | null = null): DataBlock | null {
    const piece = this.#pieces?.held(chunk.entries.offsets[index]!, key);
    const block = piece ?? this.#get('data', chunk, index, key);
    if (block === NEED_LOAD) return null;
    invariant(block.kind === 'data', 'a leaf entry names a data block');
    return block;
  }

  #indexChunk(chunk: IndexChunk, index: number): IndexChunk | null {
    const block = this.#get('index', chunk, index, null);
    if (block === NEED_LOAD) return null;
    invariant(block.kind === 'index', 'an upper entry names an index block');
    return block;
  }

  #get(
    kind: BlockKind,
    chunk: IndexChunk,
    index: number,
    key: SeekKey | null,
  ): CachedBlock | typeof NEED_LOAD {
    const offset = chunk.entries.offsets[index]!;
    const current = this.#block;
    if (current !== null && current.offset === offset && kind === 'data') return current;
    // What was loaded for this move comes first: taking it from the cache would count as a second use.
    const own =
      (this.#held === null ? undefined : this.#held.get(offset)) ??
      (this.#ahead === null ? undefined : this.#ahead.get(offset));
    const block = own ?? this.#reader.cached.get(offset);
    if (block !== undefined && block.kind === kind) return block;
    this.#wanted = { kind, offset, sizeOnDisk: chunk.entries.sizes[index]! };
    this.#pieces?.want(this.#wanted, key);
    return NEED_LOAD;
  }

  /** The blocks to read with the wanted one; null to read it alone. */
  #runFrom(wanted: BlockRequest): BlockRequest[] | null {
    if (this.#sequentialBlocks < SEQUENTIAL_MIN || this.#readAheadBytes === 0) return null;
    const last = this.#levels - 1;
    const { entries } = this.#nextPath[last]!;
    const index = this.#nextPathAt[last]!;
    return entries.offsets[index] === wanted.offset ? this.#runAt(index) : null;
  }

  /** The blocks that stand side by side from this entry on, of the leaf looked for; null for fewer than two. */
  #runAt(first: number): BlockRequest[] | null {
    const { entries } = this.#nextPath[this.#levels - 1]!;
    if (first >= entries.count) return null;
    const start = entries.offsets[first]!;
    const run: BlockRequest[] = [];
    let end = start;
    for (let index = first; index < entries.count && entries.offsets[index] === end; index++) {
      const sizeOnDisk = entries.sizes[index]!;
      if (run.length > 0 && end + sizeOnDisk - start > this.#readAheadBytes) break;
      if (run.length > 0 && this.#reader.cached.has(end)) break;
      run.push({ kind: 'data', offset: end, sizeOnDisk });
      end += sizeOnDisk;
    }
    return run.length > 1 ? run : null;
  }
}

/** Whether two ranges are equal. Neighbouring rows differ near their ends. */
function sameShort(bytes: Uint8Array, at: number, otherAt: number, length: number): boolean {
  for (let i = length - 1; i >= 0; i--) if (bytes[at + i] !== bytes[otherAt + i]) return false;
  return true;
}
