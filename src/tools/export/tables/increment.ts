/** Plans the scans of a table in an incremental export, and finds the deletes that it lacks. */
import { LATEST } from '../../../base/cell/index.ts';
import { familySettings, isOnHBase, readSavedTypes } from '../../../base/model/index.ts';
import type { Connection, ScanOptions, TableSchema } from '../../../base/model/index.ts';
import type { ExportScanOptions } from '../../../base/model/read_spec.ts';
import { lacksReceipt, outlastsTtl } from '../../../core/engine/state/delete_markers.ts';
import type { DeleteHistory } from '../../../core/engine/state/delete_markers.ts';
import type { RemoteConnection } from '../../../client/index.ts';
import { physicalMsOf, tsoFrom } from '../../../storage/tso/index.ts';
import { rangeOfExport, timeText } from '../formats/export_chain.ts';
import type { ExportedTable, ExportManifest } from '../formats/export_manifest.ts';
import type { ChangeBounds } from './changed_cells.ts';
import type { TimeBounds } from './export_moment.ts';

const REMEDY = 'take a full export, and import that with --replace or into a new table';

export type RangedScan = Omit<ScanOptions, 'timeRange'> & { readonly timeRange?: TimeBounds };

export interface LostDeletes {
  /** Begins with "table NAME may lack deletes", and gives the cause. */
  readonly text: string;
  readonly remedy: string;
  /** The store does not say whether it has lost any. */
  readonly isGuess?: true;
}

export interface TableScan {
  readonly scan: ExportScanOptions;
  /** Selects among the scan's cells; null to take all. */
  readonly changes: ChangeBounds | null;
  /** A copy needs an earlier export of the table. */
  readonly isIncremental: boolean;
  /** The earlier export lacks the table. */
  readonly isNew: boolean;
  readonly storeId: string | undefined;
  readonly receipt: number | undefined;
  readonly lost: LostDeletes | null;
  /** The cells of the exports that this one continues, if it continues any. */
  readonly earlierCells: number | undefined;
}

/**
 * Makes the tables keep their markers for the next export. Returns the scan of each, given that of
 * the export and the export that it continues.
 */
export async function planScans(
  store: Connection | RemoteConnection,
  tables: readonly TableSchema[],
  scan: RangedScan,
  earlier: ExportManifest | null,
): Promise<TableScan[]> {
  const histories = await recordExport(store, tables);
  return tables.map((table, i) => {
    const history = histories[i] ?? null;
    const before = earlier?.tables.find(({ name }) => name === table.name);
    const isNew = earlier !== null && before === undefined;
    const earlierCells = countCells(before);
    const source = { isHBase: isOnHBase(store), table, history, earlier, isNew };
    const { storeId, receipt } = history ?? {};
    return { ...planScan(source, scan), isNew, storeId, receipt, earlierCells };
  });
}

/** An export of a range of times, or of release 0.9.0, does not count those before it: assume one. */
const countCells = (table: ExportedTable | undefined): number | undefined =>
  table && table.cells + (table.earlierCells ?? Number(table.isIncremental === true));

/** Returns no histories for Apache HBase. */
async function recordExport(
  store: Connection | RemoteConnection,
  tables: readonly TableSchema[],
): Promise<(DeleteHistory | null)[]> {
  const names = tables.map(({ name }) => name);
  return 'recordExport' in store ? store.recordExport(names) : [];
}

interface Source {
  readonly isHBase: boolean;
  readonly table: TableSchema;
  readonly history: DeleteHistory | null;
  readonly earlier: ExportManifest | null;
  readonly isNew: boolean;
}

function planScan(
  source: Source,
  scan: RangedScan,
): Omit<TableScan, 'isNew' | 'storeId' | 'receipt' | 'earlierCells'> {
  const { isHBase, table, history, earlier, isNew } = source;
  const { min, max } = scan.timeRange ?? { min: 0n, max: LATEST };
  const unbounded = { ...scan, timeRange: { min: 0n, max } };
  if (min === 0n || isNew) {
    return { scan: isNew ? unbounded : scan, changes: null, isIncremental: false, lost: null };
  }
  const plain = { scan, changes: null, isIncremental: true };
  if (scan.raw !== true || min >= max) return { ...plain, lost: null };
  const endTso = earlier === null ? null : rangeOfExport(earlier).endTso;
  const fromTso = endTso === null ? firstTsoOf(min) : endTso + 1n;
  const lost = describeLostDeletes(source, fromTso);
  // A filter would see the older cells too, and Apache HBase does not say when a cell was written.
  const addsMarkers = readSavedTypes(table).isDeclared && scan.filter === undefined;
  if (isHBase || (earlier === null && !addsMarkers)) return { ...plain, lost };
  return {
    scan: history === null ? unbounded : { ...unbounded, changedFrom: fromTso },
    changes: {
      fromTimestamp: endTso === null ? min : LATEST,
      fromTso,
      toTso: earlier === null ? firstTsoOf(max) : LATEST,
      takesOlderPuts: earlier !== null,
    },
    isIncremental: true,
    lost,
  };
}

/** A timestamp may be later than any TSO. */
const firstTsoOf = (ms: bigint): bigint =>
  ms > physicalMsOf(LATEST) ? LATEST : tsoFrom(Number(ms));

/** Returns why deletes from this TSO on may have left no marker, or null. */
function describeLostDeletes(
  { isHBase, table, history, earlier }: Source,
  fromTso: bigint,
): LostDeletes | null {
  const lacks = `table ${table.name} may lack deletes`;
  const before = earlier?.tables.find(({ name }) => name === table.name)?.schema;
  // The store's own record lacks the alters of Apache HBase, and of releases up to 0.7.0.
  if (before !== undefined && outlastsTtl(before, table)) {
    return {
      text: `${lacks}, because what expired before its TTL was raised left no marker`,
      remedy: REMEDY,
    };
  }
  if (history === null) {
    const isKept = table.families.every((one) => familySettings(one).keepDeletedCells === 'TRUE');
    if (isKept) return null;
    const server = isHBase ? 'Apache HBase' : 'this connection';
    return {
      text: `${lacks}, because ${server} does not report purged markers`,
      remedy: 'set KEEP_DELETED_CELLS => true on its families, or take a full export',
      isGuess: true,
    };
  }
  if ((earlier?.storeId ?? history.storeId) !== history.storeId) {
    return {
      text: `${lacks} and rows, because the earlier export is of another store`,
      remedy: REMEDY,
    };
  }
  if (lacksReceipt(history, earlier?.receipt)) {
    return {
      text: `${lacks} and rows, because this store did not take the earlier export (it was repaired or put back from a copy, or a copy of it runs elsewhere)`,
      remedy: REMEDY,
    };
  }
  const tso =
    earlier !== null && history.createdTso > history.purgedTso
      ? history.createdTso
      : history.purgedTso;
  if (tso < fromTso) return null;
  return {
    text: `${lacks} up to ${timeText(physicalMsOf(tso))}, because a compaction, a truncation, a drop or a change of TTL left no marker of them`,
    remedy: REMEDY,
  };
}
