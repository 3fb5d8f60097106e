/**
 * Builds a new store beside its destination and renames it there when it is whole. A destination
 * that cannot be replaced (a mount point, a folder in a read-only parent) has the store built
 * inside and moved up, the manifest last.
 */
import { FolderLockedException, IoException, parentOf, removeIfEmpty } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { DataLayout, refuseManagedPlace } from '../../manifest/index.ts';
import { ensureDurableFolder } from './checked_file.ts';
import { newFoldersOf } from './new_folders.ts';

const BUILDING = '.restoring';
/** An empty file that proves a folder to be an unfinished store, which may be removed. */
const MARKER = '.cellar-unfinished';
/** A fresh file system has it. */
export const LOST_AND_FOUND = 'lost+found';

/** Returns whether `dir` is absent, or a folder with nothing but an unfinished store. */
export async function isVacant({ fs }: Env, dir: string): Promise<boolean> {
  const stat = await fs.stat(dir);
  if (stat === null) return true;
  if (!stat.isDirectory) return false;
  return (await fs.list(dir)).every((name) => name === BUILDING || name === LOST_AND_FOUND);
}

/**
 * Has `build` make a store in the folder that it is given, and moves that to `place`. Throws
 * IoException, FolderLockedException, and IllegalArgumentException for a place within a store.
 */
export async function buildAside<T>(
  env: Env,
  place: string,
  build: (building: string) => Promise<T>,
): Promise<T> {
  const { fs } = env;
  await refuseManagedPlace(fs, place, 'create a store in');
  const isThere = (await fs.stat(place)) !== null;
  // For `new/`, `.` or a link, a suffix on the path would not name a sibling of the folder.
  const dir = isThere ? await fs.realPath(place) : place.replace(/(?:[/\\]\.?)+$/, '');
  const [beside, inside] = [`${dir}${BUILDING}`, `${dir}/${BUILDING}`];
  for (const left of [beside, inside]) await removeAbandoned(env, left);
  const building = !isThere || (await isReplaceable(env, dir)) ? beside : inside;
  const removeParents = await newFoldersOf(env, parentOf(dir));
  try {
    await ensureDurableFolder(env, building);
    // Exclusive, so that of two concurrent builds only one goes on, and may remove files.
    await (await fs.open(`${building}/${MARKER}`, 'create')).close();
  } catch (error) {
    await removeIfEmpty(fs, building);
    await removeParents();
    throw error;
  }
  const moves: (readonly [from: string, to: string])[] = [];
  const move: Move = async (from, to) => {
    await fs.rename(from, to);
    moves.push([from, to]);
  };
  try {
    await fs.syncFolder(building);
    const built = await build(building);
    if (!(await isVacant(env, dir))) throw new IoException(`${dir} is no longer empty`, dir);
    if (building === inside) await moveUp(env, building, dir, move);
    else {
      await removeIfEmpty(fs, dir);
      await move(building, dir);
      await fs.syncFolder(parentOf(dir));
      await fs.remove(`${dir}/${MARKER}`);
    }
    return built;
  } catch (error) {
    for (const [from, to] of moves.toReversed()) await fs.rename(to, from);
    await removeMarked(env, building);
    await (isThere ? fs.ensureFolder(dir) : removeParents());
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
  if ((await fs.stat(`${building}/${MARKER}`)) !== null) return removeMarked(env, building);
  throw new IoException(
    `cannot build a store in ${building}: it holds other files; move them away or choose another destination`,
    building,
  );
}

/** The marker goes last, so that what a crash leaves can still be recognised. */
async function removeMarked({ fs }: Env, building: string): Promise<void> {
  if ((await fs.stat(building)) === null) return;
  for (const name of await fs.list(building)) {
    if (name !== MARKER) await fs.remove(`${building}/${name}`);
  }
  await fs.syncFolder(building);
  await fs.remove(building);
}

/** Tries a move out of `dir`: device numbers do not reveal a bind mount. */
async function isReplaceable({ fs }: Env, dir: string): Promise<boolean> {
  if ((await fs.list(dir)).includes(LOST_AND_FOUND)) return false;
  await fs.ensureFolder(`${dir}/${BUILDING}`);
  try {
    await fs.rename(`${dir}/${BUILDING}`, `${dir}${BUILDING}`);
    await fs.syncFolder(parentOf(dir));
    return true;
  } catch (error) {
    if (error instanceof IoException) return false;
    throw error;
  }
}

async function moveUp({ fs }: Env, building: string, dir: string, move: Move): Promise<void> {
  const { manifest } = new DataLayout(building);
  for (const name of await fs.list(building)) {
    const path = `${building}/${name}`;
    if (path !== manifest && name !== MARKER) await move(path, `${dir}/${name}`);
  }
  await fs.syncFolder(dir);
  await move(manifest, new DataLayout(dir).manifest);
  await fs.syncFolder(dir);
  await fs.remove(building);
}
