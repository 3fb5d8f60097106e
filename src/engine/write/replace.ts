/** The engine's part of `replace`, alone or in a transaction. The rules are in `mutation`. */
import { END, WAIT } from '../../cell/index.ts';
import type { Cell, Result } from '../../model/index.ts';
import { markerScan, planReplace } from '../../mutation/index.ts';
import type { ReplacePlan, Replacement } from '../../mutation/index.ts';
import type { ReadMoment } from '../../region/index.ts';
import { CellBatch } from '../../region/index.ts';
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
  const raw = yield* readMarkers(engine, table, replacement.row, moment);
  const plan = planReplace(replacement, {
    stored: stored?.cells ?? [],
    // With NEW_VERSION_BEHAVIOR, markers hide older writes only.
    raw: raw.filter(({ family }) => !settingsOf(family).newVersionBehavior),
    nowMs: engine.reads.clock.followedMs(),
    keepsOneVersion: (family) => settingsOf(family).versions === 1,
  });
  // Write order does not need this wait. But a program may follow a replace with a write that has a
  // timestamp from its own clock, and that would lose to cells ahead of the clock.
  const { oracle } = engine;
  const leastMs = Number(plan.leastTs);
  if (leastMs > oracle.physicalMs && oracle.pace.isWithClock) yield oracle.pace.sleepUntil(leastMs);
  return plan;
}

function* readMarkers(
  { reads }: WriteDependencies,
  table: TableState,
  row: Uint8Array,
  moment: ReadMoment,
): Steps<readonly Cell[]> {
  const spec = markerScan(row, moment.nowMs);
  const scanner = reads.openRegion(table, table.regionOf(row), spec, moment)!;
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
