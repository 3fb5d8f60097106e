/** Locks, prepares and cleans up the destination folder of an export. */
import { IoException, parentOf, removeIfEmpty } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import {
  EXPORT_DEPTH_MAX,
  EXPORT_MANIFEST,
  EXPORT_MARKER,
  refuseManagedPlace,
} from '../../../storage/manifest/index.ts';
import { ensureDurableFolder } from '../../common/checked_file.ts';
import { withLock } from '../../common/folder_lock.ts';
import { isSystemEntry } from '../../common/store_place.ts';
import type { Work } from '../../common/index.ts';
import { isIgnored } from '../formats/export_series.ts';

/** Another export into the same folder may have been stopped and be about to end. */
const LOCK_WAIT_MS = 3_000;

/** The paths that an export writes: parts or HFiles below `<namespace>/<table>`, and its manifest. */
const OWN_PATH =
  /^(?:[^/]+\/[^/]+\/(?:part-m-\d+|part-\d+\.\w+(?:\.gz)?|[^/]+\/[0-9a-f]{32})|_cellar\.json(?:\.new)?)$/;

/**
 * Runs `write` in the locked and emptied folder, and removes its files if it fails. Throws
 * FolderLockedException, IllegalArgumentException for a folder that a store manages, and IoException
 * if it holds anything but an unfinished export.
 */
export async function writeOut<T>(work: Work, out: string, write: () => Promise<T>): Promise<T> {
  const { env } = work;
  await refuseManagedPlace(env.fs, out, 'export to');
  const stat = await env.fs.stat(out);
  if (stat !== null && !stat.isDirectory) throw new IoException(`${out} is a file`, out);
  if (stat !== null) await refuseUnlessUnfinished(env, out);
  await ensureDurableFolder(env, out, work.access);
  return withLock(work, out, LOCK_WAIT_MS, async () => {
    await prepareOut(env, out);
    try {
      const written = await write();
      await env.fs.remove(`${out}/${EXPORT_MARKER}`);
      await env.fs.syncFolder(out);
      return written;
    } catch (error) {
      await emptyOut(env, out);
      throw error;
    }
  });
}

/** Removes an unfinished export with its folder. Throws as `writeOut` does. */
export async function removeUnfinished(work: Work, out: string): Promise<void> {
  const { fs } = work.env;
  await writeOut(work, out, () => Promise.resolve());
  await fs.remove(out);
  await fs.syncFolder(parentOf(out));
}

/** Returns the bytes that the export in `out` has written so far. Throws IoException. */
export async function measureOut(env: Env, out: string): Promise<number> {
  let bytes = 0;
  for (const path of (await survey(env, out)).own)
    bytes += (await env.fs.stat(path))?.sizeBytes ?? 0;
  return bytes;
}

/** Empties the locked folder and marks it as unfinished. */
async function prepareOut(env: Env, out: string): Promise<void> {
  // Another export may have finished while the lock was awaited.
  await refuseUnlessUnfinished(env, out);
  const { foreign } = await survey(env, out);
  if (foreign[0] !== undefined) {
    const message = `cannot export to ${out}: ${foreign[0]} was not written by an export; move it away`;
    throw new IoException(message, out);
  }
  await emptyOut(env, out);
  const marker = await env.fs.open(`${out}/${EXPORT_MARKER}`, 'create');
  await marker.sync().finally(() => marker.close());
  await env.fs.syncFolder(out);
}

/** Removes what an export wrote. The marker goes last, so that a crash leaves it recognisable. */
async function emptyOut(env: Env, out: string): Promise<void> {
  const { own, folders } = await survey(env, out);
  for (const path of own) await env.fs.remove(path);
  for (const folder of folders) await removeIfEmpty(env.fs, folder);
  if (folders.length > 0) await env.fs.syncFolder(out).catch(() => undefined);
  await env.fs.remove(`${out}/${EXPORT_MARKER}`);
}

async function refuseUnlessUnfinished(env: Env, out: string): Promise<void> {
  const names = (await env.fs.list(out)).filter((name) => !isIgnored(name));
  if (names.length === 0 || names.includes(EXPORT_MARKER)) return;
  throw new IoException(
    names.includes(EXPORT_MANIFEST) ? `${out} holds an export already` : `${out} is not empty`,
    out,
  );
}

/** Sorts the content of `out`, apart from the marker and ignored names. `folders` has children first. */
async function survey(
  { fs }: Env,
  out: string,
): Promise<{ own: string[]; foreign: string[]; folders: string[] }> {
  const found = { own: [] as string[], foreign: [] as string[], folders: [] as string[] };
  const visit = async (prefix: string, depth: number): Promise<void> => {
    for (const name of await fs.list(`${out}/${prefix}`)) {
      if (depth === 0 && (name === EXPORT_MARKER || isIgnored(name))) continue;
      const path = `${out}/${prefix}${name}`;
      const isFolder = (await fs.stat(path))?.isDirectory === true;
      if (isFolder && depth < EXPORT_DEPTH_MAX) {
        await visit(`${prefix}${name}/`, depth + 1);
        found.folders.push(path);
      } else {
        const isOwn = !isFolder && (isSystemEntry(name) || OWN_PATH.test(prefix + name));
        found[isOwn ? 'own' : 'foreign'].push(path);
      }
    }
  };
  await visit('', 0);
  return found;
}
