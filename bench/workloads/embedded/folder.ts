/** What a store's process has put on the disk, seen from outside. */
import { execFileSync } from 'node:child_process';
import { createReadStream, readFileSync, readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { finished } from 'node:stream/promises';

const filesOf = (dir: string): string[] =>
  readdirSync(dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.join(entry.parentPath, entry.name));

/** Returns the bytes that the folder's files occupy. */
export const diskBytesOf = (dir: string): number =>
  filesOf(dir).reduce((sum, file) => sum + statSync(file).blocks * 512, 0);

/** Returns the bytes that a process has sent to the disk. Throws on systems other than Linux. */
export const writtenBytesOf = (pid: number): number =>
  Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]);

/** Takes the folder's files out of the page cache. It needs GNU dd, and no privileges. */
export function dropPageCache(dir: string): void {
  for (const file of filesOf(dir))
    execFileSync('dd', [`if=${file}`, 'iflag=nocache', 'count=0', 'status=none']);
}

/** Reads every file, since some systems drop idle pages from their page cache however large it is. */
export async function fillPageCache(dir: string): Promise<void> {
  for (const file of filesOf(dir)) {
    await finished(createReadStream(file, { highWaterMark: 1 << 20 }).resume());
  }
}
