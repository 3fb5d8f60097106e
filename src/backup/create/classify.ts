/** Tells a store's own backups in a folder from others, and derives its records. It does no I/O. */
import { packBackupDetail } from '../../engine/index.ts';
import { put, remove } from '../../manifest/index.ts';
import type { BackupRecord, Edit } from '../../manifest/index.ts';
import { closingId } from '../chain/chains.ts';
import type { Backup, BackupBody } from '../chain/format.ts';

/** What a store has read of its manifest and of a folder of backups. */
export interface FolderFacts {
  /** The store's records of backups, in any folder. */
  readonly records: readonly BackupRecord[];
  /** The ids of the backups that the store is taking. */
  readonly underWay: ReadonlySet<string>;
  /** The ids of all backups in the folder, in order. */
  readonly ids: readonly string[];
  readonly key: string | null;
  /** The location that records of this folder should have. */
  readonly location: string;
  /** How the location of a record of this path begins, whatever its key. */
  readonly pathPrefixes: readonly string[];
  /** The recorded locations with this key from which the folder has moved. A copy has not moved. */
  readonly movedFrom: ReadonlySet<string>;
  /** The new or merged backups that have the store's id and no record, by TSO. */
  readonly unrecorded: readonly Backup[];
  /** The ids of the new or merged backups whose manifest could not be read. */
  readonly unreadable: readonly string[];
}

/**
 * A backup with the store's id. All but the last kind are its own, and have the record that they
 * should have in its manifest.
 *
 *     recorded   the manifest has its record
 *     merged     it replaces a recorded backup, and ends where that did
 *     logged     only the WAL has its closing record
 *     foreign    it came after the store's own backups, and the store did not take it
 */
export type Classified =
  | { readonly kind: 'recorded' | 'merged' | 'logged'; readonly record: BackupRecord }
  | { readonly kind: 'foreign'; readonly backup: Backup };

/** Gives each backup its kind. `logged` are those whose closing record was found in the WAL. */
export function classify(facts: FolderFacts, logged: readonly Backup[]): Classified[] {
  const known = classifyByRecords(facts);
  const details = new Map(ownRecords(known).map(({ id, detail }) => [id, detail]));
  const lastId = facts.ids.findLast((id) => details.has(id)) ?? '';
  const later = facts.unrecorded
    .filter(({ id }) => id > lastId)
    .map((backup): Classified => {
      if (!logged.includes(backup)) return { kind: 'foreign', backup };
      const { id, all, tables, parentId } = backup;
      const detail =
        details.get(parentId ?? '') ?? packBackupDetail({ all, tables, standalone: true });
      details.set(id, detail);
      return { kind: 'logged', record: recordOf(backup, facts.location, detail) };
    });
  return [...known, ...later];
}

function classifyByRecords(facts: FolderFacts): Classified[] {
  const { records, unrecorded, location } = facts;
  const merges = unrecorded.flatMap((backup) => {
    const source = records.find(
      ({ id, toTso }) => toTso === backup.toTso && backup.replaces.includes(id),
    );
    return source === undefined ? [] : [{ backup, detail: source.detail }];
  });
  const current = new Set(facts.ids);
  for (const id of merges.flatMap(({ backup }) => backup.replaces)) current.delete(id);
  return [
    ...records.map((record) => ({ kind: 'recorded' as const, record: refresh(facts, record) })),
    ...merges.map(({ backup, detail }) => ({
      kind: 'merged' as const,
      record: recordOf(backup, location, detail),
    })),
  ].filter(({ record }) => current.has(record.id));
}

/** Returns the record of a backup that is in the folder: the same object, if it is up to date. */
function refresh({ movedFrom, location }: FolderFacts, record: BackupRecord): BackupRecord {
  // A record that kept the old path of a moved folder could outlive the folder, and hold the WAL.
  const here = movedFrom.has(record.location) ? { ...record, location } : record;
  return here.state === 'running' ? { ...here, state: 'complete' } : here;
}

/** Returns the records of the store's own backups, the newest first. */
export const ownRecords = (backups: readonly Classified[]): BackupRecord[] =>
  backups
    .flatMap((one) => (one.kind === 'foreign' ? [] : [one.record]))
    .sort((a, b) => Number(b.toTso - a.toTso));

/** Returns the backups that another copy of the store took, the oldest first. */
export const foreignBackups = (backups: readonly Classified[]): Backup[] =>
  backups.flatMap((one) => (one.kind === 'foreign' ? [one.backup] : []));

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
    ...own.filter((one) => !unchanged.has(one)).map((one) => put('backup', one)),
  ];
}

/**
 * A folder that was removed and recreated has another key. One without a key may be the mount point
 * of a disk that will be back.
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
