/** What a filter decides about whole rows, for scans and gets alike. HBase: RegionScannerImpl#nextInternal. */
import type { CellFilter } from '../../../base/filter/index.ts';
import type { FamilySettings, ReadSpec } from '../../../base/model/index.ts';
import type { CellBatch } from './cell_batch.ts';
import type { CellTally } from './explain_cells.ts';

/**
 * Returns whether a family is read only for rows that pass the filter, and notes that in `tally`.
 */
export function isOnDemand(
  spec: ReadSpec,
  filter: CellFilter | null,
  { settings, tally }: { readonly settings: FamilySettings; readonly tally?: CellTally | null },
): boolean {
  if (!spec.loadColumnFamiliesOnDemand) return false;
  if (filter?.isFamilyEssential?.(settings.nameBytes) !== false) return false;
  if (tally) tally.onDemand = true;
  return true;
}

/**
 * Shows the filter the batch's open row, which it may change. Returns false, with the row dropped, if
 * nothing more of it is wanted. `hasOnDemand`: there are families left to read for a row that passes.
 */
export function keepsRow(filter: CellFilter, batch: CellBatch, hasOnDemand: boolean): boolean {
  const readsOn = hasOnDemand && (batch.openCells > 0 || batch.hasParts);
  if (filter.hasFilterRow()) filter.filterRowCells(batch.openRow());
  // A row that the filter has emptied may still have cells in the families not looked at.
  if (batch.openCells === 0) return readsOn;
  if (!filter.filterRow()) return true;
  batch.dropRow();
  return false;
}
