/**
 * Finds the rows of its file that a backed-up record covers, and their regions in the new table.
 */
import { NO_BYTES, compareBytes, lesserEnd } from '../../../base/cell/index.ts';
import { ARCHIVED_FLAG, PART_FLAG, rowsOf } from '../../../core/engine/index.ts';
import type { RowRange } from '../../../storage/hfile/index.ts';
import { justAfter } from '../../../base/model/index.ts';
import type { FileRecord } from '../../../storage/manifest/index.ts';
import type { BackupPart } from '../chain/format.ts';
import type { BuiltTable, FileFacts } from './built_table.ts';

/** Returns the rows of its file that a record stands for; empty bounds are open. */
export function backedRowsOf(record: FileRecord, { catalog }: BackupPart): RowRange {
  const regions = record.flags.includes(PART_FLAG)
    ? catalog.tables.flatMap((one) => one.regions)
    : [];
  // An archive record's region may be gone, so its first and last rows give the range.
  const region = regions.find(({ id }) => id === record.regionId) ?? {
    startKey: record.firstRow ?? NO_BYTES,
    endKey: justAfter(record.lastRow ?? NO_BYTES),
  };
  return rowsOf(record, region);
}

/** A record of each region of the new table that has rows of the file. */
export function spread(
  record: FileRecord,
  table: BuiltTable,
  part: BackupPart,
  path: string,
): { readonly region: number; readonly facts: FileFacts }[] {
  const { fromRow: from, toRow: to } = backedRowsOf(record, part);
  const { firstRow, lastRow } = record;
  if (firstRow === null || lastRow === null) return [];
  const isPart = from.length > 0 || to.length > 0;
  const found: { region: number; facts: FileFacts }[] = [];
  for (let region = 0; region < table.startKeys.length; region++) {
    const startKey = table.startKeys[region]!;
    const endKey = table.endKey(region);
    if (compareBytes(lastRow, startKey) < 0) break;
    if (endKey.length > 0 && compareBytes(firstRow, endKey) >= 0) continue;
    const isWhole =
      compareBytes(firstRow, startKey) >= 0 &&
      (endKey.length === 0 || compareBytes(lastRow, endKey) < 0);
    const bounds = {
      fromRow: compareBytes(from, startKey) > 0 ? from : startKey,
      toRow: lesserEnd(to, endKey),
    };
    if (bounds.toRow.length > 0 && compareBytes(bounds.fromRow, bounds.toRow) >= 0) continue;
    found.push({
      region,
      facts: {
        ...record,
        path,
        kind: 'store',
        dropTso: null,
        maxFlushedTso: null,
        removedTso: null,
        flags: record.flags.filter((flag) => flag !== PART_FLAG && flag !== ARCHIVED_FLAG),
        reference: isWhole && !isPart ? null : { fileId: record.id, ...bounds },
      },
    });
  }
  return found;
}
