/** Reads the row keys of a staged file, for conflict checks and for watches. */
import { compareRanges, copyBytes, putU16, u16, forEachCell } from '../../../base/cell/index.ts';
import type { TransactionHost } from '../../engine/index.ts';
import type { Env, Job } from '../../../io/index.ts';
import type { FileRecord } from '../../../storage/manifest/index.ts';
import { readSpills } from './spills.ts';

/** Distinct rows in ascending order, each after its u16 length, and the offsets of the lengths. */
export interface RowKeys {
  readonly buf: Uint8Array;
  readonly at: Uint32Array;
}

/** One buffer could not hold the keys of every file. */
const CHUNK_BYTES: number = 16 * 1024 * 1024;
/** More than the longest row takes, so that one doubling always makes room. */
const FIRST_BYTES: number = 64 * 1024;

/** Hands a file to the watches of its table. Call it in the step of the file's commit. */
export function notifyWatches(
  { env, layout, catalog, files, watches }: TransactionHost,
  { tableId, path, firstRow, lastRow }: FileRecord,
): void {
  watches.of(catalog.byId(tableId)!.name)?.wroteFile({
    firstRow: firstRow!,
    lastRow: lastRow!,
    read: (visit) =>
      readSpills(env, [layout.resolve(path)], (source) =>
        forEachCell(source, ({ block, rowAt, rowLength }) =>
          visit(block.subarray(rowAt, rowAt + rowLength)),
        ),
      ),
    release: files.hold([path]),
  });
}

export function rowKeysJob(path: string): Job<string, RowKeys[]> {
  return { module: import.meta.url, name: 'readRowKeys', run: readRowKeys, input: path };
}

/** Returns the file's rows in chunks. Rejects with CorruptionException for a bad checksum. */
export async function readRowKeys(path: string, env: Env): Promise<RowKeys[]> {
  const chunks: RowKeys[] = [];
  let buf = new Uint8Array(FIRST_BYTES);
  const at: number[] = [];
  let end = 0;
  const cut = (): void => {
    chunks.push({ buf: buf.slice(0, end), at: new Uint32Array(at) });
    end = at.length = 0;
  };
  await readSpills(env, [path], (source) =>
    forEachCell(source, ({ block, rowAt, rowLength }) => {
      const lastAt = at.at(-1) ?? 0;
      if (compareRanges(buf, lastAt + 2, u16(buf, lastAt), block, rowAt, rowLength) === 0)
        return null;
      if (end + 2 + rowLength > CHUNK_BYTES) cut();
      if (end + 2 + rowLength > buf.length) {
        const full = buf;
        buf = new Uint8Array(2 * full.length);
        buf.set(full);
      }
      at.push(end);
      putU16(buf, end, rowLength);
      copyBytes(block, rowAt, buf, end + 2, rowLength);
      end += 2 + rowLength;
      return null;
    }),
  );
  if (end > 0) cut();
  return chunks;
}
