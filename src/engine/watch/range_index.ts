/** Finds the ranges that contain row keys. Keys are strings in the form of `mapKeyOf`. */

/** Sorts after every key. */
export const NO_STOP = '\u0100';

export interface KeyRange {
  readonly start: string;
  /** Exclusive. */
  readonly stop: string;
}

/** An interval tree in an array that is sorted by start: the root of a span is its middle. */
export class RangeIndex<R extends KeyRange> {
  readonly #ranges: R[] = [];
  /** The largest stop in each subtree. The first search after a change computes it. */
  #reach: string[] | null = null;

  get all(): readonly R[] {
    return this.#ranges;
  }

  add(range: R): void {
    const at = countWhile(this.#ranges, ({ start }) => start <= range.start);
    this.#ranges.splice(at, 0, range);
    this.#reach = null;
  }

  /** The index must have the range. */
  delete(range: R): void {
    this.#ranges.splice(this.#ranges.indexOf(range), 1);
    this.#reach = null;
  }

  /** Returns whether any range contains the key. */
  covers(key: string): boolean {
    const reach = (this.#reach ??= this.#measure());
    for (let low = 0, high = reach.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (key >= reach[middle]!) return false;
      const { start, stop } = this.#ranges[middle]!;
      if (key < start) high = middle;
      else if (key < stop || (low < middle && key < reach[(low + middle) >>> 1]!)) return true;
      else low = middle + 1;
    }
    return false;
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
