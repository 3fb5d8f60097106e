/** Merges consecutive backups. The sources are removed only after the result has been verified. */
import type { Env } from '../../io/index.ts';
import { StoreException } from '../../io/index.ts';
import { Work } from '../../work/index.ts';
import type { WorkOptions } from '../../work/index.ts';
import { findBackup, isBackupOf, listBackups, takenEnds } from '../chain/chains.ts';
import type { BackupSet } from '../chain/chains.ts';
import { sealedOf, writeBackup } from '../chain/format.ts';
import type { Backup, BackupPart } from '../chain/format.ts';
import { copyChecked, syncFolders } from '../common/checked_file.ts';
import { BackupException } from '../common/errors.ts';
import { changingBackups } from '../common/folder_lock.ts';
import type { VerifyOptions } from '../formats/verify_export.ts';
import { MERGING, removeBackups, sweepLeftovers } from './delete.ts';
import { groupParts, joinParts } from './join_parts.ts';
import { listReaders } from './readers.ts';
import type { Readers } from './readers.ts';
import { mergedPlaces } from './places.ts';
import { verifyFiles } from './verify.ts';

export interface MergePlan {
  /** The backups that go, the oldest first. */
  readonly sources: readonly Backup[];
  /** The id of the backup that replaces them. */
  readonly id: string;
  /** That backup, if an interrupted merge has already published it. */
  readonly published: Backup | null;
}

/**
 * Replaces consecutive backups of a chain by one that covers the same points in time, and returns
 * it. Throws BackupException if they are not consecutive, are being read or are damaged. With
 * `quick`, files that are carried over unchanged are verified by their CRCs only.
 */
export async function mergeBackups(
  env: Env,
  dest: string,
  ids: readonly string[],
  options: VerifyOptions = {},
): Promise<Backup> {
  const work = new Work(env, options);
  return changingBackups(work, dest, async () => {
    const plan = planMerge(await listBackups(env, dest), ids, await listReaders(env, dest));
    if (plan.published !== null) await requireReplaceable(work, dest, plan, plan.published);
    const merged = plan.published ?? (await writeMerged(work, dest, plan, options.quick === true));
    // The last first, so that a crash leaves a chain.
    await removeBackups(env, dest, plan.sources.map(({ id }) => id).reverse());
    return merged;
  });
}

/** Returns the plan of `mergeBackups` or throws its refusal, and changes nothing. */
export async function previewMerge(
  env: Env,
  dest: string,
  ids: readonly string[],
  options: WorkOptions = {},
): Promise<MergePlan> {
  const work = new Work(env, options);
  const plan = planMerge(await listBackups(env, dest), ids, await listReaders(env, dest));
  for (const backup of plan.published === null ? plan.sources : [plan.published]) {
    await requireReplaceable(work, dest, plan, backup);
  }
  return plan;
}

/** Returns what a merge removes and what replaces it. Throws BackupException. */
export function planMerge(set: BackupSet, ids: readonly string[], readers: Readers): MergePlan {
  const begun = set.backups.findLast(({ replaces }) => ids.every((id) => replaces.includes(id)));
  const left = set.backups.filter(({ id }) => begun?.replaces.includes(id) === true);
  const published = ids.length > 1 && left.length > 0 ? begun! : null;
  const sources = published === null ? rowOf(set, ids) : left;
  refuseRead(sources, readers);
  return { sources, id: published?.id ?? `${sources.at(-1)!.id}m${sources.length}`, published };
}

function refuseRead(sources: readonly Backup[], readers: Readers): void {
  const read = sources.find(({ id }) => readers.has(id));
  if (read === undefined) return;
  throw new BackupException(
    `cannot merge backup ${read.id}: it is being read by ${readers.get(read.id)}; try again later`,
  );
}

/** Throws BackupException if `backup` is damaged, or a source has got a reader since the plan. */
async function requireReplaceable(
  work: Work,
  dest: string,
  { sources }: MergePlan,
  backup: Backup,
): Promise<void> {
  await requireIntact(work, dest, `${dest}/${backup.id}`, backup, false);
  refuseRead(sources, await listReaders(work.env, dest));
}

