/** File operations that need more than one call on some system or disk. */
import type { FileSystem, OpenMode } from './env.ts';
import {
  CrossDeviceException,
  DiskFullException,
  FileNotFoundException,
  IoException,
  ReadOnlyException,
} from './errors.ts';

/**
 * Syncs an existing file. Windows syncs only a handle that may write; elsewhere the file itself may
 * be read-only, so a reading handle is tried first. Throws IoException.
 */
export async function syncFile(fs: FileSystem, path: string): Promise<void> {
  try {
    await syncAs(fs, path, 'read');
  } catch (error) {
    if (!(error instanceof ReadOnlyException)) throw error;
    await syncAs(fs, path, 'write');
  }
}

async function syncAs(fs: FileSystem, path: string, mode: OpenMode): Promise<void> {
  await using handle = await fs.open(path, mode);
  await handle.sync();
  await handle.close();
}

/**
 * Gives a synced file the second name `to`, which must be free: by a hard link or, where the disk
 * has none, by a synced copy. `to` never names a partial copy. Its folder is not synced.
 */
export async function linkOrCopy(fs: FileSystem, from: string, to: string): Promise<void> {
  try {
    return await fs.link(from, to);
  } catch (error) {
    const isFinal = error instanceof FileNotFoundException || error instanceof DiskFullException;
    if (!(error instanceof IoException) || isFinal) throw error;
  }
  const partial = `${to}.copying`;
  try {
    await fs.copy(from, partial);
    await syncFile(fs, partial);
    await fs.rename(partial, to);
  } catch (error) {
    await fs.remove(partial);
    throw error;
  }
}

/** Gives a file this content, atomically and durably, by way of `<path>.new`. Throws IoException. */
export async function replaceFile(fs: FileSystem, path: string, bytes: Uint8Array): Promise<void> {
  await using handle = await fs.open(`${path}.new`, 'write');
  await handle.truncate(0);
  await handle.write(bytes, 0);
  await handle.sync();
  await handle.close();
  await fs.rename(`${path}.new`, path);
  await fs.syncFolder(parentOf(path));
}

/** Renames a file, or copies and removes it if `to` is on another device. Throws IoException. */
export async function moveFile(fs: FileSystem, from: string, to: string): Promise<void> {
  try {
    await fs.rename(from, to);
  } catch (error) {
    if (!(error instanceof CrossDeviceException)) throw error;
    await linkOrCopy(fs, from, to);
    await fs.syncFolder(parentOf(to));
    await fs.remove(from);
  }
}

/** Runs `work` by `FileSystem.quickly` where there is one. */
export function quickly<T>(fs: FileSystem, folder: string, work: () => Promise<T>): Promise<T> {
  return fs.quickly?.(folder, work) ?? work();
}

/** Returns the names in a folder; none if it is absent or a file. */
export async function listIfFolder(fs: FileSystem, folder: string): Promise<string[]> {
  return (await fs.stat(folder))?.isDirectory === true ? fs.list(folder) : [];
}

/** As `listIfFolder`; none for a folder that this user may not read, such as a mount's lost+found. */
export async function listIfPermitted(fs: FileSystem, folder: string): Promise<string[]> {
  try {
    return await listIfFolder(fs, folder);
  } catch (error) {
    if (error instanceof ReadOnlyException) return [];
    throw error;
  }
}

/** Removes a folder if it is empty, and leaves anything else. */
export async function removeIfEmpty(fs: FileSystem, folder: string): Promise<void> {
  if ((await fs.stat(folder))?.isDirectory !== true) return;
  if ((await fs.list(folder)).length > 0) return;
  await (fs.removeEmptyFolder?.(folder) ?? fs.remove(folder));
}

/** `/`, `C:/` or `//server/share/`, with either kind of slash; the last slash may be missing. */
const ROOT = /^(?:[/\\]{2}[^/\\]+[/\\][^/\\]+(?:[/\\]|$)|[A-Za-z]:[/\\]|\/)/;

/** Returns whether a path starts at a root: of POSIX, of a drive, or of a UNC share. */
export const isAbsolutePath = (path: string): boolean => ROOT.test(path);

/** Returns the folder that holds `path`: '.' above a bare name. A root is its own parent. */
export function parentOf(path: string): string {
  const root = ROOT.exec(path)?.[0] ?? '';
  const rest = path.slice(root.length).replace(/[/\\]+$/, '');
  const cut = Math.max(rest.lastIndexOf('/'), rest.lastIndexOf('\\'));
  return cut < 0 ? root || '.' : root + rest.slice(0, cut);
}
