/**
 * Finds out which backups in a folder this store took. The store id in a backup proves nothing,
 * because it is copied with the data folder. The proof is the backup's closing record: the manifest
 * record that is committed with it, or its control record in the WAL.
 */
import { highOf, lowOf } from '../../cell/index.ts';
import { locationKey, packBackupDetail } from '../../engine/index.ts';
import type { BackupHost } from '../../engine/index.ts';
import { CorruptionException } from '../../io/index.ts';
import { put, remove } from '../../manifest/index.ts';
import type { BackupRecord, Edit } from '../../manifest/index.ts';
import { LogReader, controlOf } from '../../wal/index.ts';
import { backupIdsIn, closingId, readBackups } from '../chain/chains.ts';
import { branchKey } from '../chain/copies.ts';
import type { Backup, BackupBody } from '../chain/format.ts';
import { readKey, removeAbandoned } from './destination.ts';

/** A folder of backups as one store sees it. */
export interface Survey {
  readonly dest: string;
  /** Null if the folder has none yet. */
  readonly key: string | null;
  /** The ids of all backups, in order. */
  readonly ids: readonly string[];
  /** The records of the store's own backups in the folder, the newest first. */
  readonly own: readonly BackupRecord[];
  /** The newest of them that can be read. */
  readonly last: Backup | null;
  /** Backups with this store's id that came after its own, and that it did not take. */
  readonly foreign: readonly Backup[];
  /** The edits that make the manifest's records of this folder equal to `own`. */
  readonly edits: readonly Edit[];
}

/** Looks at `dest`, which may be absent, and changes nothing. Reads only new backups and `last`. */
export async function surveyBackups(server: BackupHost, dest: string): Promise<Survey> {
  const { env, manifest, archive } = server;
  // Taken before the listing, so that a backup which ends meanwhile does not seem to be missing.
  const records = [...manifest.all('backup')];
  const underWay = new Set(archive.underWay);
  const ids = (await env.fs.stat(dest)) === null ? [] : await backupIdsIn(env, dest);
  const key = await readKey(env, dest);
  const location = locationOf(server, dest, key);
  const own = new Map<string, BackupRecord>();
  const present = new Set(ids);
  for (const record of records) {
    if (!present.has(record.id)) continue;
    // A record that kept the old path of a moved folder could outlive the folder, and hold the WAL.
    const isMoved = locationKey(record) === key && record.location !== location;
    const here = isMoved ? { ...record, location } : record;
    own.set(record.id, here.state === 'running' ? { ...here, state: 'complete' } : here);
  }

  const newestId = ids.findLast((id) => own.has(id)) ?? '';
  const isNew = (id: string): boolean => !own.has(id) && (id > newestId || closingId(id) !== id);
  const { backups } = await readBackups(env, dest, ids.filter(isNew));
  const unknown = backups.filter(({ storeId }) => storeId === manifest.store.storeId);
  const replaced = new Set<string>();
  for (const merged of unknown) {
    const record = records.find(
      ({ id, toTso }) => toTso === merged.toTso && merged.replaces.includes(id),
    );
    if (record === undefined) continue;
    own.set(merged.id, recordOf(merged, location, record.detail));
    for (const id of merged.replaces) replaced.add(id);
  }
  for (const id of replaced) own.delete(id);

  const lastId = ids.findLast((id) => own.has(id)) ?? '';
  const later = unknown.filter(({ id }) => id > lastId);
  // Earlier releases wrote the manifest record last, and none for a standalone backup.
  const from = own.get(lastId)?.toTso;
  for (const backup of from === undefined ? [] : await closedInLog(server, from, later)) {
    const { all, tables, parentId } = backup;
    const standalone = packBackupDetail({ all, tables, standalone: true });
    own.set(backup.id, recordOf(backup, location, own.get(parentId ?? '')?.detail ?? standalone));
  }

  const isGone = (record: BackupRecord): boolean => {
    if (own.has(record.id) || underWay.has(record.id)) return false;
    // A folder that was removed and recreated has another key. One without a key may be the mount
    // point of a disk that will be back.
    // Earlier releases recorded a relative path as it was typed.
    const isAtPath = [locationOf(server, dest, ''), `${dest}#`].some((start) =>
      record.location.startsWith(start),
    );
    if (key === null) return isAtPath && record.state === 'running';
    return isAtPath || locationKey(record) === key;
  };
  const unchanged = new Set(records);
  const newestFirst = [...own.values()].sort((a, b) => Number(b.toTso - a.toTso));
  return {
    dest,
    key,
    ids,
    own: newestFirst,
    last: await firstReadable(server, dest, newestFirst),
    foreign: later.filter(({ id }) => !own.has(id)),
    edits: [
      ...records.filter(isGone).map(({ id }) => remove('backup', id)),
      ...newestFirst.filter((one) => !unchanged.has(one)).map((one) => put('backup', one)),
    ],
  };
}

/** Returns a record's location. Its path is absolute: a relative one names another folder elsewhere. */
export function locationOf({ env }: BackupHost, dest: string, key: string | null): string {
  return `${env.fs.absolute?.(dest) ?? dest}#${key}`;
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

/** Returns the first of these backups whose `backup.json` is intact, or null. */
export async function firstReadable(
  { env }: BackupHost,
  dest: string,
  records: readonly BackupRecord[],
): Promise<Backup | null> {
  for (const { id, toTso } of records) {
    const [backup] = (await readBackups(env, dest, [id])).backups;
    if (backup?.toTso === toTso) return backup;
  }
  return null;
}

/**
 * Returns a backup by which another copy of the store has continued this store's branch, or null.
 * For a store without own backups in the folder, any backup with its id counts.
 */
export function rivalIn({ last, foreign }: Survey): Backup | null {
  return foreign.findLast((other) => last === null || branchKey(other) === branchKey(last)) ?? null;
}

/** Returns those of the backups whose closing record is in the store's WAL, at or after `from`. */
export async function closedInLog(
  { env, layout, log }: BackupHost,
  from: bigint,
  backups: readonly Backup[],
): Promise<Backup[]> {
  const to = backups.at(-1)?.toTso;
  if (to === undefined) return [];
  const closed = new Set<string>();
  await using reader = new LogReader(env, [layout.archivedWal, layout.wal], {
    fromHigh: highOf(from),
    fromLow: lowOf(from),
    writer: log,
  });
  try {
    while (reader.record.tso < to && (await reader.nextBatch())) {
      while (reader.next()) {
        const control = controlOf(reader.record);
        if (control?.kind === 'backup') closed.add(control.id);
      }
    }
  } catch (error) {
    // A damaged WAL proves no more, and must not prevent the full backup that replaces it.
    if (!(error instanceof CorruptionException)) throw error;
  }
  return backups.filter(({ id }) => closed.has(closingId(id)));
}

/**
 * Brings the store's records of the backups in `dest` up to date, after backups were merged or
 * deleted there, and removes what a crash left unfinished.
 */
export async function reconcile(server: BackupHost, dest: string): Promise<void> {
  if ((await server.env.fs.stat(dest)) === null) return;
  const { edits } = await surveyBackups(server, dest);
  await removeAbandoned(server, dest);
  if (edits.length > 0) await server.manifest.commit(edits);
}
