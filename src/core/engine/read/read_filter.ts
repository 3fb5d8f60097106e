/** Creates the filters of reads, one per region, and reads a single row through a scanner. */
import { END, WAIT } from '../../../base/cell/index.ts';
import { filterMaker, makeFilter } from '../../../base/filter/index.ts';
import type { CellFilter } from '../../../base/filter/index.ts';
import { STORE_LIMIT_NONE, scanSpecOf } from '../../../base/model/index.ts';
import type { ReadSpec, Result, ScanSpec } from '../../../base/model/index.ts';
import { CellBatch, checkBatch } from '../../../storage/region/index.ts';
import type { RegionRows } from '../../../storage/region/index.ts';

/** Limits for one complete row. `examinedMax` makes a long search yield to the event loop. */
const ONE_ROW = { resultsMax: 1, bytesMax: Infinity, examinedMax: 20_000 };

/** The spec with its filter parsed and checked. Throws IllegalArgumentException. */
export function prepareFilter<T extends ReadSpec>(spec: T): T {
  return spec.filter === null ? spec : { ...spec, filter: filterMaker(spec.filter) };
}

/**
 * As `prepareFilter`, for a scan. Throws IncompatibleFilterException up front, even if the scan has
 * no rows.
 */
export function prepareScan(spec: ScanSpec): ScanSpec {
  const prepared = prepareFilter(spec);
  const isOurs = typeof spec.filter !== 'function' && spec.batch !== STORE_LIMIT_NONE;
  const filter = isOurs ? newFilter(prepared, () => 0) : null;
  if (filter !== null) checkBatch(filter, spec);
  return prepared;
}

/** A fresh filter for the scanner of one region; null for none. */
export function newFilter(
  spec: ReadSpec & { readonly reversed?: boolean },
  random: (below: number) => number,
): CellFilter | null {
  if (spec.filter === null) return null;
  return makeFilter(spec.filter, { reversed: spec.reversed ?? false, random });
}

/** Returns the scan that is equivalent to a get of `row`. */
export function oneRowOf(spec: ReadSpec, row: Uint8Array): ScanSpec {
  const to = new Uint8Array(row.length + 1);
  to.set(row);
  return scanSpecOf(spec, {
    from: row,
    to,
    reversed: false,
    limit: 1,
    batch: STORE_LIMIT_NONE,
    maxResultSizeBytes: ONE_ROW.bytesMax,
    raw: false,
  });
}

/** Returns the scanner's one row, or null. Closes the scanner. */
export async function readOneRow(
  scanner: RegionRows,
  sleep: (ms: number) => Promise<void>,
): Promise<Result | null> {
  const batch = new CellBatch();
  try {
    for (;;) {
      const state = scanner.next(batch, ONE_ROW);
      if (batch.size > 0) return batch.result(0);
      if (state === END) return null;
      await (state === WAIT ? scanner.load() : sleep(0));
    }
  } finally {
    scanner.close();
  }
}
