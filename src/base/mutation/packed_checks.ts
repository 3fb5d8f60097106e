/**
 * Checks the cells of a packed mutation. The engine trusts a caller's mutations to be what
 * value_cells.ts makes, so a server must refuse all other cells.
 */
import {
  FAMILY_LENGTH_MAX,
  ROW_AT,
  TAGS_LENGTH_SIZE,
  TIMESTAMP_SIZE,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
  TYPE_PUT,
  compareRanges,
  familyAtOf,
  isStoredType,
  keyValueFault,
  rowLengthAt,
  tagsAtOf,
  timestampAt,
  u32,
  valueLengthAt,
} from '../cell/index.ts';
import { IllegalArgumentException } from '../model/index.ts';
import { MUTATE_DELETE, MUTATE_INCREMENT, limitedSizeAt } from './mutation.ts';
import type { MutateType } from './mutation.ts';
import { findTtl, ttlTags } from './tags.ts';

const TTL_TAGS_LENGTH = ttlTags(1).length;

/** Returns the error for packed bytes that no client writes. */
export const malformed = (what: string): IllegalArgumentException =>
  new IllegalArgumentException(`Malformed packed write: ${what}`);

/** Returns the TTL, or throws IllegalArgumentException if no caller could have given it. */
export function checkPackedTtl(ttlMs: number): number {
  if (ttlMs > 0 && Number.isSafeInteger(ttlMs)) return ttlMs;
  throw malformed(`TTL ${ttlMs} is out of range`);
}

/**
 * Throws IllegalArgumentException unless `cells[from, to)` are whole cells of one row that fit the
 * type. `hasTtl` says that the mutation has a TTL, so that its cells may have none.
 */
export function checkPackedCells(
  cells: Uint8Array,
  from: number,
  to: number,
  type: MutateType,
  hasTtl: boolean,
): void {
  const first = from + 4;
  for (let at = first; at - 4 < to; at += 4 + u32(cells, at - 4)) {
    const length = at > to ? Infinity : u32(cells, at - 4);
    if (at + length > to) throw malformed('a cell is cut short');
    const fault =
      keyValueFault(cells, at, length) ??
      keyFault(cells, at, first) ??
      (type === MUTATE_DELETE ? markerFault(cells, at, first) : putFault(cells, at, type));
    if (fault !== null) throw malformed(fault);
    const tagsLength = length - limitedSizeAt(cells, at) - TAGS_LENGTH_SIZE;
    if (tagsLength < 0) continue;
    const takesTag = !hasTtl && type !== MUTATE_DELETE && tagsLength === TTL_TAGS_LENGTH;
    const ttlMs = takesTag ? findTtl(cells, tagsAtOf(cells, at), tagsLength) : null;
    if (ttlMs === null) throw malformed('a cell has tags other than its own TTL');
    checkPackedTtl(ttlMs);
  }
}

function keyFault(cells: Uint8Array, at: number, first: number): string | null {
  if (cells[familyAtOf(cells, at) - 1]! > FAMILY_LENGTH_MAX) return 'a family is too long';
  if (at === first) return null;
  const [length, firstLength] = [rowLengthAt(cells, at), rowLengthAt(cells, first)];
  const order = compareRanges(cells, at + ROW_AT, length, cells, first + ROW_AT, firstLength);
  return order === 0 ? null : 'a cell is of another row';
}

function putFault(cells: Uint8Array, at: number, type: MutateType): string | null {
  if (cells[timestampAt(cells, at) + TIMESTAMP_SIZE] !== TYPE_PUT) return 'a cell is no put';
  const isAmiss = type === MUTATE_INCREMENT && valueLengthAt(cells, at) !== 8;
  return isAmiss ? 'an amount does not have 8 bytes' : null;
}

function markerFault(cells: Uint8Array, at: number, first: number): string | null {
  const stampAt = timestampAt(cells, at);
  const type = cells[stampAt + TIMESTAMP_SIZE]!;
  if (type === TYPE_PUT || !isStoredType(type)) return 'a cell of a delete is no marker';
  if (valueLengthAt(cells, at) > 0) return 'a marker has a value';
  const familyAt = familyAtOf(cells, at);
  const isOfFamily = type === TYPE_DELETE_FAMILY || type === TYPE_DELETE_FAMILY_VERSION;
  if (isOfFamily && familyAt + cells[familyAt - 1]! < stampAt)
    return 'a marker of a family has a qualifier';
  const firstAt = timestampAt(cells, first);
  const order = compareRanges(cells, stampAt, TIMESTAMP_SIZE, cells, firstAt, TIMESTAMP_SIZE);
  return order === 0 ? null : 'the markers of a delete differ in timestamp';
}
