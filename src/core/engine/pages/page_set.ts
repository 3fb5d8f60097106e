/** The pages of one store: their order, and the marks and patches of their rows. */
import { NO_BYTES, compareRanges, equalBytes, isLess } from '../../../base/cell/index.ts';
import type { ReadSpec, TableSchema } from '../../../base/model/index.ts';
import type { PageLayout } from '../../../base/model/page_row.ts';
import { latin1Slice } from '../../../base/model/saved_types/in_place.ts';
import type { PageBudget } from '../../../storage/hfile/index.ts';
import type { Store, StorePages } from '../../../storage/region/index.ts';
import { PATCH_COST, PageAccount } from './account.ts';
import { layoutOf } from './layout.ts';
import { INDEX_AT_GETS, MARKED_MAX, PAGE_ROWS } from './limits.ts';
import { Page } from './page.ts';
import type { PageBuilder } from './page_builder.ts';
import { PageIndex } from './page_index.ts';
import { RowNotes } from './row_notes.ts';

export class PageSet implements StorePages {
  store: Store;
  readonly schema: TableSchema;
  /** Null until the store has been read enough, and if it can have no pages. */
  layout: PageLayout | null = null;
  /** Set with the layout. */
  notes: RowNotes | null = null;
  index: PageIndex | null = null;
  /** In the order of their keys. A page's `to` is the next one's `from` itself, if the two are equal. */
  readonly pages: Page[] = [];
  readonly account: PageAccount = new PageAccount();
  /** A get that pages serve, and for which each of their rows counts. */
  wholeRead: ReadSpec | null = null;
  /** As in `Page`, for the gap before the first. */
  isBeforeLongGap = true;
  /** Grows with each marked row. */
  changes = 0;
  /** The rows that are marked now. */
  markedRows = 0;
  readonly budget: PageBudget;
  #isClosed = false;

  constructor(store: Store, schema: TableSchema, budget: PageBudget) {
    this.store = store;
    this.schema = schema;
    this.budget = budget;
  }

  get canFill(): boolean {
    return this.layout !== null && this.account.credit >= PAGE_ROWS;
  }

  /**
   * Counts rows that were read without a page, each of which has cost as much as `weight` rows of a fill.
   * The store has no commit after `applied`.
   */
  earn(
    rows: number,
    weight: number,
    applied: { readonly appliedHigh: number; readonly appliedLow: number },
  ): void {
    this.budget.missedRows += rows;
    if (this.layout !== null) this.account.earn(weight * rows);
    else if (!this.#isClosed && this.account.begins(rows, this.store))
      this.#begin(applied.appliedHigh, applied.appliedLow);
  }

  #begin(appliedHigh: number, appliedLow: number): void {
    const { store } = this;
    this.layout = layoutOf(this.schema, store);
    if (this.layout === null) return this.close();
    // In a secondary, the memstores may be ahead of the applied point.
    let [high, low] = [appliedHigh, appliedLow];
    for (const { stats } of store.memstores)
      if (isLess(high, low, stats.maxWriteHigh, stats.maxWriteLow))
        [high, low] = [stats.maxWriteHigh, stats.maxWriteLow];
    this.index = new PageIndex();
    store.memstore.listener = this.notes = new RowNotes(high, low, this.#mark);
  }

  /** Makes them the pages of a version of the store that has the same rows. */
  moveTo(store: Store): void {
    this.#stopNotes();
    this.store.pages = null;
    this.store = store;
    store.pages = this;
    store.memstore.listener = this.notes;
  }

  /** Drops all pages, and fills no more. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.rest();
  }

  /** Drops all pages, and takes no notes until it begins again. */
  rest(): void {
    this.#stopNotes();
    this.account.rest();
    this.layout = this.notes = this.index = this.wholeRead = null;
    this.markedRows = 0;
    this.changes++;
    for (const page of this.pages.splice(0)) this.budget.remove(page);
  }

  #stopNotes(): void {
    if (this.store.memstore.listener === this.notes) this.store.memstore.listener = null;
  }

