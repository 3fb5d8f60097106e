/** Lists the backups in a folder and links them: an incremental one begins at its parent's TSO. */
import type { Env } from '../../../io/index.ts';
import {
  BucketException,
  FileNotFoundException,
  IoException,
  StoreException,
  isUnreadable,
} from '../../../io/index.ts';
import { BACKUP_ID } from '../../../storage/manifest/index.ts';
import { physicalMsOf, tsoAsOf } from '../../../storage/tso/index.ts';
import { storeText } from './timelines.ts';
import { BACKUP_MANIFEST, readBackup } from './format.ts';
import type { Backup } from './format.ts';
import { BackupException } from '../../common/errors.ts';
import { storageOf } from '../storage/index.ts';
import { listCurrent } from './retired.ts';
import { sideBySide } from '../../common/index.ts';

/** A folder that should hold a backup and cannot be read as one. */
export interface BrokenBackup {
  readonly id: string;
  /** The reason why the backup cannot be read. */
  readonly what: string;
  /** Present if the disk gave an error or the bucket has archived it, so that it may be intact. */
  readonly isUnread?: true;
}

/** The contents of a folder of backups. */
export interface BackupSet {
  readonly dir: string;
  /** The readable backups, ordered by their TSOs and then by their ids. */
  readonly backups: readonly Backup[];
  readonly broken: readonly BrokenBackup[];
}

type BackupIds = Pick<Backup, 'id' | 'replaces'>;

const LISTINGS_MAX = 5;
/** In a bucket, each manifest takes a round trip. */
const READS_AT_ONCE = 8;

/** Reads the manifests of all backups in a folder. Throws FileNotFoundException. */
export async function listBackups(env: Env, dir: string): Promise<BackupSet> {
  for (let listings = 1; ; listings++) {
    const names = await listCurrent(env, dir);
    if (names === null) throw new FileNotFoundException(`${dir} is not a folder`, dir);
    const set = await readBackups(env, dir, names);
    // A backup that has vanished may have been merged into one that this listing lacks.
    const listed = names.filter((name) => BACKUP_ID.test(name)).length;
    if (set.backups.length + set.broken.length >= listed || listings === LISTINGS_MAX) return set;
  }
}

/** Returns the ids of the backups in `dir`, which may be absent, in order. It reads none of them. */
export async function backupIdsIn(env: Env, dir: string): Promise<string[]> {
  return ((await listCurrent(env, dir)) ?? []).filter((name) => BACKUP_ID.test(name));
}

/** Returns the id in a backup's closing record. A merge appends `m` and a count to the last id. */
export const closingId = (id: string): string => id.replace(/(?:m\d+)+$/, '');

/** Reads the manifests of the backups with these names. */
export async function readBackups(
  env: Env,
  dir: string,
  ids: readonly string[],
): Promise<BackupSet> {
  const backups: Backup[] = [];
  const broken: BrokenBackup[] = [];
  await sideBySide(ids, READS_AT_ONCE, async (id) => {
    if (id.startsWith('.')) return;
    try {
      backups.push(await readBackup(env, dir, id));
    } catch (error) {
      const isOutage = error instanceof BucketException && !isUnreadable(error);
      if (!(error instanceof StoreException) || isOutage) throw error;
      const isMissing = error instanceof FileNotFoundException;
      if (isMissing && !BACKUP_ID.test(id)) return;
      if (await hasVanished(env, dir, id)) return;
      broken.push({
        id,
        what: error.message,
        ...(error instanceof IoException && !isMissing && { isUnread: true }),
      });
    }
  });
  backups.sort(byEnd);
  broken.sort((a, b) => (a.id < b.id ? -1 : 1));
  return { dir, backups, broken };
}

/** Orders backups by their TSOs, and then by their ids. */
export const byEnd = (a: Backup, b: Backup): number =>
  a.toTso < b.toTso ? -1 : a.toTso > b.toTso ? 1 : a.id < b.id ? -1 : 1;

/** Whether a folder holds backups rather than an export. */
export async function holdsBackups(env: Env, dir: string): Promise<boolean> {
  const storage = storageOf(env, dir);
  for (const name of (await storage.list()) ?? []) {
    if ((await storage.sizes([`${name}/${BACKUP_MANIFEST}`]))[0] !== null) return true;
  }
  return false;
}

/** Returns whether a backup that was listed has been deleted or merged since. */
export async function hasVanished(env: Env, dir: string, id: string): Promise<boolean> {
  return !(await storageOf(env, dir).has(id));
}

/** Returns whether the backup has this id, or a backup with this id was merged into it. */
export const isBackupOf = (backup: BackupIds, id: string): boolean =>
  backup.id === id || backup.replaces.includes(id);

