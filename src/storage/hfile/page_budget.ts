/**
 * The share of the block cache's budget that pages (core/engine/pages) take. A page is expensive to
 * fill, so a new one displaces only those that have been idle for long. A table far beyond the cache
 * thus keeps the pages that it has, and fills no more.
 */

/** A page is idle once reads have missed so many rows for each byte that pages take. */
const IDLE_ROWS_PER_BYTE = 1 / 2;
/** The rest is for the vectors and patches of the pages, which would otherwise evict each other. */
const FILLED_SHARE = 7 / 8;
/** The pages that one request tests for idleness. */
const TESTED_MAX = 4;

/** A page as the budget sees it. */
export interface PageMemory {
  /** What the budget has charged for it. */
  chargedBytes: number;
  /** The budget's `missedRows` at the last use. */
  usedAt: number;
  /** Takes it out of its store, and calls `PageBudget#remove`. */
  drop(): void;
}

interface Room {
  /** Returns the most that pages may take now. */
  bytesMax(): number;
  /** Returns whether a cache that grows on demand takes so many bytes more. */
  isWanted(bytes: number): boolean;
  /** Evicts blocks or pages until the cache is within its budget. */
  onGrowth(): void;
  onFreed(bytes: number): void;
}

export class PageBudget {
  sizeBytes = 0;
  /** The gets, and the pages of scans, that pages have served. */
  hits = 0;
  /** The rows that typed reads have read without a page. */
  missedRows = 0;
  /** False where `getSync` cannot read the disk, and so needs every block that is cached. */
  mayDisplace = false;
  #isClosed = false;
  readonly #room: Room;
  readonly #pages = new Set<PageMemory>();

  constructor(room: Room) {
    this.#room = room;
  }

  /** Returns whether a page of this size fits, after dropping idle ones if necessary. `wanted` is the demand in pages. */
  admits(bytes: number, wanted: number): boolean {
    const fits = (): boolean => this.sizeBytes + bytes <= FILLED_SHARE * this.#room.bytesMax();
    for (let i = 0; i < TESTED_MAX && this.#pages.size > 0 && !fits(); i++) {
      const oldest = this.#pages.values().next().value!;
      if (this.missedRows - oldest.usedAt > IDLE_ROWS_PER_BYTE * this.sizeBytes) oldest.drop();
      else if (this.#pages.delete(oldest)) this.#pages.add(oldest);
    }
    return !this.#isClosed && fits() && this.#room.isWanted(wanted * bytes);
  }

  /** Returns whether pages of this size would fit, if there were no others. */
  couldHold(bytes: number): boolean {
    return bytes <= this.#room.bytesMax();
  }

  /** Adds a page, or notes its new size. That may evict any page, also this one. */
  charge(page: PageMemory, bytes: number): void {
    this.#pages.add(page);
    this.sizeBytes += bytes - page.chargedBytes;
    page.chargedBytes = bytes;
    this.#room.onGrowth();
  }

  remove(page: PageMemory): void {
    this.#pages.delete(page);
    this.sizeBytes -= page.chargedBytes;
    this.#room.onFreed(page.chargedBytes);
    page.chargedBytes = 0;
  }

  /** Drops all pages, and admits no more. */
  close(): void {
    this.#isClosed = true;
    this.shrinkTo(0);
  }

  /** Drops pages until the rest take at most so many bytes. */
  shrinkTo(bytesMax: number): void {
    if (this.sizeBytes <= bytesMax) return;
    for (const page of this.#pages) {
      page.drop();
      if (this.sizeBytes <= bytesMax) return;
    }
  }
}
