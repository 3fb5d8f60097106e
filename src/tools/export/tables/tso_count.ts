/** Counts distinct TSOs. It keeps only those that may come twice, in eight bytes each. */
export class TsoCount {
  #unique = 0;
  // A Set holds at most 2^24 entries, and a log can have more commits.
  #kept = new BigUint64Array(16);
  #length = 0;

  /** Adds a TSO. `mayRepeat` must be true in every call for a TSO that comes more than once. */
  add(tso: bigint, mayRepeat: boolean): void {
    if (!mayRepeat) {
      this.#unique++;
      return;
    }
    if (this.#length === this.#kept.length) {
      const grown = new BigUint64Array(2 * this.#length);
      grown.set(this.#kept);
      this.#kept = grown;
    }
    this.#kept[this.#length++] = tso;
  }

  /** Returns the number of distinct TSOs. */
  total(): number {
    const sorted = this.#kept.subarray(0, this.#length).sort();
    return sorted.reduce((sum, tso, i) => (tso === sorted[i - 1] ? sum : sum + 1), this.#unique);
  }
}
