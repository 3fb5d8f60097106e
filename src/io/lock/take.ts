/**
 * Takes the lock of a folder: first the kernel lock (kernel_lock.ts), which excludes every taker
 * that can see it, then the `LOCK` file, which names the holder and excludes all other takers.
 *
 * A record is published by `link`, which fails if the name exists. A dead holder with token X is
 * succeeded by the taker that links `LOCK.X` first, a dead successor with token Y by `LOCK.Y`, and
 * so on: the holder is the end of the chain that starts at `LOCK`. A successor reads the chain
 * again, holds the lock only if the chain still ends in itself, and renames its link to `LOCK`.
 *
 * Two takers cannot both win, because only the chain's end replaces `LOCK` and no token is used
 * twice. If an earlier successor of X has renamed its link, `LOCK` no longer leads to X; if it has
 * not, its `LOCK.X` exists and the second link fails.
 *
 * The few calls that take a free lock block the thread, as the kernel lock and the fence do.
 */
import { randomBytes } from 'node:crypto';
import { constants, linkSync, promises, readdirSync } from 'node:fs';
import * as path from 'node:path';
import { performance } from 'node:perf_hooks';
import type { FolderLock, LockHolder, LockNote } from '../env.ts';
import { FolderLockedException, HeldInRoleException, IoException } from '../errors.ts';
import { isDiskFull, systemCode } from '../real/errors.ts';
import { giveFile, keepOwnerForLock, writeNewFileSync } from '../real/owners.ts';
import { realPath, realPathSync } from '../real/real_path.ts';
import { renameWithRetries } from '../real/rename.ts';
import { pause } from '../real/timers.ts';
import { shellWord } from '../shell_word.ts';
import { diskKindOf } from './disk_kind.ts';
import { isHeldFile } from './held_file.ts';
import { CHECK_VALID_MS, HeldLock } from './held_lock.ts';
import { SHARED_ADDRESS } from './holder_file.ts';
import { takeKernelLock, type KernelLock } from './kernel_lock.ts';
import { livenessOf, ownIdentity } from './process_identity.ts';
import {
  DISPLACED_NAME,
  HEARTBEAT_MS,
  isLockFileName,
  LOCK_NAME,
  readChain,
  readLockFile,
  removeLockFile,
  tempPathOf,
} from './record.ts';
import type { LockFile, LockRecord } from './record.ts';
import { judgeHolder } from './verdict.ts';

/** A holder that only its heartbeat shows counts as dead after this long without a beat. */
const WATCH_MS = 12_000;
/** On a disk without hard links, an unreadable record may be half copied for a moment. */
const UNREADABLE_GRACE_MS = 1_000;
/** A probe holds the kernel lock briefly, and so does a holder's child between fork and exec. */
const KERNEL_GRACE_MS = 500;
const KERNEL_RETRY_MS = 25;
/** A taker retries when others come and go between two of its steps. */
const ATTEMPTS_MAX = 1_000;
const TEMP_AGE_MAX_MS = 3_600_000;

interface Taker {
  readonly folder: string;
  readonly record: LockRecord;
  /** The finished record, not yet published. */
  readonly temp: string;
  readonly watchMs: number;
  readonly displacesRemote: boolean;
}

/** Implements `FileSystem.lockFolder`. `watchMs`: how long a heartbeat is watched. */
export async function lockRealFolder(
  folderPath: string,
  note: LockNote,
  watchMs: number = WATCH_MS,
): Promise<HeldLock> {
  const folder = realPathSync(folderPath);
  keepOwnerForLock(folderPath, folder);
  const kernel = await waitForKernelLock(folder, note.onBeat);
  if (kernel === null) {
    const found = (await readChain(folder))?.record ?? null;
    // A check holds only the kernel lock, and leaves a killed holder's record in place.
    throw lockedBy(folder, found && livenessOf(found, ownIdentity()) !== 'dead' ? found : null);
  }
  const { role } = note;
  const own = ownRecord(folder, kernel, note.address);
  const record = role === undefined ? own : { ...own, role, uid: process.geteuid?.() ?? null };
  const temp = tempPathOf(folder, record.token);
  const taker = { folder, record, temp, watchMs, displacesRemote: note.displacesRemote === true };
  try {
    const isBlank = !writeTemp(taker);
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      if (!(await tryToTake(taker, isBlank))) continue;
      removeLockFile(temp);
      await sweep(folder);
      return new HeldLock(folder, record, kernel, isBlank, note);
    }
    throw new IoException(`cannot lock ${folder}: the lock keeps changing`, folder);
  } catch (error) {
    kernel.release();
    // On a read-only disk this fails too, and would hide the cause.
    await promises.rm(temp, { force: true }).catch(() => undefined);
    throw error;
  }
}

