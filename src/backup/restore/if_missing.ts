/**
 * Restores a data folder that holds no store, before its open. The store is restored into
 * a subfolder and moved up, the manifest last, so the next start finishes an interrupted move.
 * The folder's own lock keeps out the other processes that start at the same time.
 */
import { type Logger, warnOwner } from '../../engine/index.ts';
import { IoException, listIfFolder, parentOf } from '../../io/index.ts';
import type { Env, LockNote } from '../../io/index.ts';
import {
  BACKUP_ID,
  RESTORED_NAME,
  STORE_ENTRIES,
  refuseBackupPlace,
  refuseManagedPlace,
} from '../../manifest/index.ts';
import { ensureDurableFolder } from '../common/checked_file.ts';
import { BackupException } from '../common/errors.ts';
import { BACKUP_WARNING } from '../schedule/job.ts';
import { refuseUrlAsPath, storageOf } from '../storage/index.ts';
import { restoreBackup } from './restore.ts';

const MANIFEST = 'manifest';

/**
 * Restores the newest state in `dest` into `dir`, unless that has a store or `dest` has no backup.
 * Throws as `restoreBackup` does, and IoException if `dest` cannot be listed.
 */
export async function restoreIfMissing(
  env: Env,
  dest: string,
  dir: string,
  { logger, ...note }: LockNote & { readonly logger: Logger },
): Promise<void> {
  const { fs } = env;
  const hasStore = async (at: string): Promise<boolean> =>
    (await fs.stat(`${at}/${MANIFEST}/CURRENT`)) !== null;
  if (await hasStore(dir)) return;
  if (!(await hasBackups(env, dest))) {
    // A misspelt prefix and the mount point of an absent disk both look like a first start.
    const warning = `${dest} has no backup, so ${dir} starts empty: unless this is the first start, correct that name or mount its disk, and remove the new store`;
    return warnOwner(logger, BACKUP_WARNING, warning);
  }
  await refuseManagedPlace(fs, dir, 'create a store in');
  await refuseBackupPlace(fs, dir);
  await ensureDurableFolder(env, dir);
  const lock = await fs.lockFolder(dir, note);
  try {
    if (await hasStore(dir)) return;
    const restored = `${dir}/${RESTORED_NAME}`;
    if (!(await hasStore(restored))) {
      await refuseRemains(env, dest, dir);
      logger.info({ from: dest }, 'restoring the missing store');
      const { tso, tables } = await restoreBackup(env, dest, restored);
      logger.info({ from: dest, tso: `${tso}`, tables }, 'restored the missing store');
    }
    await moveUp(env, restored, dir);
  } catch (error) {
    // The error may name flags, which an open does not have.
    if (error instanceof BackupException) {
      error.message += ` (restore by hand: cellar restore ${dest} ${dir})`;
    }
    throw error;
  } finally {
    await lock.release();
  }
}

/** A damaged backup counts, so that its restore fails and no empty store takes its place. */
async function hasBackups(env: Env, dest: string): Promise<boolean> {
  const names = await storageOf(env, dest).list();
  if (names !== null) return names.some((name) => BACKUP_ID.test(name));
  refuseUrlAsPath(dest);
  if ((await env.fs.stat(parentOf(dest))) !== null) return false;
  throw new IoException(
    `cannot tell whether ${dest} has backups: ${parentOf(dest)} does not exist; mount its disk or, for the first start, create it`,
    dest,
  );
}

/** The WAL of a store that has lost its manifest may be newer than its backups. */
async function refuseRemains({ fs }: Env, dest: string, dir: string): Promise<void> {
  const name = (await listIfFolder(fs, dir)).find((one) => STORE_ENTRIES.includes(one));
  if (name === undefined) return;
  throw new IoException(
    `cannot restore ${dest} into ${dir}: it has ${name}, but no manifest; run 'cellar check' on it, or empty it`,
    dir,
  );
}

async function moveUp({ fs }: Env, restored: string, dir: string): Promise<void> {
  const names = (await fs.list(restored)).filter((name) => STORE_ENTRIES.includes(name));
  for (const step of [names.filter((name) => name !== MANIFEST), [MANIFEST]]) {
    for (const name of step) await fs.rename(`${restored}/${name}`, `${dir}/${name}`);
    for (const folder of [dir, restored]) await fs.syncFolder(folder);
  }
  await fs.remove(restored);
}
