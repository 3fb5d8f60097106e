/**
 * A store file that an earlier repair recorded as lost may reappear at its path. This restores its
 * records in its tables and snapshots.
 */
import { NO_BYTES } from '../../../base/cell/index.ts';
import { type FileRecord, put, remove, removeLostFile } from '../../manifest/index.ts';
import { clipToRecord } from '../lost_rows.ts';
import { liveRegions } from '../region_check.ts';
import { returnedFiles } from '../returned_files.ts';
import { ownerOf } from './files.ts';
import type { RepairPlan } from './plan.ts';

/** Restores the records of these files. One that is damaged is then salvaged like any other. */
export async function takeBackReturned(plan: RepairPlan): Promise<void> {
  const { work, layout, state } = plan;
  for (const { path, records, remainder } of await returnedFiles(work, layout, state)) {
    plan.actions.push(`take back ${layout.resolve(path)}`);
    const owners = new Set(records.map(({ tableId }) => tableId));
    for (const file of [...state.all('file')]) {
      if (file.path === remainder && owners.has(file.tableId)) plan.apply(remove('file', file.id));
    }
    if (remainder !== null) plan.unwanted.push(layout.resolve(remainder));
    for (const record of records) {
      if (state.get('table', record.tableId) === undefined) giveToSnapshot(plan, record);
      else {
        giveToTable(plan, record);
        loseDeletes(plan, record);
      }
    }
    plan.apply(removeLostFile(path));
    plan.endsBackupChains = true;
  }
}

/** The table's regions may have been split or merged since. */
function giveToTable(plan: RepairPlan, record: FileRecord): void {
  for (const { id: regionId, startKey, endKey } of liveRegions(plan.state, record.tableId)) {
    const rows = clipToRecord({ startRow: startKey, stopRow: endKey }, record);
    if (rows === null) continue;
    const reference = { fileId: record.id, fromRow: rows.startRow, toRow: rows.stopRow };
    const moved = regionId === record.regionId ? {} : { id: plan.takeId('file'), reference };
    plan.apply(put('file', { ...record, regionId, ...moved }));
  }
}

/** A major compaction may have dropped markers for the file's cells, and leaves no trace of that. */
function loseDeletes(plan: RepairPlan, record: FileRecord): void {
  const rows = clipToRecord({ startRow: NO_BYTES, stopRow: NO_BYTES }, record);
  const owner = ownerOf(plan.state, record);
  if (rows === null || owner === null) return;
  const path = plan.layout.resolve(record.path);
  const family = owner.family?.name ?? null;
  plan.lose({ kind: 'deletes', path, table: owner.name, family, ...rows });
}

function giveToSnapshot(plan: RepairPlan, record: FileRecord): void {
  plan.apply(put('file', record));
  for (const snapshot of [...plan.state.all('snapshot')]) {
    if (!snapshot.tables.some(({ id }) => id === record.tableId)) continue;
    const fileIds = [...new Set([...snapshot.fileIds, record.id])];
    plan.apply(put('snapshot', { ...snapshot, fileIds }));
  }
}
