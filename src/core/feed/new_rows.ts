/**
 * Finds a row as it is after a commit. The WAL does not tell which earlier markers hide a put, or
 * which version a delete uncovers, so the row is read from the history.
 *
 * Such a read steps over all later versions, which would be quadratic for a reader that lags behind
 * a counter. So for a row that changes often, the timestamps of its markers are read once. Puts
 * above all markers are visible, and the new row then follows from the old one.
 */
import type { ChangeCell } from '../../base/model/change.ts';
import type { PastRows } from './past_rows.ts';
import { isPut, isVersionMarker, newestCells, survivorsOf } from './row_events.ts';
import type { RowParts } from './row_events.ts';

const READS_BEFORE_MARKERS = 4;
const ROWS_MAX = 10_000;

interface SeenRow {
  reads: number;
  /** The row has no marker at or above this timestamp; null until its markers are read. */
  unmarkedFrom: bigint | null;
}

export class NewRows {
  readonly #seen = new Map<string, SeenRow>();

  /**
   * Returns the newest visible cell of each column, in key order. `past` is as of the commit. It
   * must be called for every commit with a marker, in order. Throws SnapshotTooOld.
   */
  async after({ row, cells, before }: RowParts, past: PastRows): Promise<ChangeCell[]> {
    const seen = this.#find(row);
    const puts = cells.filter(isPut);
    if (seen.unmarkedFrom !== null) {
      const from = aboveMarkers(cells, seen.unmarkedFrom);
      seen.unmarkedFrom = from;
      if (!cells.some(isVersionMarker) && puts.every(({ ts }) => ts >= from)) {
        return [...newestCells([...survivorsOf(before, cells), ...puts]).values()].sort(byColumn);
      }
    } else if (++seen.reads >= READS_BEFORE_MARKERS && puts.length > 0) {
      const { ts } = puts.reduce((a, b) => (a.ts < b.ts ? a : b));
      seen.unmarkedFrom = aboveMarkers(await past.readRaw(row, ts), ts);
    }
    return past.read(row, 1);
  }

  #find(row: Uint8Array): SeenRow {
    const key = Buffer.from(row).toString('latin1');
    let seen = this.#seen.get(key);
    if (seen === undefined) {
      if (this.#seen.size >= ROWS_MAX) this.#seen.clear();
      seen = { reads: 0, unmarkedFrom: null };
      this.#seen.set(key, seen);
    }
    return seen;
  }
}

/** Returns the least timestamp from `least` on that is above all markers among the cells. */
const aboveMarkers = (cells: readonly ChangeCell[], least: bigint): bigint =>
  cells.reduce((from, cell) => (isPut(cell) || cell.ts < from ? from : cell.ts + 1n), least);

const byColumn = (a: ChangeCell, b: ChangeCell): number =>
  a.family === b.family
    ? Buffer.compare(a.qualifier, b.qualifier)
    : Buffer.compare(Buffer.from(a.family), Buffer.from(b.family));
