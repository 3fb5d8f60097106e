/**
 * Takes a backup. It is written to a `.partial-` folder, synced and renamed last, so a folder with
 * the name of an id is whole. The store's manifest has a record of it, which keeps the WAL from
 * there on.
 */
import { packBackupDetail } from '../../engine/index.ts';
import type { BackupHost, RegionServer } from '../../engine/index.ts';
import { put, remove } from '../../manifest/index.ts';
import type { BackupRecord } from '../../manifest/index.ts';
import { IllegalArgumentException } from '../../model/index.ts';
import { requireWholeLedger } from '../../txn/index.ts';
import { sealedOf, writeBackup } from '../chain/format.ts';
import type { Backup, BackupBody, BackupBranch } from '../chain/format.ts';
import { ensureDurableFolder } from '../common/checked_file.ts';
import { requireFolder } from '../common/errors.ts';
import { changingBackups } from '../common/folder_lock.ts';
import { newFoldersOf } from '../common/new_folders.ts';
import { Work } from '../../work/index.ts';
import { preparedReaderOf } from './backup_transactions.ts';
import {
  checkDestination,
  newKey,
  nextId,
  partialPrefix,
  readKey,
  removeAbandoned,
  removeKey,
  requireKey,
  writeKey,
} from './destination.ts';
import { recordOf } from './classify.ts';
import { locateStore, locationOf, rivalIn, surveyBackups } from './own_backups.ts';
import type { Survey } from './own_backups.ts';
import { chooseParent, requireChain } from './parent.ts';
import { tableNames } from './store_state.ts';
import { fullBackup, incrementalBackup } from './take.ts';
import type { BackupOptions, Target } from './take.ts';

/** What a schedule prescribes for its backups. */
export interface Scheduled {
  /** The key that the folder must have. */
  readonly key: string;
  /** The backup to continue, which need not be the newest while two chains overlap. */
  readonly parentId?: string;
  /** Runs when the backup is written and has no name yet. */
  readonly afterCopy?: (() => Promise<void>) | undefined;
}

interface Plan extends Target {
  readonly dest: string;
  /** The folder's key, or the one that it gets if it has none. */
  readonly key: string;
  readonly hasKey: boolean;
  /** Null for a full backup. */
  readonly parent: Backup | null;
}

/**
 * Takes a backup into `dest/<id>` and returns its manifest. Throws BackupException (with the reason
 * why an incremental one cannot be taken), TableNotFoundException, InterruptedIOException,
 * CorruptionException or IoException. The folder and the store's chains are then as they were.
 */
export async function createBackup(
  engine: RegionServer,
  dest: string,
  options: BackupOptions = {},
  scheduled: Scheduled | null = null,
): Promise<Backup> {
  const { env, archive } = engine;
  const plan = await planBackup(engine, dest, options, scheduled);
  const { id, partial, parent, work } = plan;
  const removeFolders = await newFoldersOf(env, dest);
  let published: Backup | null = null;
  archive.underWay.add(id);
  try {
    await ensureDurableFolder(env, dest);
    await removeAbandoned(engine, dest);
    await env.fs.ensureFolder(partial);
    const body = parent === null ? await fullBackup(plan) : await incrementalBackup(plan, parent);
    await scheduled?.afterCopy?.();
    const backup = await changingBackups(work, dest, async () => {
      const { backup, record } = await publish(plan, body);
      published = backup;
      await record();
      return backup;
    });
    await engine.background.releaseLog();
    return backup;
  } catch (error) {
    if (published !== null) {
      // The backup is whole and has its closing record. The next one repeats these steps.
      engine.logger.warn({ err: error, id }, 'failed to release the WAL after a backup');
      return published;
    }
    // A rename that a schedule has abandoned may still happen. Its next survey settles the record.
    const unrecord = scheduled === null ? [() => forget(engine, id)] : [];
    await undo(engine, [() => env.fs.remove(partial), ...unrecord, removeFolders]);
    throw error;
  } finally {
    archive.underWay.delete(id);
  }
}

