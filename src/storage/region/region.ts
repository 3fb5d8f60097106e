/**
 * A region: the rows of one table in [startKey, endKey). It holds the row locks, the load counters
 * and the current `RegionVersion`, which has the memstores and files.
 */
import { compareBytes } from '../../base/cell/index.ts';
import { RowLocks } from './row_locks.ts';
import type { RegionVersion } from './region_version.ts';
import type { Store } from './store.ts';

export class Region {
  readonly id: number;
  readonly tableId: number;
  /** HBase's: the MD5 of `table,startKey,regionId.` in hex. */
  readonly encodedName: string;
  readonly startKey: Uint8Array;
  /** Empty: no end. */
  readonly endKey: Uint8Array;
  readonly locks: RowLocks = new RowLocks();
  /** The TSO, in halves, of the latest commit since it was opened, or of its split or merge. */
  newestHigh = 0;
  newestLow = 0;
  /** Reads and commits since it was opened: its load. */
  readRequests = 0;
  writeRequests = 0;
  #current: RegionVersion;

  constructor(
    identity: Pick<Region, 'id' | 'tableId' | 'encodedName' | 'startKey' | 'endKey'>,
    first: RegionVersion,
  ) {
    this.id = identity.id;
    this.tableId = identity.tableId;
    this.encodedName = identity.encodedName;
    this.startKey = identity.startKey;
    this.endKey = identity.endKey;
    this.#current = first;
  }

  /** Use it synchronously, or pin it before the first wait. */
  get current(): RegionVersion {
    return this.#current;
  }

  /** For `engine/install` only. */
  replaceVersion(next: RegionVersion): void {
    this.#current = next;
  }

  /** The stores of the current version. */
  get stores(): readonly Store[] {
    return this.#current.stores;
  }

  get formerStores(): readonly Store[] {
    return this.#current.formerStores;
  }

  /**
   * Raises the newest TSO for cells that arrived in files. The memstores may have later commits.
   */
  raiseNewestTso(high: number, low: number): void {
    if (high < this.newestHigh || (high === this.newestHigh && low < this.newestLow)) return;
    this.newestHigh = high;
    this.newestLow = low;
  }

  contains(row: Uint8Array): boolean {
    return (
      compareBytes(row, this.startKey) >= 0 &&
      (this.endKey.length === 0 || compareBytes(row, this.endKey) < 0)
    );
  }

  /** Bytes of memory that its memstores occupy, indexes included. */
  get memstoreHeapBytes(): number {
    let bytes = 0;
    for (const store of this.stores) bytes += store.memstoreHeapBytes;
    return bytes;
  }

  get memstoreCells(): number {
    let cells = 0;
    for (const store of this.stores) cells += store.memstoreCells;
    return cells;
  }
}

/** Index of the region that holds `row`, in a table's regions ordered by start key (the first starts at the empty key). */
export function regionIndexOf(
  regions: readonly { readonly startKey: Uint8Array }[],
  row: Uint8Array,
): number {
  let low = 0;
  let high = regions.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (compareBytes(regions[middle]!.startKey, row) <= 0) low = middle;
    else high = middle - 1;
  }
  return low;
}
