/**
 * When a damaged manifest has lost the record of a table or family, later records may still refer
 * to it. A repair removes those records here.
 */
import {
  droppedIdKey,
  flushedKey,
  isWholeFile,
  namedFiles,
  remove,
  tableOfPath,
} from '../../manifest/index.ts';
import type { FileRecord, ManifestReader } from '../../manifest/index.ts';
import { ownerOf } from './files.ts';
import type { RepairPlan } from './plan.ts';

/** Removes these records, which would keep their files from being adopted as orphans. */
export function forgetOwnerless(plan: RepairPlan): void {
  const { state } = plan;
  const ownerless = [...state.all('file')].filter((file) => isOwnerless(state, file));
  for (const { id, familyId } of ownerless) {
    plan.reserveId('family', familyId);
    plan.apply(remove('file', id));
  }
  for (const { id, tableId } of [...state.all('region')]) {
    if (state.get('table', tableId) === undefined) plan.apply(remove('region', id));
  }
  for (const { regionId, familyId } of [...state.all('flushed')]) {
    if (state.get('region', regionId) !== undefined) continue;
    plan.apply(remove('flushed', flushedKey(regionId, familyId)));
  }
  reportSharedFiles(plan);
}

/**
 * A file that any record still names is no orphan, so a table that has lost its own record of the
 * file does not get it back. Reports each table for which that cannot be ruled out.
 */
function reportSharedFiles(plan: RepairPlan): void {
  const { state, layout } = plan;
  const doubts = new Map<string, string>();
  for (const [path, records] of namedFiles(state)) {
    const origin = tableOfPath(path);
    // A record without a region only keeps the file for the WAL archive.
    const users = records.map((record) => ({
      record,
      table: record.regionId === null ? undefined : state.get('table', record.tableId),
    }));
    const isLent = users.some(({ table }) => table?.name !== origin);
    const isHeld = users.some(({ table }) => table?.name === origin && table.droppedTso === null);
    if (isLent && !isHeld) doubts.set(origin, path);
    // The record of another region's part may be the one that is lost.
    for (const { record, table } of users) {
      if (table?.droppedTso === null && !isWholeFile(record)) doubts.set(table.name, path);
    }
  }
  for (const [table, path] of doubts)
    plan.lose({ kind: 'rows', table, path: layout.resolve(path) });
}

const isOwnerless = (state: ManifestReader, file: FileRecord): boolean =>
  ownerOf(state, file)?.family === undefined &&
  state.get('droppedId', droppedIdKey('table', file.tableId)) === undefined &&
  state.get('droppedId', droppedIdKey('family', file.familyId)) === undefined;
