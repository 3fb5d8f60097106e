/**
 * Builds a new store beside its destination and renames it there when it is whole. A destination
 * that exists must keep its owner and mode, and may be a mount point, so there the store is built
 * inside and moved up, the manifest last.
 */
import {
  FolderLockedException,
  IoException,
  keepStoreOwner,
  listIfFolder,
  parentOf,
  removeIfEmpty,
} from '../../io/index.ts';
import type { Env, FolderAccess } from '../../io/index.ts';
import {
  BUILDING,
  BUILDING_MARKER,
  FORMER_SUBFOLDER,
  STORE_ENTRIES,
  hasStore,
  resolveDataFolder,
  refuseManagedPlace,
} from '../../storage/manifest/index.ts';
import { ensureDurableFolder } from './checked_file.ts';
import { newFoldersOf } from './new_folders.ts';

/** An empty file that says that the store's entries in the folder above were moved from this one. */
const MOVING_MARKER = '.cellar-moving';
const SYSTEM_ENTRIES: ReadonlySet<string> = new Set([
  'lost+found',
  '.DS_Store',
  'Thumbs.db',
  'desktop.ini',
]);

/** Returns whether a fresh file system or a file manager puts this entry into an empty folder. */
export const isSystemEntry = (name: string): boolean => SYSTEM_ENTRIES.has(name);

/** Returns whether `dir` is absent, or a folder with nothing but an unfinished store. */
export async function isVacant({ fs }: Env, dir: string): Promise<boolean> {
  const stat = await fs.stat(dir);
  if (stat === null) return true;
  if (!stat.isDirectory) return false;
  return (await fs.list(dir)).every((name) => name === BUILDING || isSystemEntry(name));
}

/** As `isVacant`, after it has taken back an interrupted move. Throws FolderLockedException. */
export async function makeVacant(env: Env, dir: string): Promise<boolean> {
  const isBuilding = (name: string): boolean =>
    name === BUILDING || name.startsWith(FORMER_SUBFOLDER);
  if (await isVacant(env, dir)) return true;
  if (!(await listIfFolder(env.fs, dir)).some(isBuilding) || (await hasStore(env.fs, dir)))
    return false;
  await withLock(env, dir, () => undoInterruptedMove(env, dir));
  return isVacant(env, dir);
}

/** Removes the entries that a crash left half moved into `dir`, whose lock the caller holds. */
export async function undoInterruptedMove({ fs }: Env, dir: string): Promise<void> {
  const [building, former] = [`${dir}/${BUILDING}`, `${dir}/${FORMER_SUBFOLDER}`];
  const marker = `${building}/${MOVING_MARKER}`;
  // Once the manifest has moved, the entries are those of a store that may have newer commits.
  const isHalfMoved = await hasStore(fs, (await fs.stat(marker)) === null ? former : building);
  if (isHalfMoved && (await fs.stat(`${dir}/manifest`)) === null) {
    for (const name of STORE_ENTRIES) await fs.remove(`${dir}/${name}`);
    await fs.syncFolder(dir);
  }
  for (const path of [marker, former, `${former}${BUILDING}`]) await fs.remove(path);
}

async function withLock({ fs }: Env, dir: string, work: () => Promise<void>): Promise<void> {
  const lock = await fs.lockFolder(dir, { address: null });
  await work().finally(() => lock.release());
}

/**
 * Has `build` make a store in the folder that it is given, and moves that to `place`. A new folder
 * is no more open than `source`. Throws IoException, FolderLockedException, and
 * IllegalArgumentException for a place within a store.
 */
