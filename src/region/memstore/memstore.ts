/**
 * The cells of one store (a region's family) that are not in a store file yet: slabs of bytes (slabs.ts) under an ordered
 * index of refs (sorted_index.ts), about 28 bytes a cell beyond its own.
 */
import { KEY_AT, TYPE_PUT, WORD_COPY_MAX, copyBytes, copyWords, u32 } from '../../cell/index.ts';
import { invariant } from '../../io/index.ts';
import { Backlog } from './backlog.ts';
import { MemstoreCursor } from './cursor.ts';
import type { MemstoreImage } from './image.ts';
import { RUN_CAPACITY_DEFAULT } from './run.ts';
import type { Run } from './run.ts';
import { KEY_VALUE_LENGTH_MIN, storedLength } from './slab_cell.ts';
import {
  CELL_HEADER_SIZE,
  NO_REF,
  REF_OFFSET_BITS,
  Slabs,
  TAGS_FLAG,
  blockOf,
  keyValueAt,
  slabSizeOf,
} from './slabs.ts';
import { SortedIndex } from './sorted_index.ts';
import { countCell, emptyStats } from './stats.ts';
import type { MemstoreStats } from './stats.ts';

/** Room that a reservation takes for each cell beside its KeyValue: the write number and alignment. */
const RESERVE_OVERHEAD = 11;

/** About what the index will take for a cell of the backlog. */
const INDEXED_SIZE = 16;

export interface MemstoreOptions {
  /** Entries of a full run of the index, even, at least 4 (default 512). Tests take few, for a deep index. */
  readonly runCapacity?: number;
}

/**
 * Order: row, qualifier ascending, timestamp, type, write number descending. Cells that differ in the write number alone
 * are all kept, for readers at older read points.
 *
 * Everything is synchronous and of one thread; cursors stay valid across inserts. Memory is freed when the memstore, its
 * cursors and its images are unreachable.
 */
export class Memstore {
  readonly #slabs: Slabs = new Slabs();
  readonly #index: SortedIndex;
  readonly #backlog: Backlog;
  readonly #stats: MemstoreStats = emptyStats();
  /** As of the last cell that came: who counts memory looks before and behind a write, not when the backlog is worked off. */
  #indexBytes: number;
  #frozen = false;
  #image: MemstoreImage | null = null;