async function requireIntact(
  work: Work,
  dest: string,
  dir: string,
  backup: Backup,
  isQuick: boolean,
): Promise<void> {
  const [fault] = (await verifyFiles(work, dir, backup, isQuick)).faults;
  if (fault !== undefined) {
    throw new BackupException(
      `cannot merge: ${fault.path} is damaged: ${fault.what}; nothing was deleted, and "cellar backup verify ${dest}" names the damaged backups`,
    );
  }
}

async function writeMerged(
  work: Work,
  dest: string,
  plan: MergePlan,
  isQuick: boolean,
): Promise<Backup> {
  const { id, sources: row } = plan;
  const { env } = work;
  const first = row[0]!;
  const last = row.at(-1)!;
  const partial = `${dest}/${MERGING}${id}`;
  await sweepLeftovers(env, dest);
  try {
    const parts = await writeParts(work, dest, row, partial, isQuick);
    const ends = row.flatMap(takenEnds);
    const { storeId, storeDir, storeInode, branch, createdMs, toTso, all, tables, prepared } = last;
    const merged = {
      id,
      storeId,
      ...(storeDir === undefined ? {} : { storeDir }),
      ...(storeInode === undefined ? {} : { storeInode }),
      ...mergedPlaces(row),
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
      ...(ends.length === parts.length ? {} : { ends }),
      ...(prepared === undefined ? {} : { prepared }),
      parts,
    };
    await env.fs.ensureFolder(partial);
    await writeBackup(env, partial, merged);
    refuseRead(row, await listReaders(env, dest));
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

/** Joins or links the parts of `row` into `partial`, and verifies each result. */
async function writeParts(
  work: Work,
  dest: string,
  row: readonly Backup[],
  partial: string,
  isQuick: boolean,
): Promise<BackupPart[]> {
  const verify = (dir: string, part: BackupPart, byCrc: boolean): Promise<void> =>
    requireIntact(work, dest, dir, { ...row[0]!, parts: [part] }, byCrc);
  const placed = row.flatMap(({ id, parts }) =>
    parts.map((part) => ({ dir: `${dest}/${id}`, part })),
  );
  const written: BackupPart[] = [];
  for (const [index, group] of groupParts(placed).entries()) {
    const { dir, part: source } = group[0]!;
    const isJoined = group.length > 1;
    // A joined segment gets a new CRC, which would hide damage in its sources.
    if (isJoined) for (const one of group) await verify(one.dir, one.part, true);
    const part = isJoined
      ? await joinParts(work, group, partial, `${index}/log`)
      : await movePart(work, dir, partial, source, index).catch(async (error: unknown) => {
          // A file that is missing or unreadable is damage too, and is reported as such.
          await verify(dir, source, true);
          throw error;
        });
    await verify(partial, part, isQuick && !isJoined);
    written.push(part);
  }
  return written;
}

/** Returns the backups in order. Throws BackupException unless each follows the one before. */
function rowOf(set: BackupSet, ids: readonly string[]): Backup[] {
  const row = ids.map((id) => findBackup(set, id)).sort((a, b) => (a.toTso < b.toTso ? -1 : 1));
  if (row.length < 2) throw new BackupException('name at least two backups to merge');
  for (const [i, backup] of row.entries()) {
    const before = row[i - 1];
    if (before === undefined) continue;
    if (before === backup) {
      const named = [...new Set(ids)].filter((id) => findBackup(set, id) === backup);
      throw new BackupException(
        named.length === 1
          ? `backup ${named[0]} is named twice`
          : `backups ${named.join(', ')} are already merged into ${backup.id}`,
      );
    }
    const hangs = isBackupOf(before, backup.parentId ?? '');
    if (!hangs || before.toTso !== backup.fromTso) {
      throw new BackupException(
        `backup ${backup.id} does not follow ${before.id}: they cannot be merged`,
      );
    }
    const orphan = set.backups.find(
      ({ id, fromTso, parentId }) =>
        isBackupOf(before, parentId ?? '') && fromTso === before.toTso && id !== backup.id,
    );
    if (orphan !== undefined) {
      const remedy = isBackupOf(backup, orphan.id)
        ? `first repeat the interrupted merge of ${backup.replaces.join(' ')}`
        : 'delete that one first';
      throw new BackupException(
        `cannot merge ${before.id} with ${backup.id}: backup ${orphan.id} follows it too, and would lose its parent; ${remedy}`,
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
