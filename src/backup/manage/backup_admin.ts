/** Verifies, merges, deletes and summarizes backups. */
import type { Env } from '../../io/index.ts';
import { CrossDeviceException, StoreException } from '../../io/index.ts';
import { verifyFile } from '../../check/index.ts';
import { LogReader } from '../../wal/index.ts';
import { logOfPart } from '../chain/part_log.ts';
import {
  BACKUP_MANIFEST,
  PARTIAL_PREFIX,
  entriesOf,
  sealedOf,
  sizeOf,
  writeBackup,
} from '../chain/format.ts';
import type { Backup, BackupPart, PreparedName } from '../chain/format.ts';
import {
  chainOf,
  dependentsOf,
  findBackup,
  firstTso,
  isBackupOf,
  listBackups,
  partialsIn,
} from '../chain/chains.ts';
import type { BackupSet } from '../chain/chains.ts';
import { copyChecked, entryFault, syncFolders } from '../common/checked_file.ts';
import { BackupException } from '../common/errors.ts';
import { changingBackups } from '../common/folder_lock.ts';
import type { Fault, VerifyOptions, VerifyReport } from '../formats/verify_export.ts';
import { choosePruned } from './prune.ts';
import type { PruneRule } from './prune.ts';
import { transactionFaults } from './verify_transactions.ts';
import { Work } from '../../work/index.ts';
import type { WorkOptions } from '../../work/index.ts';

/**
 * Verifies backups (null: all): checksums, cells, WAL records and the links of each chain. Returns
 * the damage as `faults`.
 */
export async function verifyBackups(
  env: Env,
  dest: string,
  ids: readonly string[] | null,
  options: VerifyOptions = {},
): Promise<VerifyReport> {
  const work = new Work(env, options);
  const set = await listBackups(env, dest);
  const chosen = ids === null ? set.backups : ids.map((id) => findBackup(set, id));
  const faults: Fault[] = [];
  if (ids === null) {
    faults.push(...set.broken.map(({ id, what }) => ({ path: `${dest}/${id}`, what })));
  }
  let cells = 0;
  let files = 0;
  for (const backup of chosen) {
    work.bytesTotal += sizeOf(backup);
    faults.push(...chainFaults(set, backup));
    const found = await verifyOne(work, dest, backup, options.quick === true);
    faults.push(...found.faults);
    // Check transactions only if the files are intact, or the same damage is reported twice.
    if (found.faults.length === 0) {
      faults.push(...(await transactionFaults(work, set, backup, options.quick === true)));
    }
    cells += found.cells;
    files += entriesOf(backup).length;
  }
  const bytes = chosen.reduce((sum, backup) => sum + sizeOf(backup), 0);
  return { files, bytes, cells, faults };
}

function chainFaults(set: BackupSet, backup: Backup): Fault[] {
  try {
    chainOf(set, backup);
    return [];
  } catch (error) {
    if (!(error instanceof BackupException)) throw error;
    return [{ path: `${set.dir}/${backup.id}`, what: error.message }];
  }
}

async function verifyOne(
  work: Work,
  dest: string,
  backup: Backup,
  quick: boolean,
): Promise<{ readonly faults: readonly Fault[]; readonly cells: number }> {
  const dir = `${dest}/${backup.id}`;
  const faults: Fault[] = [];
  let cells = 0;
  for (const part of backup.parts) {
    for (const entry of [...part.files, ...part.log]) {
      work.begin(entry.path);
      const path = `${dir}/${entry.path}`;
      const fault = await entryFault(work, dir, entry);
      if (fault !== null) {
        faults.push({ path, what: fault });
        continue;
      }
      if (quick || part.log.includes(entry)) continue;
      const nativeChecksums = work.env.loadsNativeCode === true;
      const found = await guarded(() =>
        verifyFile({ work, nativeChecksums }, { path, records: [] }, 'cells'),
      );
      if (typeof found === 'string') faults.push({ path, what: found });
      else cells += found;
    }
    if (!quick && faults.length === 0) {
      const found = await countLog(work, dir, part);
      if (typeof found === 'string') faults.push({ path: `${dir}/log`, what: found });
      else cells += found;
    }
  }
  return { faults, cells };
}

