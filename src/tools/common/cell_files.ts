/** Reads the cells of store files as one source, and writes the cells of a source into a file. */
import { ROW_LENGTH_SIZE, TIMESTAMP_FROM_KEY_END, equalBytes } from '../../base/cell/index.ts';
import type { CellSource, CellView } from '../../base/cell/index.ts';
import { readerStampOf } from '../../core/engine/index.ts';
import type { BackupHost } from '../../core/engine/index.ts';
import { BlockCache, HFileReader } from '../../storage/hfile/index.ts';
import type { HFileWriter, RowRange } from '../../storage/hfile/index.ts';
import type { FileRecord } from '../../storage/manifest/index.ts';
import { mergeOf, rowRangeOf } from '../../storage/region/index.ts';
import type { Work } from './index.ts';

const CACHE_BYTES: number = 4 << 20;

/** Cells of files, read as one. */
export interface OpenedCells {
  readonly source: CellSource;
  readonly hasTags: boolean;
  readonly close: () => Promise<void>;
}

/** Opens the given rows of files, by default in the data folder. The caller closes them. */
export async function openCells<F extends Pick<FileRecord, 'path' | 'stamp' | 'maxTimestamp'>>(
  { env, layout }: BackupHost,
  files: readonly F[],
  rowsOf: (file: F) => RowRange,
  locate: (path: string) => Promise<string> | string = (path) => layout.resolve(path),
): Promise<OpenedCells> {
  const cache = new BlockCache(CACHE_BYTES);
  const readers: HFileReader[] = [];
  const sources: CellSource[] = [];
  const close = async (): Promise<void> => {
    for (const source of sources) source.close();
    for (const reader of readers) await reader.close();
  };
  try {
    for (const file of files) {
      const stamped = { stamp: readerStampOf(file) };
      const reader = await HFileReader.open(env.fs, await locate(file.path), cache, stamped);
      readers.push(reader);
      const { fromRow, toRow } = rowsOf(file);
      const cursor = reader.cursor({ cacheBlocks: false, sequential: true });
      sources.push(rowRangeOf(cursor, fromRow, toRow));
    }
  } catch (error) {
    await close();
    throw error;
  }
  const hasTags = readers.some(({ properties }) => properties.hasTags);
  return { source: mergeOf(sources, false), hasTags, close };
}

/** Returns a cell's length without the empty tags field that it has in a file with tags. */
export const bareLength = (cell: CellView): number =>
  cell.tagsLength === 0 ? cell.valueAt + cell.valueLength - cell.at : cell.length;

/** Returns a test that passes only the first of equal keys in a source, which is the newest. */
export function firstOfKeys(): (cell: CellView) => boolean {
  let last: Uint8Array = new Uint8Array(0);
  return ({ block, rowAt, timestampAt }) => {
    const key = block.subarray(rowAt - ROW_LENGTH_SIZE, timestampAt + TIMESTAMP_FROM_KEY_END);
    if (equalBytes(key, last)) return false;
    last = Uint8Array.prototype.slice.call(key);
    return true;
  };
}

/** Returns a function that drains the writer, and reports its growth to `work`. */
export function drainerOf(work: Work, writer: HFileWriter): () => Promise<void> {
  let reportedBytes = 0;
  return async () => {
    await writer.drain();
    await work.step(writer.sizeBytes - reportedBytes);
    reportedBytes = writer.sizeBytes;
  };
}
