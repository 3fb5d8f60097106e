/**
 * Merges the files that a snapshot has of one store into one HFile that stands alone.
 *
 * The store's own files will not do for HBase. The manifest says which rows of a split file count,
 * and holds the write number and timestamp of a loaded or staged file. The merge puts both into
 * the cells. It drops only the cells before an expiry horizon, which HBase does not know, so markers,
 * versions and TTLs mean in HBase what they mean here.
 */
import { forEachCell, u64 } from '../../../base/cell/index.ts';
import { drainerOf, openCells } from '../../common/cell_files.ts';
import { rowsOf } from '../../../core/engine/index.ts';
import type { BackupHost } from '../../../core/engine/index.ts';
import { HFileWriter, hbaseFileOptions } from '../../../storage/hfile/index.ts';
import type { FileRecord, SnapshotRegion } from '../../../storage/manifest/index.ts';
import type { FamilySettings } from '../../../base/model/index.ts';

import type { Work } from '../../common/index.ts';

export interface SnapshotStore {
  readonly region: SnapshotRegion;
  readonly settings: FamilySettings;
  /** Newest first. */
  readonly files: readonly FileRecord[];
  readonly createdMs: number;
  /** Of the snapshot: no cell has a greater write number. */
  readonly tso: bigint;
}

/**
 * Creates and syncs `path` in the work's file system, and returns its size. Returns null, and
 * leaves no file, if the store has no cells. Throws CorruptionException, IoException and
 * InterruptedIOException.
 */
export async function mergeStore(
  host: BackupHost,
  work: Work,
  { region, settings, files, createdMs, tso }: SnapshotStore,
  path: string,
): Promise<number | null> {
  const writer = await HFileWriter.create(work.env.fs, path, {
    createdMs,
    ...hbaseFileOptions(settings),
    hasTags: files.some(({ flags }) => flags.includes('tags')),
    // A clone's sequence ids begin above this, so its own writes come after the snapshot's.
    maxSequenceId: tso,
  });
  try {
    const cells = await openCells(host, files, (file) => rowsOf(file, region));
    const drain = drainerOf(work, writer);
    const { expiredBeforeMs: horizon } = settings;
    await forEachCell(cells.source, (cell) => {
      if (horizon !== undefined && u64(cell.block, cell.timestampAt) < horizon) return null;
      work.cells++;
      return writer.append(cell) ? drain() : null;
    }).finally(cells.close);
    await drain();
    return writer.cellCount === 0 ? null : (await writer.finish()).sizeBytes;
  } finally {
    await writer.abort();
  }
}