async function countLog(work: Work, dir: string, part: BackupPart): Promise<number | string> {
  const log = logOfPart(dir, part);
  if (log === null) return 0;
  return guarded(async () => {
    const reader = new LogReader(work.env, log.dirs, log.bounds);
    try {
      let count = 0;
      while (await reader.nextBatch()) {
        while (reader.next()) {
          while (reader.record.nextGroup()) while (reader.record.nextCell()) count++;
        }
        work.check();
      }
      return count;
    } finally {
      await reader.close();
    }
  });
}

async function guarded(count: () => Promise<number>): Promise<number | string> {
  try {
    return await count();
  } catch (error) {
    if (error instanceof StoreException && error.code === 'CorruptionException')
      return error.message;
    throw error;
  }
}

/**
 * Replaces consecutive backups of a chain by one that covers the same points in time, and returns
 * it.
 */
export async function mergeBackups(
  env: Env,
  dest: string,
  ids: readonly string[],
  options: WorkOptions = {},
): Promise<Backup> {
  const work = new Work(env, options);
  return changingBackups(work, dest, () => merge(work, dest, ids));
}

async function merge(work: Work, dest: string, ids: readonly string[]): Promise<Backup> {
  const { env } = work;
  const set = await listBackups(env, dest);
  // Finish a merge that was interrupted while it removed its sources.
  const begun = set.backups.findLast(({ replaces }) => ids.every((id) => replaces.includes(id)));
  const sources = set.backups.filter(({ id }) => begun?.replaces.includes(id) === true);
  if (begun !== undefined && ids.length > 1 && sources.length > 0) {
    return removeSources(env, dest, begun, sources);
  }
  const row = rowOf(set, ids);
  return removeSources(env, dest, await writeMerged(work, dest, row), row);
}

async function removeSources(
  env: Env,
  dest: string,
  merged: Backup,
  sources: readonly Backup[],
): Promise<Backup> {
  await sweepAdmin(env, dest);
  // The last first, so that a crash leaves a chain.
  for (const { id } of sources.toReversed()) await removeFolder(env, dest, id);
  return merged;
}

async function writeMerged(work: Work, dest: string, row: readonly Backup[]): Promise<Backup> {
  const { env } = work;
  const first = row[0]!;
  const last = row.at(-1)!;
  const id = `${last.id}m${row.length}`;
  const partial = `${dest}/${MERGING}${id}`;
  await sweepAdmin(env, dest);
  try {
    const parts: BackupPart[] = [];
    for (const backup of row) {
      for (const part of backup.parts) {
        parts.push(await movePart(work, `${dest}/${backup.id}`, partial, part, parts.length));
      }
    }
    const { storeId, storeDir, branch, createdMs, toTso, all, tables, prepared } = last;
    const merged = {
      id,
      storeId,
      ...(storeDir === undefined ? {} : { storeDir }),
      ...(branch === undefined ? {} : { branch }),
      createdMs,
      toTso,
      all,
      tables,
      kind: first.kind,
      parentId: first.parentId,
      fromTso: first.fromTso,
      linked: row.some(({ linked }) => linked),
      replaces: row.flatMap((backup) => [backup.id, ...backup.replaces]),
      ...(prepared === undefined ? {} : { prepared }),
      parts,
    };
    await env.fs.ensureFolder(partial);
    await writeBackup(env, partial, merged);
    await env.fs.rename(partial, `${dest}/${id}`);
    await env.fs.syncFolder(dest).catch(async (error: unknown) => {
      await env.fs.rename(`${dest}/${id}`, partial);
      throw error;
    });
    return sealedOf(merged);
  } catch (error) {
    await env.fs.remove(partial);
    throw error;
  }
}

