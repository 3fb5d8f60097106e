/** Counts the rows of a scan, region by region. */
import { END, WAIT } from '../../cell/index.ts';
import type { SourceState } from '../../cell/index.ts';
import type { ScanSpec } from '../../model/index.ts';
import { CellBatch } from '../../region/index.ts';
import type { BatchLimits, RegionScanner } from '../../region/index.ts';
import type { ReadableRegion, ReadableTable } from '../state/past_tables.ts';
import { RegionWalk } from './region_walk.ts';

/** The limits of one step of an internal scan, such as a count. */
export const COUNT_STEP: BatchLimits = {
  resultsMax: 1000,
  bytesMax: 1024 * 1024,
  examinedMax: 20_000,
};

/** Counts in one region, as `RowCounter` does. */
export interface RegionCount {
  readonly rows: number;
  next(): SourceState;
  load(): Promise<void>;
  close(): void;
  isFilterDone?(): boolean;
}

interface Dependencies {
  /** Returns null if the region holds none of the rows. */
  readonly open: (region: ReadableRegion, spec: ScanSpec) => RegionCount | null;
  readonly sleep: (ms: number) => Promise<void>;
  /** Called before each step. Throws to abort the count. */
  readonly check: () => void;
}

/** Returns the number of rows that the scan would return. Throws what the scan would. */
export async function countRows(
  table: ReadableTable,
  spec: ScanSpec,
  { open, sleep, check }: Dependencies,
): Promise<number> {
  let rows = 0;
  let pauses = 0;
  const walk = new RegionWalk(table, spec);
  for (let step = walk.next(); step !== null; step = walk.next()) {
    const count = open(step.region, {
      ...spec,
      from: step.from,
      to: step.to,
      limit: spec.limit - rows,
    });
    if (count === null) continue;
    try {
      for (;;) {
        check();
        const state = count.next();
        if (state === END) break;
        if (state === WAIT) await count.load();
        // Yield to the event loop during a long count.
        else if (++pauses % 4 === 0) await sleep(0);
      }
      rows += count.rows;
      // A filter that was done before it passed a row ends the whole scan, as in EmbeddedScanner.
      if (count.rows === 0 && count.isFilterDone?.() === true) break;
    } finally {
      count.close();
    }
  }
  return rows;
}

/** Counts the results of a scanner. A filter needs that, because it may judge whole rows. */
export function countResults(scanner: RegionScanner): RegionCount {
  const batch = new CellBatch();
  const count = {
    rows: 0,
    next: (): SourceState => {
      const state = scanner.next(batch, COUNT_STEP);
      for (let i = 0; i < batch.size; i++) if (!batch.isPartialAt(i)) count.rows++;
      batch.clear();
      return state;
    },
    load: () => scanner.load(),
    close: () => scanner.close(),
    isFilterDone: () => scanner.isFilterDone(),
  };
  return count;
}
