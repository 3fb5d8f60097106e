/**
 * How Level's entries are stored: a key is a row of the table `level`, and its value is the cell
 * `v:`. Level allows an empty key and HBase no empty row, so a key that is empty or begins with a
 * zero byte gets a zero byte in front. That keeps the order, and leaves text keys as they are.
 */
import type { Result, ScanOptions } from '../index.ts';

export const COLUMN = 'v:';
const ZERO = Buffer.alloc(1);

/** The range options of iterators and `clear`, with encoded keys. */
export interface Range {
  readonly gt?: Buffer;
  readonly gte?: Buffer;
  readonly lt?: Buffer;
  readonly lte?: Buffer;
  readonly reverse: boolean;
}

/** Returns the row of a key, which may be the key itself. */
export const toRow = (key: Buffer): Buffer =>
  key.length === 0 || key[0] === 0 ? Buffer.concat([ZERO, key]) : key;

/** Returns the row of a key in new memory, for a caller that keeps it. */
export const copyRow = (key: Buffer): Buffer => Buffer.from(toRow(key));

/** Returns a row as a key of a Map. */
export const nameOf = (row: Uint8Array): string =>
  (Buffer.isBuffer(row) ? row : Buffer.from(row)).toString('latin1');

/** Returns the key of a result, as `handOut` does. */
export const keyOf = ({ row }: Result, isText: boolean): Buffer =>
  handOut(row[0] === 0 ? row.subarray(1) : row, isText);

/** Returns the value of a result as `handOut` does, or undefined for a missing entry. */
export function valueOf(result: Result | null, isText = false): Buffer | undefined {
  const value = result?.value(COLUMN) ?? null;
  return value === null ? undefined : handOut(value, isText);
}

/**
 * Returns a copy with an ArrayBuffer of its own, as `classic-level` does: programs read and transfer
 * `value.buffer`. That is slow above 64 bytes, so bytes that only become text are not copied.
 */
function handOut(bytes: Uint8Array, isText: boolean): Buffer {
  if (isText) return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const own = Buffer.allocUnsafeSlow(bytes.length);
  own.set(bytes);
  return own;
}

/** Returns the scan of a range. As in Level, `gte` and `lte` take precedence over `gt` and `lt`. */
export function toScan({ gt, gte, lt, lte, reverse }: Range): ScanOptions {
  const low = { key: gte ?? gt, isInclusive: gte !== undefined };
  const high = { key: lte ?? lt, isInclusive: lte !== undefined };
  const [first, last] = reverse ? [high, low] : [low, high];
  return {
    reversed: reverse,
    ...(first.key && { start: copyRow(first.key), startInclusive: first.isInclusive }),
    ...(last.key && { stop: copyRow(last.key), stopInclusive: last.isInclusive }),
  };
}

/** Returns whether a row lies within the bounds of a scan that `toScan` made. */
export function isInRange(scan: ScanOptions, row: Buffer): boolean {
  const direction = scan.reversed === true ? -1 : 1;
  const { start, stop } = scan as { start?: Buffer; stop?: Buffer };
  const afterStart = start === undefined ? 1 : direction * row.compare(start);
  const beforeStop = stop === undefined ? 1 : direction * stop.compare(row);
  return (
    afterStart >= (scan.startInclusive === true ? 0 : 1) &&
    beforeStop >= (scan.stopInclusive === true ? 0 : 1)
  );
}

/** Returns whether no row can lie in the scan. HBase reads equal bounds as a get of that row. */
export function isEmpty(scan: ScanOptions): boolean {
  const { start, stop } = scan as { start?: Buffer; stop?: Buffer };
  if (start === undefined || stop === undefined) return false;
  const order = (scan.reversed === true ? -1 : 1) * start.compare(stop);
  return order > 0 || (order === 0 && !isInRange(scan, start));
}
