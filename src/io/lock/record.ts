/**
 * The `LOCK` file: one JSON object that names the holder. Its modification time is the holder's
 * heartbeat. Cellar 0.1.0 has no kernel lock and relies on this file alone, so its name, its fields
 * and the chain of successors (take.ts) must stay as they are.
 */
import { promises, unlinkSync } from 'node:fs';
import * as path from 'node:path';
import { systemCode } from '../real/errors.ts';
import type { ProcessIdentity } from './process_identity.ts';

export const LOCK_NAME = 'LOCK';
/** Starts the names of the files that takers keep open on Windows (held_file.ts). */
export const HELD_PREFIX = 'LOCK.held.';
/** An empty file: a holder that may still be alive has lost the lock. A later holder removes it. */
export const DISPLACED_NAME = 'LOCK.displaced';
export const HEARTBEAT_MS = 2_000;

const SIDE_FILE =
  /^LOCK\.(?:(?:held\.)?[0-9a-f]{32}|displaced|wanted|asked|progress|damaged-\d+-\d+|tmp\.\d+\.[0-9a-f]{32})$/;

export interface LockRecord extends ProcessIdentity {
  /** Never used twice. */
  readonly token: string;
  readonly sinceMs: number;
  readonly address: string | null;
  /** As in `KernelLock`. This field and the next two are empty in a record of 0.1.0. */
  readonly folderId: string;
  readonly means: readonly string[];
  /** A `DiskKind`. */
  readonly disk: string;
  /** A `HolderRole`, and the user of a holder that has one. Releases up to 0.7.0 ignore both. */
  readonly role?: string;
  readonly uid?: number | null;
}

/** `LOCK`, or the file of a successor. */
export interface LockFile {
  readonly token: string;
  /** Null if the content is no record. */
  readonly record: LockRecord | null;
  /** The content is not even the remains of a record: another program wrote it. */
  readonly isForeign: boolean;
  readonly file: string;
  readonly modifiedMs: number;
}

/** Returns whether the lock makes files of this name: `LOCK` and the files beside it. */
export const isLockFileName = (name: string): boolean => name === LOCK_NAME || SIDE_FILE.test(name);

/** Returns the path under which a record is written before it is published. */
export const tempPathOf = (folder: string, token: string): string =>
  path.join(folder, `${LOCK_NAME}.tmp.${process.pid}.${token}`);

/** Returns null if the text is no whole record. */
export function parseRecord(text: string): LockRecord | null {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return null;
  }
  if (typeof value !== 'object' || value === null) return null;
  const field = (name: string): unknown => Reflect.get(value, name);
  const textField = (name: string): string => {
    const found = field(name);
    return typeof found === 'string' ? found : '';
  };
  const token = textField('token');
  const pid = field('pid');
  const sinceMs = field('sinceMs');
  const means = field('means');
  const [role, uid] = [textField('role'), field('uid')];
  const isWhole = /^[0-9a-f]+$/.test(token) && typeof sinceMs === 'number';
  if (!isWhole || typeof pid !== 'number' || !Number.isSafeInteger(pid) || pid <= 0) return null;
  return {
    token,
    pid,
    sinceMs,
    address: textField('address') || null,
    startTime: textField('startTime'),
    boot: textField('boot'),
    pidSpace: textField('pidSpace'),
    host: textField('host'),
    folderId: textField('folderId'),
    means: Array.isArray(means) ? means.map(String) : [],
    disk: textField('disk'),
    ...(role !== '' && { role, uid: typeof uid === 'number' ? uid : null }),
  };
}

/** Returns null if the file is absent. A damaged record gets a token that no other file shares. */
export async function readLockFile(file: string): Promise<LockFile | null> {
  try {
    const text = await promises.readFile(file, 'utf8');
    const stat = await promises.stat(file);
    const record = parseRecord(text);
    const token = record?.token ?? `damaged-${stat.ino}-${Math.floor(stat.mtimeMs)}`;
    const isForeign = record === null && !['', '{', '\0'].includes(text.charAt(0));
    return { token, record, isForeign, file, modifiedMs: stat.mtimeMs };
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return null;
    throw error;
  }
}

/** Removes one of the lock's files; an absent one is no error. Throws the system's errors. */
export function removeLockFile(file: string): void {
  try {
    unlinkSync(file);
  } catch (error) {
    if (systemCode(error) !== 'ENOENT') throw error;
  }
}

/** Walks from `LOCK` to the last successor. Returns null if there is no `LOCK`. */
export async function readChain(folder: string): Promise<LockFile | null> {
  let end = await readLockFile(path.join(folder, LOCK_NAME));
  while (end !== null) {
    const next = await readLockFile(path.join(folder, `${LOCK_NAME}.${end.token}`));
    if (next === null) return end;
    end = next;
  }
  return null;
}
