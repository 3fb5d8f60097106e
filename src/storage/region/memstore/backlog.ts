/**
 * New rows of a memstore that are not in its ordered index yet. Neither writes nor gets need that
 * index, so rows are inserted while the disk syncs, and at the latest before a scan or a flush.
 * They are inserted roughly in key order, so that the rows of one leaf find it in the CPU cache.
 */
import { KEY_AT, ROW_AT, u16 } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import { blockOf, keyValueAt } from './slabs.ts';
import type { SortedIndex } from './sorted_index.ts';

/** Fewer rows are not sorted, because they seldom share a leaf. */
const SORTED_MIN = 128;
/** A row's sort key is one double: ORDER_BYTES of its row key, then its index below COUNT_MAX. */
const ORDER_BYTES = 4;
const COUNT_MAX = 2 ** 20;
/** The longest common prefix that is skipped. Rows that share much more stay in arrival order. */
const SHARED_MAX = 64;

export class Backlog {
  count = 0;
  /** Set when a cursor seeks; for its owner to clear. */
  wasRead = false;
  readonly #index: SortedIndex;
  readonly #blocks: readonly Uint8Array[];
  /**
   * `#ordered` is being indexed, from `#at` on. `#arrived` has the refs added since it was sorted.
   */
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

/** Returns the refs stably sorted by the ORDER_BYTES that follow their rows' common prefix. */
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
  // `&` is exact on the low bits of any integer below 2^53.
  return refs.map((_, i) => refs[keys[i]! & (COUNT_MAX - 1)]!);
}

/** Returns the length of the rows' common prefix, at most SHARED_MAX. */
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
