/** The folder that a store backs up into: its key, its unfinished backups and the next id. */
import { crc32 } from 'node:zlib';
import type { StoreParts } from '../../../core/engine/index.ts';
import type { Env } from '../../../io/index.ts';
import { BACKUPS_KEY_FILE as KEY_FILE, resolvePlace } from '../../../storage/manifest/index.ts';
import { crcText } from '../../common/checked_file.ts';
import { expectKeys, storageOf } from '../storage/index.ts';

/** Returns the folder's key, or null if it has none. Throws BackupException if it is unexpected. */
export const readKey = (env: Env, dest: string): Promise<string | null> =>
  storageOf(env, dest).readKey();

/** Returns the `env` for work that must stay with the folder which had this key, if it had one. */
export const stayingWith = (env: Env, dest: string, key: string | null): Env =>
  key === null ? env : expectKeys(env, dest, { keys: () => [key] });

export const newKey = (env: Env): string => Buffer.from(env.random.bytes(8)).toString('hex');

/** Gives the storage this key unless it has one, and returns its key. Call it within `exclusive`. */
export async function claimKey(env: Env, dest: string, key: string): Promise<string> {
  await storageOf(env, dest).write(KEY_FILE, Buffer.from(key, 'latin1'), true);
  return (await readKey(env, dest)) ?? key;
}

/** Writes a bucket's key again, which resets its age. */
export async function refreshKey(env: Env, dest: string, key: string): Promise<void> {
  const storage = storageOf(env, dest);
  if (storage.folder === null) await storage.write(KEY_FILE, Buffer.from(key, 'latin1'));
}

/** Undoes `claimKey`, also one that failed. In a bucket another store may have the key by now. */
export async function removeKey(env: Env, dest: string): Promise<void> {
  const storage = storageOf(env, dest);
  if (storage.folder !== null) await storage.remove(KEY_FILE);
}

/**
 * Returns an id such as `20261130T173500123Z-4f2a`. It sorts after the folder's other ids even if
 * the clock has gone back, or differs between two machines.
 */
export function nextId(env: Env, ids: readonly string[]): string {
  const newest = /^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d)(\d{3})Z.*/s;
  const lastMs = Date.parse(ids.at(-1)?.replace(newest, '$1-$2-$3:$4:$5.$6Z') ?? '') || 0;
  const time = new Date(Math.max(env.clock.nowMs(), lastMs + 1)).toISOString();
  return `${time.replaceAll(/[-:.]/g, '')}-${Buffer.from(env.random.bytes(2)).toString('hex')}`;
}

const storePrefix = ({ manifest }: StoreParts): string => `${manifest.store.storeId.slice(0, 8)}-`;

/** Returns the tag of the store's unfinished backups. A copy elsewhere has another. */
export async function draftTag(engine: StoreParts): Promise<string> {
  const storeDir = await resolvePlace(engine.env.fs, engine.layout.dir);
  return `${storePrefix(engine)}${crcText(crc32(storeDir))}@`;
}

/** Removes the unfinished backups that a crash of this store has left. */
export async function removeAbandoned(engine: StoreParts, dest: string): Promise<void> {
  const tag = await draftTag(engine);
  await storageOf(engine.env, dest).removeDrafts(({ label }) => {
    const id = label.slice(label.indexOf('@') + 1);
    const isOfOldRelease = label.startsWith(storePrefix(engine)) && id === label;
    const isRecorded = engine.manifest.get('backup', label)?.state === 'running';
    const isOwn = label.startsWith(tag) || isOfOldRelease || isRecorded;
    return isOwn && !engine.archive.underWay.has(id);
  });
}
