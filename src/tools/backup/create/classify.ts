/**
 * Tells a store's own backups in a folder from those of its copies, which have the same store id.
 * It does no I/O. Any of these proves that the store took a backup:
 *
 * 1. The store's manifest has a record of the backup.
 * 2. The backup is a merge, and the manifest has a record of its last source.
 * 3. The store's WAL has the backup's closing record.
 */
import { packBackupDetail } from '../../../core/engine/index.ts';
import { put, remove } from '../../../storage/manifest/index.ts';
import type { BackupRecord, Edit } from '../../../storage/manifest/index.ts';
import { closingId } from '../chain/chains.ts';
import type { Backup, BackupBody } from '../chain/format.ts';

/** The contents of a store's manifest and of a folder of backups. */
export interface FolderFacts {
  /** The store's records of backups, in any folder. */
  readonly records: readonly BackupRecord[];
  /** The ids of the backups that the store is taking. */
  readonly underWay: ReadonlySet<string>;
  /** The ids of all backups in the folder, in order. */
  readonly ids: readonly string[];
  /** The random id in the folder's `.cellar-id`; null if it has none. */
  readonly key: string | null;
  /** `PATH#KEY`, by which a record names this folder. */
  readonly location: string;
  /** `PATH#` for each spelling of the folder's path. */
  readonly pathPrefixes: readonly string[];
  /** The recorded locations that this folder had before it was moved. */
  readonly movedFrom: ReadonlySet<string>;
  /** The new or merged backups that have the store's id and no record, by TSO. */
  readonly unrecorded: readonly Backup[];
  /** The ids of the new or merged backups whose manifest could not be read. */
  readonly unreadable: readonly string[];
}

interface Ownership {
  /** The records that the manifest should have of the store's own backups, the newest first. */
  readonly own: readonly BackupRecord[];
  /** The backups that another copy took after the store's last recorded one, the oldest first. */
  readonly foreign: readonly Backup[];
}

/** Returns whose the backups are. `logged` are those whose closing record was found in the WAL. */
export function classify(facts: FolderFacts, logged: readonly Backup[]): Ownership {
  const own = new Map(findRecorded(facts).map((record) => [record.id, record]));
  const lastRecordedId = facts.ids.findLast((id) => own.has(id)) ?? '';
  const later = facts.unrecorded.filter(({ id }) => id > lastRecordedId);
  for (const backup of later.filter((one) => logged.includes(one))) {
    const { id, all, tables, parentId } = backup;
    // The store has kept no WAL for a chain of which it has no record.
    const detail =
      own.get(parentId ?? '')?.detail ?? packBackupDetail({ all, tables, standalone: true });
    own.set(id, recordOf(backup, facts.location, detail));
  }
  return {
    own: [...own.values()].sort((a, b) => Number(b.toTso - a.toTso)),
    foreign: later.filter(({ id }) => !own.has(id)),
  };
}

/** Returns the records of the folder's backups that have proof 1 or 2. */
function findRecorded(facts: FolderFacts): BackupRecord[] {
  const records = facts.records.map((record) => updateRecord(facts, record));
  const currentIds = new Set(facts.ids);
  for (const backup of facts.unrecorded) {
    const lastSource = facts.records.find(
      ({ id, toTso }) => toTso === backup.toTso && backup.replaces.includes(id),
    );
    if (lastSource === undefined) continue;
    records.push(recordOf(backup, facts.location, lastSource.detail));
    // An interrupted merge leaves its sources in the folder.
    for (const id of backup.replaces) currentIds.delete(id);
  }
  return records.filter(({ id }) => currentIds.has(id));
}

/** Returns the record for a backup that is in the folder: the same object, if it is up to date. */
function updateRecord({ movedFrom, location }: FolderFacts, record: BackupRecord): BackupRecord {
  // A record that kept the old path of a moved folder could outlive the folder, and hold the WAL.
  const here = movedFrom.has(record.location) ? { ...record, location } : record;
  return here.state === 'running' ? { ...here, state: 'complete' } : here;
}

/** Returns the edits that make the manifest's records of the folder equal to `own`. */
export function buildEdits(facts: FolderFacts, own: readonly BackupRecord[]): Edit[] {
  const staying = new Set([...own.map(({ id }) => id), ...facts.underWay]);
  const unchanged = new Set(facts.records);
  // The record of its last source is the only proof that a merged backup is the store's own.
  const proofs = new Set(facts.unreadable.map(closingId));
  const gone = facts.records.filter(
    (one) => !staying.has(one.id) && !proofs.has(closingId(one.id)) && belongsHere(facts, one),
  );
  return [
    ...gone.map(({ id }) => remove('backup', id)),
    // A backup that is under way records itself, once its name is durable.
    ...own
      .filter((one) => !unchanged.has(one) && !facts.underWay.has(one.id))
      .map((one) => put('backup', one)),
  ];
}

/**
 * Returns whether a record is of this folder, so that it must go if its backup is absent. The path
 * decides, because a folder that was recreated has a new key. A folder without a key may be the
 * mount point of an absent disk, so the records of complete backups then stay.
 */
function belongsHere({ key, pathPrefixes, movedFrom }: FolderFacts, record: BackupRecord): boolean {
  const isAtPath = pathPrefixes.some((prefix) => record.location.startsWith(prefix));
  if (key === null) return isAtPath && record.state === 'running';
  return isAtPath || movedFrom.has(record.location);
}

/** Returns the manifest record of a complete backup. */
export function recordOf(
  backup: Pick<BackupBody, 'id' | 'kind' | 'parentId' | 'fromTso' | 'toTso' | 'createdMs'>,
  location: string,
  detail: Uint8Array,
): BackupRecord {
  const { id, kind, parentId, fromTso, toTso, createdMs } = backup;
  const state = 'complete';
  return { id, kind, parentId, location, fromTso, toTso, createdMs, tableIds: [], state, detail };
}
