/**
 * The files by which the users of a shared folder find its holder. Neither is stored data: a holder
 * that dies leaves its file behind, and the next one replaces it.
 *
 *     tmp/holder.json     a `HolderRecord`, which only those who may write the folder can read
 *     tmp/holder.wanted   empty; while it is fresh, a server is waiting for the folder's lock
 */
import { randomBytes } from 'node:crypto';
import { promises } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import * as path from 'node:path';
import { systemCode, toIoException } from '../real/errors.ts';
import { SOCKET_NAME_SIZE, folderIdOf } from './kernel_lock.ts';
import { readChain } from './record.ts';

/** The address in the `LOCK` of a folder that `openShared` holds. */
export const SHARED_ADDRESS = 'openShared()';

const VERSION = 1;
const WANTED_MS = 2000;
/** Not `os.tmpdir()`, which differs between users and may be too long for a socket's path. */
const SOCKET_FILE = /^\/tmp\/cellar-[0-9a-f]{32}\.sock$/;

export interface HolderRecord {
  /** A path for `net.connect`. */
  readonly socket: string;
  readonly secret: string;
  readonly serverId: string;
  readonly pid: number;
}

const recordPath = (folder: string): string => path.join(folder, 'tmp', 'holder.json');
const wantedPath = (folder: string): string => path.join(folder, 'tmp', 'holder.wanted');

/**
 * Returns a record with a new secret and a new name for a socket. Linux's abstract names and
 * Windows' pipes leave no file behind, and no cleaner of /tmp removes them.
 */
export function newHolderRecord(
  serverId: string,
  platform: string = process.platform,
): HolderRecord {
  const name = `cellar-${randomBytes(16).toString('hex')}`;
  const sockets: Readonly<Record<string, string>> = {
    linux: `\0${name}`.padEnd(SOCKET_NAME_SIZE, '-'),
    win32: `\\\\.\\pipe\\${name}`,
  };
  const socket = sockets[platform] ?? `/tmp/${name}.sock`;
  return { socket, secret: randomBytes(32).toString('hex'), serverId, pid: process.pid };
}

/** Replaces the record. Only the holder of the folder's lock may. Throws IoException. */
export async function writeHolderRecord(folder: string, record: HolderRecord): Promise<void> {
  const file = recordPath(folder);
  const stale = String((await readFields(folder).catch(() => null))?.['socket']);
  // Another user's socket may not be removable, and does no harm.
  if (SOCKET_FILE.test(stale)) await promises.rm(stale).catch(() => null);
  try {
    await promises.mkdir(path.dirname(file), { recursive: true });
    await promises.rm(file, { force: true });
    const term = await termOf(folder);
    const handle = await promises.open(file, 'wx', 0o600);
    try {
      await admitWriters(handle, folder);
      await handle.writeFile(JSON.stringify({ version: VERSION, term, ...record }));
    } finally {
      await handle.close();
    }
  } catch (error) {
    throw toIoException(error, 'write', file);
  }
}

/** Lets the folder's owner, group and others read the file if they may write the folder. */
async function admitWriters(handle: FileHandle, folder: string): Promise<void> {
  const { uid, gid, mode } = await promises.stat(folder);
  // Only root can give a file away, and some disks have neither owners nor modes.
  const attempt = (change: Promise<void>): Promise<unknown> => change.catch(() => null);
  await attempt(handle.chown(uid, gid).catch(() => handle.chown(-1, gid)));
  const isGroupWriter = (mode & 0o020) !== 0 && (await handle.stat()).gid === gid;
  // In a sticky folder, others may add files but cannot touch the store's.
  const isOtherWriter = (mode & 0o1002) === 0o002;
  await attempt(handle.chmod(0o600 | (isGroupWriter ? 0o040 : 0) | (isOtherWriter ? 0o044 : 0)));
}

/**
 * Returns the record; null if it is absent, is being written, is an earlier holder's, or was copied
 * from another folder. Throws IoException, and ReadOnlyException for a user who may not read it.
 */
export async function readHolderRecord(folder: string): Promise<HolderRecord | null> {
  try {
    const { version, term, socket, secret, serverId, pid } = await readFields(folder);
    if (version !== VERSION || term !== (await termOf(folder))) return null;
    const isWhole = [socket, secret, serverId].every((field) => typeof field === 'string');
    return isWhole ? ({ socket, secret, serverId, pid } as HolderRecord) : null;
  } catch (error) {
    if (error instanceof SyntaxError || ['ENOENT', 'ENOTDIR'].includes(systemCode(error))) {
      return null;
    }
    throw toIoException(error, 'open', recordPath(folder));
  }
}

const readFields = async (folder: string): Promise<Record<string, unknown>> => ({
  ...(JSON.parse(await promises.readFile(recordPath(folder), 'utf8')) as object),
});

/** Names one holder's time in one directory. A copy of the folder has the same `LOCK`. */
async function termOf(folder: string): Promise<string> {
  const folderId = folderIdOf(await promises.stat(folder, { bigint: true }));
  return `${folderId} ${(await readChain(folder))?.token}`;
}

/** Removes the record if it is this holder's: the folder's path may lead elsewhere by now. */
export async function removeHolderRecord(folder: string, own: HolderRecord): Promise<void> {
  const found = await readHolderRecord(folder).catch(() => null);
  // A record that stays names a socket that refuses, as after a kill.
  if (found?.secret === own.secret) await promises.rm(recordPath(folder)).catch(() => null);
}

/** Asks the folder's users to leave its lock alone for two seconds, or no longer. */
export async function setWanted(folder: string, isWanted: boolean): Promise<void> {
  const file = wantedPath(folder);
  const change = isWanted ? promises.writeFile(file, '') : promises.rm(file, { force: true });
  // Without the mark a server still gets the lock, unless a user is quicker.
  await change.catch(() => null);
}

/** Returns whether a server is waiting for the folder's lock. */
export async function isWanted(folder: string): Promise<boolean> {
  const stat = await promises.stat(wantedPath(folder)).catch(() => null);
  return stat !== null && Math.abs(Date.now() - stat.mtimeMs) < WANTED_MS;
}
