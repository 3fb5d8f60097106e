/** The engine's part of `replace`, alone or in a transaction. The rules are in `mutation`. */
import { END, NO_BYTES, WAIT } from '../../cell/index.ts';
import { normalizeRead } from '../../model/index.ts';
import type { Cell, Column, ReadSpec, Result, ScanSpec } from '../../model/index.ts';
import { cellKeysOf, markerScan, planReplace } from '../../mutation/index.ts';
import type { ReplacePlan, Replacement } from '../../mutation/index.ts';
import type { ReadMoment } from '../../region/index.ts';
import { CellBatch } from '../../region/index.ts';
import { ROW_LEAD_MS_MAX } from '../commit/row_times.ts';
import { COUNT_STEP } from '../read/count.ts';
import type { Steps } from '../read/steps.ts';
import type { TableState } from '../state/table_state.ts';
import type { WriteDependencies } from './dependencies.ts';

/** Returns the plan of a replace. `stored` is its scope as of `moment`. Throws as `planReplace` does. */
export function* prepareReplace(
  engine: WriteDependencies,
  table: TableState,
  replacement: Replacement,
  stored: Result | null,
  moment: ReadMoment,
): Steps<ReplacePlan> {
  const settingsOf = (family: string): TableState['families'][number]['settings'] =>
    table.families[table.familyIndex(family)]!.settings;
  const cells = stored?.cells ?? [];
  // The put is no older than any stored cell, so no older marker can hide it.
  const newestMs = cells.reduce((ms, { ts }) => Math.max(ms, Number(ts)), moment.nowMs);
  const scan = markerScan(replacement.row, Math.min(newestMs, moment.nowMs + ROW_LEAD_MS_MAX));
  const families = columnsToSurvey(replacement)
    // With NEW_VERSION_BEHAVIOR, markers hide older writes only.
    .filter(({ family }) => !settingsOf(family).newVersionBehavior)
    .map((selected) => ({ ...selected, timeRange: scan.timeRange }));
  const raw =
    families.length === 0 ? [] : yield* readMarkers(engine, table, { ...scan, families }, moment);
  return planReplace(replacement, {
    stored: cells,
    raw,
    nowMs: engine.reads.clock.followedMs(),
    keepsOneVersion: (family) => settingsOf(family).versions === 1,
  });
}

/**
 * Returns the columns whose markers can hide the put: its own, and the empty one of the family
 * markers. The row's other columns may be very many, if each renewal has written new ones.
 */
function columnsToSurvey(replacement: Replacement): NonNullable<ReadSpec['families']> {
  const columns = cellKeysOf(replacement).flatMap(({ family, qualifier }): Column[] => [
    [family, NO_BYTES],
    [family, qualifier],
  ]);
  return normalizeRead({ columns }).families ?? [];
}

function* readMarkers(
  { reads }: WriteDependencies,
  table: TableState,
  spec: ScanSpec,
  moment: ReadMoment,
): Steps<readonly Cell[]> {
  const scanner = reads.openRegion(table, table.regionOf(spec.from), spec, moment)!;
  const batch = new CellBatch();
  try {
    for (;;) {
      const state = scanner.next(batch, COUNT_STEP);
      if (batch.size > 0) return batch.result(0).cells;
      if (state === END) return [];
      if (state === WAIT) yield scanner.load();
    }
  } finally {
    scanner.close();
  }
}