/** Returns the backups in order. Throws BackupException unless each follows the one before. */
function rowOf(set: BackupSet, ids: readonly string[]): Backup[] {
  const row = ids.map((id) => findBackup(set, id)).sort((a, b) => (a.toTso < b.toTso ? -1 : 1));
  if (row.length < 2) throw new BackupException('name at least two backups to merge');
  for (const [i, backup] of row.entries()) {
    const before = row[i - 1];
    if (before === undefined) continue;
    const hangs = isBackupOf(before, backup.parentId ?? '');
    if (!hangs || before.toTso !== backup.fromTso) {
      throw new BackupException(
        `backup ${backup.id} does not follow ${before.id}: they cannot be merged`,
      );
    }
    const orphan = set.backups.find(
      ({ id, fromTso, parentId }) =>
        isBackupOf(before, parentId ?? '') &&
        fromTso === before.toTso &&
        !row.some((member) => isBackupOf(member, id)),
    );
    if (orphan !== undefined) {
      throw new BackupException(
        `cannot merge ${before.id} with ${backup.id}: backup ${orphan.id} follows it too, and would lose its parent; delete that one first`,
      );
    }
  }
  return row;
}

/** Links, or else copies, the files of a part into the new folder. */
async function movePart(
  work: Work,
  from: string,
  to: string,
  part: BackupPart,
  index: number,
): Promise<BackupPart> {
  const { env } = work;
  const folders = new Set<string>();
  const move = async <T extends { path: string; sizeBytes: number; crc32: string }>(
    entry: T,
  ): Promise<T> => {
    const path = `${index}/${entry.path}`;
    const folder = `${to}/${path.slice(0, path.lastIndexOf('/'))}`;
    await env.fs.ensureFolder(folder);
    folders.add(folder);
    try {
      await env.fs.link(`${from}/${entry.path}`, `${to}/${path}`);
    } catch (error) {
      if (!(error instanceof StoreException)) throw error;
      await copyChecked(work, `${from}/${entry.path}`, `${to}/${path}`, entry);
    }
    return { ...entry, path };
  };
  const files = [];
  for (const entry of part.files) files.push(await move(entry));
  const log = [];
  for (const entry of part.log) log.push(await move(entry));
  if (folders.size > 0) await syncFolders(env, folders, to);
  return { ...part, files, log };
}

/**
 * Deletes a backup. It is renamed, or loses its manifest, first, so a rest is never listed as one.
 */
async function removeFolder(env: Env, dest: string, id: string): Promise<void> {
  try {
    await env.fs.rename(`${dest}/${id}`, `${dest}/${DELETING}${id}`);
  } catch (error) {
    if (!(error instanceof CrossDeviceException)) throw error;
    // overlayfs renames no folder of a lower layer.
    await env.fs.remove(`${dest}/${id}/${BACKUP_MANIFEST}`);
    await env.fs.syncFolder(`${dest}/${id}`);
    await env.fs.remove(`${dest}/${id}`);
  }
  await env.fs.syncFolder(dest);
  await env.fs.remove(`${dest}/${DELETING}${id}`);
}

const MERGING: string = `${PARTIAL_PREFIX}merge-`;
const DELETING: string = `${PARTIAL_PREFIX}delete-`;

/** Removes the leftovers of interrupted merges and deletions. */
async function sweepAdmin(env: Env, dest: string): Promise<void> {
  for (const name of await partialsIn(env, dest)) {
    if (name.startsWith(MERGING) || name.startsWith(DELETING))
      await env.fs.remove(`${dest}/${name}`);
  }
}

/** With `dryRun` the backups that would go are returned, and nothing is changed. */
export interface DeleteOptions {
  readonly dryRun?: boolean;
}

/**
 * Deletes backups and returns their ids. Throws BackupException if others depend on one, unless
 * `cascade`.
 */
export function deleteBackups(
  env: Env,
  dest: string,
  ids: readonly string[],
  cascade: boolean,
  options: DeleteOptions = {},
): Promise<string[]> {
  return removeChosen(env, dest, (set) => withDependents(set, ids, cascade), options);
}

