/**
 * When costly invariants are on (`CHECKED` in io/errors.ts, for tests), what a page gives is also read
 * in the ordinary way, and the two must agree. A read is left out if it would have to wait for the disk.
 */
import { END, READY, equalBytes, type SourceState } from '../../../base/cell/index.ts';
import type { Result, ScanSpec } from '../../../base/model/index.ts';
import { PageRow, type PageBytes } from '../../../base/model/page_row.ts';
import { invariant } from '../../../io/index.ts';
import { CellBatch } from '../../../storage/region/index.ts';
import type { PagePlan } from './page_plan.ts';
import type { PageView } from './fill.ts';

const ALL_ROWS = { resultsMax: Infinity, bytesMax: Infinity };

/** Throws InvariantError unless both have the same key and selected values. */
export function checkRow(
  kept: Result | null,
  read: Result | null | undefined,
  { layout, selected }: PagePlan,
): void {
  if (read === undefined) return;
  invariant((kept === null) === (read === null), 'a page has the rows that the scanner finds');
  if (kept === null || read === null) return;
  const isSame = (column: number): boolean => {
    if (layout.qualifiers === null)
      return read.size === 1 && equalBytes(kept.firstValue, read.firstValue);
    const name = [layout.family, layout.qualifiers[column]!] as const;
    const [own, other] = [kept.value(name), read.value(name)];
    return own === null || other === null ? own === other : equalBytes(own, other);
  };
  invariant(equalBytes(kept.row, read.row), 'a page has the keys that the scanner finds');
  invariant(selected.every(isSame), 'a page has the values that the scanner finds');
}

/** As `checkRow`, for all rows of a scan, which a page has given at these offsets. */
export function checkRows(
  view: PageView,
  spec: ScanSpec,
  plan: PagePlan,
  page: PageBytes,
  offsets: Uint16Array,
): void {
  const batch = checkCount(view, spec, offsets.length);
  if (batch !== null)
    offsets.forEach((at, i) => checkRow(PageRow.of(page, at), batch.result(i), plan));
}

/** Throws InvariantError unless the scan has so many rows. Returns them, or null if it would have to wait. */
export function checkCount(
  { source, region, moment }: PageView,
  spec: ScanSpec,
  rows: number,
): CellBatch | null {
  const scanner = source.openCells(region, spec, moment);
  const batch = new CellBatch();
  try {
    let state: SourceState = READY;
    while (state === READY) state = scanner.next(batch, ALL_ROWS);
    if (state !== END) return null;
  } finally {
    scanner.close();
  }
  invariant(batch.size === rows, 'a page has the rows that the scanner finds', batch.size, rows);
  return batch;
}