/** Returns the backup with this id, or the one that it was merged into. Throws BackupException. */
export function findBackup(set: BackupSet, id: string): Backup {
  const found =
    set.backups.find((backup) => backup.id === id) ??
    set.backups.find((backup) => isBackupOf(backup, id));
  if (found !== undefined) return found;
  const broken = set.broken.find((backup) => backup.id === id);
  if (broken !== undefined) throw new BackupException(`backup ${id} in ${set.dir}: ${broken.what}`);
  throw new BackupException(`${set.dir} has no backup ${id}`);
}

/** Returns the backup's chain, from the full one on. Throws BackupException for a broken link. */
export function chainOf(set: BackupSet, backup: Backup): Backup[] {
  const chain = [backup];
  for (let at = backup; at.kind === 'incremental'; at = chain[0]!) {
    const parentId = at.parentId ?? '';
    const named = set.backups.filter((other) => other !== at && isBackupOf(other, parentId));
    // A merged backup is preferred to its sources, of which a slow copy may have only some files.
    const parent = named.findLast(({ toTso }) => toTso === at.fromTso) ?? named[0];
    const broken = set.broken.find((other) => other.id === parentId);
    if (parent === undefined && broken !== undefined) {
      throw new BackupException(
        `backup ${at.id} depends on ${parentId}, which is damaged: ${broken.what}`,
      );
    }
    if (parent === undefined) {
      throw new BackupException(
        `backup ${at.id} depends on ${parentId}, which is missing from ${set.dir}`,
      );
    }
    if (parent.storeId !== at.storeId || parent.toTso !== at.fromTso || chain.includes(parent)) {
      throw new BackupException(
        `backup ${at.id} begins at ${at.fromTso}, but ${parent.id}, its parent, ends at ${parent.toTso}`,
      );
    }
    chain.unshift(parent);
  }
  return chain;
}

/** Returns the backups that depend on this one, directly or not. */
export function dependentsOf(set: Pick<BackupSet, 'backups'>, backup: BackupIds): Backup[] {
  const found: Backup[] = [];
  for (const other of set.backups) {
    const parents = [backup, ...found];
    const hangs = parents.some((parent) => isBackupOf(parent, other.parentId ?? ''));
    // An interrupted merge leaves backups that are part of this one.
    if (hangs && !isBackupOf(backup, other.id)) found.push(other);
  }
  return found;
}

/** A requested point in time; null for the newest. */
type AsOfMoment = bigint | Date | null;

export interface ChosenChain {
  readonly chain: readonly Backup[];
  readonly tso: bigint;
}

interface ChainOptions {
  /** Only this backup's chain. */
  readonly id: string | null;
  /** Null: all that were backed up. */
  readonly tables: readonly string[] | null;
  /** The backups to choose from, the oldest first. Default: all. */
  readonly among?: readonly Backup[];
}

/**
 * Returns the chain that covers a point in time (null: the newest), up to the backup in which that
 * lies. Throws BackupException, which says what is covered.
 */
export function chooseChain(set: BackupSet, asOf: AsOfMoment, options: ChainOptions): ChosenChain {
  const { id, tables, among = set.backups } = options;
  const candidates = id === null ? among.toReversed() : [findBackup(set, id)];
  if (id !== null && !among.includes(candidates[0]!)) {
    throw new BackupException(
      `backup ${id} is of ${storeText(candidates[0]!)}, not of the named one`,
    );
  }
  const fitting = candidates.filter((backup) => hasTables(backup, tables));
  const newest = fitting[0];
  if (newest === undefined) {
    throw new BackupException(
      candidates.length === 0
        ? `${set.dir} holds no complete backup${brokenText(set)}`
        : `no backup in ${set.dir} has tables ${(tables ?? []).join(', ')}`,
    );
  }
  if (asOf === null && id === null) refuseNewerBroken(set, newest);
  const chosen =
    asOf === null
      ? { chain: chainOf(set, newest), tso: endOf(newest, id ?? newest.id) }
      : chainCovering(set, fitting, typeof asOf === 'bigint' ? asOf : tsoAsOf(asOf.getTime()));
  if (id !== null || tables !== null) return chosen;
  refuseFewerTables(among, chosen);
  // A copy of a store that has lost its records cannot tell which earlier backups were its own.
  const { storeId } = chosen.chain[0]!;
  refuseFewerTables(
    set.backups.filter((backup) => backup.storeId === storeId),
    chosen,
  );
  refuseUnreadTables(set, chosen.chain.at(-1)!);
  return chosen;
}

/** Returns where the backup `id` ended, which may have been merged into this one since. */
const endOf = (backup: Backup, id: string): bigint =>
  takenEnds(backup)[takenIds(backup).indexOf(closingId(id))] ?? backup.toTso;

/** Returns the ids of the backups that were taken, not merged, and are now this one, in order. */
export const takenIds = ({ id, replaces }: Backup): string[] =>
  [...replaces, id].filter((one) => closingId(one) === one);

