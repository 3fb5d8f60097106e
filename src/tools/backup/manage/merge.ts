/** Merges consecutive backups. The sources are removed only after the result has been verified. */
import type { Env } from '../../../io/index.ts';
import { StoreException, invariant, shellWord } from '../../../io/index.ts';
import { Work } from '../../common/index.ts';
import type { WorkOptions } from '../../common/index.ts';
import { findBackup, isBackupOf, listBackups, takenEnds } from '../chain/chains.ts';
import type { BackupSet } from '../chain/chains.ts';
import { keysOf } from '../chain/entries.ts';
import { encodeBackup, sealedOf, recordsDrops } from '../chain/format.ts';
import type { Backup, BackupPart } from '../chain/format.ts';
import type { FileEntry } from '../../common/checked_file.ts';
import { BackupException } from '../../common/errors.ts';
import { storageOf } from '../storage/index.ts';
import type { Draft } from '../storage/index.ts';
import type { VerifyOptions } from '../../common/verification.ts';
import { groupParts, joinParts } from './join_parts.ts';
import type { PlacedPart } from './join_parts.ts';
import { listReaders } from './readers.ts';
import { mergedPlaces } from './places.ts';
import { verifyFiles } from './verify.ts';
import { MERGE_TAG, removingBackups } from './removal.ts';
import type { Removal, RemovalOptions } from './removal.ts';

