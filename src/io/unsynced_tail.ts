/**
 * The end of a log file after a crash. Its last records may exist only in the page cache, for example
 * after a failed sync, so they are written again and synced before anything builds on them.
 */
import type { FileHandle } from './env.ts';
import { DiskFullException } from './errors.ts';

export interface UnsyncedTail {
  /** The records that no later one proves synced, and their offset. */
  readonly bytes: Uint8Array;
  readonly at: number;
  /** The size to truncate the file to; null if nothing follows the records. */
  readonly cutAt: number | null;
}

/**
 * Truncates, rewrites and syncs the tail, and returns null. On a file system that copies on write,
 * that needs space. If there is none, it syncs the file as it is, which suffices for reading, and
 * returns the error: call it again before the next append. Throws every other error.
 */
export async function rewriteTail(
  handle: FileHandle,
  { bytes, at, cutAt }: UnsyncedTail,
): Promise<DiskFullException | null> {
  let failure: DiskFullException | null = null;
  try {
    if (cutAt !== null) await handle.truncate(cutAt);
    if (bytes.length > 0) await handle.write(bytes, at);
  } catch (error) {
    if (!(error instanceof DiskFullException)) throw error;
    failure = error;
  }
  await handle.sync();
  return failure;
}
