/** Scans whose results the client filters. A `limit` counts the results that are kept. */
import { firstKeyOnlyFilter, keyOnlyFilter } from '../base/filter/index.ts';
import { withOption } from '../base/model/argument_copy.ts';
import { normalizeScan } from '../base/model/index.ts';
import type { PortableTable, Result, ScanOptions, Scanner } from '../base/model/index.ts';
import { PagedScanner, type Peeked } from '../base/calls/scanner.ts';
import { RecordOperations } from '../base/calls/record_operations.ts';
import { allOf, rowFilterOf } from './value_filters.ts';

type Keeps = ((result: Result) => boolean) | null;

/** Returns a scanner of the kept results. It uses a single scan, and so a single read point. */
export function scanKept(
  table: Pick<PortableTable, 'scan'>,
  options: ScanOptions,
  keeps: Keeps,
  mayThrow: boolean = true,
): Scanner {
  if (keeps === null) return table.scan(options);
  const spec = normalizeScan(options);
  let left = spec.limit;
  const scanner = table.scan(left === 0 ? options : { ...options, limit: Infinity });
  const close = (): void => void scanner.close();
  const fetch = async (count: number): Promise<Result[] | null> => {
    const results = await scanner.nextBatch(Math.max(1, Math.min(count, left)));
    if (results.length === 0) return null;
    const kept = results.filter(keeps);
    for (const { partial } of kept) if (!partial) left--;
    if (left === 0) close();
    return kept;
  };
  const peekAll = (limit: number): Peeked | null => {
    const wanted = Math.min(limit, left);
    const all = scanner instanceof PagedScanner ? scanner.peekAll(wanted) : null;
    if (all === null) return null;
    const results = all.results.filter(keeps);
    const isWhole = results.length === all.results.length || all.results.length < wanted;
    return isWhole ? { results, pause: all.pause } : null;
  };
  // A test of documents may throw.
  return new PagedScanner(mayThrow ? { fetch, close } : { fetch, close, peekAll }, spec);
}

/** Returns the number of results that `scanKept` would return. */
export async function countKept(
  table: PortableTable,
  options: ScanOptions,
  keeps: Keeps,
): Promise<number> {
  if (keeps === null) return table.count(options);
  const scanner = scanKept(table, options, keeps);
  let count = 0;
  for (let page; (page = await scanner.nextBatch()).length > 0;) count += page.length;
  return count;
}

/** Returns a scan of the same rows whose cells have no values, unless its filter needs those. */
export function withoutValues(options: ScanOptions): ScanOptions {
  const { filter, batch, storeOffset } = options;
  if (filter === undefined) {
    const first = (batch ?? storeOffset) === undefined ? [firstKeyOnlyFilter()] : [];
    return withOption(options, 'filter', allOf([...first, keyOnlyFilter()]));
  }
  const own = rowFilterOf(filter);
  return own === null ? options : { ...options, filter: allOf([own, keyOnlyFilter()]) };
}

/** As `scanKept` for a transaction, whose scans return all results at once. */
export function readKept(
  tx: { scan(options: ScanOptions): Promise<Result[]> },
  options: ScanOptions,
  keeps: Keeps,
): Promise<Result[]> {
  if (keeps === null) return tx.scan(options);
  // In a prefix transaction, it matters whether the kept results reach the limit.
  if (tx instanceof RecordOperations) return tx.scan(options, keeps);
  const { limit } = normalizeScan(options);
  return tx.scan({ ...options, limit: Infinity }).then((all) => all.filter(keeps).slice(0, limit));
}
