/**
 * A scan in `table.transact` reads one region. An open end stops at the region's end. The scan fails
 * if it names a bound beyond that end, or if it would omit rows of the transaction's own prefix.
 */
import { compareBytes, equalBytes } from '../cell/index.ts';
import { WrongRegionException } from '../model/index.ts';
import { justAfter } from '../model/read_spec.ts';
import type { Result, ScanSpec } from '../model/index.ts';
import type { SplitGroups } from '../model/descriptors/split_policy.ts';
import { shownPrefix, shownRange, type KeyedTable } from '../model/shown_keys.ts';
import { isInRegion } from '../mutation/index.ts';
import type { RegionBounds } from '../mutation/index.ts';
import type { TransactRegion } from './transact_options.ts';

/** The target of a prefix transaction, and the region in which one attempt runs. */
export interface PrefixScope extends TransactRegion {
  readonly bounds: RegionBounds;
  /** The table, for messages. */
  readonly keyed: KeyedTable;
  /** Returns whether `test` holds for the table's split policy; false if that is unknown. Never rejects. */
  testPolicy(test: (groups: SplitGroups) => boolean): boolean | Promise<boolean>;
  /**
   * Returns how many first bytes of the target name its tenant. A kept policy will do if that is at
   * most `enough`. Rejects if the table cannot be described.
   */
  tenantLength(enough: number): number | Promise<number>;
}

interface RegionReader {
  scan(spec: ScanSpec): Promise<Result[]>;
}

/** A checked scan of a transaction. */
export interface TransactScan {
  readonly spec: ScanSpec;
  /** Whether it names a prefix. One of only 0xFF bytes has the table's end as its bound. */
  readonly hasPrefix: boolean;
  /** If set, only the results that pass it are returned, and count towards the limit. */
  readonly keeps: ((result: Result) => boolean) | null;
  /** If set, it gets the results page by page, and none is returned. Such a scan has no limit, nor a filter that counts rows. */
  readonly takePage: ((results: Result[]) => void) | undefined;
}

const PAGE_ROWS = 1000;

/** Returns the results of a scan. With a `scope`, it throws WrongRegionException as described above. */
export function scanInTransaction(
  reader: RegionReader,
  scope: PrefixScope | null,
  scan: TransactScan,
): Promise<Result[]> {
  const { keeps } = scan;
  const spec = scope === null ? scan.spec : cutToRegion(scope.bounds, scan.spec);
  if (scan.takePage !== undefined)
    return readPages(reader, spec, scan).then(() => (scope && checkEnds(scope, scan, 0), []));
  const found =
    keeps === null
      ? reader.scan(spec)
      : reader
          .scan({ ...spec, limit: Infinity })
          .then((all) => all.filter(keeps).slice(0, spec.limit));
  if (scope === null) return found;
  return found.then((results) => (checkEnds(scope, scan, rowsIn(results)), results));
}

async function readPages(
  reader: RegionReader,
  spec: ScanSpec,
  { keeps, takePage }: TransactScan,
): Promise<void> {
  for (let rest = spec; ;) {
    const page = await reader.scan({ ...rest, limit: PAGE_ROWS });
    takePage!(keeps === null ? page : page.filter(keeps));
    if (rowsIn(page) < PAGE_ROWS) return;
    const last = Buffer.from(page.at(-1)!.row);
    rest = spec.reversed ? { ...spec, to: last } : { ...spec, from: justAfter(last) };
  }
}

const rowsIn = (results: readonly Result[]): number =>
  results.reduce((rows, { partial }) => (partial ? rows : rows + 1), 0);

function checkEnds(scope: PrefixScope, scan: TransactScan, rows: number): void {
  const { from, to, limit, reversed } = scan.spec;
  if (limit === 0 || (to.length > 0 && compareBytes(from, to) >= 0)) return;
  // Reaching the limit excuses only the end towards which the scan runs.
  const isFull = rows >= limit;
  if (!isFull || reversed) checkUpperEnd(scope, scan);
  if (from.length > 0 && !(isFull && reversed) && !isInRegion(from, scope.bounds))
    throw outside(scope, from);
}

/**
 * Returns the scan without its bounds beyond the region. A server repeats the checks, but cannot know
 * which results the client keeps, so it gets no such bound.
 */
export function cutToRegion({ startKey, endKey }: RegionBounds, spec: ScanSpec): ScanSpec {
  const { from, to } = spec;
  const startsBefore = from.length > 0 && compareBytes(from, startKey) < 0;
  const endsAfter = endKey.length > 0 && compareBytes(to, endKey) > 0;
  if (!startsBefore && !endsAfter) return spec;
  return { ...spec, from: startsBefore ? startKey : from, to: endsAfter ? endKey : to };
}

function checkUpperEnd(scope: PrefixScope, { spec, hasPrefix }: TransactScan): void {
  const { table, target, bounds, keyed } = scope;
  const { startKey, endKey } = bounds;
  const { from, to } = spec;
  if (!('region' in target)) {
    const next = compareBytes(from, endKey) > 0 ? from : endKey;
    const isWanted = endKey.length > 0 && (to.length === 0 || compareBytes(next, to) < 0);
    if (isWanted && equalBytes(next.subarray(0, target.length), target)) {
      throw new WrongRegionException(
        `A transaction cannot scan prefix ${shownPrefix(keyed, target)} of table ${table}: a region ends inside it, at ${shownPrefix(keyed, endKey)}. Use db.transact, or merge the regions and set a split policy that keeps each prefix together`,
      );
    }
  }
  if (to.length === 0 && !hasPrefix) return;
  const isBeyond = endKey.length > 0 && (to.length === 0 || compareBytes(to, endKey) > 0);
  if (isBeyond || (to.length > 0 && compareBytes(to, startKey) < 0))
    throw outside(scope, to.length > 0 ? to : from);
}

const outside = ({ table, bounds, keyed }: PrefixScope, bound: Uint8Array): Error =>
  new WrongRegionException(
    `A prefix transaction cannot scan table ${table} beyond its region ${shownRange(keyed, bounds)}, as the bound ${shownPrefix(keyed, bound)} asks: use db.transact`,
  );
