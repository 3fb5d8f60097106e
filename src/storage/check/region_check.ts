/** Checks that the regions of each table cover the key space once, and that files have an owner. */
import { compareBytes, equalBytes, NO_BYTES, toStringBinary } from '../../base/cell/index.ts';
import { isWholeFile } from '../manifest/index.ts';
import type { FileRecord, ManifestReader, RegionRecord, TableRecord } from '../manifest/index.ts';

/** Returns the live regions of a table in key order. */
export function liveRegions(manifest: ManifestReader, tableId: number): RegionRecord[] {
  return [...manifest.all('region')]
    .filter((region) => region.tableId === tableId && region.removedTso === null)
    .sort((a, b) => compareBytes(a.startKey, b.startKey));
}

export const liveTables = (manifest: ManifestReader): TableRecord[] =>
  [...manifest.all('table')].filter(({ droppedTso }) => droppedTso === null);

/** Whether the region holds all rows from `firstRow` to `lastRow`. */
export function holdsRows(
  region: RegionRecord,
  firstRow: Uint8Array,
  lastRow: Uint8Array,
): boolean {
  const { startKey, endKey } = region;
  const isBelowEnd = endKey.length === 0 || compareBytes(lastRow, endKey) < 0;
  return compareBytes(firstRow, startKey) >= 0 && isBelowEnd;
}

/** Returns what is wrong with the regions of a table; null if nothing is. */
export function regionFault(manifest: ManifestReader, table: TableRecord): string | null {
  let next: Uint8Array | null = NO_BYTES;
  for (const { startKey, endKey } of liveRegions(manifest, table.id)) {
    if (next === null || !equalBytes(startKey, next)) {
      const kind = next === null || compareBytes(startKey, next) < 0 ? 'overlap' : 'leave a hole';
      return `the regions of table ${table.name} ${kind} at row '${toStringBinary(startKey)}'`;
    }
    next = endKey.length === 0 ? null : endKey;
  }
  if (next !== null) {
    return `table ${table.name} has no region from row '${toStringBinary(next)}' on`;
  }
  const stray = [...manifest.all('file')].find((file) => isStray(manifest, table, file));
  return stray === undefined ? null : `${stray.path} lies in no region of table ${table.name}`;
}

function isStray(manifest: ManifestReader, table: TableRecord, file: FileRecord): boolean {
  const { tableId, regionId, removedTso, firstRow, lastRow } = file;
  if (tableId !== table.id || regionId === null || removedTso !== null) return false;
  const region = manifest.get('region', regionId);
  if (region?.removedTso !== null) return true;
  if (firstRow === null || lastRow === null || !isWholeFile(file)) return false;
  return !holdsRows(region, firstRow, lastRow);
}