export async function buildAside<T>(
  env: Env,
  place: string,
  build: (building: string) => Promise<T>,
  source: string,
): Promise<T> {
  const { fs } = env;
  await refuseManagedPlace(fs, place, 'create a store in');
  const isThere = (await fs.stat(place)) !== null;
  // For `new/`, `.` or a link, a suffix on the path would not name a sibling of the folder.
  const name = isThere ? await fs.realPath(place) : place.replace(/(?:[/\\]\.?)+$/, '');
  const dir = await resolveDataFolder(fs, name);
  const [beside, inside] = [`${dir}${BUILDING}`, `${dir}/${BUILDING}`];
  for (const left of [beside, inside]) await removeAbandoned(env, left);
  const building = isThere ? inside : beside;
  keepStoreOwner(fs, dir);
  const removeParents = await newFoldersOf(env, parentOf(dir));
  try {
    const access = isThere ? undefined : { isStore: true, source };
    return await buildMarked(env, building, access, build, async (move) => {
      if (!(await isVacant(env, dir))) throw new IoException(`${dir} is no longer empty`, dir);
      if (isThere) return withLock(env, dir, () => moveUp(env, building, dir, move));
      await removeIfEmpty(fs, dir);
      await move(building, dir);
      await fs.syncFolder(parentOf(dir));
      await fs.remove(`${dir}/${BUILDING_MARKER}`);
    });
  } catch (error) {
    await removeParents();
    throw error;
  }
}

/** As `buildAside`, for a folder without entries of a store, whose lock the caller holds. */
export async function buildInside<T>(
  env: Env,
  dir: string,
  build: (building: string) => Promise<T>,
): Promise<T> {
  const building = `${dir}/${BUILDING}`;
  await removeAbandoned(env, building);
  return buildMarked(env, building, undefined, build, (move) => moveUp(env, building, dir, move));
}

/** Builds and installs the store, and removes it if either fails. */
async function buildMarked<T>(
  env: Env,
  building: string,
  access: FolderAccess | undefined,
  build: (building: string) => Promise<T>,
  install: (move: Move) => Promise<void>,
): Promise<T> {
  const { fs } = env;
  try {
    await ensureDurableFolder(env, building, access);
    // Exclusive, so that of two concurrent builds only one goes on, and may remove files.
    await (await fs.open(`${building}/${BUILDING_MARKER}`, 'create')).close();
  } catch (error) {
    await removeIfEmpty(fs, building);
    throw error;
  }
  const moves: (readonly [from: string, to: string])[] = [];
  try {
    await fs.syncFolder(building);
    const built = await build(building);
    await install(async (from, to) => {
      await fs.rename(from, to);
      moves.push([from, to]);
    });
    return built;
  } catch (error) {
    for (const [from, to] of moves.toReversed()) await fs.rename(to, from);
    await removeMarked(env, building);
    throw error;
  }
}

/** A rename that is undone if the build fails. */
type Move = (from: string, to: string) => Promise<void>;

/** Removes what a crash left at `building`. Throws if it is in use, or is not provably Cellar's. */
async function removeAbandoned(env: Env, building: string): Promise<void> {
  const { fs } = env;
  await removeIfEmpty(fs, building);
  if ((await fs.stat(building)) === null) return;
  const holder = (await fs.stat(`${building}/LOCK`)) && (await fs.lockHolder(building));
  if (holder !== null) {
    const message = `${building} is being written by process ${holder.pid}`;
    throw new FolderLockedException(message, building, holder);
  }
  if ((await fs.stat(`${building}/${BUILDING_MARKER}`)) !== null)
    return removeMarked(env, building);
  throw new IoException(
    `cannot build a store in ${building}: it holds other files; move them away or choose another destination`,
    building,
  );
}

/** The marker goes last, so that what a crash leaves can still be recognised. */
async function removeMarked({ fs }: Env, building: string): Promise<void> {
  if ((await fs.stat(building)) === null) return;
  for (const name of await fs.list(building)) {
    if (name !== BUILDING_MARKER) await fs.remove(`${building}/${name}`);
  }
  await fs.syncFolder(building);
  await fs.remove(building);
}

async function moveUp({ fs }: Env, building: string, dir: string, move: Move): Promise<void> {
  await (await fs.open(`${building}/${MOVING_MARKER}`, 'create')).close();
  await fs.syncFolder(building);
  const names = (await fs.list(building)).filter((name) => STORE_ENTRIES.includes(name));
  for (const step of [names.filter((name) => name !== 'manifest'), ['manifest']]) {
    for (const name of step) await move(`${building}/${name}`, `${dir}/${name}`);
    for (const folder of [dir, building]) await fs.syncFolder(folder);
  }
  await fs.remove(building);
}