  constructor(options: MemstoreOptions = {}) {
    this.#index = new SortedIndex(this.#slabs.blocks, options.runCapacity ?? RUN_CAPACITY_DEFAULT);
    this.#indexBytes = this.#index.bytes;
    this.#backlog = new Backlog(this.#index, this.#slabs.blocks, (replaced, ref) =>
      this.#uncount(replaced, ref),
    );
  }

  /** Live: changes with each insert. Not to be changed by the caller. */
  get stats(): Readonly<MemstoreStats> {
    return this.#stats;
  }

  get cellCount(): number {
    return this.#stats.cellCount;
  }

  /** Sum of the KeyValues' lengths. */
  get cellBytes(): number {
    return this.#stats.cellBytes;
  }

  /** Every byte allocated: slabs with their free ends, and the index. Changes only with `reserve`, `insert` and `append`. */
  get heapBytes(): number {
    return this.#slabs.bytes + this.#indexBytes;
  }

  /** Cells that were appended and are not indexed yet. */
  get backlogCells(): number {
    return this.#backlog.count;
  }

  get isFrozen(): boolean {
    return this.#frozen;
  }

  /**
   * Makes sure that `cellCount` cells of together `cellBytes` bytes of KeyValues can be inserted: the inserts that follow
   * cannot fail. Reservations do not add up: reserve all of a commit at once, right before its inserts. False: the
   * memstore's limit (slabs.ts) or the machine's memory does not allow it, and nothing has changed.
   */
  reserve(cellCount: number, cellBytes: number): boolean {
    return this.#slabs.reserve(cellBytes + cellCount * RESERVE_OVERHEAD);
  }

  /**
   * Copies the KeyValue of `length` bytes at `at` with its write number (upper half below 2^31) and indexes it. There are
   * tags if `length` exceeds the key and the value. The bytes must be well formed (`keyValueFault`): checked where they
   * came from. An equal full key with the same write number, as when a log is replayed, is replaced. `words`: those of `buf`.
   */
  insert(
    buf: Uint8Array,
    at: number,
    length: number,
    writeHigh: number,
    writeLow: number,
    words?: DataView,
  ): void {
    if (this.#backlog.count > 0) this.indexBacklog(Infinity);
    const ref = this.#place(buf, at, length, writeHigh, writeLow, words);
    const replaced = this.#index.insert(ref);
    if (replaced !== NO_REF) this.#uncount(replaced, ref);
    this.#indexBytes = this.#index.bytes;
  }

  /**
   * As `insert`, but the cell may go to the backlog (backlog.ts), which the caller keeps short by `indexBacklog`. Cursors tell no
   * difference; `stats` count a cell that is replaced until then.
   */
  append(
    buf: Uint8Array,
    at: number,
    length: number,
    writeHigh: number,
    writeLow: number,
    words?: DataView,
  ): void {
    const backlog = this.#backlog;
    if (backlog.wasRead) {
      // Mostly the write of what was just read, whose leaf the processor still has; and the next read is near.
      backlog.wasRead = false;
      this.insert(buf, at, length, writeHigh, writeLow, words);
      return;
    }
    backlog.add(this.#place(buf, at, length, writeHigh, writeLow, words));
    this.#indexBytes = this.#index.bytes + backlog.count * INDEXED_SIZE;
  }

  /** Indexes up to `most` cells of the backlog, about a microsecond each, and says how many. */
  indexBacklog(most: number): number {
    return this.#backlog.index(most);
  }

  /** Copies and counts the cell, and gives its ref; the index's probe holds its key. */
  #place(
    buf: Uint8Array,
    at: number,
    length: number,
    writeHigh: number,
    writeLow: number,
    words: DataView | undefined,
  ): number {
    invariant(!this.#frozen, 'insert into a frozen memstore');
    invariant(writeHigh >= 0 && writeHigh < TAGS_FLAG, 'write number out of range', writeHigh);
    invariant(length >= KEY_VALUE_LENGTH_MIN && at + length <= buf.length, 'cell out of range');
    const { probe } = this.#index;
    probe.setKeyValue(buf, at, writeHigh, writeLow);
    const withoutTags = KEY_AT + u32(buf, at) + u32(buf, at + 4);
    invariant(probe.rowLength > 0 && probe.qualifierLength >= 0, 'key of a cell is malformed');
    invariant(withoutTags === length || withoutTags + 2 < length, 'cell’s lengths differ', length);
    const slabs = this.#slabs;
    const ref = slabs.place(slabSizeOf(length));
    const slab = slabs.words[ref >>> REF_OFFSET_BITS]!;
    const to = keyValueAt(ref);
    slab.setUint32(
      to - CELL_HEADER_SIZE,
      length === withoutTags ? writeHigh : writeHigh + TAGS_FLAG,
    );
    slab.setUint32(to - CELL_HEADER_SIZE + 4, writeLow);
    if (words && length < WORD_COPY_MAX) copyWords(words, at, slab, to, length);
    else copyBytes(buf, at, blockOf(slabs.blocks, ref), to, length);
    countCell(this.#stats, probe, length);
    if (length !== withoutTags) this.#stats.tagCount++;
    return ref;
  }

  /** Opens a cursor that stands on no cell yet. */
  cursor(): MemstoreCursor {
    return new MemstoreCursor(this.#index, this.#backlog, this.#slabs, this.#stats);
  }

  /** Makes the memstore read-only for good. Idempotent. */
  freeze(): void {
    this.indexBacklog(Infinity);
    this.#frozen = true;
  }

  /** The frozen memstore for a worker: 4 bytes a cell are copied, the cells are shared. Made once. */
  sharedImage(): MemstoreImage {
    invariant(this.#frozen, 'image of a memstore that is not frozen');
    this.#image ??= this.#makeImage();
    return this.#image;
  }

  /** Asserts the invariants of the whole index; for tests, as it reads every cell. */
  check(): void {
    this.#index.check();
  }

  /** A cell was counted that only replaces another of equal key. */
  #uncount(replaced: number, ref: number): void {
    const blocks = this.#slabs.blocks;
    const block = blockOf(blocks, ref);
    const at = keyValueAt(ref);
    const isPut = block[at + KEY_AT + u32(block, at) - 1] === TYPE_PUT;
    this.#stats.cellCount--;
    this.#stats.cellBytes -= storedLength(blocks, replaced);
    if (!isPut) this.#stats.deleteCount--;
  }

  #makeImage(): MemstoreImage {
    const shared = new SharedArrayBuffer(this.cellCount * 4);
    const refs = new Int32Array(shared);
    let count = 0;
    let leaf: Run | null = this.#index.firstLeaf;
    while (leaf !== null) {
      refs.set(leaf.refs.subarray(0, leaf.count), count);
      count += leaf.count;
      leaf = leaf.next;
    }
    invariant(count === this.cellCount, 'index has not as many entries as cells', count);
    return { slabs: [...this.#slabs.buffers], refs: shared, stats: { ...this.#stats } };
  }
}
