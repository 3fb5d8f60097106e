/** Checks of a mutation against its table and region, which the engine and the client both make. */
import {
  ROW_AT,
  compareBytes,
  compareRanges,
  familyAtOf,
  rowLengthAt,
  timestampAt,
  toStringBinary,
  u32,
} from '../cell/index.ts';
import {
  DoNotRetryIOException,
  NoSuchColumnFamilyException,
  WrongRegionException,
  listFamilies,
} from '../model/index.ts';
import { isReplacement, limitedSizeAt } from './mutation.ts';
import type { SplitGroups } from '../model/descriptors/split_policy.ts';
import { shownKey, shownRange, type KeyedTable } from '../model/shown_keys.ts';
import type { ByteMutation } from './mutation.ts';

/** The part of a table's descriptor that decides which cells it takes. */
export interface TableShape extends KeyedTable {
  readonly settings: { readonly maxCellSizeBytes: number };
  readonly families: readonly { readonly settings: { readonly nameBytes: Uint8Array } }[];
  /** Only in the shapes that a server sends. */
  readonly splitGroups?: SplitGroups;
}

/** The rows of a region. An empty `endKey` stands for the table's end. */
export interface RegionBounds {
  readonly encodedName: string;
  readonly startKey: Uint8Array;
  readonly endKey: Uint8Array;
}

/** Returns whether the region has this row. */
export const isInRegion = (row: Uint8Array, { startKey, endKey }: RegionBounds): boolean =>
  (endKey.length === 0 || compareBytes(row, endKey) < 0) && compareBytes(row, startKey) >= 0;

/** Throws WrongRegionException, naming `operation`, for a row outside the region. */
export function checkRow(
  row: Uint8Array,
  table: KeyedTable,
  bounds: RegionBounds,
  operation: string,
): void {
  if (isInRegion(row, bounds)) return;
  throw new WrongRegionException(
    `Requested row out of range for ${operation} on table ${table.name}, region ${bounds.encodedName} ${shownRange(table, bounds)}, row=${shownKey(table, row)}`,
  );
}

/** Throws as `checkCellAt` does, for any cell of the mutation or family that it replaces. */
export function checkCells(table: TableShape, mutation: ByteMutation): void {
  const { cells, from, to } = mutation;
  for (let at = from; at < to; at += 4 + u32(cells, at)) checkCellAt(table, cells, at + 4);
  if (!isReplacement(mutation)) return;
  for (const { family } of mutation.scope.families ?? []) {
    const name = Buffer.from(family);
    if (table.families.some(({ settings }) => name.equals(settings.nameBytes))) continue;
    throw noSuchFamily(table, family);
  }
}

/**
 * Returns the index of the family of the KeyValue at `at`. Throws NoSuchColumnFamilyException, and
 * DoNotRetryIOException for a cell over the table's limit.
 */
export function checkCellAt(table: TableShape, cells: Uint8Array, at: number): number {
  const familyIndex = familyIndexAt(table, cells, at);
  const size = limitedSizeAt(cells, at);
  if (size <= table.settings.maxCellSizeBytes) return familyIndex;
  const { nameBytes } = table.families[familyIndex]!.settings;
  throw cellTooLarge(table, nameBytes, qualifierOf(cells, at), size);
}

/** Returns the error for a cell over the table's limit. */
export function cellTooLarge(
  table: TableShape,
  family: Uint8Array,
  qualifier: Uint8Array,
  size: number,
): DoNotRetryIOException {
  const column = `${toStringBinary(family)}:${toStringBinary(qualifier)}`;
  return new DoNotRetryIOException(
    `Cell[${column}] with size ${size} exceeds limit of ${table.settings.maxCellSizeBytes} bytes`,
  );
}

/** Returns a view of the qualifier of the KeyValue at `at`. */
export function qualifierOf(cells: Uint8Array, at: number): Uint8Array {
  const rowEnd = at + ROW_AT + rowLengthAt(cells, at);
  return cells.subarray(rowEnd + 1 + cells[rowEnd]!, timestampAt(cells, at));
}

/** Returns the name of the family of the KeyValue at `at`. */
export function familyNameOf(cells: Uint8Array, at: number): string {
  const familyAt = familyAtOf(cells, at);
  return Buffer.from(cells.subarray(familyAt, familyAt + cells[familyAt - 1]!)).toString();
}

/** Returns the index of the family of the KeyValue at `at`, or -1 if the table has no such family. */
export function knownFamilyAt({ families }: TableShape, cells: Uint8Array, at: number): number {
  const familyAt = familyAtOf(cells, at);
  const length = cells[familyAt - 1]!;
  for (let i = 0; i < families.length; i++) {
    const { nameBytes } = families[i]!.settings;
    if (compareRanges(nameBytes, 0, nameBytes.length, cells, familyAt, length) === 0) return i;
  }
  return -1;
}

/** As `knownFamilyAt`, but throws NoSuchColumnFamilyException. */
export function familyIndexAt(table: TableShape, cells: Uint8Array, at: number): number {
  const index = knownFamilyAt(table, cells, at);
  if (index >= 0) return index;
  throw noSuchFamily(table, familyNameOf(cells, at));
}

function noSuchFamily(table: TableShape, family: string): NoSuchColumnFamilyException {
  const known = listFamilies(
    table.families.map(({ settings }) => toStringBinary(settings.nameBytes)),
  );
  return new NoSuchColumnFamilyException(
    `Column family ${family} does not exist in table ${table.name}; it has ${known}`,
  );
}
