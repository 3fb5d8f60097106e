/**
 * Sets the owner and mode of new files. When root creates a file or folder in another user's store
 * or backups, that user's program could no longer write there. So root gives the new entry to the
 * store's owner (chown).
 *
 * That owner can replace any part of a path by a symbolic link at any time. An entry's owner is
 * therefore changed through its descriptor, and only under two conditions: the entry is new, and
 * its folder belongs to the owner or is reached without a link.
 */
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readlinkSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import type { Stats } from 'node:fs';
import * as path from 'node:path';
import type { FileSystem, FolderAccess } from '../env.ts';
import { orNull } from './errors.ts';
import { realPathSync } from './real_path.ts';

const GROUP_WRITE = 0o020;
const SHARED_WRITE = 0o022;
const SET_GROUP_ID = 0o2000;
const STICKY = 0o1000;
const LINKS_MAX = 40;

/** For each folder whose new entries are given away: the path of a file or folder of their owner. */
export type Witnesses = ReadonlyMap<string, string>;

type Heir = Pick<Stats, 'uid' | 'gid'>;

/** Only a real disk has links, and owners. */
type Disk = Pick<FileSystem, 'hasSymbolicLinks'>;

/** Empty unless this is root. */
const witnesses = new Map<string, string>();

/** The real paths of folders that were named through a link. Empty unless this is root. */
const realFolders = new Map<string, string>();
/** Those of the real paths to which a link of another user than root may have led. */
const behindUsersLinks = new Set<string>();

let hasProc: boolean | undefined;

/** Set once root has had to take an entry back, as in a container without CAP_DAC_OVERRIDE. */
let isBoundByModes = false;

export const isRoot = (): boolean => process.geteuid?.() === 0;

function statUnlessRoots(entry: string): Stats | null {
  const stat = orNull(() => statSync(entry, { throwIfNoEntry: false }));
  return stat && stat.uid !== 0 ? stat : null;
}

/**
 * From now on, what root creates in the data folder `dir` belongs to the folder's owner. If that is
 * root, as for a volume that a group may write, it belongs to the owner of the store's manifest.
 */
export function keepStoreOwner(fs: Disk, dir: string): void {
  if (!isRoot() || fs.hasSymbolicLinks !== true) return;
  const folder = path.resolve(dir);
  const witness = [folder, `${folder}/manifest`].find(statUnlessRoots);
  if (witness === undefined) witnesses.delete(folder);
  else if (witness === folder || !behindUsersLinks.has(folder)) setWitness(folder, witness);
  else {
    // Behind another user's link, only that user's own subfolders get entries of that user.
    const { uid } = statUnlessRoots(witness) ?? {};
    for (const name of orNull(() => readdirSync(folder)) ?? []) {
      const entry = path.join(folder, name);
      if (orNull(() => lstatSync(entry).uid) === uid) witnesses.set(entry, entry);
    }
  }
}

/** Precedes the lock of a folder, which may be a store's, and which is written at the real path. */
export function keepOwnerForLock(folder: string, real: string): void {
  if (!isRoot()) return;
  if (!witnesses.has(path.resolve(folder)) && orNull(() => existsSync(`${real}/manifest/CURRENT`)))
    keepStoreOwner({ hasSymbolicLinks: true }, folder);
  if (witnesses.has(path.resolve(folder))) noteRealFolder(folder, real);
}

/** Implements `FileSystem.noteRealFolder`. */
export function noteRealFolder(given: string, real: string): void {
  const folder = path.resolve(given);
  if (!isRoot()) return;
  if (real === folder) return void realFolders.delete(folder);
  realFolders.set(folder, real);
  if (orNull(() => followRootsLinks(folder)) === real) behindUsersLinks.delete(real);
  else behindUsersLinks.add(real);
  const witness = witnesses.get(folder);
  if (witness !== undefined) setWitness(folder, witness);
}

/** Sets the witness of a folder, and of its real path if the link there can be trusted. */
function setWitness(folder: string, witness: string): void {
  witnesses.set(folder, witness);
  const real = realFolders.get(folder);
  if (real === undefined) return;
  const hasSameOwner = (): boolean => lstatSync(real).uid === statSync(witness).uid;
  if (!behindUsersLinks.has(real) || orNull(hasSameOwner)) witnesses.set(real, witness);
}

