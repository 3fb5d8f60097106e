/** Adds the cells of mutations in byte form to a commit buffer, checked against the table. */
import {
  LATEST_HIGH,
  LATEST_LOW,
  ROW_AT,
  TIMESTAMP_SIZE,
  TYPE_DELETE_FAMILY,
  TYPE_PUT,
  compareRanges,
  keyValueSize,
  rowLengthAt,
  timestampAt,
  u16,
  u32,
} from '../../../base/cell/index.ts';
import {
  MUTATE_DELETE,
  MUTATE_PUT,
  cellTooLarge,
  checkCellAt,
  familyIndexAt,
  knownFamilyAt,
  limitedSizeAt,
  qualifierOf,
} from '../../../base/mutation/index.ts';
import type { ByteMutation, CallerMutation } from '../../../base/mutation/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import type { ResolvedColumn, TableState } from '../state/table_state.ts';

const EMPTY: Uint8Array = new Uint8Array(0);

/** The minimum timestamp of cells that take the commit's time. */
interface MinTimestamp {
  readonly floorHigh: number;
  readonly floorLow: number;
}

export const NO_FLOOR: MinTimestamp = { floorHigh: 0, floorLow: 0 };

/** The argument of `MutationBuffer#add`, to be filled again for each cell. */
type CellFieldsToAdd = {
  -readonly [K in keyof Parameters<MutationBuffer['add']>[0]]: Parameters<
    MutationBuffer['add']
  >[0][K];
};

/** Returns empty fields. All encoders take them from here, so `MutationBuffer#add` sees one shape. */
export function newCellFields(): CellFieldsToAdd {
  return {
    familyIndex: 0,
    row: EMPTY,
    family: EMPTY,
    qualifier: EMPTY,
    timestampHigh: LATEST_HIGH,
    timestampLow: LATEST_LOW,
    type: TYPE_PUT,
    valueLength: 0,
    ttlMs: 0,
    floorHigh: 0,
    floorLow: 0,
  };
}

/** Throws DoNotRetryIOException for a cell over the table's limit (see `limitedSizeAt`). */
export function checkCellSize(table: TableState, cell: CellFieldsToAdd): void {
  const { row, family, qualifier, valueLength } = cell;
  const size = keyValueSize(row.length, family.length, qualifier.length, valueLength, 0);
  if (size > table.settings.maxCellSizeBytes) throw cellTooLarge(table, family, qualifier, size);
}

/** Whether the cells of a mutation can be added: each is of a family of the table, and none is too large. */
export function fitsTable(table: TableState, { cells, from, to }: ByteMutation): boolean {
  const { maxCellSizeBytes } = table.settings;
  for (let at = from; at < to; at += 4 + u32(cells, at)) {
    if (limitedSizeAt(cells, at + 4) > maxCellSizeBytes) return false;
    if (knownFamilyAt(table, cells, at + 4) < 0) return false;
  }
  return true;
}

/** The column of the KeyValue at `at`; its qualifier is a view. Throws NoSuchColumnFamilyException. */
export function columnAt(table: TableState, cells: Uint8Array, at: number): ResolvedColumn {
  return namedColumn(table, familyIndexAt(table, cells, at), qualifierOf(cells, at));
}

/** Returns the column of this family and qualifier. */
export function namedColumn(
  table: TableState,
  familyIndex: number,
  qualifier: Uint8Array,
): ResolvedColumn {
  return { familyIndex, familyBytes: table.families[familyIndex]!.settings.nameBytes, qualifier };
}

/**
 * Adds the cells of a put, or of a delete that reads nothing. True when no two of them can have the same key. Throws
 * NoSuchColumnFamilyException, DoNotRetryIOException for a cell over the limit.
 */
export function encodeCells(
  buffer: MutationBuffer,
  table: TableState,
  mutation: ByteMutation,
  floor: MinTimestamp,
): boolean {
  if (mutation.from === mutation.to && mutation.type === MUTATE_DELETE) {
    encodeRowDelete(buffer, table, mutation, floor);
    return true;
  }
  const from = buffer.count;
  const isDistinct = addCells(buffer, table, mutation, floor);
  if (mutation.isTyped === true) buffer.noteTypedPut(from, (mutation as CallerMutation).onHidden);
  return isDistinct && from === 0;
}

