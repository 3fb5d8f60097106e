/**
 * A hash table from row to position for one file, in memory only. One probe replaces the Bloom
 * filter, the block index and the search in the block. Blocks are added as gets touch them, and
 * their entries outlive them in the cache. Once every block is in, the table also proves absence.
 *
 * Open addressing with linear probing. The high bits of the hash choose the slot, which has two words:
 *
 *     0   number of the block, from 1, « 12 | low 12 bits of the hash; 0: the slot is free
 *     1   offset of the row's first cell in the block; EDGE for a block's first and last row,
 *         which may have cells in a neighbouring block
 */
import { END, KEY_AT, READY, ROW_AT, WAIT } from '../../cell/index.ts';
import type { SeekKey, SourceState } from '../../cell/index.ts';
import type { BlockHandle } from '../block_cache.ts';
import { sameRowAt } from './block_run.ts';
import type { BlockRun } from './block_run.ts';
import { ColumnSet } from './column_set.ts';
import type { DataBlock, FileStamp } from '../data_block.ts';
import { murmur } from '../hashes.ts';
import type { IndexMemory } from './row_index_budget.ts';

const TAG_BITS = 12;
const TAG_MASK = (1 << TAG_BITS) - 1;
const BLOCKS_MAX = 2 ** (31 - TAG_BITS);
const EDGE = -1;
/** An absent row costs 3.6 slots at this load, mostly in one line of the processor's cache. */
const LOAD = 0.6;
const SLOT_BYTES = 8;
/** Only rows that were made to collide come this far. They are left out, and found by search. */
const PROBES_MAX = 512;
/** A block's entries in `#numbers` and `#handles`, roughly. */
const BLOCK_BYTES = 64;
const OBJECT_BYTES = 600;

const slotsFor = (rowCount: number): number => Math.ceil(rowCount / LOAD) + 1;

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
  readonly #columns: ColumnSet = new ColumnSet();
  #qualifiers: readonly Uint8Array[] | null = null;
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
   * Looks a row up by its `murmur` hash. READY: `run` stands on its first cell. END: it has no
   * slot, so no added block has it. WAIT: the file probably has it, but it must be searched for.
   */
  find(key: SeekKey, hash: number, run: BlockRun, stamp: FileStamp | null): SourceState {
    const table = this.#table;
    const tag = hash & TAG_MASK;
    let slot = this.#homeOf(hash);
    for (let probes = 0; probes < PROBES_MAX; probes++) {
      const word = table[slot]!;
      if (word === 0) break;
      if ((word & TAG_MASK) === tag) {
        const handle = this.#handles[word >> TAG_BITS]!;
        const block = handle === null ? null : (handle.block as DataBlock | null);
        const at = table[slot + 1]!;
        if (block === null || at === EDGE) return WAIT;
        if (hasRow(block, at, key)) {
          handle.touch();
          run.start(block, at, stamp, false);
          return READY;
        }
      }
      slot = slot + 2 === table.length ? 0 : slot + 2;
    }
    return END;
  }

  /** Reads the hash's own slot, so that the cache misses of several files overlap. Returns any number. */
  prefetch(hash: number): number {
    return this.#table[this.#homeOf(hash)]!;
  }

  /** The qualifiers of all puts of the file, in byte order; null if they are many or not known yet. */
  get qualifiers(): readonly Uint8Array[] | null {
    return this.#qualifiers;
  }

  /** Returns whether the block at this offset of the file was added. */
  has(offset: number): boolean {
    return this.#numbers.has(offset);
  }

  /** Adds the rows of a whole block, unless they are in. `handle` is the block's in the cache, if it is there. */
  add(block: DataBlock, handle: BlockHandle | null): void {
    const known = this.#numbers.get(block.offset);
    if (known !== undefined) this.#handles[known] = handle;
    else if (this.isDropped || this.#handles.length === BLOCKS_MAX) this.#hasLeftOut = true;
    else {
      const number = this.#handles.push(handle) - 1;
      this.#numbers.set(block.offset, number);
      this.#addRows(block, number);
    }
  }

  /** Notes that every block of the file was offered to `add`. */
  finish(): void {
    this.isComplete = !this.#hasLeftOut;
    if (this.isComplete) this.#qualifiers = this.#columns.qualifiers;
  }

  drop(): void {
    this.isDropped = true;
    this.#table = new Int32Array(0);
  }

  #addRows(block: DataBlock, number: number): void {
    const { bytes, words } = block;
    const offsets = block.cellOffsets();
    const count = offsets.length;
    for (let from = 0, width = 1; from < count; from += width) {
      const at = offsets[from]!;
      // Rows mostly have as many cells as the row before, and then two comparisons find the end.
      const guess = from + width - 1;
      if (width > 1 && (guess >= count || !sameRowAt(words, at, offsets[guess]!))) width = 1;
      while (from + width < count && sameRowAt(words, at, offsets[from + width]!)) width++;
      this.#columns.addRow(words, offsets, from, from + width);
      const hash = murmur(bytes, at + ROW_AT, words.getUint16(at + KEY_AT), 0);
      this.#insert(hash, number, from === 0 || from + width === count ? EDGE : at);
    }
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

function hasRow({ bytes, words }: DataBlock, at: number, key: SeekKey): boolean {
  const { row, rowAt, rowLength } = key;
  if (words.getUint16(at + KEY_AT) !== rowLength) return false;
  for (let i = 0; i < rowLength; i++) if (bytes[at + ROW_AT + i] !== row[rowAt + i]) return false;
  return true;
}
