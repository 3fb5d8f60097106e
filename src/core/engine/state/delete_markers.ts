/**
 * Tracks the delete markers that incremental exports need. An export makes its tables keep their
 * recent markers, and each table remembers the last delete of which it has no marker any more.
 *
 *     setting                  value
 *     markers.exported/<id>    the time of the table's last export, in milliseconds
 *     markers.purged/<id>      a TSO in decimal digits: later deletes still have their markers
 */
import { put, remove } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest } from '../../../storage/manifest/index.ts';
import type { TableState } from './table_state.ts';

const EXPORTED = 'markers.exported/';
const PURGED = 'markers.purged/';

/** A week, and a day for a weekly export that starts late. */
export const EXPORTED_MARKERS_KEPT_MS: number = 8 * 24 * 3_600_000;

/** @internal Tells an incremental export whether the table still has all its deletes. */
export interface DeleteHistory {
  readonly storeId: string;
  readonly createdTso: bigint;
  /** Every delete after this TSO has its marker. */
  readonly purgedTso: bigint;
}

/** Returns whether the table was exported so recently that it keeps its markers. */
export function isExported(manifest: Manifest, { id }: TableState, nowMs: number): boolean {
  const exportedMs = Number(manifest.get('setting', EXPORTED + id)?.value ?? -Infinity);
  return nowMs - exportedMs <= EXPORTED_MARKERS_KEPT_MS;
}

/** Records an export of the tables. Returns the history of each, or null for one that is gone. */
export async function recordExport(
  manifest: Manifest,
  tables: readonly (TableState | undefined)[],
  nowMs: number,
): Promise<(DeleteHistory | null)[]> {
  const { storeId } = manifest.store;
  const histories = tables.map((table) =>
    table
      ? { storeId, createdTso: table.createdTso, purgedTso: findPurgedTso(manifest, table) }
      : null,
  );
  const edits = tables.flatMap((table) =>
    table ? [put('setting', { name: EXPORTED + table.id, value: `${nowMs}` })] : [],
  );
  // An export may be what saves the data of a full disk. The next one warns if markers are lost.
  if (edits.length > 0) await manifest.commit(edits).catch(() => undefined);
  return histories;
}

function findPurgedTso(manifest: Manifest, table: TableState): bigint {
  const saved = manifest.get('setting', PURGED + table.id)?.value;
  if (saved !== undefined) return BigInt(saved);
  // Releases up to 0.6.0 and backups have no record, so any of their compactions may have purged.
  return table.regions
    .flatMap(({ id }) => [...manifest.filesOf(id)])
    .reduce((tso, file) => (file.level > 0 && file.addedTso > tso ? file.addedTso : tso), 0n);
}

/** Returns the edit that records that deletes up to `tso` may have lost their markers. */
export function raisePurgedTso(manifest: Manifest, table: TableState, tso: bigint): Edit {
  // The install of another region may be planned and not yet committed.
  table.purgedTso ??= findPurgedTso(manifest, table);
  if (tso > table.purgedTso) table.purgedTso = tso;
  return putPurgedTso(table.id, table.purgedTso);
}

/** As `raisePurgedTso`, for a table that is being created. */
export const putPurgedTso = (tableId: number, tso: bigint): Edit =>
  put('setting', { name: PURGED + tableId, value: `${tso}` });

/** Returns the edits that remove a table's settings. */
export const removeMarkerSettings = (tableId: number): Edit[] =>
  [EXPORTED, PURGED].map((prefix) => remove('setting', prefix + tableId));
