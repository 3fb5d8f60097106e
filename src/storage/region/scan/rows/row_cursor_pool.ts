/**
 * Keeps the row cursors of each region version from scan to scan, so that a short scan builds none.
 * Idle cursors hold no file and no block, and are collected with their version.
 */
import { NEWEST } from '../../../../base/cell/index.ts';
import type { RegionVersion } from '../../region_version.ts';
import type { ReadMoment } from '../selection.ts';
import { StoreRows } from './store_rows.ts';

const IDLE_MAX = 8;

/** The cursors of each store of a version, which one scan uses at a time. */
export interface RowCursors {
  readonly stores: readonly StoreRows[];
  /** Where they go after the scan; null if they serve only one. */
  readonly idle: RowCursors[] | null;
}

export class RowCursorPool {
  readonly #idle = new WeakMap<RegionVersion, RowCursors[]>();

  /** Returns cursors for a scan of the version, or null if it needs cell cursors. */
  take(version: RegionVersion, { high, low }: ReadMoment, cacheBlocks: boolean): RowCursors | null {
    if (!cacheBlocks || version.needsHistory(high, low))
      return open(version, high, low, cacheBlocks, null);
    let idle = this.#idle.get(version);
    if (idle === undefined) this.#idle.set(version, (idle = []));
    return idle.pop() ?? open(version, NEWEST, NEWEST, true, idle);
  }
}

/** Returns the cursors to their pool, after their `rest`. */
export function releaseCursors(cursors: RowCursors): void {
  if (cursors.idle !== null && cursors.idle.length < IDLE_MAX) cursors.idle.push(cursors);
}

function open(
  version: RegionVersion,
  high: number,
  low: number,
  cacheBlocks: boolean,
  idle: RowCursors[] | null,
): RowCursors | null {
  const stores: StoreRows[] = [];
  for (const store of version.stores) {
    const files = store.filesAt(high, low);
    if (files === null) return null;
    stores.push(new StoreRows(store, files, cacheBlocks));
  }
  return { stores, idle };
}
