/** Checks of family TTL, cell TTL and time ranges. Timestamps are two unsigned halves. */
import type { CellView } from '../../../base/cell/index.ts';
import { TTL_FOREVER } from '../../../base/model/index.ts';
import type { FamilySettings, TimeRangeSpec } from '../../../base/model/index.ts';
import { findTtl } from '../../../base/mutation/index.ts';

const TWO_TO_32 = 0x100000000;

/** The oldest timestamp that has not expired: cells strictly older have. `high` is -1 when nothing expires. */
interface OldestUnexpired {
  readonly high: number;
  readonly low: number;
}

const NEVER: OldestUnexpired = { high: -1, low: 0 };

/**
 * A marker with a TTL of its own, which only a loaded file can have, uncovers puts when it expires, and
 * no result shows it. The matcher sets this flag at each, so that its row is not kept in a page.
 */
export const EXPIRING_MARKERS: { isMet: boolean } = { isMet: false };

/** A raw scan ignores the TTL, but not the expiry horizon: its copy would have the cells back. */
export function oldestUnexpired(
  { ttlSeconds, expiredBeforeMs = 0 }: Pick<FamilySettings, 'ttlSeconds' | 'expiredBeforeMs'>,
  nowMs: number,
  isRaw: boolean = false,
): OldestUnexpired {
  const hasTtl = !isRaw && ttlSeconds < TTL_FOREVER;
  const oldest = hasTtl ? Math.max(nowMs - ttlSeconds * 1000, expiredBeforeMs) : expiredBeforeMs;
  if (oldest <= 0) return NEVER;
  return { high: Math.floor(oldest / TWO_TO_32), low: oldest % TWO_TO_32 };
}

/** Whether the cell carries a TTL of its own (milliseconds; the first such tag counts) and is older than it. */
export function isCellTtlExpired(
  cell: CellView,
  high: number,
  low: number,
  nowMs: number,
): boolean {
  return cellExpiryMs(cell, high, low) < nowMs;
}

/** Returns the last millisecond of a cell with a TTL of its own; Infinity for any other. */
export function cellExpiryMs(cell: CellView, high: number, low: number): number {
  const ttl = findTtl(cell.block, cell.tagsAt, cell.tagsLength);
  // Sums beyond 2^53 are inexact, but far above any clock.
  return ttl === null ? Infinity : high * TWO_TO_32 + low + ttl;
}

/** -1: before the range, 0: in it, 1: at its end or after. HBase: TimeRange#compare. */
export function compareToRange(range: TimeRangeSpec, high: number, low: number): number {
  if (high < range.minHigh || (high === range.minHigh && low < range.minLow)) return -1;
  if (high > range.maxHigh || (high === range.maxHigh && low >= range.maxLow)) return 1;
  return 0;
}
