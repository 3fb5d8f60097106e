/**
 * Scans hbase:meta in its own order (row_order.ts) from a region that sorts rows by their bytes. A
 * range in which both orders agree takes one scan. They differ where one start key extends another
 * by a byte below the comma, and the range then takes several.
 */
import { END, WAIT } from '../../base/cell/index.ts';
import type { SourceState } from '../../base/cell/index.ts';
import type { ScanSpec } from '../../base/model/index.ts';
import type { BatchLimits, CellBatch } from '../../storage/region/index.ts';
import type { BatchScanner } from '../rpc/service.ts';
import { compareMetaRows } from './row_order.ts';

/** Rows in the order of hbase:meta. `places` has the index of each in byte order. */
export interface OrderedRows {
  readonly rows: readonly Uint8Array[];
  /** Null: the orders are the same. */
  readonly places: readonly number[] | null;
}

/**
 * Returns the rows in the order of hbase:meta. It sorts `rows` in place, and may return that array.
 */
export function orderRows(rows: Uint8Array[]): OrderedRows {
  const plain = rows.sort((a, b) => Buffer.compare(a, b));
  if (plain.every((row, i) => i === 0 || compareMetaRows(plain[i - 1]!, row) <= 0)) {
    return { rows: plain, places: null };
  }
  const placed = plain.map((row, place) => ({ row, place }));
  placed.sort((a, b) => compareMetaRows(a.row, b.row));
  return { rows: placed.map(({ row }) => row), places: placed.map(({ place }) => place) };
}

/**
 * Returns the byte ranges whose scans, in turn, yield the rows of [from, to) in hbase:meta's order.
 */
export function toByteRanges(
  ordered: OrderedRows,
  { from, to, reversed }: Pick<ScanSpec, 'from' | 'to' | 'reversed'>,
): { readonly from: Uint8Array; readonly to: Uint8Array }[] {
  const { rows, places } = ordered;
  // Map the bounds to rows even if the orders agree on all rows: they may disagree on a bound.
  const first = lowerBound(rows, from);
  const end = to.length === 0 ? rows.length : lowerBound(rows, to);
  const ranges: { from: Uint8Array; to: Uint8Array }[] = [];
  for (let at = first; at < end;) {
    let last = places === null ? end - 1 : at;
    while (places !== null && last + 1 < end && places[last + 1] === places[last]! + 1) last++;
    ranges.push({ from: rows[at]!, to: Buffer.concat([rows[last]!, Buffer.of(0)]) });
    at = last + 1;
  }
  return reversed ? ranges.reverse() : ranges;
}

/** Returns the index of the first row at or after `key`. */
function lowerBound(rows: readonly Uint8Array[], key: Uint8Array): number {
  let low = 0;
  let high = rows.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareMetaRows(rows[middle]!, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Runs several scanners in turn. Each gets a new filter. */
export class ChainedScanner implements BatchScanner {
  readonly #open: readonly ((limit: number) => BatchScanner | null)[];
  #at = 0;
  #current: BatchScanner | null = null;
  #rowsLeft: number;

  constructor(open: readonly ((limit: number) => BatchScanner | null)[], limit: number) {
    this.#open = open;
    this.#rowsLeft = limit;
  }

  next(batch: CellBatch, limits: BatchLimits): SourceState {
    for (;;) {
      if (this.#current === null) {
        if (this.#at >= this.#open.length || this.#rowsLeft <= 0) return END;
        this.#current = this.#open[this.#at++]!(this.#rowsLeft);
        continue;
      }
      const before = batch.size;
      const state = this.#current.next(batch, limits);
      for (let i = before; i < batch.size; i++) if (!batch.result(i).partial) this.#rowsLeft--;
      if (state !== END) return state;
      this.#current.close();
      this.#current = null;
    }
  }

  async load(): Promise<void> {
    await this.#current?.load();
  }

  close(): void {
    this.#current?.close();
    this.#current = null;
    this.#at = this.#open.length;
  }
}

/** A scanner that is created asynchronously, by the first `load`. */
export class LateScanner implements BatchScanner {
  readonly #make: () => Promise<BatchScanner>;
  #made: BatchScanner | null = null;
  #isClosed = false;

  constructor(make: () => Promise<BatchScanner>) {
    this.#make = make;
  }

  next(batch: CellBatch, limits: BatchLimits): SourceState {
    if (this.#isClosed) return END;
    return this.#made === null ? WAIT : this.#made.next(batch, limits);
  }

  async load(): Promise<void> {
    if (this.#made !== null) return this.#made.load();
    const made = await this.#make();
    if (this.#isClosed) made.close();
    else this.#made = made;
  }

  close(): void {
    this.#isClosed = true;
    this.#made?.close();
  }
}