interface MergePlan {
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
  options: VerifyOptions & RemovalOptions = {},
): Promise<Backup> {
  const work = new Work(env, options);
  return removingBackups(work, dest, options, async (removal) => {
    const plan = await planMerge(env, dest, ids);
    if (plan.published !== null) await requireReplaceable(work, dest, plan, plan.published);
    const merged =
      plan.published ?? (await writeMerged(work, dest, plan, removal, options.quick === true));
    invariant(
      plan.sources.every(({ id }) => id !== merged.id),
      'a merge keeps its result',
      merged.id,
    );
    // The last first, so that a crash leaves a chain.
    await removal.remove(plan.sources.map(({ id }) => id).reverse());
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
  const plan = await planMerge(env, dest, ids);
  for (const backup of plan.published === null ? plan.sources : [plan.published]) {
    await requireReplaceable(work, dest, plan, backup);
  }
  return plan;
}

/** Returns what a merge removes and what replaces it. Throws BackupException. */
async function planMerge(env: Env, dest: string, ids: readonly string[]): Promise<MergePlan> {
  const set = await listBackups(env, dest);
  const begun = set.backups.findLast(({ replaces }) => ids.every((id) => replaces.includes(id)));
  const left = set.backups.filter(({ id }) => begun?.replaces.includes(id) === true);
  const published = ids.length > 1 && left.length > 0 ? begun! : null;
  const sources = published === null ? rowOf(set, ids) : left;
  await refuseRead(env, dest, sources);
  return { sources, id: published?.id ?? `${sources.at(-1)!.id}m${sources.length}`, published };
}

async function refuseRead(env: Env, dest: string, sources: readonly Backup[]): Promise<void> {
  const readers = await listReaders(env, dest);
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
  await requireIntact(work, dest, dest, backup, false);
  await refuseRead(work.env, dest, sources);
}

/** Verifies the backup in `place`, which is `dest` or its mirror. */
async function requireIntact(
  work: Work,
  dest: string,
  place: string,
  backup: Backup,
  isQuick: boolean,
): Promise<void> {
  const [fault] = (await verifyFiles(work, place, backup, isQuick)).faults;
  if (fault !== undefined) {
    throw new BackupException(
      `cannot merge: ${dest}${fault.path.slice(place.length)} is damaged: ${fault.what}; nothing was deleted, and "cellar backup verify ${shellWord(dest)}" names the damaged backups`,
    );
  }
}

async function writeMerged(
  work: Work,
  dest: string,
  plan: MergePlan,
  removal: Removal,
  isQuick: boolean,
): Promise<Backup> {
  const { id, sources: row } = plan;
  const { env } = work;
  const first = row[0]!;
  const last = row.at(-1)!;
  const draft = storageOf(env, dest).draft(id, MERGE_TAG);
  await removal.sweep();
  try {
    const parts = await writeParts(work, dest, row, draft, isQuick);
    const isWhole =
      parts[0]?.fromTso === first.parts[0]?.fromTso &&
      parts.at(-1)?.toTso === last.parts.at(-1)?.toTso;
    invariant(isWhole, 'a merged backup spans its sources', id);
    const ends = row.flatMap(takenEnds);
    const { takenBy } = row.find((one) => one.takenBy === 'hand') ?? last;
    const { format: _format, version: _version, ...latest } = last;
    const merged = {
      ...latest,
      id,
      ...mergedPlaces(row),
      ...(first.ancestors && { ancestors: first.ancestors }),
      ...(takenBy && { takenBy }),
      ...(row.some(({ vacuumed }) => vacuumed) && { vacuumed: true as const }),
      ...(!row.every(recordsDrops) && { lacksDrops: true as const }),
      kind: first.kind,
      parentId: first.parentId,
      fromTso: first.fromTso,
      linked: row.some(({ linked }) => linked),
      replaces: row.flatMap((backup) => [backup.id, ...backup.replaces]),
      ...(ends.length === parts.length ? {} : { ends }),
      parts,
    };
    await refuseRead(env, dest, row);
    removal.confirm();
    await draft.publish(encodeBackup(merged));
    return sealedOf(merged);
  } catch (error) {
    await draft.discard();
    throw error;
  }
}

/** Joins or links the parts of `row` into the draft, and verifies each result. */
async function writeParts(
  work: Work,
  dest: string,
  row: readonly Backup[],
  draft: Draft,
  isQuick: boolean,
): Promise<BackupPart[]> {
  const verify = (place: string, { id, part }: PlacedPart, byCrc: boolean): Promise<void> =>
    requireIntact(work, dest, place, { ...row[0]!, id, parts: [part] }, byCrc);
  const placed = row.flatMap(({ id, parts }) => parts.map((part) => ({ id, part })));
  const written: BackupPart[] = [];
  for (const [index, group] of groupParts(placed).entries()) {
    await using mirror = await storageOf(work.env, dest).mirror(work);
    await mirror.fetch(group.flatMap(({ id, part }) => keysOf(id, [...part.files, ...part.log])));
    const isJoined = group.length > 1;
    // A joined segment gets a new CRC, which would hide damage in its sources.
    if (isJoined) for (const one of group) await verify(mirror.dir, one, true);
    const part = isJoined
      ? await joinParts(work, group, mirror.dir, draft, `${index}/log`)
      : await movePart(work, group[0]!, mirror.dir, draft, index).catch(async (error: unknown) => {
          // A file that is missing or unreadable is damage too, and is reported as such.
          await verify(mirror.dir, group[0]!, true);
          throw error;
        });
    await verify(dest, { id: draft.name, part }, isQuick && !isJoined);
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

/** Links, or else copies, the files of a part from the local folder `root` into the draft. */
async function movePart(
  work: Work,
  { id, part }: PlacedPart,
  root: string,
  draft: Draft,
  index: number,
): Promise<BackupPart> {
  const move = async <T extends FileEntry>(entry: T): Promise<T> => {
    const [from, path] = [`${root}/${id}/${entry.path}`, `${index}/${entry.path}`];
    try {
      await draft.link(from, path);
    } catch (error) {
      if (!(error instanceof StoreException)) throw error;
      await draft.copy(work, from, path);
    }
    return { ...entry, path };
  };
  const files = [];
  for (const entry of part.files) files.push(await move(entry));
  const log = [];
  for (const entry of part.log) log.push(await move(entry));
  return { ...part, files, log };
}
