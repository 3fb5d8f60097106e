/** Reads a short typed scan in one synchronous step, which spares it a pin and a dozen promises. */
import { END } from '../../../base/cell/index.ts';
import type { Result, ScanSpec } from '../../../base/model/index.ts';
import { StoreException } from '../../../io/index.ts';
import { CellBatch, type ReadMoment, type Region } from '../../../storage/region/index.ts';
import { PageScan, type ScanSteps } from '../pages/index.ts';
import type { TableState } from '../state/table_state.ts';
import { leanFormOf, type Reads } from './reads.ts';

/** A scan that needs more than this has been tried in vain. */
const STEP = { resultsMax: 1000, bytesMax: 256 * 1024, examinedMax: 10_000 };
/** Only a scan that is sure to be this short tries the scanner too. */
const SCANNED_ROWS_MAX = 256;

const BATCH = new CellBatch().collectResults();

/** Returns all rows of a scan that `PageScan.takes`; null if they are not at hand, or if it would throw. */
export function peekRows(
  reads: Reads,
  table: TableState,
  spec: ScanSpec,
  moment: ReadMoment,
): Result[] | null {
  const isShort = spec.limit <= SCANNED_ROWS_MAX && spec.filter === null;
  const open = (region: Region, rows: ScanSpec): ScanSteps | null =>
    reads.openRegion(table, region, rows, moment);
  const scan = new PageScan(reads.pages, table, spec, moment, false, isShort ? open : null);
  BATCH.form = leanFormOf(spec);
  BATCH.rowBytesMax = table.settings.maxRowSizeBytes;
  try {
    return scan.next(BATCH, STEP) === END && !scan.isIncomplete ? BATCH.takeResults() : null;
  } catch (error) {
    if (error instanceof StoreException) return null;
    throw error;
  } finally {
    scan.close();
    BATCH.takeResults();
    BATCH.reset();
  }
}
