/** A scan that takes its rows from pages, and from the scanner in the gaps between them. */
import {
  END,
  NO_BYTES,
  READY,
  compareBytes,
  endsBy,
  lesserEnd,
  mapKeyOf,
} from '../../../base/cell/index.ts';
import type { SourceState } from '../../../base/cell/index.ts';
import { rowConditionOf } from '../../../base/filter/index.ts';
import { STORE_LIMIT_NONE, justAfter } from '../../../base/model/index.ts';
import { endsScan } from '../../../base/model/key_sieve.ts';
import type { ScanSpec } from '../../../base/model/index.ts';
import { CHECKED } from '../../../io/index.ts';
import type {
  BatchLimits,
  CellBatch,
  ReadMoment,
  Region,
  RegionRows,
} from '../../../storage/region/index.ts';
import { RegionWalk } from '../state/region_walk.ts';
import { TableState } from '../state/table_state.ts';
import { patch, type PageView } from './fill.ts';
import { PAGE_ROWS } from './limits.ts';
import type { Page } from './page.ts';
import { PageSieve } from './page_sieve.ts';
import { checkCount, checkRows } from './page_check.ts';
import { pagedFamilyOf, planOf, type PagePlan } from './page_plan.ts';
import type { PageSet } from './page_set.ts';
import type { Pages } from './pages.ts';

/** What a scan's caller needs of one region's scanner. */
export type ScanSteps = Pick<
  RegionRows,
  'next' | 'load' | 'close' | 'currentRow' | 'isInRow' | 'isFilterDone' | 'rowsScanned'
>;

/** Opens the scanner of a gap, which lies in the region. */
type OpenGap = (region: Region, spec: ScanSpec) => ScanSteps | null;

/** What some work costs, in the cells that a scanner looks at meanwhile. */
const FILL_CELLS = 8 * PAGE_ROWS;
export const PATCH_CELLS = 32;
const ROWS_PER_CELL = 8;
/** Each time that a scan leaves a gap, its scanner loses what it has read ahead. */
const LEAVES_MAX = 3;

/** The positions, and then the offsets, of the rows that one page gives. */
const FOUND = new Uint16Array(3 * PAGE_ROWS + 2);

export class PageScan implements ScanSteps {
  /** The rows that remain. */
  from: Uint8Array;
  to: Uint8Array;
  readonly reversed: boolean;
  /** Of the pages that it has used: the last millisecond that all serve, and their `misfits`. */
  untilMs: number = Infinity;
  misfits = 0;
  /** Set once a scan without `openGap` has met a gap, and so has ended early. */
  isIncomplete = false;
  readonly #pages: Pages;
  readonly #table: TableState;
  readonly #spec: ScanSpec;
  readonly #moment: ReadMoment;
  readonly #counts: boolean;
  readonly #openGap: OpenGap | null;
  readonly #sieve: PageSieve | null;
  #plan: PagePlan | null = null;
  #left: number;
  #hasEnded = false;
  #scanned = 0;
  #counted: Region | null = null;
  /** The scanner of the gap that it is in, the store that earns its rows, and where it ends. */
  #gap: ScanSteps | null = null;
  #gapSet: PageSet | null = null;
  #gapEnd: Uint8Array = NO_BYTES;
  #gapEarned = 0;
  /** How often it may still leave a gap for a fill that fails. */
  #leavesLeft: number = LEAVES_MAX;
  #lastRow: Uint8Array = NO_BYTES;

  /** Returns whether pages could serve the scan, whose filter must be prepared. */
  static takes(table: object, spec: ScanSpec): table is TableState {
    const isWhole = spec.batch === STORE_LIMIT_NONE && !spec.raw;
    if (pagedFamilyOf(spec) === null || !isWhole || !(table instanceof TableState)) return false;
    return spec.filter === null || rowConditionOf(spec.filter) !== null;
  }

