/**
 * The share of the block cache's budget that row indexes take. An index is expensive to build, so
 * a new one displaces only those that have been idle for long. A file without one is searched.
 */

/** An index is idle after this many lookups in other files. */
const IDLE_LOOKUPS = 1_000_000;

/** A row index as the budget sees it. */
export interface IndexMemory {
  readonly sizeBytes: number;
  /** The budget's count of lookups at the last use. */
  usedAt: number;
  /** Frees the memory. The index is not used afterwards. */
  drop(): void;
}

export class RowIndexBudget {
  sizeBytes = 0;
  /** Lookups that an index answered without a search. */
  hits = 0;
  readonly #bytesMax: () => number;
  readonly #onGrowth: () => void;
  readonly #indexes = new Set<IndexMemory>();
  #lookups = 0;

  /** `onGrowth` evicts blocks to make up for a new index. */
  constructor(bytesMax: () => number, onGrowth: () => void) {
    this.#bytesMax = bytesMax;
    this.#onGrowth = onGrowth;
  }

  /** Counts a lookup in a file; `index` is null if the file has none. */
  use(index: IndexMemory | null, isHit: boolean): void {
    this.#lookups++;
    if (index !== null) index.usedAt = this.#lookups;
    if (isHit) this.hits++;
  }

  /** Returns whether an index of this size fits, after dropping idle ones if necessary. */
  admits(sizeBytes: number): boolean {
    if (sizeBytes > this.#bytesMax()) return false;
    for (const index of this.#indexes) {
      if (this.sizeBytes + sizeBytes <= this.#bytesMax()) break;
      if (this.#lookups - index.usedAt > IDLE_LOOKUPS) this.drop(index);
    }
    return this.sizeBytes + sizeBytes <= this.#bytesMax();
  }

  /** Adds an index that was just admitted. */
  add(index: IndexMemory): void {
    index.usedAt = this.#lookups;
    this.#indexes.add(index);
    this.sizeBytes += index.sizeBytes;
    this.#onGrowth();
  }

  /** Drops the least recently used indexes until the rest fit a share that has become smaller. */
  shrink(): void {
    while (this.sizeBytes > Math.max(0, this.#bytesMax())) {
      this.drop([...this.#indexes].reduce((a, b) => (a.usedAt <= b.usedAt ? a : b)));
    }
  }

  /** Idempotent. */
  drop(index: IndexMemory): void {
    if (!this.#indexes.delete(index)) return;
    this.sizeBytes -= index.sizeBytes;
    index.drop();
  }
}
