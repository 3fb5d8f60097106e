/**
 * Leases, which keep a prune or a merge from removing backups that are being read.
 *
 *     DEST/.reading-<16 hex digits>/LOCK    held by the reader, so the lease ends with its process
 *     DEST/.reading-<16 hex digits>/ids     the ids of the backups, one on each line
 *
 * A restore must also work from a medium that is read only or full, or that a dead host has locked.
 * A reader that cannot take a lease therefore reads without one, as every reader of a bucket does.
 */
import { FileNotFoundException, IoException } from '../../../io/index.ts';
import type { Env, FolderLock } from '../../../io/index.ts';
import { Work } from '../../common/index.ts';
import { hasVanished, holdsBackups, listBackups } from '../chain/chains.ts';
import type { BackupSet } from '../chain/chains.ts';
import type { Backup } from '../chain/format.ts';
import { BackupException } from '../../common/errors.ts';
import { lockWithin } from '../../common/folder_lock.ts';
import { storageOf } from '../storage/index.ts';

const LEASE_PREFIX = '.reading-';
/** Long enough for a deletion. A merge takes longer, but looks for readers again at its end. */
const LOCK_WAIT_MS = 5_000;

/** The ids of the backups that are being read, each with a description of one reader. */
export type Readers = ReadonlyMap<string, string>;

interface Choice {
  readonly chain: readonly Backup[];
}

interface ReaderLease<C> {
  readonly choice: C;
  /** Ends the lease. It may be called again. */
  readonly release: () => Promise<void>;
}

/** Lists `dest`, and leases the backups that `choose` picks. Throws what these two steps throw. */
export async function leaseBackups<C extends Choice>(
  env: Env,
  dest: string,
  choose: (set: BackupSet) => C | Promise<C>,
): Promise<ReaderLease<C>> {
  if (storageOf(env, dest).folder === null) {
    return { choice: await choose(await listBackups(env, dest)), release: () => Promise.resolve() };
  }
  const name = LEASE_PREFIX + Buffer.from(env.random.bytes(8)).toString('hex');
  const dir = `${env.fs.absolute?.(dest) ?? dest}/${name}`;
  let held: FolderLock | null = null;
  const release = async (): Promise<void> => {
    await held?.release().catch(ignoreIoError);
    held = null;
    await env.fs.remove(dir).catch(ignoreIoError);
  };
  const take = async ({ chain }: Choice): Promise<void> => {
    await env.fs.ensureFolder(dir);
    held = await env.fs.lockFolder(dir, { address: null });
    const file = await env.fs.open(`${dir}/ids`, 'create');
    await file
      .write(Buffer.from(chain.map(({ id }) => id).join('\n')), 0)
      .finally(() => file.close());
  };
  // A folder that was named by mistake, such as a running store's, is not locked.
  const folder = (await holdsBackups(env, dest))
    ? await lockWithin(new Work(env, {}), dest, LOCK_WAIT_MS).catch(ignoreIoError)
    : null;
  try {
    const choice = await choose(await listBackups(env, dest));
    await take(choice).catch(ignoreIoError);
    return { choice, release };
  } finally {
    await folder?.release().catch(ignoreIoError);
  }
}

/** Runs `read` under a lease. Throws BackupException if it fails because a backup was deleted. */
export async function readingBackups<C extends Choice, T>(
  env: Env,
  dest: string,
  choose: (set: BackupSet) => C | Promise<C>,
  read: (choice: C) => Promise<T>,
): Promise<T> {
  const { choice, release } = await leaseBackups(env, dest, choose);
  try {
    return await read(choice);
  } catch (error) {
    for (const { id } of choice.chain) {
      if (await hasVanished(env, dest, id).catch(ignoreIoError))
        throw vanishedError(dest, id, { cause: error });
    }
    throw error;
  } finally {
    await release();
  }
}

/** Returns the error of a reader whose backup is gone. */
export const vanishedError = (dest: string, id: string, options?: ErrorOptions): BackupException =>
  new BackupException(
    `backup ${id} in ${dest} was deleted or merged while it was being read`,
    options,
  );

/** Returns the backups that have a lease. A reader on another host counts as alive. */
export async function listReaders(env: Env, dest: string): Promise<Readers> {
  const readers = new Map<string, string>();
  for (const dir of await leasesIn(env, dest)) {
    try {
      const holder = await env.fs.lockHolder(dir);
      if (holder === null) continue;
      const ids = Buffer.from(await env.fs.readFile(`${dir}/ids`)).toString();
      for (const id of ids.split('\n')) readers.set(id, `process ${holder.pid} (${dir})`);
    } catch (error) {
      // The reader has just finished.
      if (!(error instanceof FileNotFoundException)) throw error;
    }
  }
  return readers;
}

/** Removes the leases of dead readers, where permitted. The caller holds the folder's lock. */
export async function sweepLeases(env: Env, dest: string): Promise<void> {
  for (const dir of await leasesIn(env, dest)) {
    await env.fs
      .lockHolder(dir)
      .then((holder) => (holder === null ? env.fs.remove(dir) : undefined))
      .catch(ignoreIoError);
  }
}

async function leasesIn(env: Env, dest: string): Promise<string[]> {
  const names = storageOf(env, dest).folder === null ? [] : await env.fs.list(dest);
  return names.filter((name) => name.startsWith(LEASE_PREFIX)).map((name) => `${dest}/${name}`);
}

function ignoreIoError(error: unknown): null {
  if (error instanceof IoException) return null;
  throw error;
}
