/**
 * Finds the disk or file server that holds a path. It makes no call on the path itself, because a
 * call to a file server can hang.
 */
import { readFileSync } from 'node:fs';
import { orNull } from './errors.ts';

/** Implements `FileSystem.mountOf`. */
export function mountOf(path: string): string | null {
  if (process.platform === 'darwin') return /^\/Volumes\/[^/]+/.exec(path)?.[0] ?? null;
  const table = orNull(() => readFileSync('/proc/self/mounts', 'utf8'));
  return table === null ? null : findMount(table, path);
}

/**
 * Returns the host of the mount that holds `path`, or its mount point if it has no host. `table` has
 * the format of fstab(5), in which a later mount covers the earlier ones at and below its folder.
 */
export function findMount(table: string, path: string): string | null {
  const unescape = (field: string): string =>
    field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) =>
      String.fromCharCode(parseInt(octal, 8)),
    );
  const mounts = table.split('\n').map((line) => line.split(' ', 2).map(unescape));
  const [source, point] =
    mounts.findLast(
      ([, at]) => at !== undefined && at !== '/' && `${path}/`.startsWith(`${at}/`),
    ) ?? [];
  if (source === undefined) return null;
  // `//host/share` for SMB, and `host:/folder` for NFS and SSH.
  return (/^\/\/([^/]+)/.exec(source) ?? /^(?:[^@/]*@)?([^/]+):/.exec(source))?.[1] ?? point!;
}
