/**
 * Rows as HBase's cell blocks: KeyValues without tags, each after its length as a big-endian u32.
 *
 * `column` decides which rows exist, and `values` which of their cells are sent. A row without any
 * of those is sent as its first cell without the value, so that a projection loses no row.
 */
import {
  KEY_AT,
  NO_BYTES,
  ROW_AT,
  TYPE_PUT,
  highOf,
  keyValueSize,
  lowOf,
  toBytes,
  u16,
  u32,
  writeKeyValue,
} from '../../../../base/cell/index.ts';
import { ttlRefusal } from '../../../../core/feed/index.ts';
import type { ChangeCell } from '../../../../core/feed/index.ts';
import { findTtl } from '../../../../base/mutation/index.ts';
import { byteTextOf, selectionOf } from '../byte_text.ts';
import { badRequest } from '../request.ts';
import type { Parameters } from '../request.ts';

const LENGTH_SIZE = 4;
/** The timestamp and the type. */
const KEY_TAIL_SIZE = 9;

/** Columns as a KeyValue's key has them: the family's length, the family, the qualifier. */
export type Projection = readonly Uint8Array[];

/** Returns the columns of the parameter `values`, or null for all. Throws BAD_REQUEST. */
export function projectionOf(parameters: Parameters): Projection | null {
  const names = parameters['values'];
  if (names === undefined || names === null) return null;
  const { families, columns } = selectionOf([names].flat(), byteTextOf(parameters));
  if (families.length > 0) throw badRequest('values is a list of family:qualifier');
  return columns.map(([name, qualifier]) => {
    const family = toBytes(name);
    return Buffer.concat([Uint8Array.of(family.length), family, qualifier]);
  });
}

/** Returns the block of one row's cells. */
export function encodeRow(cells: readonly ChangeCell[]): Buffer {
  const sizeOf = ({ row, family, qualifier, value }: ChangeCell): number =>
    keyValueSize(row.length, Buffer.byteLength(family), qualifier.length, value.length, 0);
  const block = Buffer.allocUnsafe(cells.reduce((sum, one) => sum + LENGTH_SIZE + sizeOf(one), 0));
  let at = 0;
  for (const cell of cells) {
    const { row, family, qualifier, ts, value } = cell;
    const size = sizeOf(cell);
    at = block.writeUInt32BE(size, at);
    writeKeyValue(block, at, {
      row,
      family: toBytes(family),
      qualifier,
      timestampHigh: highOf(ts),
      timestampLow: lowOf(ts),
      type: TYPE_PUT,
      value,
      tags: NO_BYTES,
    });
    at += size;
  }
  return block;
}

/** Removes the tags of a block's cells, in place. Throws FEED_HAS_TTL if one of them is a TTL. */
export function refuseTtl(block: Buffer, table: string): Buffer {
  let to = 0;
  for (let at = LENGTH_SIZE; at < block.length;) {
    const end = at + u32(block, at - LENGTH_SIZE);
    const size = KEY_AT + u32(block, at) + u32(block, at + 4);
    const tagsAt = at + size + 2;
    if (findTtl(block, tagsAt, end - tagsAt) !== null) {
      const familyAt = at + ROW_AT + u16(block, at + KEY_AT) + 1;
      throw ttlRefusal(table, block.toString('utf8', familyAt, familyAt + block[familyAt - 1]!));
    }
    to = block.writeUInt32BE(size, to);
    if (to < at) block.copyWithin(to, at, at + size);
    to += size;
    at = end + LENGTH_SIZE;
  }
  return block.subarray(0, to);
}

/** Applies a projection to a block of whole rows, in place, and returns what is left. */
export function project(block: Buffer, projection: Projection | null): Buffer {
  if (projection === null) return block;
  let to = 0;
  for (let first = 0; first < block.length;) {
    const end = rowEndOf(block, first);
    const rowTo = to;
    for (let at = first; at < end;) {
      const next = at + LENGTH_SIZE + u32(block, at);
      if (isProjected(block, at + LENGTH_SIZE, projection)) {
        if (to < at) block.copyWithin(to, at, next);
        to += next - at;
      }
      at = next;
    }
    if (to === rowTo) to += moveKey(block, first, to);
    first = end;
  }
  return block.subarray(0, to);
}

/** Returns the offset after the cells of the row whose first cell is at `first`. */
function rowEndOf(block: Buffer, first: number): number {
  const keyAt = LENGTH_SIZE + KEY_AT;
  const length = 2 + u16(block, first + keyAt);
  let at = first;
  do at += LENGTH_SIZE + u32(block, at);
  while (at < block.length && isEqual(block, first + keyAt, block, at + keyAt, length));
  return at;
}

function isProjected(block: Buffer, cellAt: number, projection: Projection): boolean {
  const at = cellAt + ROW_AT + u16(block, cellAt + KEY_AT);
  const length = cellAt + KEY_AT + u32(block, cellAt) - KEY_TAIL_SIZE - at;
  for (const column of projection) {
    if (column.length === length && isEqual(column, 0, block, at, length)) return true;
  }
  return false;
}

function isEqual(a: Uint8Array, aAt: number, b: Uint8Array, bAt: number, length: number): boolean {
  for (let i = 0; i < length; i++) if (a[aAt + i] !== b[bAt + i]) return false;
  return true;
}

/** Moves a cell without its value and returns its new size. */
function moveKey(block: Buffer, from: number, to: number): number {
  const size = LENGTH_SIZE + KEY_AT + u32(block, from + LENGTH_SIZE);
  block.copyWithin(to, from, from + size);
  block.writeUInt32BE(size - LENGTH_SIZE, to);
  block.writeUInt32BE(0, to + LENGTH_SIZE + 4);
  return size;
}
