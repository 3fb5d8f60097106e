/** Finds the ranges that contain row keys. Keys are strings in the form of `mapKeyOf`. */
import { compareRanges } from '../../../base/cell/index.ts';

/** Sorts after every key. */
export const NO_STOP = '\u0100';

export interface KeyRange {
  readonly start: string;
  /** Exclusive. */
  readonly stop: string;
}

/** The starts and stops of the ranges' union, in turn. Bound i is `buf` from `at[i]` to `at[i + 1]`. */
interface Bounds {
  readonly buf: Uint8Array;
  readonly at: Uint32Array;
}

/** An interval tree in an array that is sorted by start: the root of a span is its middle. */
export class RangeIndex<R extends KeyRange> {
  readonly #ranges: R[] = [];
  /** The largest stop in each subtree. The first search after a change computes it. */
  #reach: string[] | null = null;
  #bounds: Bounds | null = null;

  get all(): readonly R[] {
    return this.#ranges;
  }

  add(range: R): void {
    const at = countWhile(this.#ranges, ({ start }) => start <= range.start);
    this.#ranges.splice(at, 0, range);
    this.#reach = this.#bounds = null;
  }

  /** The index must have the range. */
  delete(range: R): void {
    this.#ranges.splice(this.#ranges.indexOf(range), 1);
    this.#reach = this.#bounds = null;
  }

  /** Returns whether any range contains the row. Every write asks, so it allocates nothing. */
  covers(row: Uint8Array, rowAt: number, rowLength: number): boolean {
    const { buf, at } = (this.#bounds ??= unite(this.#ranges));
    let low = 0;
    for (let high = at.length - 1; low < high;) {
      const middle = (low + high) >>> 1;
      const from = at[middle]!;
      if (compareRanges(buf, from, at[middle + 1]! - from, row, rowAt, rowLength) <= 0)
        low = middle + 1;
      else high = middle;
    }
    return low % 2 === 1;
  }

  /** Returns the ranges that contain at least one of the keys. */
  find(keys: readonly string[]): R[] {
    const reach = (this.#reach ??= this.#measure());
    const sorted = keys.toSorted();
    const hasKey = (start: string, stop: string): boolean =>
      (sorted[countWhile(sorted, (key) => key < start)] ?? NO_STOP) < stop;
    const found: R[] = [];
    const visit = (low: number, high: number): void => {
      const middle = (low + high) >>> 1;
      if (low === high || !hasKey(this.#ranges[low]!.start, reach[middle]!)) return;
      const range = this.#ranges[middle]!;
      visit(low, middle);
      if (hasKey(range.start, range.stop)) found.push(range);
      visit(middle + 1, high);
    };
    visit(0, reach.length);
    return found;
  }

  #measure(): string[] {
    const reach = this.#ranges.map(({ stop }) => stop);
    const visit = (low: number, high: number): string => {
      if (low === high) return '';
      const middle = (low + high) >>> 1;
      const below = later(visit(low, middle), visit(middle + 1, high));
      return (reach[middle] = later(reach[middle]!, below));
    };
    visit(0, reach.length);
    return reach;
  }
}

function unite(sorted: readonly KeyRange[]): Bounds {
  const bounds: string[] = [];
  for (const { start, stop } of sorted) {
    if (bounds.length > 0 && start <= bounds.at(-1)!) bounds.push(later(bounds.pop()!, stop));
    else if (start < stop) bounds.push(start, stop);
  }
  if (bounds.at(-1) === NO_STOP) bounds.pop();
  const at = new Uint32Array(bounds.length + 1);
  bounds.forEach(({ length }, i) => (at[i + 1] = at[i]! + length));
  return { buf: Buffer.from(bounds.join(''), 'latin1'), at };
}

const later = (a: string, b: string): string => (a > b ? a : b);

/** Returns how many items pass the test, by binary search. They must precede all others. */
function countWhile<T>(items: readonly T[], passes: (item: T) => boolean): number {
  let low = 0;
  for (let high = items.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (passes(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