/** Returns the TSO at which each of `takenIds` ended. */
export const takenEnds = ({ ends, parts }: Backup): readonly bigint[] =>
  ends ?? parts.map(({ toTso }) => toTso);

/** Prefers a chain of all tables, and then the newest of `backups`. */
function chainCovering(set: BackupSet, backups: readonly Backup[], tso: bigint): ChosenChain {
  const reasons: string[] = [];
  /** The range of a chain's newest backup includes theirs, so the error need not list them. */
  const described = new Set<Backup>();
  for (const backup of backups.toSorted((a, b) => Number(b.all) - Number(a.all))) {
    if (described.has(backup)) continue;
    try {
      const chain = chainOf(set, backup);
      const base = firstTso(chain[0]!);
      if (tso < base || tso > backup.toTso) {
        reasons.push(`${backup.id}: ${rangeText(base, backup.toTso)}`);
        for (const link of chain) described.add(link);
        continue;
      }
      const last = chain.findIndex((link) => tso <= link.toTso);
      // Between two runs, and during the restore, the state is that at the end of the first.
      const { resumed, fromTso } = chain[last]!.parts.find((part) => tso <= part.toTso) ?? {};
      if (resumed !== undefined && tso <= resumed.tso)
        return chainCovering(set, [backup], fromTso!);
      return { chain: chain.slice(0, last + 1), tso };
    } catch (error) {
      if (!(error instanceof BackupException)) throw error;
      reasons.push(error.message);
    }
  }
  const wanted = `${tso} (${new Date(physicalMsOf(tso)).toISOString()})`;
  const remedy = backups.every(({ toTso }) => toTso < tso)
    ? '; if the store still exists, take an incremental backup of it and restore again'
    : '';
  throw new BackupException(
    `no backup in ${set.dir} covers ${wanted}; ${reasons.join('; ')}${brokenText(set)}${remedy}`,
  );
}

/** A chain of some tables must not pass for the whole store while earlier backups hold others. */
function refuseFewerTables(backups: readonly Backup[], { chain, tso }: ChosenChain): void {
  const last = chain.at(-1)!;
  if (last.all) return;
  const earlier = backups.filter((backup) =>
    backup.kind === 'full' ? firstTso(backup) <= tso : backup.fromTso < tso,
  );
  // A table that the last backup of all tables lacks had been dropped.
  const since = earlier.slice(
    Math.max(
      0,
      earlier.findLastIndex(({ all }) => all),
    ),
  );
  const wider = since.findLast(({ tables }) => !hasTables(last, tables));
  if (wider === undefined) return;
  const others = wider.tables.filter((table) => !last.tables.includes(table));
  throw new BackupException(
    `backup ${last.id} has only ${last.tables.join(', ')}, and would leave out ${others.join(', ')} of backup ${wider.id}: choose with --tables or --id`,
  );
}

/** As `refuseFewerTables`, for an earlier backup that may be intact but whose tables are unknown. */
function refuseUnreadTables({ backups, broken }: BackupSet, last: Backup): void {
  const whole = backups.findLast(
    ({ all, storeId, id }) => all && storeId === last.storeId && id <= last.id,
  );
  const unread = broken.findLast(({ isUnread, id }) => isUnread === true && id < last.id);
  if (last.all || unread === undefined || unread.id < (whole?.id ?? '')) return;
  throw new BackupException(
    `backup ${last.id} has only ${last.tables.join(', ')}, and may leave out tables of backup ${unread.id} (${unread.what}): try again, or choose with --tables or --id`,
  );
}

/** A caller that asks for the newest state must not get an older one unawares. */
function refuseNewerBroken({ broken, dir }: BackupSet, newest: Backup): void {
  const newer = broken.findLast(({ id }) => id > newest.id);
  if (newer === undefined) return;
  throw new BackupException(
    `the newest backup in ${dir}, ${newer.id}, is damaged: ${newer.what}; for the state before it name backup ${newest.id}`,
  );
}

/** Returns the earliest TSO that a full backup can restore. */
export const firstTso = (full: Backup): bigint => full.parts[0]?.toTso ?? full.toTso;

const rangeText = (from: bigint, to: bigint): string =>
  `from ${from} (${new Date(physicalMsOf(from)).toISOString()}) to ${to} (${new Date(physicalMsOf(to)).toISOString()})`;

const brokenText = ({ broken }: BackupSet): string =>
  broken.length === 0
    ? ''
    : `; damaged: ${broken.map(({ id, what }) => `${id} (${what})`).join(', ')}`;

export const hasTables = (
  backup: Pick<Backup, 'all' | 'tables'>,
  tables: readonly string[] | null,
): boolean => backup.all || (tables ?? []).every((table) => backup.tables.includes(table));
