/** The free space of a disk. */
import { execFile } from 'node:child_process';
import { promises, type StatsFs } from 'node:fs';
import { promisify } from 'node:util';

const PAGE_SIZE = 4096;

/**
 * Returns the bytes that this user may still write, or Infinity if the file system reports no size,
 * as ramfs and many FUSE mounts do. Throws the system's errors.
 *
 * Linux counts blocks in units of `frsize`, which older versions of Node do not report. A large
 * `bsize` may be only the preferred size of a transfer: 256 blocks on Docker Desktop's mounts.
 */
export async function measureFreeBytes(path: string): Promise<number> {
  const stat: StatsFs & { frsize?: number } = await promises.statfs(path);
  const { blocks, bavail, bsize, frsize = 0 } = stat;
  if (blocks === 0) return Infinity;
  if (frsize > 0) return bavail * frsize;
  const isDoubtful = process.platform === 'linux' && bsize > PAGE_SIZE;
  return bavail * ((isDoubtful && (await askBlockSize(path))) || bsize);
}

/** Returns `frsize` as stat(1) reports it, or 0 if that cannot run. */
async function askBlockSize(path: string): Promise<number> {
  try {
    const options = { env: { PATH: '/usr/bin:/bin' }, timeout: 10_000 };
    const { stdout } = await promisify(execFile)('stat', ['-f', '-c', '%S', '--', path], options);
    return Number(stdout);
  } catch {
    return 0;
  }
}
