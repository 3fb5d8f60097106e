/**
 * Restores a data folder that holds no store, before its open. The folder's own lock keeps out the
 * other processes that start at the same time.
 */
import { type Logger, warnOwner } from '../../../core/engine/index.ts';
import {
  IoException,
  keepStoreOwner,
  listIfFolder,
  parentOf,
  shellWord,
} from '../../../io/index.ts';
import type { Env, LockNote } from '../../../io/index.ts';
import {
  BACKUP_ID,
  STORE_ENTRIES,
  hasStore,
  refuseBackupPlace,
  refuseManagedPlace,
  refuseParentOfStore,
} from '../../../storage/manifest/index.ts';
import { ensureDurableFolder } from '../../common/checked_file.ts';
import { BACKUP_WARNING, BackupException } from '../../common/errors.ts';
import { refuseUrlAsPath, storageOf } from '../storage/index.ts';
import { Lease, canLease } from '../schedule/lease.ts';
import type { ScheduleSettings } from '../schedule/settings.ts';
import { listCurrent } from '../chain/retired.ts';
import { refuseLostHead, resumeFromHead } from './resume.ts';
import { restoreNew } from './restore.ts';
import { chooseForRestore } from './choose.ts';
import { buildInside, undoInterruptedMove } from '../../common/store_place.ts';
import { readingBackups } from '../manage/readers.ts';

/** A run that began without a store. Its commits last only if they are backed up. */
interface DisklessStart {
  /** Null if the target has none, or if the schedule is to take it. */
  readonly lease: Lease | null;
}

/** Is awaited again and again while another store holds the lease. Its error ends the wait. */
export type LeaseWait = () => Promise<void>;

type Opener = LockNote & { readonly logger: Logger; readonly onWait?: LeaseWait | undefined };

/**
 * Returns null if `dir` has a store. Otherwise it waits for the target's lease, and restores its
 * head, if any. The caller releases the lease. Throws as `restoreBackup` does, BackupException
 * if the lease stays held or its backup is gone, and IoException if the target cannot be listed or
 * written.
 */
export async function restoreIfMissing(
  env: Env,
  settings: ScheduleSettings,
  dir: string,
  { onWait, ...opener }: Opener,
): Promise<DisklessStart | null> {
  const dest = settings.to;
  if (await hasStore(env.fs, dir)) return null;
  keepStoreOwner(env.fs, dir);
  // A target that cannot be listed fails the start before anything is written.
  await hasBackups(env, dest);
  await storageOf(env, dest).checkPlace(dir);
  const lease = (await canLease(env, dest)) ? new Lease(env, settings) : null;
  try {
    // Another process of a shared folder may get the lease, and then makes the store.
    await lease?.acquire(dir, opener.logger, async () => {
      await onWait?.();
      return hasStore(env.fs, dir);
    });
    if (lease?.isHeld === false) return { lease: null };
    if (await hasBackups(env, dest)) await restore(env, dest, dir, lease, opener);
    else {
      if (lease !== null) refuseLostHead(lease, dir);
      // A misspelt prefix and the mount point of an absent disk both look like a first start.
      const warning = `${dest} has no backup, so ${dir} starts empty: unless this is the first start, correct that name or mount its disk, and remove the new store`;
      warnOwner(opener.logger, BACKUP_WARNING, warning);
    }
    return { lease };
  } catch (error) {
    await lease?.release();
    throw error;
  }
}

async function restore(
  env: Env,
  dest: string,
  dir: string,
  lease: Lease | null,
  { logger, ...note }: Opener,
): Promise<void> {
  const { fs } = env;
  await refuseManagedPlace(fs, dir, 'create a store in');
  await refuseBackupPlace(fs, dir);
  await refuseParentOfStore(fs, dir);
  await ensureDurableFolder(env, dir, { isStore: true, source: dest });
  const lock = await fs.lockFolder(dir, note);
  try {
    if (await hasStore(env.fs, dir)) return;
    await undoInterruptedMove(env, dir);
    await refuseRemains(env, dest, dir);
    logger.info({ from: dest }, 'restoring the missing store');
    const { tso, tables, leftOut } = await (lease === null
      ? readingBackups(
          env,
          dest,
          (set) => chooseForRestore(env, set, null, {}),
          (choice) => restoreNew(env, dest, dir, choice, {}, buildInside),
        )
      : resumeFromHead(env, lease, dir, logger));
    logger.info({ from: dest, tso: `${tso}`, tables }, 'restored the missing store');
    if (leftOut.length > 0) {
      const warning = `${dir} starts without ${leftOut.join(', ')}, which backups do not hold`;
      warnOwner(logger, BACKUP_WARNING, warning);
    }
  } catch (error) {
    // The error may name flags, which an open does not have.
    if (error instanceof BackupException) {
      error.message += ` (restore by hand: cellar restore ${shellWord(dest)} ${shellWord(dir)})`;
    }
    throw error;
  } finally {
    await lock.release();
  }
}

/** A damaged backup counts, so that its restore fails and no empty store takes its place. */
async function hasBackups(env: Env, dest: string): Promise<boolean> {
  const names = await listCurrent(env, dest);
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
