/**
 * Defines which paths in a data folder Cellar manages. Cleanups and writers, such as an export,
 * obey these rules.
 */
import {
  IoException,
  isAbsolutePath,
  isBucketUrl,
  isForbiddenByRuntime,
  listIfFolder,
  listIfPermitted,
  parentOf,
  removeIfEmpty,
  toError,
} from '../../io/index.ts';
import type { FileSystem } from '../../io/index.ts';
import { IllegalArgumentException } from '../../base/model/index.ts';
import { type DataLayout, OWNER_FOLDER } from './layout.ts';

/** The folders that Cellar manages in a data folder. */
const MANAGED: ReadonlySet<string> = new Set(['manifest', 'wal', 'data', 'archive', 'txn', 'tmp']);

/** All that a store has in its data folder, apart from the lock and what a repair leaves. */
export const STORE_ENTRIES: readonly string[] = [...MANAGED, 'cellar-manifest.copy'];

/** In `tmp/`: the file that keeps space for dropping a table on a full disk. */
export const RESERVE_NAME = 'cellar.reserve';

const TRANSACTION_FOLDER = /^\d+$/;
const SPILL_FILE = /^run-\d+-\d+-\d+$/;

/**
 * Returns the real path of `path`, whose last parts need not exist. A relative path stays relative
 * only on a file system without a working directory.
 */
export async function resolvePlace(fs: FileSystem, path: string): Promise<string> {
  const given = fs.absolute?.(path) ?? path;
  let existing = given;
  while (parentOf(existing) !== existing && (await fs.stat(existing)) === null) {
    existing = parentOf(existing);
  }
  const rest = existing === '.' && !isAbsolutePath(given) ? given : given.slice(existing.length);
  let place = await fs.realPath(existing);
  for (const part of rest.split('/')) {
    if (part === '..') place = parentOf(place);
    else if (part !== '' && part !== '.') place = childOf(place, part);
  }
  return place;
}

export const childOf = (folder: string, name: string): string =>
  folder === '' || folder.endsWith('/') ? `${folder}${name}` : `${folder}/${name}`;

/** Returns whether `dir` has a store's manifest. */
export const hasStore = async (fs: FileSystem, dir: string): Promise<boolean> =>
  (await fs.stat(childOf(dir, 'manifest/CURRENT'))) !== null;

/** Returns whether a folder near one that the program has named has this entry. Throws IoException. */
export async function hasEntry(fs: FileSystem, folder: string, name: string): Promise<boolean> {
  try {
    return (await fs.stat(childOf(folder, name))) !== null;
  } catch (error) {
    // A program may be permitted to read its own folder, but not those above or beside it.
    const cause = toError(error).cause as NodeJS.ErrnoException | undefined;
    if (isForbiddenByRuntime(cause) || cause?.code === 'ENAMETOOLONG') return false;
    throw error;
  }
}

/**
 * Throws IllegalArgumentException if `path` is, or lies in, a folder that some store manages.
 * `action` completes "cannot …", for example `export to`.
 */
export async function refuseManagedPlace(
  fs: FileSystem,
  path: string,
  action: string,
): Promise<void> {
  refuseBucket(path, action);
  for (let at = await resolvePlace(fs, path); parentOf(at) !== at; at = parentOf(at)) {
    // In lower case, because the disk may ignore case.
    if (!MANAGED.has(at.slice(at.lastIndexOf('/') + 1).toLowerCase())) continue;
    const store = parentOf(at);
    if (!(await hasStore(fs, store))) continue;
    throw new IllegalArgumentException(
      `cannot ${action} ${path}: ${at} is managed by the store in ${store}; choose a folder outside of it`,
    );
  }
}

/** Throws IllegalArgumentException for the URL of a bucket. `action` completes "cannot …". */
export function refuseBucket(path: string, action: string): void {
  if (!isBucketUrl(path)) return;
  throw new IllegalArgumentException(
    `cannot ${action} a bucket: this needs a folder; only backups and restores take s3:// URLs`,
  );
}

/**
 * Throws IllegalArgumentException for a data folder that is the URL of a bucket, unless an earlier
 * release has taken it for a relative path and has made a store there.
 */
export async function refuseStoreInBucket(fs: FileSystem, dir: string): Promise<void> {
  if (isBucketUrl(dir) && (await fs.stat(dir)) === null) refuseBucket(dir, 'keep a store in');
}

