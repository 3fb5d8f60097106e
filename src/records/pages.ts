/**
 * The pages of a scan. A cursor is a position between two rows and a direction, so it needs no state
 * and outlasts the deletion of its row. It is the base64url of:
 *
 *     offset  size  field
 *          0     1  flags  BACKWARD: against the scan's order; INCLUSIVE: the row is on the page
 *          1     n  row
 */
import { ROW_LENGTH_MAX, compareBytes } from '../base/cell/index.ts';
import { copyArgument, hiddenMembersOf } from '../base/model/argument_copy.ts';
import { IllegalArgumentException, shown, toArgumentBytes } from '../base/model/index.ts';
import type { Result, ScanOptions } from '../base/model/index.ts';
import type { Page, PageOptions } from './types/index.ts';
import { toScan } from '../base/calls/reads.ts';

/** Applications keep cursors in URLs, so these values must never change. */
const BACKWARD = 1;
const INCLUSIVE = 2;
const DEFAULT_LIMIT = 100;

interface Position {
  readonly flags: number;
  readonly row: Uint8Array;
}

/**
 * Returns the page that the options name. `rowOf` returns the key by which a result is ordered in
 * the range, of `rowLengthMax` bytes at most. The page also ends with the result that reaches
 * `bytesMax`, so `scan` may stop one result after that. Throws IllegalArgumentException, and as `scan`
 * does.
 */
export async function readPage<Row>(
  scan: (options: ScanOptions) => Promise<Result[]>,
  options: ScanOptions & Pick<PageOptions, 'cursor'>,
  decode: (result: Result) => Row,
  rowOf: (result: Result) => Uint8Array = (result) => result.row,
  bytesMax: number = Infinity,
  rowLengthMax: number = ROW_LENGTH_MAX,
): Promise<Page<Row>> {
  const {
    cursor,
    limit = DEFAULT_LIMIT,
    ...range
  } = copyArgument({ ...hiddenMembersOf(options), ...options });
  if (!Number.isSafeInteger(limit) || limit < 1) {
    throw new IllegalArgumentException(
      `The limit of a page must be a positive integer, not ${shown(limit)}`,
    );
  }
  const isFirst = (cursor ?? '') === '';
  // A wrong option is refused even if the cursor replaces it.
  if (!isFirst) toScan(range);
  const at = isFirst ? null : parseCursor(cursor, rowLengthMax);
  const opposite = at && { row: at.row, flags: at.flags ^ (BACKWARD | INCLUSIVE) };
  // `limit` comes first for the reason that `withOption` gives.
  const [ahead, behind] = await Promise.all([
    scan({ limit: limit + 1, ...(at === null ? range : rangeFrom(at, range)) }),
    opposite === null ? [] : scan({ limit: 1, ...rangeFrom(opposite, range) }),
  ]);
  const flags = (at?.flags ?? 0) & BACKWARD;
  const count = Math.min(limit, countUpTo(ahead, bytesMax));
  const records = ahead.slice(0, count).map(decode);
  const onward = ahead.length > count ? toCursor({ flags, row: rowOf(ahead[count - 1]!) }) : null;
  const back = behind.length > 0 ? toCursor(opposite!) : null;
  return flags === BACKWARD
    ? { records: records.reverse(), next: back, previous: onward }
    : { records, next: onward, previous: back };
}

/** Returns the number of results up to the one that reaches `bytesMax`, or else of all. */
export function countUpTo(results: readonly Result[], bytesMax: number): number {
  let count = 0;
  for (let bytes = 0; count < results.length && bytes < bytesMax; count++)
    bytes += results[count]!.byteLength;
  return count;
}

/** Returns the part of the range that lies beyond a position. A position can only narrow it. */
function rangeFrom({ flags, row }: Position, given: ScanOptions): ScanOptions {
  const range = (flags & BACKWARD) === 0 ? given : reverse(given);
  const start = toArgumentBytes(range.start ?? '', 'start');
  const startInclusive = (flags & INCLUSIVE) !== 0;
  const order = range.reversed === true ? compareBytes(start, row) : compareBytes(row, start);
  const narrows = start.length === 0 || order > 0 || (order === 0 && !startInclusive);
  return narrows ? { ...range, start: row, startInclusive } : range;
}

const reverse = (range: ScanOptions): ScanOptions => ({
  ...range,
  reversed: range.reversed !== true,
  start: range.stop ?? '',
  startInclusive: range.stopInclusive ?? false,
  stop: range.start ?? '',
  stopInclusive: range.startInclusive ?? true,
});

const toCursor = ({ flags, row }: Position): string =>
  Buffer.concat([Buffer.of(flags), row]).toString('base64url');

function parseCursor(cursor: unknown, rowLengthMax: number): Position {
  const bytes = Buffer.from(typeof cursor === 'string' ? cursor : '', 'base64url');
  const at = { flags: bytes[0] ?? 0, row: bytes.subarray(1) };
  const isRow = at.row.length > 0 && at.row.length <= rowLengthMax;
  if (isRow && at.flags <= (BACKWARD | INCLUSIVE) && toCursor(at) === cursor) return at;
  throw new IllegalArgumentException(
    `${shown(cursor)} is not a cursor: pass the next or previous of a page`,
  );
}
