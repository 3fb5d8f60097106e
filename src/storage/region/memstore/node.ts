/**
 * A B+tree node of sorted refs. A leaf's entries are cells. An inner node's entries are children,
 * each under a lower bound of its keys. The first child also takes all smaller keys.
 *
 * Invariants
 * - `prefixes[i]` holds the six symbols (probe.ts) of entry i's key after the first `skip`. The
 *   entries are sorted, so the prefixes are too.
 * - Every key that is searched for or inserted here lies within the fences [lowRef, highRef), where
 *   they are set. If both are, `skip` is at most the length of their common prefix, so every such
 *   key has the skipped symbols, and `checked` is false.
 * - A node at an edge of the tree lacks a fence. Its `skip` comes from the common prefix of its
 *   current keys, and `checked` is true: a search compares the skipped symbols first, and inserting
 *   a key that differs in them lowers `skip`.
 */
import type { Probe } from './probe.ts';
import type { NodeArrays, NodePool } from './node_pool.ts';
import { NO_REF } from './slabs.ts';

/** Entries of a full node. From 256 to 1024 speed is alike; fewer cost more memory. */
export const NODE_CAPACITY_DEFAULT = 512;
/** The estimated bytes of a node without its arrays, including its slot in the parent. */
export const NODE_OVERHEAD = 500;

export class IndexNode {
  prefixes: Float64Array;
  refs: Int32Array;
  readonly children: IndexNode[] | null;
  count = 0;
  capacity: number;
  skip = 0;
  checked = true;
  lowRef: number = NO_REF;
  highRef: number = NO_REF;
  /** Changes whenever an entry moves; a cursor compares it. */
  version = 0;
  /** Leaves only: the neighbours in order. */
  next: IndexNode | null = null;
  previous: IndexNode | null = null;

  #arrays: NodeArrays;

  constructor(arrays: NodeArrays, children: IndexNode[] | null) {
    this.#arrays = arrays;
    this.prefixes = arrays.prefixes;
    this.refs = arrays.refs;
    this.capacity = arrays.capacity;
    this.children = children;
  }

  /** Moves the entries to arrays of another capacity and gives back the old. */
  resize(capacity: number, pool: NodePool): void {
    const arrays = pool.take(capacity);
    arrays.prefixes.set(this.prefixes.subarray(0, this.count));
    arrays.refs.set(this.refs.subarray(0, this.count));
    pool.give(this.#arrays);
    this.#arrays = arrays;
    this.prefixes = arrays.prefixes;
    this.refs = arrays.refs;
    this.capacity = capacity;
  }

  /** Puts an entry at `index`; the capacity must allow it. */
  insertAt(index: number, prefix: number, ref: number): void {
    const { prefixes, refs, count } = this;
    if (count - index > 16) {
      prefixes.copyWithin(index + 1, index, count);
      refs.copyWithin(index + 1, index, count);
    } else {
      for (let i = count; i > index; i--) {
        prefixes[i] = prefixes[i - 1]!;
        refs[i] = refs[i - 1]!;
      }
    }
    prefixes[index] = prefix;
    refs[index] = ref;
    this.count = count + 1;
    this.version++;
  }

  /** Changes `skip` and recomputes the prefixes. Overwrites `scratch`. */
  setSkip(skip: number, blocks: readonly Uint8Array[], scratch: Probe): void {
    const { prefixes, refs, count } = this;
    this.skip = skip;
    for (let i = 0; i < count; i++) {
      scratch.setStored(blocks, refs[i]!);
      prefixes[i] = scratch.prefix(skip);
    }
  }
}
