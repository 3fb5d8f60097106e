/** Removes the store that a command has created, if it fails before it has put a table there. */
import { StoreException, removeIfEmpty } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { DataLayout, readManifest, STORE_ENTRIES } from '../../storage/manifest/index.ts';
import { readFollowing } from '../../tools/migration/index.ts';
import { isHiddenTable } from '../../base/model/index.ts';

/**
 * Returns the result of `work`, which may create a store in `folder` and closes it again. If it
 * throws or returns null, a folder that had no entry of a store is left so, unless it has a table.
 */
export async function withNewStore<T>(
  env: Env,
  folder: string,
  work: () => Promise<T>,
): Promise<T> {
  const { fs } = env;
  const before = await fs.stat(folder);
  // Some file systems ignore case.
  const isOfStore = (name: string): boolean => STORE_ENTRIES.includes(name.toLowerCase());
  const isNew = before === null || (before.isDirectory && !(await fs.list(folder)).some(isOfStore));
  let result: T | null = null;
  try {
    return (result = await work());
  } finally {
    if (isNew && result === null) await removeUnused(env, folder, before !== null).catch(keepStore);
  }
}

async function removeUnused(env: Env, folder: string, keepsFolder: boolean): Promise<void> {
  const { fs } = env;
  if ((await fs.stat(new DataLayout(folder).manifest)) === null) return;
  // Another process may have opened the store since the command closed it.
  const lock = await fs.lockFolder(folder, { address: null });
  try {
    const manifest = await readManifest(env, folder);
    // The record of a peer is what `--unfollow` needs to remove it from the cluster.
    if (manifest === null || readFollowing({ manifest }) !== null) return;
    const tables = [...manifest.all('table')];
    if (tables.some(({ name, droppedTso }) => droppedTso === null && !isHiddenTable(name))) return;
    for (const name of STORE_ENTRIES) await fs.remove(`${folder}/${name}`);
  } finally {
    await lock.release();
  }
  if (!keepsFolder) await removeIfEmpty(fs, folder);
}

/** The command's own error is the one to report. */
function keepStore(error: unknown): void {
  if (!(error instanceof StoreException)) throw error;
}
