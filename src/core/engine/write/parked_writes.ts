/**
 * Counts the writes of a store whose rows wait for the clock. A server reads it, so that these
 * writes do not use up the limits that the writes and reads of other rows need.
 */
export class ParkedWrites {
  count = 0;
  /** The size of their cells. */
  bytes = 0;
  /** The number of writes that were ever parked. */
  total = 0;
  readonly #listeners = new Set<() => void>();

  /** Counts a write until `remove`. */
  add(bytes: number): void {
    this.count++;
    this.total++;
    this.bytes += bytes;
    for (const listener of this.#listeners) listener();
  }

  remove(bytes: number): void {
    this.count--;
    this.bytes -= bytes;
  }

  /**
   * Calls `listener` for each write that is parked, and returns the function that ends this. The
   * listener runs within the write path, so it must neither write nor throw.
   */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Returns true when `writes` has settled, or false as soon as one of them may be parked.
   * `totalBefore` is `total` from before they began: a write that was parked earlier is not theirs.
   */
  async unlessParked(writes: Promise<unknown>, totalBefore: number): Promise<boolean> {
    if (this.count > 0 && this.total > totalBefore) return false;
    let stop!: () => void;
    const hasSettled = await new Promise<boolean>((resolve) => {
      const end = (): void => resolve(true);
      stop = this.watch(() => resolve(false));
      writes.then(end, end);
    });
    stop();
    return hasSettled;
  }
}