/** As `keepStoreOwner`, for a folder outside the store in `storeDir`, which need not exist yet. */
export function shareStoreOwner(fs: Disk, folder: string, storeDir: string): void {
  if (!isRoot() || fs.hasSymbolicLinks !== true) return;
  const store = path.resolve(storeDir);
  const witness = witnesses.get(store) ?? witnesses.get(path.join(store, 'manifest'));
  setWitness(path.resolve(folder), witness ?? store);
}

/** As `shareStoreOwner`, for the owner of `folder/name`. A store that is known takes precedence. */
export function keepOwnerOfFile(fs: Disk, folder: string, name: string): void {
  if (!isRoot() || fs.hasSymbolicLinks !== true || witnesses.has(path.resolve(folder))) return;
  setWitness(path.resolve(folder), path.resolve(folder, name));
}

/** Returns the folders of this thread, for a worker's `setWitnesses`. */
export const currentWitnesses = (): Witnesses => (isBoundByModes ? new Map() : witnesses);

export function setWitnesses(given: Witnesses = new Map()): void {
  witnesses.clear();
  for (const [folder, witness] of given) witnesses.set(folder, witness);
}

const mayGive = (): boolean => witnesses.size > 0 && !isBoundByModes && isRoot();

/** Returns the user and group to whom a new entry at this path goes, or null if it stays. */
export function heirOf(entry: string): Heir | null {
  if (!mayGive()) return null;
  let folder = path.dirname(path.resolve(entry));
  for (; !witnesses.has(folder); folder = path.dirname(folder)) {
    if (folder === path.dirname(folder)) return null;
  }
  const witness = witnesses.get(folder)!;
  const heir = statUnlessRoots(witness);
  if (heir === null || witness === folder) return heir;
  // Backups in a folder that only root may write stay out of the program's reach.
  const stat = orNull(() => statSync(folder));
  return stat !== null && (stat.uid === heir.uid || (stat.mode & SHARED_WRITE) !== 0) ? heir : null;
}

/**
 * Gives a file that the caller has just created to its heir, if any. `fd` is from an exclusive open;
 * without it the file is opened here.
 */
export function giveFile(file: string, fd?: number, heir: Heir | null = heirOf(file)): void {
  if (heir !== null) orNull(() => give(file, heir, fd));
}

/**
 * Gives an empty folder of root's to its heir, if any. Call it before you put an entry there: the
 * thread that made the folder may not have given it yet, and cannot once it has an entry.
 */
export function giveFolder(folder: string, isNew: boolean = false): void {
  const heir = heirOfFolder(folder, isNew);
  if (heir !== null && orNull(() => lstatSync(folder).uid) === 0) orNull(() => give(folder, heir));
}

/** `isNew`: the caller creates the folder, so a folder of backups, or a parent of one, goes too. */
function heirOfFolder(folder: string, isNew: boolean): Heir | null {
  if (!mayGive()) return null;
  const prefix = `${path.resolve(folder)}/`;
  const below = isNew
    ? [...witnesses].findLast(([one]) => `${one}/`.startsWith(prefix))
    : undefined;
  return (below && statUnlessRoots(below[1])) ?? heirOf(folder);
}

/**
 * Makes a folder and gives it away synchronously. Returns false, and does nothing, if it has no
 * heir. Throws the system's errors.
 */
export function makeFolderForHeir(folder: string, mode?: number): boolean {
  if (heirOfFolder(folder, true) === null) return false;
  // Throws for an absent parent, which another thread could make between the next call and the mkdir.
  statSync(path.dirname(folder));
  giveFolder(path.dirname(folder));
  mkdirSync(folder, mode);
  giveFolder(folder, true);
  return true;
}

