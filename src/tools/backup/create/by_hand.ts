/** Takes a backup that a program or an operator has asked for. */
import { type RegionServer, warnOwner } from '../../../core/engine/index.ts';
import { StoreException, isBucketUrl } from '../../../io/index.ts';
import { hasStore } from '../../../storage/manifest/index.ts';
import { backupIdsIn, readBackups } from '../chain/chains.ts';
import { type Backup, recordsDrops } from '../chain/format.ts';
import { describeLostStore, restoredFromOf } from '../chain/origin.ts';
import { BACKUP_WARNING, BackupException, namingWriter } from '../../common/errors.ts';
import { absoluteDest, expectKeys, resolveDest } from '../storage/index.ts';
import { endsChain, takeBackup } from './create_backup.ts';
import { readKey } from './destination.ts';
import { findKnownKeys } from './known_folders.ts';
import type { BackupOptions } from './take.ts';
import { sourceOf } from './source.ts';
import { ChainEndedException } from './errors.ts';

type TakenBackup = Backup & {
  readonly whyFull?: string;
  /** They are logged too. A command in another process does not see that log. */
  readonly warnings?: readonly string[];
};

/**
 * Takes a backup into `dest/<id>` and returns its manifest, with the reason if it is a full one in
 * place of an incremental one. Throws BackupException (with the reason why an incremental one
 * cannot be taken), TableNotFoundException, InterruptedIOException, CorruptionException or
 * IoException. The folder and the store's chains are then as they were.
 *
 * Also throws BackupException, but after the backup, if the store began empty in a lost one's place.
 */
export async function createBackup(
  engine: RegionServer,
  dest: string,
  options: BackupOptions = {},
): Promise<TakenBackup> {
  const { env, logger } = engine;
  const backup = await namingWriter(env, () => takeQueued(engine, dest, options));
  const warnings: string[] = [];
  const [loss] = await describeLoss(engine, dest, backup).catch((error: unknown) => {
    // The backup is whole, so it must not be reported as failed.
    if (!(error instanceof StoreException)) throw error;
    warnings.push(`cannot tell whether ${dest} has the backups of a lost store: ${error.message}`);
    return [];
  });
  if (!isBucketUrl(dest) && (await hasStore(env.fs, dest).catch(() => false))) {
    warnings.push(
      `${dest} is the data folder of another store, and backups into it fail while that store is open: back up to a folder of its own`,
    );
  }
  for (const warning of warnings) warnOwner(logger, BACKUP_WARNING, warning);
  if (loss !== undefined) throw new BackupException(`backup ${backup.id} was taken, but ${loss}`);
  return warnings.length === 0 ? backup : { ...backup, warnings };
}

/** As `describeLostStore`. It reads only the backups of which the store has no record. */
async function describeLoss(
  { env, manifest }: RegionServer,
  dest: string,
  { storeDir = '' }: Backup,
): Promise<string[]> {
  if (restoredFromOf(manifest) !== null) return [];
  const ids = (await backupIdsIn(env, dest)).sort();
  const isOwn = (id: string): boolean => manifest.get('backup', id) !== undefined;
  const describe = async (some: readonly string[]): Promise<string[]> =>
    describeLostStore(await readBackups(env, dest, some), storeDir, manifest);
  // A lost store's backups precede this store's first. Later ones can only show that it is alive.
  const earlier = await describe(ids.slice(0, ids.findIndex(isOwn)));
  return earlier.length === 0 ? [] : describe(ids.filter((id) => !isOwn(id)));
}

async function takeQueued(
  engine: RegionServer,
  dest: string,
  options: BackupOptions,
): Promise<TakenBackup> {
  const { env, backupQueue } = engine;
  const { incremental = false, isStopped } = options;
  const known = await findKnownKeys(engine, absoluteDest(env.fs, dest));
  const keys = (): string[] => known;
  const guarded = sourceOf(engine, 'hand', expectKeys(env, dest, { keys, mayBeginAfresh: true }));
  if (!incremental) return takeBackup(guarded, dest, options, null, () => engine.isClosed);

  const target = await resolveDest(env.fs, dest);
  const isAwaited = (): boolean => engine.isClosed || backupQueue.isUrgent(target);
  // A full backup is no remedy for an absent disk.
  const strict = { ...guarded, env: expectKeys(guarded.env, dest, { keys }) };
  const takeFull = async (whyFull: string): Promise<TakenBackup> => ({
    ...(await takeBackup(strict, dest, { ...options, incremental: false }, null, isAwaited)),
    whyFull,
  });
  return backupQueue.run({ target, isStopped }, async () => {
    let backup: Backup;
    try {
      backup = await takeBackup(guarded, dest, options, null, isAwaited);
    } catch (error) {
      if (!endsChain(error)) throw error;
      await readKey(strict.env, dest);
      if (incremental !== 'or-full') throw error;
      return takeFull(error instanceof ChainEndedException ? error.reason : error.message);
    }
    if (incremental !== 'or-full' || recordsDrops(backup)) return backup;
    // The increment keeps the time since the chain's last backup restorable.
    return takeFull(
      `an earlier release began the chain of backup ${backup.id}, and did not record what compactions dropped`,
    );
  });
}
