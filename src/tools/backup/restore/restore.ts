/**
 * Restores the state at any TSO that a chain of backups covers. The full backup's files are copied
 * and verified. The WAL's records up to that TSO are added, and the files that bypassed the WAL.
 * The cells that the store's flushes and compactions had dropped by then are dropped again. Every
 * other cell, version and marker keeps its write number.
 *
 * A new store is built beside its destination and renamed last. An existing store gets the tables
 * in one commit.
 */
import { openRegionServer } from '../../../core/engine/index.ts';
import type { BackupHost, RegionServer } from '../../../core/engine/index.ts';
import { IoException, invariant } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { TransactionManager } from '../../../core/two_phase/index.ts';
import { putAncestors } from '../chain/origin.ts';
import { requireFolder as requireExisting } from '../../common/checked_file.ts';
import { requireFolder } from '../../common/errors.ts';
import { readingBackups } from '../manage/readers.ts';
import { chooseForRestore } from './choose.ts';
import type { RestoreChoice } from './choose.ts';
import { Restore } from './restore_run.ts';
import type { RestoreOptions, RestoreReport, RestoreTarget } from './restore_run.ts';
import { isWhole } from './whole_store.ts';
import { buildAside, makeVacant } from '../../common/store_place.ts';
import { Work } from '../../common/index.ts';
import { storageOf } from '../storage/index.ts';
import { withTempInStore } from '../../common/temp_folders.ts';
import { ChainFiles } from './chain_files.ts';
import { inheritClaim } from '../create/claim.ts';
import { rememberSource } from '../create/known_folders.ts';
import { locationOf } from '../create/own_backups.ts';

/**
 * Restores the backups in `dest` into the folder `dir`, a new or an existing store. Throws
 * BackupException, CorruptionException, TableExistsException, FolderLockedException or
 * InterruptedIOException, and then leaves the target unchanged.
 */
export async function restoreBackup(
  env: Env,
  dest: string,
  dir: string,
  options: RestoreOptions = {},
): Promise<RestoreReport> {
  if (storageOf(env, dest).folder !== null) await requireExisting(env, dest);
  const stat = await env.fs.stat(dir);
  if (stat !== null && !stat.isDirectory) throw new IoException(`${dir} is a file`, dir);
  if (await makeVacant(env, dir)) {
    return readingBackups(
      env,
      dest,
      (set) => chooseForRestore(env, set, null, options),
      (choice) => restoreNew(env, dest, dir, choice, options),
    );
  }
  return withStore(env, dir, { ...options, isNew: false }, (engine) =>
    withManager(engine, (manager) => restoreIntoServer(engine, dest, options, manager)),
  );
}

/** Runs `work` with a transaction manager, for a store that has none open. */
export async function withManager<T>(
  engine: RegionServer,
  work: (manager: TransactionManager) => Promise<T>,
): Promise<T> {
  const manager = await TransactionManager.open(engine);
  return work(manager).finally(() => manager.close());
}

/** Segments are allocated whole, and a store that is being built logs little, so they are small. */
const BUILT_SEGMENT_BYTES: number = 256 * 1024;

/** Runs `work` on the store in `dir`, without maintenance. */
export async function withStore<T>(
  env: Env,
  dir: string,
  { logger, isNew }: RestoreOptions & { readonly isNew: boolean },
  work: (engine: RegionServer) => Promise<T>,
): Promise<T> {
  const kind = isNew ? { logSegmentBytes: BUILT_SEGMENT_BYTES } : { mustExist: true };
  const engine = await openRegionServer(dir, { env, ...kind, ...(logger && { logger }) });
  engine.maintenance.disable();
  return work(engine).finally(() => engine.close());
}

/** Restores a chain into the vacant folder `dir`. */
export function restoreNew(
  env: Env,
  dest: string,
  dir: string,
  choice: RestoreChoice,
  options: RestoreOptions,
  build: typeof buildAside = buildAside,
): Promise<RestoreReport> {
  const fill = (engine: RegionServer): Promise<RestoreReport> =>
    withManager(engine, (manager) =>
      restoreInto({ engine, manager, isNew: true }, dest, choice, options),
    );
  return build(
    env,
    dir,
    (building) => withStore(env, building, { ...options, isNew: true }, fill),
    dest,
  );
}

/** As `restoreBackup`, into an open store that keeps serving. `manager` runs its transactions. */
export async function restoreIntoServer(
  engine: BackupHost,
  dest: string,
  options: RestoreOptions = {},
  manager: TransactionManager | null = null,
): Promise<RestoreReport> {
  requireFolder(engine.env, 'restore');
  const { env, layout, manifest } = engine;
  return readingBackups(
    env,
    dest,
    (set) => chooseForRestore(env, set, { dir: layout.dir, manifest }, options),
    (choice) => restoreInto({ engine, manager, isNew: false }, dest, choice, options),
  );
}

/** Restores a chosen chain into a store that is open. */
export async function restoreInto(
  target: RestoreTarget,
  dest: string,
  choice: RestoreChoice,
  options: RestoreOptions,
): Promise<RestoreReport> {
  invariant(choice.tso <= choice.chain.at(-1)!.toTso, 'the chain reaches the restored point');
  const { env, layout } = target.engine;
  const work = new Work(env, options);
  await using mirror = await storageOf(withTempInStore(env, layout.dir), dest).mirror(work);
  const isStore = choice.isCheckpoint === true;
  const source = new ChainFiles(work, { dest, mirror, isStore });
  const restore = new Restore({ target, work, source, choice, options });
  if (isStore) return await restore.run();
  await source.check(choice.chain);
  if (target.isNew) await inheritKey(target.engine, dest);
  if (
    target.isNew &&
    isWhole(choice.chain, options) &&
    Object.keys(options.rename ?? {}).length === 0
  ) {
    await target.engine.manifest.commit([putAncestors(choice.chain[0]!, choice.tso)]);
    const last = choice.chain.at(-1)!;
    if (choice.tso === last.toTso) await inheritClaim(target.engine, dest, last);
  }
  return await restore.run();
}

/** Lets a new store tell the folder of its backups from the mount point of an absent disk. */
async function inheritKey(engine: BackupHost, dest: string): Promise<void> {
  const storage = storageOf(engine.env, dest);
  if (storage.folder === null) return;
  const key = await storage.readKey().catch((error: unknown) => {
    // A restore needs nothing but the backups.
    if (error instanceof IoException) return null;
    throw error;
  });
  if (key !== null) await rememberSource(engine, locationOf(engine, dest, key));
}
