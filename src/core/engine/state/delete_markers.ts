/**
 * Tracks the delete markers that incremental exports need. An export makes its tables keep their
 * recent markers, and each table remembers the last delete of which it has no marker any more.
 *
 *     setting                  value
 *     markers.exported/<id>    the time of the table's last export, in milliseconds
 *     markers.purged/<id>      a TSO in decimal digits: later deletes still have their markers
 *     markers.receipt/<ms>     empty: the store took an export then. A copy that was made earlier
 *                              has the store's id, but not this receipt
 */
import { TTL_FOREVER, familySettings, recordFamiliesOf } from '../../../base/model/index.ts';
import type { TableSchema } from '../../../base/model/index.ts';
import { put, remove, settingsUnder } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest } from '../../../storage/manifest/index.ts';
import type { TableState } from './table_state.ts';

const EXPORTED = 'markers.exported/';
const PURGED = 'markers.purged/';
const RECEIPT = 'markers.receipt/';
const RECEIPTS_KEPT = 256;

export const MARKERS_KEPT_MS: number = 7 * 24 * 3_600_000;
/** A week, and a day for a weekly export that starts late. */
const EXPORTED_MARKERS_KEPT_MS = 8 * 24 * 3_600_000;

/** The first three members are those of `CompactionOrder`. */
interface MarkerCase {
  readonly cause: 'writes' | 'chore' | 'client' | 'request' | 'user';
  readonly isMajor: boolean;
  readonly keptMarkers: 'none' | 'recent' | 'all';
  /** The store's setting `keepsMarkers`. */
  readonly storeKeepsMarkers: boolean;
  /** A recent export has the family's cells. */
  readonly isExported: boolean;
  /** False if the family's periodic major compactions are turned off. */
  readonly hasMajorPeriod: boolean;
}

/**
 * Returns the age up to which a compaction of all files keeps delete markers: 0 for none, and
 * Infinity for all. The first line that applies decides:
 *
 *     an automatic compaction, in a store that keeps its markers     all
 *     the order keeps all, or recent ones without a major period     all
 *     the family is exported, and no program asked for it            eight days
 *     the order keeps recent ones                                    seven days
 *     otherwise, as in HBase                                         none
 */
export function findMarkersKeptMs(given: MarkerCase): number {
  const { cause, keptMarkers } = given;
  const isAutomatic = cause === 'writes' || cause === 'chore';
  if (isAutomatic && given.storeKeepsMarkers) return Infinity;
  if (keptMarkers === 'all' || (keptMarkers === 'recent' && !given.hasMajorPeriod)) return Infinity;
  // A program may request a compaction so that markers hide no later put. A split's is minor.
  const isOfSplit = cause === 'user' && !given.isMajor;
  if (given.isExported && (isAutomatic || isOfSplit)) return EXPORTED_MARKERS_KEPT_MS;
  return keptMarkers === 'recent' ? MARKERS_KEPT_MS : 0;
}

/** @internal Tells an incremental export whether the table still has all its deletes. */
export interface DeleteHistory {
  readonly storeId: string;
  readonly createdTso: bigint;
  /** Every delete after this TSO has its marker. */
  readonly purgedTso: bigint;
  /** The receipt of this export, if the store has saved it. */
  readonly receipt?: number | undefined;
  /** The receipts of the store's latest exports. */
  readonly receipts?: readonly number[] | undefined;
}

/** Returns whether the store did not take the export with this receipt; false if it cannot know. */
export function lacksReceipt({ receipts }: DeleteHistory, receipt: number | undefined): boolean {
  if (receipts === undefined || receipt === undefined || receipts.includes(receipt)) return false;
  return receipts.filter((other) => other > receipt).length < RECEIPTS_KEPT;
}

/**
 * Returns whether cells that expired under `before` may be live under `after`. They left no marker,
 * so a copy that gets them from an earlier export would show them again.
 */
export function outlastsTtl(before: TableSchema, after: TableSchema): boolean {
  return recordFamiliesOf(before).some((family) => {
    const next = after.families.find(({ name }) => name === family.name);
    const [old, now] = [familySettings(family), familySettings(next ?? family)];
    const keepsMore = old.ttlSeconds < TTL_FOREVER && now.minVersions > old.minVersions;
    return now.ttlSeconds > old.ttlSeconds || keepsMore;
  });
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
  const receipts = Array.from(settingsUnder(manifest, RECEIPT).keys(), Number).sort(
    (a, b) => a - b,
  );
  const histories = tables.map((table) =>
    table
      ? { storeId, createdTso: table.createdTso, purgedTso: findPurgedTso(manifest, table) }
      : null,
  );
  const edits: Edit[] = tables.flatMap((table) =>
    table ? [put('setting', { name: EXPORTED + table.id, value: `${nowMs}` })] : [],
  );
  if (edits.length === 0) return histories;
  edits.push(
    ...receipts.slice(0, -RECEIPTS_KEPT).map((old) => remove('setting', RECEIPT + old)),
    put('setting', { name: RECEIPT + nowMs, value: '' }),
  );
  // An export may be what saves the data of a full disk. The next one warns if markers are lost.
  const receipt = await manifest.commit(edits).then(
    () => nowMs,
    () => undefined,
  );
  return histories.map((history) => history && { ...history, receipt, receipts });
}

/** Returns a TSO after which every delete still has its marker. */
export function findPurgedTso(manifest: Manifest, table: TableState): bigint {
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
