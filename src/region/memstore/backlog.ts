/**
 * Cells that lie in a memstore's slabs and are not in its index yet. Finding a cell's place is most of an insert, and no writer needs
 * it: it is done while the disk syncs or the client works on its answer, and at the latest before a cursor seeks.
 *
 * Cells go into the index about in the order of their rows, so that those of one leaf meet it in the processor's cache. Cells
 * of one row keep the order in which they came: of two with the same full key the later stays.
 */
import { KEY_AT, ROW_AT, u16 } from '../../cell/index.ts';
import { invariant } from '../../io/index.ts';
import { NO_REF, blockOf, keyValueAt } from './slabs.ts';
import type { SortedIndex } from './sorted_index.ts';

/** Fewer seldom meet in a leaf. */
const SORTED_MIN = 128;
/** What is sorted is one double a cell: so many bytes of its row, then its place among so many. */
const ORDER_BYTES = 4;
const COUNT_MAX = 2 ** 20;
/** Rows that share more are left as they came. */
const SHARED_MAX = 64;

export class Backlog {
  /** Cells that wait. */
  count = 0;
  /** Set when a cursor seeks; for its owner to clear. */
  wasRead = false;
  readonly #index: SortedIndex;
  readonly #blocks: readonly Uint8Array[];
  readonly #onReplaced: (replaced: number, ref: number) => void;
  /** Refs in the order in which they are indexed, from `#at` on; and those that have come since. */
  #ordered: number[] = [];
  #at = 0;
  #arrived: number[] = [];

  /** `onReplaced` is told of each cell that takes the place of one with the same full key. */
  constructor(
    index: SortedIndex,
    blocks: readonly Uint8Array[],
    onReplaced: (replaced: number, ref: number) => void,
  ) {
    this.#index = index;
    this.#blocks = blocks;
    this.#onReplaced = onReplaced;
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

  /** Indexes up to `most` cells, and says how many. Overwrites the index's probe. */
  index(most: number): number {
    const count = Math.min(most, this.count);
    const index = this.#index;
    for (let i = 0; i < count; i++) {
      if (this.#at === this.#ordered.length) this.#takeArrived();
      const ref = this.#ordered[this.#at++]!;
      index.probe.setStored(this.#blocks, ref);
      const replaced = index.insert(ref);
      if (replaced !== NO_REF) this.#onReplaced(replaced, ref);
    }
    this.count -= count;
    if (this.count === 0 && this.#at >= SORTED_MIN) this.#takeArrived(); // Lets go of a long array.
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

/** Bytes with which the rows of all cells begin. */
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
