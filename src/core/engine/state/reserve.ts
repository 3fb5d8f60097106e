/**
 * The disk reserve: a file that is given up when a change that frees space finds the disk full.
 * Dropping a table needs a few blocks for its log record and its manifest edit, and the record by
 * which commands reach the folder's holder needs one. XFS needs free blocks even for the empty lock
 * file of an open, and btrfs for the WAL write of commits that are already applied.
 */
import { DiskFullException, IoException } from '../../../io/index.ts';
import type { FileSystem } from '../../../io/index.ts';
import { RESERVE_NAME } from '../../../storage/manifest/index.ts';
import type { DataLayout } from '../../../storage/manifest/index.ts';

const RESERVE_BYTES: number = 256 * 1024;
const PAGE_SIZE = 4096;
/** More than the reserve, so that a disk counts as full while the reserve is being spent. */
const PROBE_BYTES: number = 2 * RESERVE_BYTES;
/** The reserve's size before each retry. Small steps keep the log from growing into all of it. */
const STEPS_BYTES: readonly number[] = [240, 208, 128, 0].map((kib) => kib * 1024);

const reservePath = (layout: DataLayout): string => `${layout.tmp}/${RESERVE_NAME}`;
/** The file that `isDiskFull` writes and removes. A crash can leave it behind. */
export const probePath = (layout: DataLayout): string => `${reservePath(layout)}.probe`;

/** Brings the reserve to its size, or as near as the disk allows. Throws no IoException. */
export async function fillReserve(fs: FileSystem, layout: DataLayout): Promise<void> {
  const path = reservePath(layout);
  if (!((await extend(fs, layout, path, RESERVE_BYTES)) instanceof DiskFullException)) return;
  // XFS refuses a write as a whole if only a part of it fits.
  for (let size = PAGE_SIZE; size <= RESERVE_BYTES; size += PAGE_SIZE)
    if ((await extend(fs, layout, path, size)) !== null) return;
}

/** Returns whether the disk, or the quota, has next to no space left. */
export async function isDiskFull(fs: FileSystem, layout: DataLayout): Promise<boolean> {
  // With so little space, the probe itself would make the writes beside it fail.
  const freeBytes = (await fs.freeBytes?.(layout.dir).catch(() => null)) ?? Infinity;
  if (freeBytes > 0 && freeBytes < 2 * PROBE_BYTES) return freeBytes < PROBE_BYTES;
  const probe = probePath(layout);
  const failure = await extend(fs, layout, probe, PROBE_BYTES);
  await fs.remove(probe);
  return failure instanceof DiskFullException;
}

/**
 * Runs a change that frees space, and retries it with a smaller reserve while the disk is full.
 * `change` must have changed nothing when it throws DiskFullException.
 */
export async function withReserve<T>(
  fs: FileSystem,
  layout: DataLayout,
  change: () => Promise<T>,
): Promise<T> {
  let isSpent = false;
  try {
    for (const sizeBytes of STEPS_BYTES) {
      try {
        return await change();
      } catch (error) {
        if (!(error instanceof DiskFullException)) throw error;
        // A folder without a reserve may hold no store, and must not get one from the refill.
        if (!isSpent && (await fs.stat(reservePath(layout))) === null) throw error;
      }
      isSpent = true;
      await shrink(fs, reservePath(layout), sizeBytes);
    }
    return await change();
  } finally {
    if (isSpent) await fillReserve(fs, layout);
  }
}

/** Keeps the file if it can: on a full XFS disk, it could not be created again. */
async function shrink(fs: FileSystem, path: string, sizeBytes: number): Promise<void> {
  if (((await fs.stat(path))?.sizeBytes ?? 0) <= sizeBytes) return;
  try {
    const handle = await fs.open(path, 'write');
    await handle.truncate(sizeBytes).finally(() => handle.close());
  } catch (error) {
    // A copy-on-write file system may need space to truncate.
    if (!(error instanceof DiskFullException)) throw error;
    if (sizeBytes === 0) await fs.remove(path);
  }
}

/** Extends the file to `sizeBytes`. Returns the I/O error that stopped it, or null. */
async function extend(
  fs: FileSystem,
  layout: DataLayout,
  path: string,
  sizeBytes: number,
): Promise<IoException | null> {
  try {
    const at = (await fs.stat(path))?.sizeBytes ?? 0;
    if (at >= sizeBytes) return null;
    await fs.ensureFolder(layout.tmp);
    await using handle = await fs.open(path, 'write');
    await handle.write(noise(sizeBytes - at), at);
    await handle.close();
    return null;
  } catch (error) {
    if (error instanceof IoException) return error;
    throw error;
  }
}

/** Zeros would take no space on a file system that compresses. */
function noise(length: number): Uint8Array {
  const words = new Int32Array(Math.ceil(length / 4));
  for (let i = 0, x = 1; i < words.length; i++) words[i] = x = Math.imul(x, 1_664_525) + 12_345;
  return new Uint8Array(words.buffer, 0, length);
}