  /** With `counts`, the rows of pages are added to the batch's `passedRows`. */
  constructor(
    pages: Pages,
    table: TableState,
    spec: ScanSpec,
    moment: ReadMoment,
    counts: boolean,
    openGap: OpenGap | null,
  ) {
    this.from = spec.from;
    this.to = spec.to;
    this.reversed = spec.reversed;
    this.#pages = pages;
    this.#table = table;
    this.#spec = spec;
    this.#moment = moment;
    this.#counts = counts;
    this.#openGap = openGap;
    this.#sieve = spec.keys === undefined ? null : new PageSieve(spec.keys, spec.reversed);
    this.#left = spec.limit;
  }

  get rowsScanned(): number {
    return this.#scanned + (this.#gap?.rowsScanned ?? 0);
  }

  get isInRow(): boolean {
    return this.#gap?.isInRow === true;
  }

  isFilterDone(): boolean {
    return this.#gap?.isFilterDone() === true;
  }

  /** Returns a row that no remaining row precedes, and no returned row follows; empty before the first. */
  currentRow(): Uint8Array {
    const row = this.#gap?.currentRow() ?? NO_BYTES;
    return row.length > 0 ? row : this.#lastRow;
  }

  async load(): Promise<void> {
    await this.#gap?.load();
  }

  close(): void {
    this.#hasEnded = true;
    this.#gap?.close();
  }