/** Implements `FileSystem.lockFolderToRead`. */
export async function lockRealFolderToRead(
  folderPath: string,
): Promise<Pick<FolderLock, 'release'> | null> {
  const folder = await realPath(folderPath);
  const record = (await readChain(folder))?.record ?? null;
  const kernel = await takeKernelLock(folder);
  if (kernel === null) return null;
  const isFree = record === null || judgeHolder(record, ownRecord(folder, kernel, null)) === 'gone';
  if (isFree && kernel.means.length > 0) return { release: async () => kernel.release() };
  kernel.release();
  return null;
}

/** Implements `FileSystem.lockHolder`. A holder that cannot be seen from here counts as alive. */
export async function realLockHolder(folderPath: string): Promise<LockHolder | null> {
  const end = await readChain(folderPath);
  if (end === null) return null;
  const folder = await realPath(folderPath);
  const kernel = await waitForKernelLock(folder);
  kernel?.release();
  const { record } = end;
  if (kernel !== null) {
    if (record === null) return null;
    if (judgeHolder(record, ownRecord(folder, kernel, null)) === 'gone') return null;
  }
  return { pid: record?.pid ?? 0, address: record?.address ?? null, sinceMs: record?.sinceMs ?? 0 };
}

/** Returns null if the kernel lock stays busy, and at once if its holder is visibly alive. */
async function waitForKernelLock(folder: string, onKnock?: () => void): Promise<KernelLock | null> {
  const untilMs = performance.now() + KERNEL_GRACE_MS;
  for (;;) {
    const kernel = await takeKernelLock(folder, onKnock);
    if (kernel !== null || performance.now() >= untilMs) return kernel;
    const holder = (await readChain(folder))?.record ?? null;
    if (holder !== null && livenessOf(holder, ownIdentity()) === 'alive') return null;
    await pause(KERNEL_RETRY_MS);
  }
}

function ownRecord(folder: string, kernel: KernelLock, address: string | null): LockRecord {
  const { folderId, means } = kernel;
  const token = randomBytes(16).toString('hex');
  const disk = diskKindOf(folder);
  return { token, ...ownIdentity(), sinceMs: Date.now(), address, folderId, means, disk };
}

/** Returns false if the disk is full: the file is empty then, and the kernel lock must do. */
function writeTemp({ temp, record }: Taker): boolean {
  try {
    writeNewFileSync(temp, JSON.stringify(record));
    return true;
  } catch (error) {
    if (!isDiskFull(error) || record.means.length === 0 || record.disk === 'network') throw error;
    removeLockFile(temp);
    writeNewFileSync(temp, '');
    return false;
  }
}

/** Returns false if the state changed concurrently. Throws if a live process holds the lock. */
async function tryToTake(taker: Taker, isBlank: boolean): Promise<boolean> {
  const { folder, record, temp } = taker;
  const file = path.join(folder, LOCK_NAME);
  const end = await readChain(folder);
  if (end === null) return publish(temp, file);
  if (!(await isAbandoned(taker, end))) return false;
  if (end.isForeign) await copyToNew(end.file, `${end.file}.kept-${record.token}`);
  const link = path.join(folder, `${LOCK_NAME}.${end.token}`);
  if (!(await publish(temp, link))) return false;
  const now = await readChain(folder);
  if (isBlank ? now?.file === link : now?.token === record.token) {
    await renameWithRetries(link, file);
    // A stalled holder may still trust its last check. A timer can be a millisecond early.
    await pause(CHECK_VALID_MS + 1);
    return true;
  }
  removeLockFile(link);
  return false;
}

