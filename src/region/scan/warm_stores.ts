/**
 * A kept reader stands on a block of every file that it has searched, whether the cache still has that or not. It saves the next
 * read nearby a search, but would take 64 KB for each file of each region, beside the cache's budget. So only the readers that
 * have searched last keep their blocks.
 */

/** A family as a point reader keeps it. */
export interface WarmStore {
  readonly fileCount: number;
  /** Lets go of its blocks, unless it is in the middle of a read. */
  rest(): void;
}

/** Cursors that stand on a block, of all readers together: 8 MB of HBase's usual blocks. */
const CURSORS_MAX = 128;

/** One an engine. */
export class WarmStores {
  /** The oldest first. */
  readonly #stores = new Set<WarmStore>();
  #cursors = 0;

  /** Behind a search of its files, for a store that is not here. The last one stays however many files it has. */
  add(store: WarmStore): void {
    this.#cursors += store.fileCount;
    for (const oldest of this.#stores) {
      if (this.#cursors <= CURSORS_MAX) break;
      this.delete(oldest);
      oldest.rest();
    }
    this.#stores.add(store);
  }

  delete(store: WarmStore): void {
    if (this.#stores.delete(store)) this.#cursors -= store.fileCount;
  }
}
