/** Finds the pages of an engine's stores, serves gets from them, and passes them on to new versions. */
import { endsBy, isBeforeEnd, mapKeyOf } from '../../../base/cell/index.ts';
import type { ReadSpec, Result } from '../../../base/model/index.ts';
import { PageRow } from '../../../base/model/page_row.ts';
import { CHECKED, inMicrotask } from '../../../io/index.ts';
import type { PageBudget } from '../../../storage/hfile/index.ts';
import type { ReadMoment, Region, RegionVersion, Store } from '../../../storage/region/index.ts';
import type { ReadPoint } from '../state/read_point.ts';
import type { TableState } from '../state/table_state.ts';
import { GET_COST } from './account.ts';
import { fill, patch, type PageView, type RowSource } from './fill.ts';
import { PAGE_BYTES, PAGE_ROWS, ROW_LIMIT_MIN } from './limits.ts';
import type { Page, Point } from './page.ts';
import { checkRow } from './page_check.ts';
import { pagedFamilyOf, planOf } from './page_plan.ts';
import { PageSet } from './page_set.ts';

export class Pages {
  readonly budget: PageBudget;
  readonly source: RowSource;
  /** The number of fills that have begun. */
  fills = 0;
  /** After a fill that has met a row that fits no page: the key after that row. */
  unfitEnd: Uint8Array | null = null;
  readonly #readPoint: ReadPoint;
  /** The pages of replaced stores, by their successors, until the install's step ends. */
  readonly #replaced = new Map<Store, PageSet>();

  constructor(budget: PageBudget, readPoint: ReadPoint, source: RowSource) {
    this.budget = budget;
    this.#readPoint = readPoint;
    this.source = source;
  }

  /** Returns the account of a family's store; null if the table has no such family. */
  setOf(table: TableState, region: Region, family: string): PageSet | null {
    const store = region.stores[table.knownFamilyIndex(family)];
    if (store === undefined) return null;
    const known = store.pages as PageSet | null;
    if (known?.schema === table.schema) return known;
    known?.close();
    return (store.pages = new PageSet(store, table.schema, this.budget));
  }