async function removeChosen(
  env: Env,
  dest: string,
  choose: (set: BackupSet) => string[] | Promise<string[]>,
  { dryRun = false }: DeleteOptions,
): Promise<string[]> {
  if (dryRun) return choose(await listBackups(env, dest));
  return changingBackups(new Work(env, {}), dest, async () => {
    await sweepAdmin(env, dest);
    const ids = await choose(await listBackups(env, dest));
    for (const id of ids) await removeFolder(env, dest, id);
    return ids;
  });
}

/** Returns the ids in the order of their deletion: the newest first. */
function withDependents(set: BackupSet, ids: readonly string[], cascade: boolean): string[] {
  const broken = set.broken.map(({ id }) => id).filter((id) => ids.includes(id));
  const gone = new Set(ids.filter((id) => !broken.includes(id)).map((id) => findBackup(set, id)));
  for (const backup of [...gone]) {
    if (!ids.includes(backup.id)) {
      const named = ids.filter((id) => isBackupOf(backup, id));
      throw new BackupException(
        `cannot delete ${named.join(', ')}: merged into ${backup.id}, which holds other backups too; delete that one if all may go`,
      );
    }
    const dependents = dependentsOf(set, backup).filter((other) => !gone.has(other));
    if (dependents.length > 0 && !cascade) {
      throw new BackupException(
        `${dependents.map(({ id }) => id).join(', ')} depend(s) on backup ${backup.id}: delete them, too (cascade), or merge them`,
      );
    }
    for (const other of dependents) gone.add(other);
  }
  const ordered = [...gone].sort((a, b) => (a.toTso > b.toTso ? -1 : 1));
  return [...ordered.map(({ id }) => id), ...broken];
}

/** Deletes whole chains that the rule does not keep, and returns the ids of their backups. */
export function pruneBackups(
  env: Env,
  dest: string,
  rule: PruneRule,
  options: DeleteOptions = {},
): Promise<string[]> {
  return removeChosen(env, dest, (set) => choosePruned(env, set, rule), options);
}

/** A backup's summary. */
export interface BackupSummary {
  readonly id: string;
  readonly kind: 'full' | 'incremental';
  readonly parentId: string | null;
  /** The store that took it. A copy of a data folder has the same id. */
  readonly storeId: string;
  /** The path of that store's data folder; null if an earlier release took the backup. */
  readonly storeDir: string | null;
  /** The range of TSOs that it can restore, together with its ancestors. */
  readonly fromTso: bigint;
  readonly toTso: bigint;
  readonly createdMs: number;
  readonly all: boolean;
  readonly tables: readonly string[];
  readonly files: number;
  readonly bytes: number;
  readonly logBytes: number;
  readonly linked: boolean;
  readonly replaces: readonly string[];
  /** Ranges of commits that skipped the log. */
  readonly skipped: number;
  /** Transactions that were PREPARED at `toTso`; null if an earlier release left them out. */
  readonly prepared: readonly PreparedName[] | null;
}

export function summaryOf(backup: Backup): BackupSummary {
  const { id, kind, parentId, createdMs, all, tables, linked, replaces, parts } = backup;
  const log = parts.flatMap((part) => part.log);
  return {
    id,
    kind,
    parentId,
    storeId: backup.storeId,
    storeDir: backup.storeDir ?? null,
    fromTso: kind === 'full' ? firstTso(backup) : backup.fromTso,
    toTso: backup.toTso,
    createdMs,
    all,
    tables,
    files: entriesOf(backup).length,
    bytes: sizeOf(backup),
    logBytes: log.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    linked,
    replaces,
    skipped: parts.reduce((sum, part) => sum + part.skipped.length, 0),
    prepared: backup.prepared ?? null,
  };
}

/** Whether a folder holds backups rather than an export. */
export async function holdsBackups(env: Env, dir: string): Promise<boolean> {
  if ((await env.fs.stat(dir))?.isDirectory !== true) return false;
  for (const name of await env.fs.list(dir)) {
    if ((await env.fs.stat(`${dir}/${name}/${BACKUP_MANIFEST}`)) !== null) return true;
  }
  return false;
}