function give(entry: string, heir: Heir, given?: number): void {
  const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK } = constants;
  const folder = path.dirname(path.resolve(entry));
  const opened = [openSync(folder, O_RDONLY | O_DIRECTORY)];
  try {
    const parent = fstatSync(opened[0]!);
    // Linux resolves this path to the open folder itself, whatever is renamed meanwhile.
    const pin = `/proc/self/fd/${opened[0]}`;
    hasProc ??= existsSync(pin);
    const pinned = hasProc ? pin : realPathSync(folder);
    if (parent.uid !== heir.uid) {
      if ((pinned === pin ? readlinkSync(pin) : pinned) !== followRootsLinks(folder)) return;
    }
    const name = `${pinned}/${path.basename(entry)}`;
    if (given === undefined) opened.push(openSync(name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK));
    const fd = given ?? opened[1]!;
    const [own, named] = [fstatSync(fd), lstatSync(name)];
    if (own.uid !== 0 || own.ino !== named.ino || own.dev !== named.dev) return;
    const isNew = named.isDirectory()
      ? readdirSync(pinned === pin ? `/proc/self/fd/${fd}` : name).length === 0
      : named.isFile() && named.nlink === 1;
    if (!isNew) return;
    fchownSync(fd, heir.uid, (parent.mode & SET_GROUP_ID) === 0 ? heir.gid : parent.gid);
    if (!isLockedOut(name, fd, own, parent)) return;
    isBoundByModes = true;
    fchownSync(fd, own.uid, own.gid);
  } finally {
    for (const fd of opened) closeSync(fd);
  }
}

/** Returns whether root can no longer write or remove an entry that it has given away. */
function isLockedOut(name: string, fd: number, own: Stats, parent: Stats): boolean {
  try {
    accessSync(name, constants.R_OK | constants.W_OK);
    // A removal from a sticky folder needs CAP_FOWNER, as does a chmod, which here changes nothing.
    if ((parent.mode & STICKY) !== 0 && parent.uid !== 0) fchmodSync(fd, own.mode & 0o7777);
    return false;
  } catch (error) {
    return ['EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '');
  }
}

/** Resolves only the links that nobody but root can have made, such as /var on macOS. */
function followRootsLinks(entry: string, linksLeft: number = LINKS_MAX): string {
  if (entry === path.dirname(entry)) return entry;
  const folder = followRootsLinks(path.dirname(entry), linksLeft);
  const place = path.join(folder, path.basename(entry));
  const [parent, own] = [lstatSync(folder), lstatSync(place)];
  const isRoots = parent.uid === 0 && own.uid === 0 && parent.isDirectory();
  if (!isRoots || !own.isSymbolicLink() || linksLeft === 0) return place;
  return followRootsLinks(path.resolve(folder, readlinkSync(place)), linksLeft - 1);
}

/** Returns whether root's hard link would put a file of another user among those of a heir. */
export function isForeignLink(from: string, to: string): boolean {
  const heir = heirOf(to);
  if (heir === null || heirOf(from)?.uid === heir.uid) return false;
  return (orNull(() => statSync(from).uid) ?? heir.uid) !== heir.uid;
}

/** Returns the mode of a new folder of data, from which the system takes the umask. */
export async function folderModeFor(
  folder: string,
  { isStore = false, source }: FolderAccess,
  statOf: (entry: string) => Promise<Stats | undefined>,
): Promise<number> {
  if (source === null) return 0o700;
  const from = source === undefined ? undefined : await statOf(source);
  if (from === undefined) return 0o770;
  const parent = await statOf(path.dirname(folder));
  const inherits = ((parent?.mode ?? 0) & SET_GROUP_ID) !== 0;
  const usual = process.platform === 'linux' ? process.getegid!() : parent?.gid;
  const gid = inherits ? parent!.gid : (heirOfFolder(folder, true)?.gid ?? usual);
  // To the source, the members of another group are other users.
  const others = from.mode & 0o007;
  const group = gid === from.gid ? from.mode & 0o070 : others << 3;
  return 0o700 | group | (isStore ? 0 : others);
}

/** Returns the mode of a new file in this folder, from which the system takes the umask. */
export const fileModeIn = (folder: Stats | undefined): number =>
  0o644 | ((folder?.mode ?? 0) & GROUP_WRITE);

/**
 * Creates a small file with the mode and owner of its place. Throws the system's errors, EEXIST also
 * for a link.
 */
export function writeNewFileSync(file: string, text: string): void {
  giveFolder(path.dirname(file));
  const fd = openSync(file, 'wx', fileModeIn(statSync(path.dirname(file))));
  try {
    giveFile(file, fd);
    writeFileSync(fd, text);
  } finally {
    closeSync(fd);
  }
}
