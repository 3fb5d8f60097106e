/**
 * Estimates how long a compaction takes, so that a program that runs only briefly starts none that
 * it cannot finish. The rates are those of a slow core. The wait of an open or a close is bounded
 * by a deadline, not by this estimate.
 */
import type { FamilySettings } from '../../../base/model/index.ts';
import type { StoreFile } from '../../../storage/region/index.ts';

const PLAIN_BYTES_PER_MS = 60_000;
const CELLS_PER_MS = 2000;
/** The compressed bytes that a codec writes in a millisecond. */
const CODEC_BYTES_PER_MS: Readonly<Record<string, number>> = { NONE: Infinity, GZ: 15_000 };
const FAST_CODEC_BYTES_PER_MS = 60_000;

/** Opens the files of a compressed family, whose trailers have their plain sizes. Never rejects. */
export async function measureWork(
  files: readonly StoreFile[],
  { compression }: FamilySettings,
): Promise<void> {
  if (compression === 'NONE') return;
  // The rewrite reports a file that cannot be read.
  for (const file of files) await file.open().catch(() => undefined);
}

/** Returns the milliseconds of a rewrite. It is too low for files that `measureWork` has not seen. */
export function estimateWorkMs(
  files: readonly StoreFile[],
  { compression }: FamilySettings,
  bytesPerSecondMax = 0,
): number {
  const codecRate = CODEC_BYTES_PER_MS[compression] ?? FAST_CODEC_BYTES_PER_MS;
  let workMs = 0;
  for (const { info, reader } of files) {
    const { plainSize = 0, loadOnOpenOffset = 0 } = reader?.trailer ?? {};
    const ratio = Math.max(1, plainSize / Math.max(1, loadOnOpenOffset));
    workMs += info.sizeBytes * (ratio / PLAIN_BYTES_PER_MS + 1 / codecRate);
    workMs += info.cellCount / CELLS_PER_MS;
  }
  return Math.max(workMs, (1000 * sumBytes(files)) / (bytesPerSecondMax || Infinity));
}

export const sumBytes = (files: readonly StoreFile[]): number =>
  files.reduce((sum, { info }) => sum + info.sizeBytes, 0);
