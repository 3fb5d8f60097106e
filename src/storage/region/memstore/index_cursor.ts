/**
 * A position in a `SortedIndex` that survives inserts. When its leaf has changed, the cursor finds
 * its entry again by key. Moves return the entry's ref, or NO_REF beyond either end; after that only
 * a seek may follow.
 */
import { invariant } from '../../../io/index.ts';
import type { Probe } from './probe.ts';
import type { IndexNode } from './node.ts';
import { NO_REF, TOUCH_COUNT, touchCells } from './slabs.ts';
import type { SortedIndex } from './sorted_index.ts';

export class IndexCursor {
  /** The key that `seek`, `seekBefore` and `reseek` look for. It is shared with the index. */
  readonly probe: Probe;
  readonly #index: SortedIndex;
  readonly #blocks: readonly Uint8Array[];
  #leaf: IndexNode;
  #at = 0;
  #version = 0;
  #ref: number = NO_REF;
  /** Keeps the result of `touchCells`. */
  #touched = 0;

  constructor(index: SortedIndex, blocks: readonly Uint8Array[]) {
    this.probe = index.probe;
    this.#index = index;
    this.#blocks = blocks;
    this.#leaf = index.firstLeaf;
  }

  first(): number {
    return this.#stand(this.#index.firstLeaf, 0);
  }

  last(): number {
    const leaf = this.#index.lastLeaf();
    return this.#standBefore(leaf, leaf.count);
  }

  /** Moves to the first entry at or after the probe. */
  seek(): number {
    this.#index.find();
    return this.#stand(this.#index.leaf, this.#index.at);
  }

  /** Moves to the last entry before the probe. */
  seekBefore(): number {
    this.#index.find();
    return this.#standBefore(this.#index.leaf, this.#index.at);
  }

  /** Moves forward to the first entry at or after the probe. Call `refresh` before setting it. */
  reseek(): number {
    const { probe } = this;
    const leaf = this.#leaf;
    if (probe.compare(this.#blocks, this.#ref, 0) <= 0) return this.#ref;
    // A leaf may be searched only for keys between its fences. The probe is after the current
    // entry, so only the upper fence needs a check.
    const isBeyond = leaf.highRef !== NO_REF && probe.compare(this.#blocks, leaf.highRef, 0) >= 0;
    return isBeyond ? this.seek() : this.#stand(leaf, this.#index.findInLeaf(leaf, this.#at + 1));
  }

  next(): number {
    this.refresh();
    const leaf = this.#leaf;
    const at = this.#at + 1;
    if (at >= leaf.count) return this.#stand(leaf, at);
    if ((at & (TOUCH_COUNT - 1)) === 0) {
      this.#touched = (this.#touched + touchCells(this.#blocks, leaf.refs, at, leaf.count)) & 0xff;
    }
    this.#at = at;
    return (this.#ref = leaf.refs[at]!);
  }

  /**
   * Moves ahead within the leaf, by at most `most` entries, if `accepts` the entry that it would
   * reach. Returns the number of steps, or -1 if that entry was refused.
   */
  skipInLeaf(most: number, accepts: (ref: number) => boolean): number {
    this.refresh();
    const steps = Math.min(most, this.#leaf.count - 1 - this.#at);
    if (!accepts(this.#leaf.refs[this.#at + steps]!)) return -1;
    this.#stand(this.#leaf, this.#at + steps);
    return steps;
  }

  /** Returns what `next` would, without moving. */
  peek(): number {
    this.refresh();
    const leaf = this.#leaf;
    if (this.#at + 1 < leaf.count) return leaf.refs[this.#at + 1]!;
    return leaf.next === null ? NO_REF : leaf.next.refs[0]!;
  }

  /** Finds the current entry again if its leaf has changed. May overwrite the probe. */
  refresh(): void {
    if (this.#leaf.version !== this.#version) this.#reposition();
  }

  #reposition(): void {
    const leaf = this.#leaf;
    if (this.#at < leaf.count && leaf.refs[this.#at] === this.#ref) {
      this.#version = leaf.version;
      return;
    }
    this.probe.setStored(this.#blocks, this.#ref);
    this.seek();
    invariant(this.#index.exact, 'the entry under a cursor has left the memstore');
  }

  /** Stands on entry `at` of a leaf, or on the next leaf's first if `at` is its count. */
  #stand(leaf: IndexNode, at: number): number {
    if (at >= leaf.count) return leaf.next === null ? NO_REF : this.#stand(leaf.next, 0);
    this.#leaf = leaf;
    this.#at = at;
    this.#version = leaf.version;
    return (this.#ref = leaf.refs[at]!);
  }

  #standBefore(leaf: IndexNode, at: number): number {
    if (at > 0) return this.#stand(leaf, at - 1);
    return leaf.previous === null ? NO_REF : this.#stand(leaf.previous, leaf.previous.count - 1);
  }
}
