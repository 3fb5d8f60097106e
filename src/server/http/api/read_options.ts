/** Turns the query of a row route into the options of a get or scan. All throw BAD_REQUEST. */
import { NO_BYTES, afterPrefix, compareBytes, lesserEnd } from '../../../cell/index.ts';
import { hasImpossibleDay } from '../../../model/index.ts';
import type { AsOf, ReadOptions, ScanOptions } from '../../../model/index.ts';
import { byteTextOf, bytesOf, selectionOf } from './byte_text.ts';
import type { Selection } from './byte_text.ts';
import { badRequest, bigintOf, numberOf, textOf } from './request.ts';
import type { Parameters } from './request.ts';

const PAGE_ROWS = 100;
const PAGE_ROWS_MAX = 1000;
const ISO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?(?:Z|[+-]\d\d:\d\d)$/;

/** Returns the families and columns of the parameter `column`. */
export function columnsOf(query: Parameters): Selection {
  // Commas separate columns, as on the command line. A comma within a name is written \x2C.
  const names = [query['column'] ?? []]
    .flat()
    .flatMap((list: unknown) => (typeof list === 'string' ? list.split(',') : [list]));
  return selectionOf(names, byteTextOf(query));
}

export function readOptionsOf(query: Parameters): ReadOptions {
  const { families, columns } = columnsOf(query);
  const filter = textOf(query, 'filter')?.trim() ?? '';
  const versions = numberOf(query, 'versions');
  const asOf = asOfOf(query);
  return {
    ...(families.length === 0 ? {} : { families }),
    ...(columns.length === 0 ? {} : { columns }),
    ...(filter === '' ? {} : { filter: byteTextOf({}).read(filter, 'filter') }),
    ...(versions === undefined ? {} : { versions }),
    ...(asOf === undefined ? {} : { asOf }),
  };
}

/** Returns the scan of one page: the rows that satisfy all of `prefix`, `start`, `stop`, `after`. */
export function scanOptionsOf(query: Parameters): ScanOptions & { readonly limit: number } {
  const limit = numberOf(query, 'limit') ?? PAGE_ROWS;
  if (limit < 1 || limit > PAGE_ROWS_MAX) throw badRequest(`limit is from 1 to ${PAGE_ROWS_MAX}`);
  const key = (name: string): Uint8Array => bytesOf(query, name) ?? NO_BYTES;
  const [prefix, after] = [key('prefix'), key('after')];
  const start = [prefix, key('start'), after].reduce((a, b) => (compareBytes(a, b) > 0 ? a : b));
  return {
    ...readOptionsOf(query),
    start,
    startInclusive: after.length === 0 || start !== after,
    stop: lesserEnd(afterPrefix(prefix), key('stop')),
    limit,
  };
}

function asOfOf(query: Parameters): AsOf | undefined {
  const text = textOf(query, 'as_of') ?? '';
  if (/^\d*$/.test(text)) return bigintOf(query, 'as_of');
  // The + of a zone that was not escaped in the URL arrives as a space.
  const time = text.replace(/ (?=\d\d:\d\d$)/, '+');
  const ms = ISO_TIME.test(time) && !hasImpossibleDay(time) ? Date.parse(time) : NaN;
  if (!Number.isNaN(ms)) return new Date(ms);
  throw badRequest(
    `as_of is a TSO or a time such as 2026-01-31T12:00:00Z, not ${text.slice(0, 60)}`,
  );
}