/**
 * Returns false if it is too early to tell. Throws FolderLockedException for a live holder. Marks
 * the folder if the holder may only be stalled.
 */
async function isAbandoned(taker: Taker, end: LockFile): Promise<boolean> {
  const { folder, watchMs } = taker;
  if (end.record === null) {
    if (Math.abs(Date.now() - end.modifiedMs) >= UNREADABLE_GRACE_MS) return true;
    return !(await changesWithin(end, UNREADABLE_GRACE_MS));
  }
  const verdict = judgeHolder(end.record, taker.record);
  if (verdict === 'gone') return true;
  if (verdict === 'remote' && !taker.displacesRemote) {
    const remedy = `; if host ${end.record.host} no longer uses it, run "cellar unlock ${shellWord(folder)}"`;
    throw lockedBy(folder, end.record, remedy);
  }
  if (verdict === 'alive' || (await changesWithin(end, watchMs))) {
    throw lockedBy(folder, end.record);
  }
  try {
    writeNewFileSync(path.join(folder, DISPLACED_NAME), '');
  } catch (error) {
    if (!isDiskFull(error) && systemCode(error) !== 'EEXIST') throw error;
  }
  return true;
}

async function changesWithin(end: LockFile, watchMs: number): Promise<boolean> {
  const untilMs = performance.now() + watchMs;
  while (performance.now() < untilMs) {
    await pause(Math.min(watchMs, HEARTBEAT_MS) / 4);
    const now = await readLockFile(end.file);
    if (now?.token !== end.token || now.modifiedMs !== end.modifiedMs) return true;
  }
  return false;
}

/** Publishes the finished file `temp` as `file`. Returns false if `file` exists. */
async function publish(temp: string, file: string): Promise<boolean> {
  try {
    linkSync(temp, file);
    return true;
  } catch (error) {
    // Systems refuse links with many codes, Android with EACCES. The copy reports a real fault.
    if (systemCode(error) === 'EEXIST') return false;
  }
  // Without hard links: as exclusive, but a reader may see the record half written.
  try {
    await copyToNew(temp, file);
    return true;
  } catch (error) {
    if (systemCode(error) === 'EEXIST') return false;
    throw error;
  }
}

async function copyToNew(from: string, to: string): Promise<void> {
  await promises.copyFile(from, to, constants.COPYFILE_EXCL);
  giveFile(to);
}

function lockedBy(folder: string, record: LockRecord | null, remedy = ''): FolderLockedException {
  const holder = { pid: record?.pid ?? 0, address: record?.address ?? null };
  const isOwn = record?.pid === process.pid && livenessOf(record, ownIdentity()) === 'alive';
  const who =
    record === null
      ? 'another process'
      : `process ${record.pid}${isOwn ? ' (this very process)' : ''} since ${new Date(record.sinceMs).toISOString()}`;
  const isServed = holder.address !== null && holder.address !== SHARED_ADDRESS;
  const reachable = isServed ? `, reachable at ${holder.address}` : '';
  const what = record?.role === 'job' || record?.role === 'reader' ? ', a cellar command' : '';
  const message = `${folder} is in use by ${who}${what}${reachable}${remedy}`;
  const { role, uid = null } = record ?? { role: 'reader' };
  // A holder on another host, which needs a remedy, is beyond the reach of marks and sockets.
  if (role === undefined || holder.address !== null || remedy !== '')
    return new FolderLockedException(message, folder, holder);
  return new HeldInRoleException(message, folder, { pid: holder.pid, role, uid });
}

/** Removes the files that dead or outrun takers left beside the lock. Only the holder may. */
async function sweep(folder: string): Promise<void> {
  for (const name of readdirSync(folder)) {
    if (name === LOCK_NAME || name === DISPLACED_NAME) continue;
    if (!isLockFileName(name) || isHeldFile(folder, name)) continue;
    const file = path.join(folder, name);
    if (name.startsWith(`${LOCK_NAME}.tmp.`)) {
      // A recent one is about to be linked by a live process. Another user's may be unreadable.
      const temp = await promises.lstat(file).catch(() => null);
      if (temp === null || Date.now() - temp.mtimeMs < TEMP_AGE_MAX_MS) continue;
    }
    removeLockFile(file);
  }
}
