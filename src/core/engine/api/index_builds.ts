/** Builds an index, or rebuilds it in place, step by step. Any number of callers may overlap. */
import { NO_BYTES } from '../../../base/cell/index.ts';
import type {
  Duplicate,
  FillStep,
  RefreshPosition,
  RefreshStep,
} from '../../../base/model/index.ts';
import type { RegionServer } from '../region_server.ts';
import { BuildStep } from './index_build_step.ts';

/** Implements `IndexHost#fillIndex`. A record that is written meanwhile gets its entry then. */
export function fillIndex(
  engine: RegionServer,
  name: string,
  family: string,
): Promise<FillStep | null> {
  return BuildStep.run(engine, name, family, async (step) => {
    if (step.isReady) return { rows: 0, isDone: true };
    const records = await step.read({ among: 'records', after: await step.savedPosition() });
    if (records.length === 0) await engine.schema.markIndexReady(step.table, family);
    else await step.fill(records);
    return { rows: records.length, isDone: step.isReady };
  });
}

/** Implements `IndexHost#refreshIndex`. */
export function refreshIndex(
  engine: RegionServer,
  name: string,
  family: string,
  from: RefreshPosition | null,
): Promise<RefreshStep | null> {
  return BuildStep.run<RefreshStep>(engine, name, family, async (step) => {
    const { among = 'records', after = NO_BYTES } = from ?? {};
    const found = await step.read({ among, after });
    const duplicates: Duplicate[] = [];
    if (found.length === 0) {
      await engine.sync();
      return {
        rows: 0,
        duplicates,
        next: among === 'records' ? { among: 'entries', after: NO_BYTES } : null,
      };
    }
    await (among === 'records' ? step.fill(found, duplicates) : step.deleteStale(found));
    const rows = among === 'records' ? found.length : 0;
    return { rows, duplicates, next: { among, after: found.at(-1)!.row } };
  });
}
