/**
 * Merges the files that a snapshot has of one store into one HFile that stands alone.
 *
 * The store's own files will not do for HBase. The manifest says which rows of a split file count,
 * and holds the write number and timestamp of a loaded or staged file. The merge puts both into
 * the cells. It drops nothing, so markers, versions and TTLs mean in HBase what they mean here.
 */
import { READY, WAIT } from '../../cell/index.ts';
import type { CellSource } from '../../cell/index.ts';
import { readerStampOf, rowsOf } from '../../engine/index.ts';
import type { BackupHost } from '../../engine/index.ts';
import {
  BlockCache,
  HFileReader,
  HFileWriter,
  hbaseFileOptions,
  javascriptChecksums,
  loadChecksums,
} from '../../hfile/index.ts';
import type { FileRecord, SnapshotRegion } from '../../manifest/index.ts';
import type { FamilySettings } from '../../model/index.ts';
import { mergeOf, rowRangeOf } from '../../region/index.ts';
import type { Work } from '../../work/index.ts';

const CACHE_BYTES: number = 4 * 1024 * 1024;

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
  const checksums = host.files.nativeChecksums ? await loadChecksums() : javascriptChecksums;
  const cache = new BlockCache(CACHE_BYTES);
  const readers: HFileReader[] = [];
  const writer = await HFileWriter.create(work.env.fs, path, {
    createdMs,
    ...hbaseFileOptions(settings),
    hasTags: files.some(({ flags }) => flags.includes('tags')),
    // A clone's sequence ids begin above this, so its own writes come after the snapshot's.
    maxSequenceId: tso,
    checksums,
  });
  try {
    const sources: CellSource[] = [];
    for (const file of files) {
      const options = { stamp: readerStampOf(file), checksums };
      const from = host.layout.resolve(file.path);
      const reader = await HFileReader.open(host.env.fs, from, cache, options);
      readers.push(reader);
      const { fromRow, toRow } = rowsOf(file, region);
      const cursor = reader.cursor({ cacheBlocks: false, sequential: true });
      sources.push(rowRangeOf(cursor, fromRow, toRow));
    }
    await copyCells(work, mergeOf(sources, false), writer);
    return writer.cellCount === 0 ? null : (await writer.finish()).sizeBytes;
  } finally {
    await writer.abort();
    for (const reader of readers) await reader.close();
  }
}

async function copyCells(work: Work, source: CellSource, writer: HFileWriter): Promise<void> {
  let reportedBytes = 0;
  const report = async (): Promise<void> => {
    await work.step(writer.sizeBytes - reportedBytes);
    reportedBytes = writer.sizeBytes;
  };
  let state = source.seekToFirst();
  for (; state === WAIT; state = source.seekToFirst()) await source.load();
  while (state === READY) {
    work.cells++;
    if (writer.append(source.cell)) {
      await writer.drain();
      await report();
    }
    for (state = source.next(); state === WAIT; state = source.next()) await source.load();
  }
  await report();
}
