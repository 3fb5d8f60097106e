/**
 * A scan in `table.transact` stops at the region's end. It must fail if that would omit rows of the
 * prefix.
 */
import { compareBytes, equalBytes, toStringBinary } from '../cell/index.ts';
import { WrongRegionException } from '../model/index.ts';
import type { Result, ScanSpec } from '../model/index.ts';
import type { RegionBounds } from '../mutation/index.ts';
import type { TransactRegion } from './transact_options.ts';

/** The target of a prefix transaction, and the region in which one attempt runs. */
export interface PrefixScope extends TransactRegion {
  /** Null with a server of an earlier release, which does not report them. */
  readonly bounds: RegionBounds | null;
}

interface RegionReader {
  get(row: Uint8Array, spec: ScanSpec): unknown;
  scan(spec: ScanSpec): Promise<Result[]>;
}

/**
 * Returns the results of a scan. Throws WrongRegionException if it would have gone on to rows of
 * the prefix in the next region. An empty target names the first region, and is no prefix.
 */
export async function scanInPrefix(
  reader: RegionReader,
  { table, target, bounds }: PrefixScope,
  spec: ScanSpec,
): Promise<Result[]> {
  const results = await reader.scan(spec);
  if ('region' in target || target.length === 0) return results;
  const { from, to, limit, reversed } = spec;
  // A reversed scan would return the next region's rows first, so reaching its limit proves
  // nothing.
  const rowsInOrder = reversed ? 0 : results.filter(({ partial }) => !partial).length;
  if (rowsInOrder >= limit) return results;
  const endKey = bounds?.endKey ?? Buffer.concat([target, Uint8Array.of(0xff)]);
  const next = compareBytes(from, endKey) > 0 ? from : endKey;
  const isWanted = endKey.length > 0 && (to.length === 0 || compareBytes(next, to) < 0);
  if (!isWanted || !equalBytes(next.subarray(0, target.length), target)) return results;
  if (bounds === null) {
    // The server refuses this read if the end of the prefix is outside the region.
    await reader.get(next, spec);
    return results;
  }
  throw new WrongRegionException(
    `A transaction cannot scan prefix '${toStringBinary(target)}' of table ${table}: a region ends inside it, at '${toStringBinary(endKey)}'. Use db.transact, or merge the regions and set a split policy that keeps each prefix together`,
  );
}
