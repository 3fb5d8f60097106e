/** Finds the rows of a page that a read returns: those with a selected column that pass its condition. */
import { compareBytes, equalBytes } from '../../../base/cell/index.ts';
import { rowConditionOf, type RowCondition } from '../../../base/filter/index.ts';
import { STORE_LIMIT_NONE } from '../../../base/model/index.ts';
import type { FamilyReadSpec, ReadSpec } from '../../../base/model/index.ts';
import { ABSENT, bitOf, endOf, type PageLayout } from '../../../base/model/page_row.ts';
import { ColumnTest } from './column_test.ts';
import type { Page } from './page.ts';
import type { PageSieve } from './page_sieve.ts';

/** Returns the family of a read that needs just the newest values of one, now; else null. */
export function pagedFamilyOf(spec: ReadSpec): string | null {
  const { families } = spec;
  const isPlain =
    spec.onlyValues === true &&
    families?.length === 1 &&
    families[0]!.timeRange.isAllTime &&
    spec.asOf === null &&
    !spec.readUncommitted &&
    spec.cacheBlocks &&
    spec.versions === 1 &&
    spec.storeLimit === STORE_LIMIT_NONE &&
    spec.storeOffset === 0;
  return isPlain ? families[0]!.family : null;
}

/** The plan of the last read without a filter that has had these columns. */
const PLANS = new WeakMap<FamilyReadSpec, PagePlan | null>();

/** Returns null unless the layout has the read's columns, and a condition stands for its filter. */
export function planOf(layout: PageLayout, { families, filter }: ReadSpec): PagePlan | null {
  const read = families![0]!;
  const known = filter === null ? PLANS.get(read) : undefined;
  if (known?.layout === layout) return known;
  const selected = selectedOf(layout, read);
  if (selected === null) return null;
  if (filter === null) return PLANS.set(read, new PagePlan(layout, selected)).get(read)!;
  const condition = rowConditionOf(filter);
  if (condition === null || condition.onlyFamily !== null || condition.dropsValues) return null;
  const name = Buffer.from(layout.family);
  const tested = condition.columns.map(({ family, qualifier }) =>
    equalBytes(family, name) ? layout.indexOf(layout.family, qualifier) : -1,
  );
  // To a filter, a column that the read does not select is absent.
  if (!tested.every((column) => selected.includes(column))) return null;
  return new PagePlan(layout, selected, condition, tested);
}

function selectedOf(
  { qualifiers: all }: PageLayout,
  { qualifiers }: FamilyReadSpec,
): number[] | null {
  if (all === null || qualifiers === null) return all === qualifiers ? [0] : null;
  const selected: number[] = [];
  for (let i = 0; i < all.length && selected.length < qualifiers.length; i++)
    if (compareBytes(all[i]!, qualifiers[selected.length]!) === 0) selected.push(i);
  return selected.length === qualifiers.length ? selected : null;
}

export class PagePlan {
  readonly layout: PageLayout;
  readonly selected: readonly number[];
  readonly #tests: ColumnTest[] = [];
  /** A row needs each of these columns, and the bits of those. */
  readonly #needed: number[] = [];
  #neededBits = 0;
  /** The bits of the selected columns, or 0 if every row that passes the rest has one of them. */
  readonly #selectedBits: number;

  /** `tested` has the column of each of the condition's. */
  constructor(
    layout: PageLayout,
    selected: readonly number[],
    condition: RowCondition | null = null,
    tested: readonly number[] = [],
  ) {
    this.layout = layout;
    this.selected = selected;
    let hasOne = selected.length === layout.sizes.length;
    for (const [i, column] of tested.entries()) {
      const { test, ifAbsent } = condition!.columns[i]!;
      hasOne ||= !ifAbsent;
      if (test !== null) this.#tests.push(new ColumnTest(column, test, ifAbsent));
      else if (!ifAbsent) this.#neededBits |= bitOf((this.#needed[this.#needed.length] = column));
    }
    this.#selectedBits = hasOne ? 0 : selected.reduce((bits, one) => bits | bitOf(one), 0);
  }

  /** Whether every row of every page has the columns that it needs. */
  get isWhole(): boolean {
    return this.#needed.length === 0 && this.#selectedBits === 0;
  }

  /** Returns true only if the read returns every row of the page. */
  takesAll(page: Page): boolean {
    return this.#tests.length === 0 && this.#hasColumns(page);
  }

  #hasColumns({ data: { lacks } }: Page): boolean {
    const bits = this.#selectedBits;
    return (lacks & this.#neededBits) === 0 && (bits === 0 || (~lacks & bits) !== 0);
  }

  /** Returns whether the row at this offset has the columns that the read needs. */
  hasColumnsAt(words: DataView, at: number): boolean {
    const needed = this.#needed;
    for (let i = 0; i < needed.length; i++)
      if (endOf(words, at, needed[i]!) >= ABSENT) return false;
    if (this.#selectedBits === 0) return true;
    const { selected } = this;
    for (let i = 0; i < selected.length; i++)
      if (endOf(words, at, selected[i]!) < ABSENT) return true;
    return false;
  }

  /** Writes the positions within `[from, to)` that the read returns to `found`, and returns their number. */
  select(
    page: Page,
    from: number,
    to: number,
    found: Uint16Array,
    sieve: PageSieve | null,
  ): number {
    if (sieve !== null)
      return sieve.keepFirsts(
        page,
        found,
        this.#narrow(page, found, sieve.select(page, from, to, found)),
      );
    for (let i = from; i < to; i++) found[i - from] = i;
    return this.#narrow(page, found, to - from);
  }

  #narrow(page: Page, found: Uint16Array, given: number): number {
    let count = given;
    for (const test of this.#tests) count = test.narrow(page, found, count);
    if (this.#hasColumns(page)) return count;
    const { starts, data } = page;
    let kept = 0;
    for (let i = 0; i < count; i++)
      if (this.hasColumnsAt(data.words, starts[found[i]!]!)) found[kept++] = found[i]!;
    return kept;
  }
}
