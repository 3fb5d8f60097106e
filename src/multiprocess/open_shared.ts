/** `openShared`: one folder for several processes. */
import { FolderConnection, parseTimeout } from '../client/index.ts';
import type { SharedConnection } from '../client/index.ts';
import { checkFolder, parseBackupOption } from '../embedded/index.ts';
import type { StoreOptions } from '../embedded/index.ts';
import { settingsOf } from '../core/engine/index.ts';
import { realEnv } from '../io/index.ts';
import { IllegalArgumentException, Mistakes, requireObject, shown } from '../base/model/index.ts';
import type { TemporalDuration } from '../base/model/temporal.ts';
import { CONNECTION_LOGGERS } from '../base/calls/index.ts';
import { checkTransactionKnobs } from '../core/two_phase/index.ts';
import { BackupSchedule } from '../tools/backup/index.ts';
import { checkHolderBackup } from './holder_backup.ts';
import { LocalTransactions } from './local_transactions.ts';
import { Membership } from './membership.ts';
import { Secondaries } from './secondaries.ts';
import {
  recordLinksAbove,
  refuseStoreInBucket,
  resolveDataFolder,
} from '../storage/manifest/index.ts';

/** They describe one open, and a takeover could come at any time. */
const ONLY_FOR_OPEN = [
  'address',
  'answerCommands',
  'env',
  'inMemory',
  'salvage',
  'tsoFloor',
] as const;

/**
 * The options of {@link openShared}. `durability`, `strict` and `localReads` apply to this caller, whoever holds
 * the folder. The other options of `open` apply to all callers while this one is the holder.
 */
export interface SharedOptions extends Omit<StoreOptions, (typeof ONLY_FOR_OPEN)[number]> {
  /** How long the open, or an operation, waits for a holder in another process. Default 180,000. */
  readonly timeoutMs?: number | TemporalDuration;
  /**
   * Whether this caller answers its reads, and runs its transactions, on the holder's files once it
   * reads much. The results are the same, and its own `blockCacheBytes` and `memstoreBytes` bound the memory. Default true.
   */
  readonly localReads?: boolean;
}

/** The value of `localReads` with which tests have every possible read answered locally. */
const EAGER: unknown = 'eager';

/**
 * Opens the store in `folder` together with other callers, creating it if absent. The first caller
 * holds the store and serves the later ones, of which one takes over when it closes or dies. An
 * idle connection keeps no process alive. Throws as `open` does; FolderLockedException if the
 * folder's holder does not share it or cannot be reached, and TimeoutException if it is stalled.
 */
export async function openShared(
  folder: string,
  options: SharedOptions = {},
): Promise<SharedConnection> {
  if (typeof folder !== 'string' || folder === '') {
    throw new IllegalArgumentException(`The data folder must be a path, not ${shown(folder)}`);
  }
  requireObject(options, 'Options of openShared');
  const { timeoutMs: given, backup, strict, localReads = true, ...storeOptions } = options;
  const mistakes = new Mistakes({ strict, logger: options.logger });
  const timeoutMs = parseTimeout(given);
  checkStoreOptions(storeOptions);
  if (typeof localReads !== 'boolean' && localReads !== EAGER)
    throw new IllegalArgumentException(
      `localReads must be true or false, not ${shown(localReads)}`,
    );
  checkFolder(folder, (options as StoreOptions).inMemory);
  const env = realEnv({ workersMax: 0 });
  // The paths are resolved now, because the working directory or a link may change before a takeover.
  const to = backup === undefined ? null : parseBackupOption(backup, env.fs).to;
  const held = to === null ? storeOptions : { ...storeOptions, backup: { ...backup, to } };
  await refuseStoreInBucket(env.fs, folder);
  const path = await resolveDataFolder(env.fs, folder);
  const followAbove = await recordLinksAbove(env.fs, folder);
  // The join does not wait for this, or a dead file server would delay the open twice.
  let realTo: string | null = null;
  const resolving =
    to && BackupSchedule.resolveFolder(env, path, to).then((real) => (realTo = real));
  const followLinks = (name: string): string =>
    (name === to?.replace(/\/+$/, '') ? realTo : null) ?? followAbove(name);
  const { transactions: _, ...ofEngine } = storeOptions;
  const secondaries = localReads
    ? new Secondaries(env, path, ofEngine, localReads === EAGER)
    : null;
  const transactions =
    secondaries && new LocalTransactions(secondaries, env.timers, localReads === EAGER);
  const membership = new Membership(path, followLinks, held, env, secondaries, transactions);
  const [serverId] = await Promise.all([membership.join(timeoutMs), resolving]);
  const connection = new FolderConnection(
    membership,
    serverId,
    timeoutMs,
    mistakes,
    storeOptions.durability,
  );
  if (storeOptions.logger) CONNECTION_LOGGERS.set(connection, storeOptions.logger);
  try {
    if (to !== null) await checkHolderBackup(connection, folder, to);
  } catch (error) {
    await connection.close();
    throw error;
  }
  return connection;
}

/** A caller that joins a holder must not learn of its mistake only when it takes over. */
function checkStoreOptions({ transactions = {}, ...engineOptions }: StoreOptions): void {
  const name = ONLY_FOR_OPEN.find((one) => engineOptions[one] !== undefined);
  if (name !== undefined) {
    throw new IllegalArgumentException(`openShared does not take the option ${name}: use open`);
  }
  settingsOf(engineOptions);
  checkTransactionKnobs(transactions);
}
