/** Turns the query of a row route into the options of a get or scan. All throw BAD_REQUEST. */
import { afterPrefix, compareBytes, lesserEnd } from '../../../base/cell/index.ts';
import { TIME_FORMS, parseTime } from '../../../base/model/index.ts';
import type { AsOf, ReadOptions, SavedTypes, ScanOptions } from '../../../base/model/index.ts';
import { withConditions } from '../../../records/index.ts';
import { byteTextOf, bytesOf, selectionOf } from './byte_text.ts';
import type { Selection } from './byte_text.ts';
import { badRequest, flagOf, numberOf, parseParameter, textOf } from './request.ts';
import type { Parameters } from './request.ts';

const PAGE_ROWS = 100;
const PAGE_ROWS_MAX = 1000;

/** Returns the families and columns of the parameter `column`. */
export function columnsOf(query: Parameters): Selection {
  // Commas separate columns, as on the command line. A comma within a name is written \x2C.
  const names = [query['column'] ?? []]
    .flat()
    .flatMap((list: unknown) => (typeof list === 'string' ? list.split(',') : [list]));
  return selectionOf(names, byteTextOf(query));
}

/** Returns the options that select what `column` names. */
export function selectedColumns(query: Parameters): ReadOptions {
  const { families, columns } = columnsOf(query);
  return {
    ...(families.length === 0 ? {} : { families }),
    ...(columns.length === 0 ? {} : { columns }),
  };
}

/** A time ago in `as_of` counts back from `nowMs`. */
export function readOptionsOf(query: Parameters, nowMs: number, saved: SavedTypes): ReadOptions {
  const filter = textOf(query, 'filter')?.trim() ?? '';
  const versions = numberOf(query, 'versions');
  const asOf = asOfOf(query, nowMs);
  const options = {
    ...selectedColumns(query),
    ...(filter === '' ? {} : { filter: byteTextOf({}).read(filter, 'filter') }),
    ...(versions === undefined ? {} : { versions }),
    ...(asOf === undefined ? {} : { asOf }),
  };
  const where = [query['where'] ?? []].flat() as string[];
  return where.length === 0 ? options : parseParameter(() => withConditions(options, where, saved));
}

/** Returns the number of rows on a page. */
export function limitOf(query: Parameters): number {
  const limit = numberOf(query, 'limit') ?? PAGE_ROWS;
  if (limit < 1 || limit > PAGE_ROWS_MAX) throw badRequest(`limit is from 1 to ${PAGE_ROWS_MAX}`);
  return limit;
}

/** Returns the scan of one page: the rows that satisfy all of `prefix`, `start`, `stop`, `after`. */
export function scanOptionsOf(
  query: Parameters,
  nowMs: number,
  saved: SavedTypes,
): ScanOptions & { readonly limit: number } {
  const limit = limitOf(query);
  const [prefix, after] = [bytesOf(query, 'prefix', saved.key), bytesOf(query, 'after', null)];
  const greater = (a: Uint8Array, b: Uint8Array): Uint8Array => (compareBytes(a, b) > 0 ? a : b);
  const from = greater(prefix, bytesOf(query, 'start', saved.key));
  const to = lesserEnd(afterPrefix(prefix), bytesOf(query, 'stop', saved.key));
  const options = { ...readOptionsOf(query, nowMs, saved), limit };
  if (flagOf(query, 'reversed')) {
    // The range is the same in both directions, whereas the library's `start` is the upper end.
    const ends = { start: lesserEnd(to, after), startInclusive: false, stop: from };
    return { ...options, ...ends, stopInclusive: true, reversed: true };
  }
  const start = greater(from, after);
  return { ...options, start, startInclusive: after.length === 0 || start !== after, stop: to };
}

function asOfOf(query: Parameters, nowMs: number): AsOf | undefined {
  const text = textOf(query, 'as_of') ?? '';
  const time = text === '' ? undefined : parseTime(text, nowMs, 'utc');
  if (time !== null) return time;
  throw badRequest(`as_of must be ${TIME_FORMS}, not ${text.slice(0, 60)}`);
}