/** Makes every check that needs no write. */
async function planBackup(
  engine: RegionServer,
  dest: string,
  options: BackupOptions,
  scheduled: Scheduled | null,
): Promise<Plan> {
  const { env } = engine;
  requireFolder(env, 'backup');
  const { link = false, standalone = false, incremental = false } = options;
  if (incremental && (link || standalone)) {
    throw new IllegalArgumentException('link and standalone are for full backups');
  }
  requireWholeLedger(engine);
  const work = new Work(env, options);
  await checkDestination(engine, dest);
  const tables = options.tables === undefined ? null : tableNames(engine, options.tables);
  const survey = await surveyBackups(engine, dest);
  if (scheduled !== null) requireKey(dest, survey.key, scheduled.key);
  const parent = incremental
    ? await chooseParent(engine, survey, tables, scheduled?.parentId)
    : null;
  if (parent !== null) await requireChain(engine, survey, parent);
  const id = nextId(env, survey.ids);
  const key = survey.key ?? newKey(env);
  return {
    engine,
    preparedAsOf: preparedReaderOf(engine),
    work,
    id,
    partial: `${dest}/${await partialPrefix(engine)}${id}`,
    options,
    closingEdit: (body) =>
      put('backup', {
        ...recordAt(locationOf(engine, dest, key), body, options),
        state: 'running',
      }),
    dest,
    key,
    hasKey: survey.key !== null,
    parent,
  };
}

function recordAt(location: string, body: BackupBody, options: BackupOptions): BackupRecord {
  const { all, tables } = body;
  const standalone = options.standalone === true;
  return recordOf(body, location, packBackupDetail({ all, tables, standalone }));
}

/**
 * Gives the backup its name, durably, or throws and leaves the folder as it was. The caller holds
 * the folder's lock, and calls `record` to bring the store's manifest up to date.
 */
async function publish(
  { engine, dest, key, hasKey, id, partial, parent, options }: Plan,
  body: BackupBody,
): Promise<{ readonly backup: Backup; readonly record: () => Promise<void> }> {
  const { env, manifest } = engine;
  const knownKey = await readKey(env, dest);
  // A disk that was unmounted since the plan must not pass its key on to its mount point.
  if (hasKey) requireKey(dest, knownKey, key);
  try {
    if (knownKey === null) await writeKey(env, dest, key);
    // Backups may have been taken, merged or deleted since the plan.
    const survey = await surveyBackups(engine, dest);
    if (parent !== null) await requireChain(engine, survey, parent);
    const branch = parent === null ? branchOf(survey, body) : parent.branch;
    const place = await locateStore(engine);
    const whole = { ...body, ...place, ...(branch === undefined ? {} : { branch }) };
    await writeBackup(env, partial, whole);
    await env.fs.rename(partial, `${dest}/${id}`);
    await env.fs.syncFolder(dest);
    const complete = put(
      'backup',
      recordAt(locationOf(engine, dest, knownKey ?? key), whole, options),
    );
    return { backup: sealedOf(whole), record: () => manifest.commit([...survey.edits, complete]) };
  } catch (error) {
    const unname = async (): Promise<void> => {
      if ((await env.fs.stat(partial)) === null) await env.fs.rename(`${dest}/${id}`, partial);
    };
    await undo(engine, knownKey === null ? [unname, () => removeKey(env, dest)] : [unname]);
    throw error;
  }
}

/** Returns the branch of a full backup: the store's own, or a new one if a copy has taken that. */
function branchOf(survey: Survey, { id, toTso }: BackupBody): BackupBranch | undefined {
  if (rivalIn(survey) === null) return survey.last?.branch;
  const newest = survey.foreign.at(-1)!.toTso;
  return { id, sinceTso: newest > toTso ? newest : toTso };
}

async function forget({ manifest }: BackupHost, id: string): Promise<void> {
  if (manifest.get('backup', id) === undefined || manifest.hasFailed) return;
  await manifest.commit([remove('backup', id)]);
}

/** Runs every step. A failure is only logged, so that it does not hide the backup's own. */
async function undo(
  { logger }: BackupHost,
  steps: readonly (() => Promise<void>)[],
): Promise<void> {
  for (const step of steps) {
    await step().catch((err: unknown) => logger.warn({ err }, 'failed to clean up after a backup'));
  }
}
