/**
 * A hash table from row to position for one file, in memory only. One probe replaces the Bloom
 * filter, the block index and the search in the block. Blocks are added as gets touch them, and
 * their entries outlive them in the cache. Once every block is in, the table also proves absence.
 *
 * Open addressing with linear probing. The high bits of the hash choose the slot, which has two words:
 *
 *     0   number of the block, from 1, « 12 | low 12 bits of the hash; 0: the slot is free
 *     1   the row's first entry in the block; EDGE if it may have cells in a neighbouring block
 */
import { ROW_LENGTH_SIZE } from '../../../base/cell/index.ts';
import type { SeekKey } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import type { BlockHandle } from '../block_cache.ts';
import type { FileStamp } from '../data_block.ts';
import { murmur } from '../hashes.ts';
import type { RowBlock } from './row_block.ts';
import type { IndexMemory } from './row_index_budget.ts';
import { ABSENT, FOUND } from './row_lookup.ts';
import type { RowLookup } from './row_lookup.ts';

/** The file probably has the row, but its block is not cached, or the row may go on in another. */
export const NEEDS_SEARCH = 4;
type IndexResult = typeof ABSENT | typeof FOUND | typeof NEEDS_SEARCH;

const TAG_BITS = 12;
const TAG_MASK = (1 << TAG_BITS) - 1;
const BLOCKS_MAX = 2 ** (31 - TAG_BITS);
const EDGE = -1;
/** At this load factor, a miss probes 3.6 slots on average, mostly within one CPU cache line. */
const LOAD = 0.6;
const SLOT_BYTES = 8;
/** Only deliberately colliding rows need more probes. They are left out, and found by search. */
const PROBES_MAX = 512;
/** A block's entries in `#numbers` and `#handles`, roughly. */
const BLOCK_BYTES = 64;
const OBJECT_BYTES = 600;
/** Scratch space for the rows of one block. */
const HASHES = new Int32Array(2048);

const slotsFor = (rowCount: number): number => Math.ceil(rowCount / LOAD) + 1;

/** Whether a block's first and last row are known to have no cells in other blocks. */
export interface BlockEdges {
  readonly startsRow: boolean;
  readonly endsRow: boolean;
}

export class RowIndex implements IndexMemory {
  readonly sizeBytes: number;
  usedAt = 0;
  isDropped = false;
  /** Every row of the file has a slot. */
  isComplete = false;
  #table: Int32Array;
  readonly #slots: number;
  /** Block numbers by offset in the file. */
  readonly #numbers = new Map<number, number>();
  /** The blocks in the cache, by number. */
  readonly #handles: (BlockHandle | null)[] = [null];
  #hasLeftOut = false;

  /** The counts size the table. If they are too low, lookups are slower but still correct. */
  constructor(rowCount: number, blockCount: number) {
    this.sizeBytes = RowIndex.sizeOf(rowCount, blockCount);
    this.#slots = slotsFor(rowCount);
    this.#table = new Int32Array(2 * this.#slots);
  }

  /** Returns the bytes that an index of these counts occupies. */
  static sizeOf(rowCount: number, blockCount: number): number {
    return OBJECT_BYTES + SLOT_BYTES * slotsFor(rowCount) + BLOCK_BYTES * blockCount;
  }

  /**
   * Looks a row up by its `murmur` hash. Returns FOUND if it has set `lookup`, ABSENT
   * if no block that was added has it, and else NEEDS_SEARCH.
   */
  find(key: SeekKey, hash: number, lookup: RowLookup, stamp: FileStamp | null): IndexResult {
    const table = this.#table;
    const tag = hash & TAG_MASK;
    let slot = this.#homeOf(hash);
    for (let probes = 0; probes < PROBES_MAX; probes++) {
      const word = table[slot]!;
      if (word === 0) break;
      if ((word & TAG_MASK) === tag) {
        const handle = this.#handles[word >> TAG_BITS]!;
        const block = handle === null ? null : (handle.block as RowBlock | null);
        const at = table[slot + 1]!;
        if (block === null || at === EDGE) return NEEDS_SEARCH;
        block.prefetch(at);
        if (block.compareRow(at, key) === 0) {
          handle.touch();
          lookup.set(block, at, stamp);
          return FOUND;
        }
      }
      slot = slot + 2 === table.length ? 0 : slot + 2;
    }
    return ABSENT;
  }

  /** Returns whether the block at this offset of the file was added. */
  has(offset: number): boolean {
    return this.#numbers.has(offset);
  }

  /**
   * Adds the rows of a block, or only updates `handle` if it was added before. `handle` is the
   * block's cache entry, or null if it is not cached.
   */
  add(block: RowBlock, handle: BlockHandle | null, edges: BlockEdges): void {
    const known = this.#numbers.get(block.offset);
    if (known !== undefined) this.#handles[known] = handle;
    else if (this.isDropped || this.#handles.length === BLOCKS_MAX) this.#hasLeftOut = true;
    else {
      const number = this.#handles.push(handle) - 1;
      this.#numbers.set(block.offset, number);
      this.#addRows(block, number, edges);
    }
  }

  /** Notes that every block of the file was offered to `add`. */
  finish(): void {
    this.isComplete = !this.#hasLeftOut;
  }

  drop(): void {
    this.isDropped = true;
    this.#table = new Int32Array(0);
  }

  #addRows(block: RowBlock, number: number, { startsRow, endsRow }: BlockEdges): void {
    const { entryCount } = block;
    invariant(entryCount > 0, 'a released block is not indexed', block.offset);
    const hashes = this.#hashRows(block);
    for (let entry = 0, next = 1; entry < entryCount; entry = next++) {
      while (block.continuesRow(next)) next++;
      const isEdge = (entry === 0 && !startsRow) || (next === entryCount && !endsRow);
      this.#insert(hashes[entry]!, number, isEdge ? EDGE : entry);
    }
  }

  /**
   * Returns the hash of each entry's row. It also prefetches their slots in a branch-free loop, so
   * that the CPU cache misses overlap.
   */
  #hashRows(block: RowBlock): Int32Array {
    const { bytes, words, entryCount } = block;
    const hashes = entryCount < HASHES.length ? HASHES : new Int32Array(entryCount + 1);
    const table = this.#table;
    for (let entry = 0; entry < entryCount; entry++) {
      const at = block.rowLengthAt(entry);
      hashes[entry] = murmur(bytes, at + ROW_LENGTH_SIZE, words.getUint16(at), 0);
    }
    let read = 0;
    for (let entry = 0; entry < entryCount; entry++) read |= table[this.#homeOf(hashes[entry]!)]!;
    // The compiler would leave out reads whose result is not used.
    hashes[entryCount] = read;
    return hashes;
  }

  #insert(hash: number, number: number, at: number): void {
    const table = this.#table;
    let slot = this.#homeOf(hash);
    for (let probes = 0; probes < PROBES_MAX; probes++) {
      if (table[slot] === 0) {
        table[slot] = (number << TAG_BITS) | (hash & TAG_MASK);
        table[slot + 1] = at;
        return;
      }
      slot = slot + 2 === table.length ? 0 : slot + 2;
    }
    this.#hasLeftOut = true;
  }

  /** Returns the index of the first word of the hash's own slot. */
  #homeOf(hash: number): number {
    return (((hash >>> 0) * this.#slots * 2 ** -32) | 0) << 1;
  }
}
