/** Selects the stores that a read touches, and the columns and time range that it reads of each. */
import type { CellSource } from '../../../base/cell/index.ts';
import type {
  FamilyReadSpec,
  FamilySettings,
  ReadSpec,
  ScanSpec,
} from '../../../base/model/index.ts';
import type { Skippable } from '../dead/skipper.ts';
import { FileWindow } from '../file_window.ts';
import type { CellTally } from './explain_cells.ts';
import { mergeOf } from './merge_source.ts';
import type { ScanStore } from './region_scanner.ts';

/** A store as readers see it. */
export interface ReadableStore extends Skippable {
  readonly settings: FamilySettings;
  /** Fresh cursors over memstores and files that the window admits, newest first; the caller closes them. */
  sources(window: FileWindow): CellSource[];
  readonly tally?: CellTally | null;
}

/** What `spec` reads of a family; null for nothing. */
export function selectFamily(spec: ReadSpec, family: string): FamilyReadSpec | null {
  if (spec.families !== null) {
    return spec.families.find((selected) => selected.family === family) ?? null;
  }
  const timeRange = spec.familyTimeRanges.get(family) ?? spec.timeRange;
  return { family, qualifiers: null, timeRange };
}

/** The read point, in halves, and the time at which TTLs are evaluated. */
export interface ReadMoment {
  readonly high: number;
  readonly low: number;
  readonly nowMs: number;
}

/** The stores that a scan reads, in the order given, with merged sources of their own. */
export function openStores(
  stores: readonly ReadableStore[],
  spec: ScanSpec,
  moment: ReadMoment,
): ScanStore[] {
  const { cacheBlocks } = spec;
  const opened: ScanStore[] = [];
  for (const store of stores) {
    const selected = selectFamily(spec, store.settings.name);
    if (selected === null) continue;
    const { qualifiers, timeRange } = selected;
    const window = new FileWindow();
    window.setTimes(store.settings, timeRange, spec.raw, moment.nowMs);
    window.setRows(spec.from, spec.to, moment.high, moment.low);
    window.changedFrom = spec.changedFrom;
    const { settings, tally = null, dead, ownWrites } = store;
    const source = mergeOf(store.sources(window), spec.reversed, tally);
    opened.push({ settings, source, qualifiers, timeRange, tally, dead, ownWrites, cacheBlocks });
  }
  return opened;
}
