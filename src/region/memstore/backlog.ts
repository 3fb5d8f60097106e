/**
 * New rows of a memstore that are not in its ordered index yet. Neither writes nor gets need that
 * index, so rows are inserted while the disk syncs, and at the latest before a scan or a flush.
 * They are inserted roughly in key order, so that the rows of one leaf find it in the CPU cache.
 */
import { KEY_AT, ROW_AT, u16 } from '../../cell/index.ts';
import { invariant } from '../../io/index.ts';
import { blockOf, keyValueAt } from './slabs.ts';
import type { SortedIndex } from './sorted_index.ts';

/** Fewer seldom meet in a leaf. */
const SORTED_MIN = 128;
/** What is sorted is one double a row: so many bytes of its row, then its place among so many. */
const ORDER_BYTES = 4;
const COUNT_MAX = 2 ** 20;
/** Rows that share more are left as they came. */
const SHARED_MAX = 64;

export class Backlog {
  /** Rows that wait. */
  count = 0;
  /** Set when a cursor seeks; for its owner to clear. */
  wasRead = false;
  readonly #index: SortedIndex;
  readonly #blocks: readonly Uint8Array[];
  /** Refs in the order in which they are indexed, from `#at` on; and those that have come since. */
  #ordered: number[] = [];
  #at = 0;
  #arrived: number[] = [];

  constructor(index: SortedIndex, blocks: readonly Uint8Array[]) {
    this.#index = index;
    this.#blocks = blocks;
  }

  add(ref: number): void {
    invariant(this.#arrived.push(ref) <= COUNT_MAX, 'a backlog is worked off as it grows');
    this.count++;
  }

  /** Makes the index complete. Overwrites its probe. */
  beforeRead(): void {
    this.wasRead = true;
    if (this.count > 0) this.index(this.count);
  }

  /** Indexes up to `most` rows and returns how many. Overwrites the index's probe. */
  index(most: number): number {
    const count = Math.min(most, this.count);
    const index = this.#index;
    for (let i = 0; i < count; i++) {
      if (this.#at === this.#ordered.length) this.#takeArrived();
      const ref = this.#ordered[this.#at++]!;
      index.probe.setStored(this.#blocks, ref);
      index.insert(ref);
    }
    this.count -= count;
    if (this.count === 0 && this.#at >= SORTED_MIN) this.#takeArrived(); // Releases a long array.
    return count;
  }

  #takeArrived(): void {
    const refs = this.#arrived;
    this.#ordered = refs.length < SORTED_MIN ? refs : nearlySorted(this.#blocks, refs);
    this.#at = 0;
    this.#arrived = [];
  }
}

/** The refs by the first bytes in which their rows differ, else as they are. */
function nearlySorted(blocks: readonly Uint8Array[], refs: readonly number[]): number[] {
  const from = sharedRowLength(blocks, refs);
  const keys = new Float64Array(refs.length);
  for (let i = 0; i < refs.length; i++) {
    const block = blockOf(blocks, refs[i]!);
    const at = keyValueAt(refs[i]!);
    const rowLength = u16(block, at + KEY_AT);
    let key = 0;
    for (let j = from; j < from + ORDER_BYTES; j++) {
      key = key * 256 + (j < rowLength ? block[at + ROW_AT + j]! : 0);
    }
    keys[i] = key * COUNT_MAX + i;
  }
  keys.sort();
  // The lower bits of an integer below 2^53, exactly.
  return refs.map((_, i) => refs[keys[i]! & (COUNT_MAX - 1)]!);
}

/** Bytes with which all the rows begin. */
function sharedRowLength(blocks: readonly Uint8Array[], refs: readonly number[]): number {
  const first = blockOf(blocks, refs[0]!);
  const firstAt = keyValueAt(refs[0]!) + ROW_AT;
  let shared = SHARED_MAX;
  for (let i = 0; i < refs.length && shared > 0; i++) {
    const block = blockOf(blocks, refs[i]!);
    const at = keyValueAt(refs[i]!);
    const most = Math.min(shared, u16(block, at + KEY_AT));
    shared = 0;
    while (shared < most && block[at + ROW_AT + shared] === first[firstAt + shared]) shared++;
  }
  return shared;
}
