/** Finds the rows of a page whose keys pass, by a search for the end of each run, and the next page to read. */
import { compareBytes, endsBy, isBeforeEnd } from '../../../base/cell/index.ts';
import { KeySieve, type KeyConditions } from '../../../base/model/key_sieve.ts';
import { keyLengthOf } from '../../../base/model/page_row.ts';
import type { Page } from './page.ts';

export class PageSieve {
  readonly #sieve: KeySieve;
  readonly #reversed: boolean;
  /** The scan needs no row from those of the last page up to this bound. Null if none is known. */
  #bound: Uint8Array | null = null;

  constructor(conditions: KeyConditions, reversed: boolean) {
    this.#sieve = new KeySieve(conditions);
    this.#reversed = reversed;
  }

  /** Writes the positions within `[from, to)` whose keys pass to `found`, and returns their number. */
  select(page: Page, from: number, to: number, found: Uint16Array): number {
    const [sieve, reversed] = [this.#sieve, this.#reversed];
    const { bytes, words } = page.data;
    let count = 0;
    this.#bound = null;
    for (let [low, high] = [from, to]; low < high;) {
      const at = page.starts[reversed ? high - 1 : low]!;
      const passes = sieve.passes(bytes, at, keyLengthOf(words, at), reversed);
      const edge = this.#positionOf(page, sieve.bound);
      this.#bound = passes ? null : sieve.bound;
      if (!passes && reversed) high = edge;
      else if (!passes) low = edge;
      else if (reversed) while (high > Math.max(low, edge)) found[count++] = --high;
      else while (low < Math.min(high, edge)) found[count++] = low++;
    }
    if (reversed) found.subarray(0, count).reverse();
    return count;
  }

  /** Keeps the position of each group that the scan meets first, and returns their number. */
  keepFirsts(page: Page, found: Uint16Array, count: number): number {
    const reversed = this.#reversed;
    if (!this.#sieve.hasGroups) return count;
    const { bytes, words } = page.data;
    if (reversed) found.subarray(0, count).reverse();
    let kept = 0;
    for (let i = 0; i < count;) {
      const at = page.starts[(found[kept++] = found[i]!)]!;
      const bound = this.#sieve.pastGroup(bytes, at, keyLengthOf(words, at), reversed);
      const edge = this.#positionOf(page, bound);
      while (i < count && found[i]! < edge !== reversed) i++;
      if (edge === (reversed ? 0 : page.rows)) this.#bound = bound;
    }
    if (reversed) found.subarray(0, kept).reverse();
    return kept;
  }

  /** Returns the bound of the rows that remain once the scan has taken all that the page gave. */
  boundAfter({ from, to }: Page): Uint8Array {
    const bound = this.#bound;
    if (this.#reversed) return bound !== null && compareBytes(bound, from) < 0 ? bound : from;
    return bound !== null && to.length > 0 && isBeforeEnd(to, bound) ? bound : to;
  }

  #positionOf(page: Page, bound: Uint8Array): number {
    if (this.#reversed) return compareBytes(bound, page.from) <= 0 ? 0 : page.search(bound);
    return endsBy(page.to, bound) ? page.rows : page.search(bound);
  }
}
