/**
 * An incomplete index may lack the entries of records with absent values. A read that needs those
 * scans all records instead, and computes the row that each one's entry would have.
 */
import { compareBytes } from '../../base/cell/index.ts';
import { IllegalArgumentException } from '../../base/model/index.ts';
import type { IndexEntries, Result, ScanOptions, SteadyReads } from '../../base/model/index.ts';

const PAGE_ROWS = 1000;
/** Bounds memory. A longer read goes through the records again. */
const KEPT_MAX = 100_000;

/** The row that a record's entry has or will have. */
export interface Place {
  readonly row: Uint8Array;
  readonly key: Uint8Array;
}

/** The entry rows from `from` and before `to`. */
export interface EntryRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly reversed: boolean;
  readonly signal: AbortSignal | undefined;
}

export class RecordPlaces {
  readonly #reads: SteadyReads;
  readonly #entries: IndexEntries;
  /** The next places, the nearest last. */
  #kept: Place[] = [];
  #hasMore = true;

  constructor(reads: SteadyReads, entries: IndexEntries) {
    this.#reads = reads;
    this.#entries = entries;
  }

  /** Returns the first `limit` places of a range, which must begin where the last call has ended. */
  async take(range: EntryRange, limit: number): Promise<Place[]> {
    if (this.#kept.length < limit && this.#hasMore) await this.#read(range);
    return this.#kept.splice(-limit).reverse();
  }

  async #read({ from, to, reversed, signal }: EntryRange): Promise<void> {
    const kept: Place[] = [];
    const keepNearest = (): void => {
      kept.sort((a, b) => compareBytes(a.row, b.row) * (reversed ? -1 : 1));
      this.#hasMore ||= kept.splice(KEPT_MAX).length > 0;
    };
    this.#hasMore = false;
    const columns = this.#entries.columns.map(({ name }) => name);
    for await (const page of pagesOf(this.#reads, { columns })) {
      signal?.throwIfAborted();
      for (const record of page) {
        const row = this.#placeOf(record);
        if (row !== null && compareBytes(row, from) >= 0 && compareBytes(row, to) < 0)
          kept.push({ row, key: Buffer.from(record.row) });
      }
      if (kept.length >= 2 * KEPT_MAX) keepNearest();
    }
    keepNearest();
    this.#kept = kept.reverse();
  }

  /** A value of another type has no place in the order. */
  #placeOf(record: Result): Uint8Array | null {
    try {
      return this.#entries.placeOf(record);
    } catch (error) {
      if (error instanceof IllegalArgumentException) return null;
      throw error;
    }
  }
}

/** Yields the rows of a scan in pages. */
export async function* pagesOf(reads: SteadyReads, options: ScanOptions): AsyncGenerator<Result[]> {
  for (let start: Uint8Array | string = ''; ;) {
    const page: Result[] = await reads.scan({
      ...options,
      start,
      startInclusive: false,
      limit: PAGE_ROWS,
    });
    yield page;
    if (page.length < PAGE_ROWS) return;
    start = page.at(-1)!.row;
  }
}
