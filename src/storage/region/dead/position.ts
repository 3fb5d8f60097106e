/**
 * Positions between the columns of a store, as strings that sort as the columns do, so that `<`
 * compares them. A position lies before all cells of its column. Each character is one byte:
 *
 *     row, with 1 added after each 0 · 0 · 0 · qualifier
 */
import { SeekTarget, mapKeyOf } from '../../../base/cell/index.ts';
import type { CellView, SeekKey } from '../../../base/cell/index.ts';

export type Position = string;

/** Lies after every other position. It has no `seekKeyOf`. */
export const LAST_POSITION: Position = '\u0100';

const ZERO_IN_ROW = '\0\x01';
const END_OF_ROW = '\0\0';

export function startOfRow(buf: Uint8Array, at: number, length: number): Position {
  return mapKeyOf(buf.subarray(at, at + length)).replaceAll('\0', ZERO_IN_ROW) + END_OF_ROW;
}

/** Returns the position of a qualifier in the row that starts at `row`. */
export function columnIn(row: Position, buf: Uint8Array, at: number, length: number): Position {
  return row + mapKeyOf(buf.subarray(at, at + length));
}

export function positionOf(cell: CellView): Position {
  const { block, rowAt, rowLength, qualifierAt, qualifierLength } = cell;
  return columnIn(startOfRow(block, rowAt, rowLength), block, qualifierAt, qualifierLength);
}

/** Returns the least position after the column. */
export const afterColumn = (position: Position): Position => `${position}\0`;

/** Returns the start of the least row after the position's. */
export const afterRow = (position: Position): Position =>
  position.slice(0, position.indexOf(END_OF_ROW)) + ZERO_IN_ROW + END_OF_ROW;

/** Returns the greatest start of a row at or before the position. */
export const floorRow = (position: Position): Position =>
  position.slice(0, position.indexOf(END_OF_ROW) + END_OF_ROW.length);

/** Returns the least start of a row at or after the position. */
export const ceilRow = (position: Position): Position =>
  floorRow(position) === position ? position : afterRow(position);

/** Returns a key whose `row` is exactly the row's bytes. */
export function seekKeyOf(position: Position): SeekKey {
  const end = position.indexOf(END_OF_ROW);
  const row = Buffer.from(position.slice(0, end).replaceAll(ZERO_IN_ROW, '\0'), 'latin1');
  const qualifier = position.slice(end + END_OF_ROW.length);
  const key = new SeekTarget();
  key.toRow(row, 0, row.length);
  if (qualifier !== '') key.toColumn(Buffer.from(qualifier, 'latin1'), qualifier.length);
  return key;
}
