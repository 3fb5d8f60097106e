/** Decides whether row cursors can serve a scan with a filter, and prepares what they need for it. */
import { READY, compareBytes, equalBytes, rowStart } from '../../../base/cell/index.ts';
import { rowConditionOf } from '../../../base/filter/index.ts';
import type { ColumnCondition } from '../../../base/filter/index.ts';
import { yieldToLoop } from '../../../io/index.ts';
import type { Timers } from '../../../io/index.ts';
import { STORE_LIMIT_NONE } from '../../../base/model/index.ts';
import type { ScanSpec } from '../../../base/model/index.ts';
import { selectFamily } from '../../../storage/region/index.ts';
import type { RowSearch } from '../../../storage/region/index.ts';
import type { ReadableFamily, ReadableRegion } from '../state/past_tables.ts';

/** Returns null if the scan has no filter, or one that must see each cell. */
export function planSearch(spec: ScanSpec, region: ReadableRegion): RowSearch | null {
  const condition = spec.filter === null ? null : rowConditionOf(spec.filter);
  if (condition === null || condition.onlyFamily !== null) return null;
  if (spec.raw || spec.versions !== 1 || spec.batch !== STORE_LIMIT_NONE) return null;
  if (spec.storeLimit !== STORE_LIMIT_NONE || spec.storeOffset > 0) return null;
  const { stores, current } = region;
  if (stores !== current.stores && (spec.reversed || !isOverlay(region))) return null;
  // To the filter, a column that the scan does not select is absent, whatever its row has.
  const isSelected = ({ family, qualifier }: ColumnCondition): boolean => {
    const store = stores.find(({ settings }) => equalBytes(settings.nameBytes, family));
    const selected = store === undefined ? null : selectFamily(spec, store.settings.name);
    return (
      selected !== null && (selected.qualifiers?.some((one) => equalBytes(one, qualifier)) ?? true)
    );
  };
  if (!condition.columns.every(isSelected)) return null;
  return { condition, findOwnRow: (from) => findOwnRow(stores, from) };
}

/**
 * Yields to the event loop between two steps of a scan. A timer waits for a millisecond, which is
 * longer than a step takes under a condition.
 */
export const pauseScan = (timers: Timers, spec: ScanSpec): Promise<void> =>
  hasCondition(spec) ? yieldToLoop(timers) : timers.sleep(0);

/** Returns whether a `RowCondition` stands for the scan's filter. */
export const hasCondition = ({ filter }: ScanSpec): boolean =>
  filter !== null && rowConditionOf(filter) !== null;

/** Returns whether the stores are the current ones under a transaction's own writes. */
const isOverlay = ({ stores, current }: ReadableRegion): boolean =>
  stores.length === current.stores.length &&
  current.stores.every((store, i) => {
    const { ownWrites, settings, dead } = stores[i]!;
    return (
      stores[i] === store || (!!ownWrites && settings === store.settings && dead === store.dead)
    );
  });

/** Returns the first row at or after `from` that the reading transaction has written, or null. */
function findOwnRow(stores: readonly ReadableFamily[], from: Uint8Array): Uint8Array | null {
  let first: Uint8Array | null = null;
  for (const { ownWrites } of stores) {
    const cursor = ownWrites?.cursor();
    if (cursor?.seek(rowStart(from)) !== READY) continue;
    const { block, rowAt, rowLength } = cursor.cell;
    const row = new Uint8Array(block.subarray(rowAt, rowAt + rowLength));
    if (first === null || compareBytes(row, first) < 0) first = row;
  }
  return first;
}