  /** As `RegionScanner#next`. */
  next(batch: CellBatch, limits: BatchLimits): SourceState {
    batch.begin(limits, STORE_LIMIT_NONE);
    while (!this.#hasEnded) {
      if (this.#gap !== null) {
        const state = this.#readGap(this.#gap, batch, limits);
        if (state !== END) return state;
      } else if (this.#left === 0 || (this.to.length > 0 && compareBytes(this.from, this.to) >= 0))
        this.#hasEnded = true;
      else if (batch.isFull) return READY;
      else this.#step(batch);
    }
    return END;
  }

  #readGap(gap: ScanSteps, batch: CellBatch, limits: BatchLimits): SourceState {
    const { examined } = batch;
    const rowsBefore = batch.rows + batch.passedRows;
    const isBrief = this.#leavesLeft > 0 && this.#gapSet?.canFill === true;
    const state = gap.next(batch, isBrief ? { ...limits, examinedMax: FILL_CELLS } : limits);
    batch.examined += examined;
    this.#left -= batch.rows + batch.passedRows - rowsBefore;
    if (this.#gapSet !== null) this.#pages.earn(this.#gapSet, gap.rowsScanned - this.#gapEarned);
    this.#gapEarned = gap.rowsScanned;
    const mayFill = state === READY && this.#leavesLeft > 0 && this.#gapSet?.canFill === true;
    const row = mayFill && !gap.isInRow ? gap.currentRow() : NO_BYTES;
    if (row.length > 0) this.#leavesLeft--;
    else if (state !== END) return state;
    this.#moveTo(row.length === 0 ? this.#gapEnd : this.reversed ? row : justAfter(row));
    // The last gap stays, since the caller may ask it whether its filter is done.
    if (this.#left === 0 || gap.isFilterDone()) this.#hasEnded = true;
    if (this.#hasEnded) return END;
    this.#lastRow = this.currentRow();
    this.#scanned += gap.rowsScanned;
    gap.close();
    this.#gap = null;
    return END;
  }

  /** Leaves the rows before a key behind or, if reversed, those from it on. An empty key is the end. */
  #moveTo(key: Uint8Array): void {
    this.#hasEnded ||= endsScan(this, key);
    if (this.reversed) this.to = key;
    else this.from = key;
  }

  /** Reads adjacent pages, or opens the gap that the scan has come to. */
  #step(batch: CellBatch): void {
    const [pages, table, moment] = [this.#pages, this.#table, this.#moment];
    const { reversed } = this;
    // The region may have been split since the last step.
    const region = reversed
      ? new RegionWalk(table, this).next()!.region
      : table.regionOf(this.from);
    const set = pages.setOf(table, region, this.#spec.families![0]!.family);
    const regionEnd = reversed ? region.startKey : region.endKey;
    if (set === null || !pages.catchUp(table, region, set, moment) || !this.#plans(set))
      return this.#beginGap(region, set, regionEnd);
    const view = { source: pages.source, table, region, set, moment, seeks: this.#sieve !== null };
    const key = reversed ? this.to : this.from;
    const { fills } = pages;
    let position = pages.find(view, key, reversed, this.#openGap !== null || this.#counts);
    batch.examined += FILL_CELLS * (pages.fills - fills);
    // A long scan reads the rows that it has filled, so it loses little by the next fill.
    const filled = pages.fills === fills ? undefined : set.pages[position];
    const scannedBefore = this.#scanned;
    if (position < 0) {
      const end = reversed
        ? (set.pages[set.findBefore(key)]?.to ?? regionEnd)
        : (set.pages[set.find(key) + 1]?.from ?? regionEnd);
      const { unfitEnd } = pages;
      const skipsUnfit = !reversed && unfitEnd !== null && compareBytes(unfitEnd, key) > 0;
      return this.#beginGap(region, set, skipsUnfit ? lesserEnd(end, unfitEnd) : end);
    }
    for (let page = set.pages[position]; page !== undefined;) {
      const end = reversed ? page.from : page.to;
      if (!page.serves(moment, moment.nowMs) || !this.#readPage(view, page, batch))
        return this.#beginGap(region, null, end);
      if (page === filled) {
        this.#leavesLeft = LEAVES_MAX;
        pages.earn(
          set,
          this.#scanned - scannedBefore === page.rows ? PAGE_ROWS : this.#scanned - scannedBefore,
        );
      }
      if (this.#hasEnded || this.#left === 0 || batch.isFull) return;
      position += reversed ? -1 : 1;
      if (this.#counts && !reversed && this.#sieve === null)
        position = this.#countWhole(view, position, batch);
      page = set.pages[position];
      if (page === undefined || moment.nowMs > page.untilMs) return;
      if (reversed ? page.to !== this.to : page.from !== this.from) return;
    }
  }

  /** Counts the pages from this position on whose rows all count, and returns the position after them. */
  #countWhole(view: PageView, first: number, batch: CellBatch): number {
    const { set, moment } = view;
    const { from } = this;
    const plan = this.#plan!;
    const end =
      set.pages[first]?.from === from && this.#left === Infinity ? set.findBefore(this.to) : first;
    let position = first;
    let rows = 0;
    for (; position < end; position++) {
      const page = set.pages[position]!;
      if (page.from !== this.from || page.marked !== null || !plan.takesAll(page)) break;
      if (!page.serves(moment, moment.nowMs)) break;
      rows += page.rows;
      this.from = page.to;
      this.#noteUse(view, page, true);
    }
    batch.passedRows += rows;
    batch.examined += position - first;
    this.#scanned += rows;
    set.account.gain(rows);
    if (CHECKED && position > first) checkCount(view, { ...this.#spec, from, to: this.from }, rows);
    return position;
  }

  #plans({ layout, store }: PageSet): boolean {
    if (this.#spec.needsCompleteIndex === true && store.settings.isCompleteIndex !== true)
      return false;
    if (this.#plan?.layout !== layout) this.#plan = planOf(layout!, this.#spec);
    return this.#plan !== null;
  }

  #beginGap(region: Region, set: PageSet | null, end: Uint8Array): void {
    if (this.#openGap === null) {
      this.#hasEnded = this.isIncomplete = true;
      return;
    }
    const from = this.reversed && compareBytes(end, this.from) > 0 ? end : this.from;
    const to = this.reversed ? this.to : lesserEnd(this.to, end);
    const { readRequests } = region;
    this.#gap = this.#openGap(region, { ...this.#spec, from, to, limit: this.#left });
    if (region === this.#counted) region.readRequests = readRequests;
    this.#counted = region;
    this.#gapSet = set;
    this.#gapEnd = end;
    this.#gapEarned = 0;
    if (this.#gap === null) this.#moveTo(end);
  }

  /** Gives the batch rows of the page. Returns false if a marked one among them cannot be patched. */
  #readPage(view: PageView, page: Page, batch: CellBatch): boolean {
    const { from, to, reversed } = this;
    const [plan, sieve] = [this.#plan!, this.#sieve];
    const wanted = this.#counts ? this.#left : Math.min(this.#left, batch.resultsLeft);
    let first: number, end: number, takesAll: boolean;
    for (;;) {
      first = from === page.from || compareBytes(from, page.from) <= 0 ? 0 : page.search(from);
      end = to.length === 0 || to === page.to || !endsBy(to, page.to) ? page.rows : page.search(to);
      takesAll = sieve === null && plan.takesAll(page);
      if (page.marked === null) break;
      const names = this.#markedAmong(page, first, end, takesAll ? wanted : Infinity);
      if (names.length === 0) break;
      batch.examined += PATCH_CELLS * names.length;
      if (!names.every((name) => patch(view, page, name))) return false;
    }
    const all = takesAll ? end - first : plan.select(page, first, end, FOUND, sieve);
    const count = Math.min(all, wanted);
    const skipped = reversed ? all - count : 0;
    const positionOf = (i: number): number => (takesAll ? first + i : FOUND[i]!);
    if (count === all) this.#moveTo(sieve?.boundAfter(page) ?? (reversed ? page.from : page.to));
    else if (count < this.#left || CHECKED)
      this.#moveTo(page.keyAt(positionOf(reversed ? skipped : count)));
    if (batch.hasSink && end > first)
      this.#lastRow = page.keyAt(count < all ? positionOf(count - 1) : end - 1);
    if (!this.#counts || CHECKED) {
      const { starts } = page;
      if (takesAll) for (let i = 0; i < count; i++) FOUND[i] = starts[first + skipped + i]!;
      else for (let i = 0; i < count; i++) FOUND[i] = starts[FOUND[skipped + i]!]!;
      if (reversed) FOUND.subarray(0, count).reverse();
    }
    if (this.#counts) batch.passedRows += count;
    else batch.addPaged(page.data, FOUND, count);
    batch.examined += takesAll ? 1 : 1 + Math.floor((end - first) / ROWS_PER_CELL);
    this.#scanned += takesAll ? count : end - first;
    view.set.account.gain(takesAll ? count : end - first);
    this.#left -= count;
    this.#noteUse(view, page, takesAll);
    if (CHECKED) {
      const read = reversed
        ? { from: compareBytes(this.to, from) > 0 ? this.to : from, to }
        : { from, to: lesserEnd(to, this.from) };
      checkRows(
        view,
        { ...this.#spec, ...read, limit: Infinity },
        plan,
        page.data,
        FOUND.slice(0, count),
      );
    }
    return true;
  }

  /** Returns the marked keys that the scan passes on its way to `wanted` of the rows `[first, end)`. */
  #markedAmong(page: Page, first: number, end: number, wanted: number): string[] {
    const isCut = end - first > wanted;
    const from = mapKeyOf(isCut && this.reversed ? page.keyAt(end - wanted) : this.from);
    const to = mapKeyOf(isCut && !this.reversed ? page.keyAt(first + wanted) : this.to);
    const names: string[] = [];
    for (const name of page.marked!) if (name >= from && (to === '' || name < to)) names.push(name);
    return names;
  }

  #noteUse({ region, set }: PageView, page: Page, tookAll: boolean): void {
    if (region !== this.#counted) (this.#counted = region).readRequests++;
    this.untilMs = Math.min(this.untilMs, page.untilMs);
    this.misfits |= page.data.misfits;
    this.#pages.used(page);
    // The page may have got a vector.
    if (!tookAll) set.charge(page);
  }
}
