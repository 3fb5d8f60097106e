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

/**
 * Returns the plan of a replace once the oracle has reached its `leastTs`. `stored` is its scope as
 * of `moment`. Throws as `planReplace` does.
 */
export function* prepareReplace(
  engine: WriteDependencies,
  table: TableState,
  replacement: Replacement,
  stored: Result | null,
  moment: ReadMoment,
): Steps<ReplacePlan> {
  const { reads, oracle, env } = engine;
  const settingsOf = (family: string): TableState['families'][number]['settings'] =>
    table.families[table.familyIndex(family)]!.settings;
  const raw = yield* readMarkers(engine, table, replacement.row, moment);
  const plan = planReplace(replacement, {
    stored: stored?.cells ?? [],
    // With NEW_VERSION_BEHAVIOR, markers hide older writes only.
    raw: raw.filter(({ family }) => !settingsOf(family).newVersionBehavior),
    nowMs: reads.clock.followedMs(),
    keepsOneVersion: (family) => settingsOf(family).versions === 1,
  });
  const leastMs = Number(plan.leastTs);
  // Moving the oracle at once would let a loop of replaces run away from the clock. It is moved
  // only if the clock stands still or lags behind it. The first timer may fire a little early.
  for (let sleeps = 0; sleeps < 3; sleeps++) {
    const waitMs = leastMs - reads.clock.followedMs();
    if (waitMs <= 0) break;
    if (sleeps < 2) yield env.timers.sleep(sleeps === 0 ? waitMs : 1);
    else oracle.closeMillisecond(leastMs - 1);
  }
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