  /** Returns the position of the last page that begins at or before the key, or -1. */
  find(key: Uint8Array, at: number = 0, length: number = key.length): number {
    const { pages } = this;
    let low = 0;
    for (let high = pages.length; low < high;) {
      const middle = (low + high) >>> 1;
      const { from } = pages[middle]!;
      if (compareRanges(from, 0, from.length, key, at, length) <= 0) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** As `find`, for the keys just before `end`, which is empty for no end. */
  findBefore(end: Uint8Array): number {
    if (end.length === 0) return this.pages.length - 1;
    const position = this.find(end);
    return position >= 0 && equalBytes(this.pages[position]!.from, end) ? position - 1 : position;
  }

  readonly #mark = (bytes: Buffer, at: number, length: number, high: number, low: number): void => {
    this.changes++;
    // The next read ends a losing store's pages before it uses any.
    if (this.account.isLosing) return;
    let page = this.index!.take(bytes, at, length);
    if (page === null) {
      page = this.pages[this.find(bytes, at, length)] ?? null;
      const to = page?.to ?? NO_BYTES;
      if (
        page === null ||
        (to.length > 0 && compareRanges(bytes, at, length, to, 0, to.length) >= 0)
      )
        return;
    }
    page.raise(high, low);
    this.account.marked();
    const { size } = (page.marked ??= new Set());
    this.markedRows += page.marked.add(latin1Slice.call(bytes, at, at + length)).size - size;
    if (page.marked.size > MARKED_MAX) this.drop(page);
  };

  /** Adds the builder's rows as the page of a range that no other page overlaps. */
  add(from: Uint8Array, to: Uint8Array, built: PageBuilder, isBeforeLongGap: boolean): void {
    const position = this.find(from) + 1;
    const [before, after] = [this.pages[position - 1]?.to, this.pages[position]?.from];
    const first = before !== undefined && equalBytes(before, from) ? before : new Uint8Array(from);
    const last = after !== undefined && equalBytes(after, to) ? after : new Uint8Array(to);
    const page = new Page(this, first, last, built);
    page.raise(this.notes!.high, this.notes!.low);
    page.usedAt = this.budget.missedRows;
    page.isBeforeLongGap = isBeforeLongGap;
    // The fill was paid for as a whole page.
    if (built.refused === null) this.account.earn((3 * (PAGE_ROWS - built.rows)) >> 2);
    this.pages.splice(position, 0, page);
    this.charge(page);
  }

  /** Replaces a marked row by the builder's. It may drop the page. */
  patch(page: Page, name: string, key: Uint8Array, built: PageBuilder): void {
    const index = this.index!;
    this.account.gain(-PATCH_COST);
    if (built.rows > 0 && !page.hasRoomFor(built.usedBytes)) {
      if (!page.mayGrow) {
        this.account.earn(3 * PAGE_ROWS);
        return this.drop(page);
      }
      if (page.movesRows) {
        // A page that gets still use returns to the hash table.
        index.removePage(page);
        page.gets = 0;
      }
      page.grow(built.usedBytes);
    }
    const at = page.splice(key, built);
    if (at >= 0 && page.number !== 0) index.add(page, at);
    page.marked!.delete(name);
    this.markedRows--;
    if (page.marked!.size === 0) page.marked = null;
    if (page.rows === 0) this.#joinEmpty(page);
    this.charge(page);
  }

  /** The head of a queue would otherwise grow an empty page for each that was consumed. */
  #joinEmpty(page: Page): void {
    const before = this.pages[this.find(page.from) - 1];
    if (page.marked !== null || before?.to !== page.from || before.rows > 0) return;
    this.drop(page);
    before.to = page.to;
    before.raise(page.high, page.low);
    before.fromMs = Math.max(before.fromMs, page.fromMs);
  }

  /** Returns the offset of a key's row in its page, or -1. */
  search(page: Page, key: Uint8Array): number {
    if (page.isIndexed) return this.index!.find(key) === null ? -1 : this.index!.at;
    if (++page.gets === INDEX_AT_GETS) {
      this.index!.addPage(page);
      this.charge(page);
    }
    const position = page.search(key);
    return page.hasKeyAt(position, key) ? page.starts[position]! : -1;
  }

  has(page: Page): boolean {
    return this.pages[this.find(page.from)] === page;
  }

  /** Tells the budget of a page's new size, which may evict any page. */
  charge(page: Page): void {
    const { sizeBytes } = page;
    if (sizeBytes !== page.chargedBytes && this.has(page)) this.budget.charge(page, sizeBytes);
  }

  /** Idempotent. */
  drop(page: Page): void {
    const position = this.find(page.from);
    if (this.pages[position] !== page) return;
    this.pages.splice(position, 1);
    this.account.lost(page.rows);
    this.markedRows -= page.marked?.size ?? 0;
    this.index!.removePage(page);
    this.budget.remove(page);
  }
}
