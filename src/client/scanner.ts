/** The part of a remote scan that does not depend on the protocol: reading ahead and resuming. */
import { PagedScanner } from '../base/calls/index.ts';
import type { PageSource } from '../base/calls/index.ts';
import { compareBytes, compareCells, equalBytes, u32 } from '../base/cell/index.ts';
import { PACKED_CELL_HEADER, Result } from '../base/model/index.ts';
import type { Cell, ScanSpec, Scanner } from '../base/model/index.ts';

/** Returns a scanner that fetches the next page while the caller works on the current one. */
export function remoteScanner(source: PageSource, spec: ScanSpec): Scanner {
  let ahead: Promise<readonly Result[] | null> | null = null;
  let pages = 0;
  let isClosed = false;
  const fetch: PageSource['fetch'] = async (count) => {
    const page = await (ahead ?? source.fetch(count));
    // Many scans end within their first page.
    ahead = page === null || isClosed || ++pages < 2 ? null : source.fetch(count);
    ahead?.catch(() => undefined); // Thrown when the page is needed.
    return page;
  };
  const close = (): void => {
    isClosed = true;
    source.close();
  };
  return new PagedScanner(
    { fetch, close, peekAll: (limit) => source.peekAll?.(limit) ?? null },
    spec,
  );
}

/** The rest of a scan, so that a new scanner can continue it with no cell missing or repeated. */
export class ScanPosition {
  /** The rows that are left: `from` is inclusive, `to` exclusive. */
  from: Uint8Array;
  to: Uint8Array;
  readonly reversed: boolean;
  rowsLeft: number;
  /** The last result that was accepted since the bounds were set. */
  #last: Result | null = null;
  /** After a reopening within a row: the last cell that the caller has of it. */
  #given: Cell | null = null;

  constructor(spec: ScanSpec) {
    this.from = spec.from;
    this.to = spec.to;
    this.reversed = spec.reversed;
    this.rowsLeft = spec.limit;
  }

  get isDone(): boolean {
    return this.rowsLeft <= 0 || (this.to.length > 0 && compareBytes(this.from, this.to) >= 0);
  }

  /** Returns a result without the cells that the caller already has; null if none is new. */
  unseen(result: Result): Result | null {
    const given = this.#given;
    if (given === null) return result;
    const isSameRow = equalBytes(given.row, result.row);
    const seen = isSameRow ? result.cells.findIndex((cell) => compareCells(cell, given) > 0) : 0;
    if (seen < 0 && result.partial) return null;
    this.#given = null;
    if (isSameRow && seen >= 0) return sliceResult(result, seen, result.size, result.partial);
    // The rest of the row is gone, so the row is complete.
    this.rowsLeft--;
    return isSameRow ? null : result;
  }

  /** Records that the caller gets this result. Returns false if it is beyond the limit. */
  accept(result: Result): boolean {
    if (this.rowsLeft <= 0) return false;
    if (!result.partial) this.rowsLeft--;
    this.#last = result;
    return true;
  }

  /** Narrows the bounds to what follows the accepted results. */
  resume(): void {
    const last = this.#last;
    if (last === null) return;
    this.#last = null;
    this.#given = last.partial ? last.cells.at(-1)! : null;
    const isAfter = last.partial === this.reversed;
    const bound = Buffer.concat([last.row, new Uint8Array(isAfter ? 1 : 0)]);
    if (this.reversed) this.to = bound;
    else this.from = bound;
  }

  /** Moves past a region that ends, in the scan's direction, at `border`; empty ends the scan. */
  passRegion(border: Uint8Array): void {
    this.#last = null;
    if (border.length === 0) this.rowsLeft = 0;
    else if (this.reversed) this.to = border;
    else this.from = border;
  }
}

/** Returns the cells of a result with the indexes `from` to `to`, exclusive. */
export function sliceResult(result: Result, from: number, to: number, partial: boolean): Result {
  const { packed } = result;
  let start = 0;
  let end = 0;
  for (let i = 0; i < to; i++) {
    if (i === from) start = end;
    end += PACKED_CELL_HEADER + u32(packed, end);
  }
  return new Result(packed, start, end, to - from, partial);
}