/** The name of a backup's folder. It begins with the backup's time, and so sorts by it. */
export const BACKUP_ID: RegExp = /^\d{8}T\d{9}Z-/;
/** The file that describes a backup, in its folder. */
export const BACKUP_MANIFEST = 'backup.json';
/** A file with 16 hex digits that identify a backup folder, wherever it is mounted. */
export const BACKUPS_KEY_FILE = '.cellar-id';

/** Throws IllegalArgumentException if `dir` is a folder of backups, or lies within a backup. */
export async function refuseBackupPlace(fs: FileSystem, dir: string): Promise<void> {
  const names = await listIfFolder(fs, dir);
  let isTaken = names.includes(BACKUPS_KEY_FILE);
  for (const name of names.filter((one) => BACKUP_ID.test(one))) {
    isTaken ||= (await listIfPermitted(fs, childOf(dir, name))).includes(BACKUP_MANIFEST);
  }
  // A prune would delete a store within a backup together with that backup.
  for (let at = await resolvePlace(fs, dir); parentOf(at) !== at; at = parentOf(at)) {
    if (!BACKUP_ID.test(at.slice(at.lastIndexOf('/') + 1))) continue;
    isTaken ||= (await fs.stat(childOf(parentOf(at), BACKUPS_KEY_FILE))) !== null;
  }
  if (!isTaken) return;
  throw new IllegalArgumentException(
    `cannot create a store in ${dir}: the folder belongs to backups; choose another, and use cellar restore to get a store from them`,
  );
}

/**
 * Throws IoException if `dir`, which has no manifest, has a store where its own files would be, such
 * as `dir/data` or `dir/data/shop`. Those files would pass for the remains of a damaged store.
 */
export async function refuseParentOfStore(fs: FileSystem, dir: string): Promise<void> {
  for (const name of (await listIfFolder(fs, dir)).filter((one) => MANAGED.has(one))) {
    const folder = childOf(dir, name);
    const below = (await listIfPermitted(fs, folder)).map((one) => childOf(folder, one));
    for (const store of [folder, ...below]) {
      // The entry may be a file, or another user's.
      if (!(await hasStore(fs, store).catch(() => false))) continue;
      throw new IoException(`${dir} holds no store, but ${store} does: name that folder`, dir);
    }
  }
}

/** Returns the first entry of another program in a folder that a new store in `dir` would manage. */
export async function findCollision(fs: FileSystem, dir: string): Promise<string | null> {
  const present = new Set((await listIfFolder(fs, dir)).map((name) => name.toLowerCase()));
  // Entries that an interrupted creation, or a store that lost its manifest, may have left.
  const own: Readonly<Record<string, RegExp>> = {
    manifest: /^(?:CURRENT|MANIFEST-\d+)(?:\.new)?$/,
    wal: /^\d{10}\.(?:wal|new|free)$/,
    archive: /^(?:wal|data)$/,
    txn: TRANSACTION_FOLDER,
    tmp: /^(?:bulk|cellar\.reserve(?:\.probe)?)$/,
  };
  for (const name of MANAGED) {
    const folder = `${dir}/${name}`;
    const stat = present.has(name) ? await fs.stat(folder) : null;
    if (stat === null) continue;
    if (!stat.isDirectory) return folder;
    // data/ is not checked: it may be from a store that lost its manifest, which open reports.
    const foreign = (await fs.list(folder)).find(
      (entry) => entry !== OWNER_FOLDER && own[name]?.test(entry) === false,
    );
    if (foreign !== undefined) return `${folder}/${foreign}`;
  }
  return null;
}

/** Removes only the spill files of transaction `id`, or of all transactions if `id` is null. */
export async function removeSpills(
  fs: FileSystem,
  layout: DataLayout,
  id: bigint | null,
): Promise<void> {
  const names = id === null ? await listIfFolder(fs, layout.transactions) : [String(id)];
  for (const name of names.filter((one) => TRANSACTION_FOLDER.test(one))) {
    const folder = `${layout.transactions}/${name}`;
    const spills = (await listIfFolder(fs, folder)).filter((one) => SPILL_FILE.test(one));
    for (const spill of spills) await fs.remove(`${folder}/${spill}`);
    await removeIfEmpty(fs, folder);
  }
  if (id === null) await removeIfEmpty(fs, layout.transactions);
}