  /** Counts rows that a read has found without pages. */
  earn(set: PageSet, rows: number, weight: number = 1): void {
    set.earn(rows, weight, this.#readPoint);
  }

  /** Returns whether the store's pages may serve this reader. If so, it marks what the reader can see. */
  catchUp(table: TableState, region: Region, set: PageSet, { high, low }: Point): boolean {
    if (CHECKED) this.earn(set, 0);
    const { notes } = set;
    // Two versions of a secondary's store may share a memstore, which has only one listener.
    if (notes === null || set.store.memstore.listener !== notes) return false;
    if (region.current.needsHistory(high, low) || table.settings.maxRowSizeBytes < ROW_LIMIT_MIN)
      return false;
    notes.markUpTo(high, low);
    if (set.account.isLosing) set.rest();
    return set.notes !== null;
  }

  /**
   * The fast path of `get` at the read point, for a row that the hash table knows and that never expires.
   * It spares the clock: `pastMs` may be any time up to the present.
   */
  getLasting(
    table: TableState,
    row: Uint8Array,
    spec: ReadSpec,
    pastMs: number,
  ): Result | undefined {
    const region = table.regionOf(row);
    const store = region.stores[table.knownFamilyIndex(spec.families?.[0]?.family ?? '')];
    const set = (store?.pages ?? null) as PageSet | null;
    if (set === null || set.wholeRead !== spec || set.schema !== table.schema) return undefined;
    const point = this.#readPoint;
    if (!this.catchUp(table, region, set, point)) return undefined;
    const page = set.index!.find(row);
    if (page === null || page.untilMs !== Infinity || !page.serves(point, pastMs)) return undefined;
    this.used(page);
    set.account.gain(GET_COST);
    region.readRequests++;
    const found = PageRow.of(page.data, set.index!.at);
    if (!CHECKED) return found;
    const moment = { high: point.high, low: point.low, nowMs: pastMs };
    checkRow(found, this.source.get(region, row, spec, moment), planOf(set.layout!, spec)!);
    return found;
  }

  /** Returns what a get of the row finds; undefined unless a page knows. */
  get(
    table: TableState,
    region: Region,
    row: Uint8Array,
    spec: ReadSpec,
    moment: ReadMoment,
  ): Result | null | undefined {
    const family = spec.filter === null ? pagedFamilyOf(spec) : null;
    const set = family === null ? null : this.setOf(table, region, family);
    if (set === null) return undefined;
    const plan = this.catchUp(table, region, set, moment) ? planOf(set.layout!, spec) : null;
    if (plan === null) return void this.earn(set, 1, GET_COST);
    if (plan.isWhole) set.wholeRead = spec;
    let page = set.index!.find(row);
    let { at } = set.index!;
    if (page === null || !page.serves(moment, moment.nowMs)) {
      const view = { source: this.source, table, region, set, moment, seeks: false };
      page = set.pages[this.find(view, row, false, true)] ?? null;
      const name = page?.marked ? mapKeyOf(row) : null;
      const isMarked = name !== null && page!.marked!.has(name);
      if (!page?.serves(moment, moment.nowMs) || (isMarked && !patch(view, page, name)))
        return void this.earn(set, 1, GET_COST);
      at = page.isIndexed && !isMarked ? -1 : set.search(page, row);
    }
    this.used(page);
    set.account.gain(GET_COST);
    region.readRequests++;
    const found =
      at >= 0 && plan.hasColumnsAt(page.data.words, at) ? PageRow.of(page.data, at) : null;
    if (CHECKED) checkRow(found, this.source.get(region, row, spec, moment), plan);
    return found;
  }

  used(page: Page): void {
    page.usedAt = this.budget.missedRows;
    this.budget.hits++;
  }

  /**
   * Returns the position of the page that has the key or, if `isReversed`, the keys just before it; -1
   * if there is none. It drops a page that has expired, and fills one if the store has the credit.
   */
  find(view: PageView, key: Uint8Array, isReversed: boolean, mayFill: boolean): number {
    const { set, moment } = view;
    const position = positionOf(set, key, isReversed);
    if (position >= 0 && moment.nowMs <= set.pages[position]!.untilMs) return position;
    if (position >= 0) set.drop(set.pages[position]!);
    this.unfitEnd = null;
    if (!mayFill || !set.canFill) return -1;
    const { account } = set;
    // A scan asks only a few times, so a refusal counts for all fills that it could have paid.
    if (!this.budget.admits(PAGE_BYTES, account.credit / PAGE_ROWS)) {
      account.credit = 0;
      return -1;
    }
    account.credit -= PAGE_ROWS;
    this.fills++;
    this.unfitEnd = fill(view, key, isReversed, this.#readPoint);
    return positionOf(set, key, isReversed);
  }

  /**
   * Passes on the pages of the stores that have only got a new memstore or lost history. The others are
   * dropped at the end of this step, unless `keep` is called for them.
   */
  carry(old: RegionVersion, next: RegionVersion | null): void {
    for (const store of old.stores) {
      const set = store.pages as PageSet | null;
      const successor = next?.stores.find(({ familyId }) => familyId === store.familyId);
      if (set === null || successor === store) continue;
      if (successor?.settings !== store.settings) set.close();
      else if (hasSameLayers(store, successor)) set.moveTo(successor);
      else {
        if (this.#replaced.size === 0) inMicrotask(this.#dropReplaced);
        this.#replaced.set(successor, set);
      }
    }
  }

  /**
   * Gives a store the pages of its last version. Call it in the step of a rewrite that has changed no
   * row, with its inputs and its output.
   */
  keep(store: Store, rewritten: readonly unknown[]): void {
    const set = this.#replaced.get(store);
    if (set === undefined || store.pages !== null || !hasSameLayers(set.store, store, rewritten))
      return;
    this.#replaced.delete(store);
    set.moveTo(store);
  }

  readonly #dropReplaced = (): void => {
    for (const set of this.#replaced.values()) set.close();
    this.#replaced.clear();
  };
}

function positionOf(set: PageSet, key: Uint8Array, isReversed: boolean): number {
  const position = isReversed ? set.findBefore(key) : set.find(key);
  const page = set.pages[position];
  if (page === undefined) return -1;
  return (isReversed ? endsBy(key, page.to) : isBeforeEnd(key, page.to)) ? position : -1;
}

/** Returns whether two versions of a store have their cells in the same layers, apart from these. */
function hasSameLayers(old: Store, next: Store, changed: readonly unknown[] = []): boolean {
  const layersOf = ({ memstores, files }: Store): unknown[] =>
    [...memstores.filter((one) => one.cellCount > 0), ...files].filter(
      (one) => !changed.includes(one),
    );
  const [before, after] = [layersOf(old), layersOf(next)];
  return before.length === after.length && before.every((one, i) => one === after[i]);
}
