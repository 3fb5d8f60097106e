/** Builds, completes or rebuilds an index, step by step. Any number of callers may overlap. */
import { NO_BYTES, equalBytes } from '../../../base/cell/index.ts';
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

/**
 * Implements `IndexHost#completeIndex`. A pass belongs to one descriptor, and starts again with the
 * next, because an alter may have made the records behind it lack entries.
 */
export function completeIndex(
  engine: RegionServer,
  name: string,
  family: string,
): Promise<FillStep | null> {
  return BuildStep.run(engine, name, family, async (step) => {
    const { table } = step;
    const said = (): boolean | undefined =>
      table.families[table.knownFamilyIndex(family)]?.settings.isCompleteIndex;
    if (!step.isIncomplete) return { rows: 0, isDone: true };
    engine.catalog.writable(name);
    if (said() === undefined) {
      // From here on, no earlier release opens the store and writes behind the saved position.
      await engine.schema.markIncomplete(table, family);
      return { rows: 0, isDone: false };
    }
    const { describedTso } = table;
    const mark = Buffer.alloc(8);
    mark.writeBigUInt64BE(describedTso);
    const saved = await step.savedPosition();
    const isOwn = equalBytes(saved.subarray(0, mark.length), mark);
    const after = isOwn ? saved.subarray(mark.length) : NO_BYTES;
    const records = await step.read({ among: 'records', after });
    if (records.length > 0) await step.complete(records, mark);
    else {
      await engine.syncCommits();
      await engine.schema.markComplete(table, family, describedTso);
    }
    return { rows: records.length, isDone: !step.isIncomplete };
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
