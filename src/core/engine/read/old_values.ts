/**
 * Reads the before-images of rows, for tables with CHANGE_BEFORE. The caller holds the row locks.
 */
import {
  NEWEST,
  TYPE_DELETE,
  TYPE_DELETE_FAMILY_VERSION,
  TYPE_PUT,
  WAIT,
  highOf,
  keyValueSize,
  lowOf,
  timestampAt,
  toBytes,
  writeKeyValue,
} from '../../../base/cell/index.ts';
import { READ_DEFAULT } from '../../../base/model/index.ts';
import type { MutationBuffer, OldCells, Region } from '../../../storage/region/index.ts';
import type { RowReaders } from './row_readers.ts';
import type { TableState } from '../state/table_state.ts';

const NOTHING: Uint8Array = new Uint8Array(0);

/**
 * Returns the newest visible cell of every column of the rows, in the latest applied state, and the
 * older versions that the version deletes in `mutation` may uncover.
 */
export async function readOld(
  readers: RowReaders,
  table: TableState,
  region: Region,
  rows: readonly Uint8Array[],
  mutation: MutationBuffer,
  nowMs: number,
): Promise<OldCells> {
  const spec = { ...READ_DEFAULT, versions: 1 + versionMarkersOf(mutation) };
  const moment = { high: NEWEST, low: NEWEST, nowMs };
  const found: { readonly family: number; readonly cell: Uint8Array }[] = [];
  for (const row of rows) {
    // A replaced region's files may be gone, and the commit retries anyway.
    if (!table.holdsRegion(region)) break;
    // Capture the names now: a family may be dropped while the row is read.
    const families = region.stores.map(({ settings }) => settings.name);
    // Not the table's limit: a row that is too large to get must still be deletable.
    const pooled = readers.of(region, spec, moment, Infinity);
    const { reader } = pooled;
    pooled.isBusy = true;
    try {
      reader.begin(row, spec);
      while (reader.read(moment) === WAIT) await reader.load();
      for (const { family, qualifier, ts, value } of reader.takeResult()?.cells ?? []) {
        const cell = keyValueOf(row, toBytes(family), qualifier, ts, value);
        found.push({ family: families.indexOf(family), cell });
      }
    } finally {
      reader.abandon();
      readers.done(pooled);
    }
  }
  found.sort((a, b) => a.family - b.family);
  return {
    family: found.map(({ family }) => family),
    cells: found.map(({ cell }) => cell),
    bytes: found.reduce((sum, { cell }) => sum + cell.length, 0),
  };
}

function versionMarkersOf({ buf, at, count }: MutationBuffer): number {
  let markers = 0;
  for (let i = 0; i < count; i++) {
    const type = buf[timestampAt(buf, at[i]!) + 8];
    if (type === TYPE_DELETE || type === TYPE_DELETE_FAMILY_VERSION) markers++;
  }
  return markers;
}

function keyValueOf(
  row: Uint8Array,
  family: Uint8Array,
  qualifier: Uint8Array,
  ts: bigint,
  value: Uint8Array,
): Uint8Array {
  const size = keyValueSize(row.length, family.length, qualifier.length, value.length, 0);
  const cell = Buffer.allocUnsafe(size);
  writeKeyValue(cell, 0, {
    row,
    family,
    qualifier,
    timestampHigh: highOf(ts),
    timestampLow: lowOf(ts),
    type: TYPE_PUT,
    value,
    tags: NOTHING,
  });
  return cell;
}
