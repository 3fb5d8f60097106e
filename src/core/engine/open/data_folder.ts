/** Prepares the folder of a store before its lock is taken. */
import {
  IoException,
  isLockFileName,
  listIfPermitted,
  parentOf,
  ReadOnlyException,
} from '../../../io/index.ts';
import type { Env, FileSystem } from '../../../io/index.ts';
import {
  DataLayout,
  findCollision,
  findUnfinishedStore,
  hasStore,
  refuseBackupPlace,
  refuseManagedPlace,
  refuseParentOfStore,
} from '../../../storage/manifest/index.ts';
import { storeIdOfLog } from '../../../storage/wal/index.ts';

/**
 * Makes the folder, durably, unless it holds a store. Throws IoException if it must hold one and
 * does not, or if a new store would share a folder with another program's files, and
 * IllegalArgumentException for a place that another store manages, or that belongs to backups.
 */
export async function prepareFolder(env: Env, dir: string, mustExist: boolean): Promise<void> {
  const { fs } = env;
  const stat = await fs.stat(dir);
  if (stat !== null && !stat.isDirectory) {
    throw new IoException(`${dir} is a file, not a data folder`, dir);
  }
  const { manifest, wal } = new DataLayout(dir);
  if (await hasStore(fs, dir)) return;
  await refuseUnfinishedStore(fs, dir);
  await refuseParentOfStore(fs, dir);
  const hasManifest = (await fs.stat(manifest)) !== null;
  if (mustExist && !hasManifest && (await fs.stat(wal)) === null) {
    throw new IoException(`${dir} holds no store`, dir);
  }
  const foreign = await findCollision(fs, dir);
  // With a WAL of ours it is a store that has lost its manifest, which the open reports.
  if (foreign !== null && (await storeIdOfLog(fs, wal)) === null) {
    throw new IoException(
      `cannot create a store in ${dir}: ${foreign} is not Cellar's and is where a store keeps its files; choose an empty folder`,
      dir,
    );
  }
  if (hasManifest) return;
  await refuseManagedPlace(fs, dir, 'create a store in');
  await refuseBackupPlace(fs, dir);
  await fs.ensureFolder(dir, { isStore: true });
  await syncAncestors(fs, dir);
}

/** An empty store in its place would pass for the restored one. */
async function refuseUnfinishedStore(fs: FileSystem, dir: string): Promise<void> {
  const building = await findUnfinishedStore(fs, dir);
  if (building === null) return;
  // A start that still restores has the lock, and a caller of a shared folder waits for that.
  if ((await listIfPermitted(fs, dir)).some(isLockFileName)) {
    await (await fs.lockFolder(dir, { address: null })).release();
  }
  if (await hasStore(fs, dir)) return;
  throw new IoException(
    `cannot open ${dir}: ${building} holds a running or interrupted restore or fork; repeat that command or the start with restoreIfMissing (--restore-if-missing), or remove ${building} for an empty store`,
    dir,
  );
}

/** A folder that a killed open has made may not be durable either, so the whole path is synced. */
async function syncAncestors(fs: FileSystem, dir: string): Promise<void> {
  const syncs: Promise<void>[] = [];
  for (let at = dir; parentOf(at) !== at; at = parentOf(at))
    syncs.push(fs.syncFolder(parentOf(at)));
  const failed = (await Promise.allSettled(syncs)).find((sync) => sync.status === 'rejected');
  // A folder that this process may not read was not made by it, nor were those above it.
  if (failed !== undefined && !(failed.reason instanceof ReadOnlyException)) throw failed.reason;
}
