/**
 * The memstores and files of a region at one time. A version never changes, except that commits
 * append to its active memstores. The engine's installer replaces it with the next one.
 */
import { isLess } from '../../base/cell/index.ts';
import type { Store } from './store.ts';
import type { StoreFile } from './store_file.ts';

export class RegionVersion {
  /** In byte order of the family names. The index is the family index of a mutation buffer. */
  readonly stores: readonly Store[];
  /** Stores of dropped families, kept for time-travel reads. They have no cells in memory. */
  readonly formerStores: readonly Store[];
  /** The greatest drop TSO of the history files, in halves. */
  readonly #newestDropHigh: number = 0;
  readonly #newestDropLow: number = 0;

  constructor(stores: readonly Store[], formerStores: readonly Store[]) {
    this.stores = stores;
    this.formerStores = formerStores;
    for (const { dropHigh, dropLow } of stores.flatMap(({ history }) => history)) {
      if (!isLess(this.#newestDropHigh, this.#newestDropLow, dropHigh, dropLow)) continue;
      this.#newestDropHigh = dropHigh;
      this.#newestDropLow = dropLow;
    }
  }

  /** The stores of current and of dropped families. */
  get allStores(): Store[] {
    return [...this.stores, ...this.formerStores];
  }

  /** Every store file and history file that the version names. */
  get files(): StoreFile[] {
    return this.allStores.flatMap((store) => store.allFiles);
  }

  /** Returns the store of a current or dropped family, or null if there is none. */
  storeOf(familyId: number): Store | null {
    return this.allStores.find((store) => store.familyId === familyId) ?? null;
  }

  /** Returns whether a reader at this TSO must read history files. */
  needsHistory(high: number, low: number): boolean {
    return isLess(high, low, this.#newestDropHigh, this.#newestDropLow);
  }
}
