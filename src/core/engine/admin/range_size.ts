/** Estimates the disk space of a range of rows from the indexes of the store files. */
import { compareBytes } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import type { StoreFile } from '../../../storage/region/index.ts';
import type { TableState } from '../state/table_state.ts';

/**
 * Returns the bytes that the rows in [from, to) take in the table's store files, accurate to one
 * block per file. Memstores and history do not count. Throws if a file cannot be read.
 */
export async function measureRange(
  table: TableState,
  from: Uint8Array,
  to: Uint8Array,
): Promise<number> {
  const files = table.regions.flatMap(({ stores }) => stores.flatMap((store) => store.files));
  // A cursor holds its file, which a compaction may replace meanwhile.
  const cursors = files.map((file) => file.cursor());
  try {
    let bytes = 0;
    for (const file of files) {
      const { fromRow, toRow } = file.info;
      const start = compareBytes(from, fromRow) > 0 ? from : fromRow;
      const end = toRow.length === 0 || compareBytes(to, toRow) < 0 ? to : toRow;
      bytes += Math.max(0, (await findOffset(file, end)) - (await findOffset(file, start)));
    }
    return bytes;
  } finally {
    for (const cursor of cursors) cursor.close();
  }
}

/** Returns the offset of the block that would hold the row; after the last row, the file's size. */
async function findOffset(file: StoreFile, row: Uint8Array): Promise<number> {
  const { firstRow, lastRow } = file.info;
  if (firstRow === null || lastRow === null || compareBytes(row, firstRow) <= 0) return 0;
  const reader = await file.open();
  if (compareBytes(row, lastRow) > 0) return reader.sizeBytes;
  let chunk = reader.root;
  for (let level = 1; ; level++) {
    const { offsets, sizes } = chunk.entries;
    const found = sizes.findLastIndex((_, i) => chunk.compareRow(i, row, 0, row.length) <= 0);
    const index = Math.max(0, found);
    const offset = offsets[index]!;
    if (level === reader.indexLevels) return offset;
    const child = await reader.load({ kind: 'index', offset, sizeOnDisk: sizes[index]! });
    invariant(child.kind === 'index', 'an index above the leaves names index blocks');
    chunk = child;
  }
}