/** Adds the cells that the mutation has. True when no two of them can have the same key. Throws as `encodeCells` does. */
export function addCells(
  buffer: MutationBuffer,
  table: TableState,
  mutation: ByteMutation,
  floor: MinTimestamp,
): boolean {
  const { cells, from, to } = mutation;
  let distinct = true;
  let last = -1;
  for (let at = from; at < to; at += 4 + u32(cells, at)) {
    const cellAt = at + 4;
    const isJoined =
      last >= 0 &&
      mutation.ttlMs === 0 &&
      u32(cells, at) === limitedSizeAt(cells, cellAt) &&
      buffer.addLaterKeyValue(checkCellAt(table, cells, cellAt), cells, cellAt);
    if (!isJoined) addCell(buffer, table, mutation, cellAt, floor);
    if (distinct && last >= 0) distinct = isColumnBefore(cells, last, cellAt);
    last = cellAt;
  }
  return distinct;
}

/** Adds the KeyValue at `at` of the mutation's cells. */
export function addCell(
  buffer: MutationBuffer,
  table: TableState,
  mutation: ByteMutation,
  at: number,
  { floorHigh, floorLow }: MinTimestamp,
): void {
  const { cells, ttlMs } = mutation;
  const length = u32(cells, at - 4);
  const familyIndex = checkCellAt(table, cells, at);
  if (ttlMs === 0 || mutation.type !== MUTATE_PUT) {
    buffer.addKeyValue(familyIndex, cells, at, length, floorHigh, floorLow);
    return;
  }
  const stampAt = timestampAt(cells, at);
  const rowEnd = at + ROW_AT + rowLengthAt(cells, at);
  const qualifierAt = rowEnd + 1 + cells[rowEnd]!;
  const valueLength = u32(cells, at + 4);
  if (mutation.erases === true) (buffer.erasing ??= []).push(buffer.count);
  const valueAt = buffer.add({
    familyIndex,
    row: cells.subarray(at + ROW_AT, rowEnd),
    family: cells.subarray(rowEnd + 1, qualifierAt),
    qualifier: cells.subarray(qualifierAt, stampAt),
    timestampHigh: u32(cells, stampAt),
    timestampLow: u32(cells, stampAt + 4),
    type: cells[stampAt + TIMESTAMP_SIZE]!,
    valueLength,
    ttlMs,
    floorHigh,
    floorLow,
  });
  buffer.buf.set(cells.subarray(stampAt + 9, stampAt + 9 + valueLength), valueAt);
}

/** Adds a delete of the whole row: a marker in each family, or in each that holds no entries. */
export function encodeRowDelete(
  buffer: MutationBuffer,
  table: TableState,
  {
    row,
    timestampHigh,
    timestampLow,
  }: Pick<ByteMutation, 'row' | 'timestampHigh' | 'timestampLow'>,
  { floorHigh, floorLow }: MinTimestamp,
  skipsEntries: boolean = false,
): void {
  for (const [familyIndex, { settings }] of table.families.entries()) {
    if (skipsEntries && settings.index !== undefined) continue;
    buffer.add({
      familyIndex,
      row,
      family: settings.nameBytes,
      qualifier: EMPTY,
      timestampHigh,
      timestampLow,
      type: TYPE_DELETE_FAMILY,
      valueLength: 0,
      ttlMs: 0,
      floorHigh,
      floorLow,
    });
  }
}

/** Whether one column comes strictly before another, both of one row: family and qualifier in byte order. */
function isColumnBefore(cells: Uint8Array, a: number, b: number): boolean {
  const rowLength = u16(cells, a + 8);
  const from = 10 + rowLength;
  const aLength = timestampAt(cells, a) - a - from;
  const bLength = timestampAt(cells, b) - b - from;
  return compareRanges(cells, a + from, aLength, cells, b + from, bLength) < 0;
}
