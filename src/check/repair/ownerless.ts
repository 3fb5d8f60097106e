/** Handles the manifest records that follow a gap, and belong to a table or family lost in it. */
import { droppedIdKey, flushedKey, remove, tableOfPath } from '../../manifest/index.ts';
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
  reportHiddenTables(plan);
}

/** A file that a snapshot or a clone still names is no orphan: its lost table does not get it. */
function reportHiddenTables(plan: RepairPlan): void {
  const known = new Set(Array.from(plan.state.all('table'), ({ name }) => name));
  for (const { path } of plan.state.all('file')) {
    const table = tableOfPath(path);
    if (!known.has(table)) plan.lose({ kind: 'rows', table, path: plan.layout.resolve(path) });
    known.add(table);
  }
}

const isOwnerless = (state: ManifestReader, file: FileRecord): boolean =>
  ownerOf(state, file)?.family === undefined &&
  state.get('droppedId', droppedIdKey('table', file.tableId)) === undefined &&
  state.get('droppedId', droppedIdKey('family', file.familyId)) === undefined;
