/** Plans the salvage of the log: every whole record stays, and each gap is a range of lost commits. */
import { joinHalves } from '../../../base/cell/index.ts';
import {
  CorruptionException,
  linkOrCopy,
  parentOf,
  type Env,
  type Hole,
} from '../../../io/index.ts';
import { baseName, copySynced, setAside } from '../../manifest/index.ts';
import {
  recoverLog,
  segmentNumber,
  segmentNumbersIn,
  segmentPath,
  type LogRecord,
  type RecoverOptions,
  type RecoveredLog,
} from '../../wal/index.ts';
import { checkArchive, recoverOptionsOf } from '../log_check.ts';
import { planRenames } from './misnamed.ts';
import type { RepairPlan } from './plan.ts';

/** Bytes that are zero where the log never had a record. */
const PROBE_BYTES = 8;

/** Plans the repair of the log and its archive. `onRecord` sees each whole record, perhaps twice. */
export async function planLogRepair(
  plan: RepairPlan,
  onRecord: (record: LogRecord) => void,
): Promise<void> {
  const { layout, fs } = plan;
  const env = { ...plan.work.env, fs };
  const renamed = { ...env, fs: await planRenames(plan) };
  const options = { ...recoverOptionsOf(plan.state), salvage: true };
  const { without, log } = await survey(renamed, layout.wal, options, onRecord);
  const headers = log.notes.filter((note) => note.endsWith('header rewritten'));
  for (const { path, afterTso, beforeTso } of log.lost) {
    const firstTso = afterTso === null ? null : afterTso + 1n;
    const lastTso = beforeTso === null ? null : beforeTso - 1n;
    if (firstTso !== null && lastTso !== null && firstTso > lastTso) continue;
    plan.lose({ kind: 'commits', path, firstTso, lastTso });
  }
  for (const path of without) {
    plan.actions.push(`set aside ${path}, which does not belong into this log`);
    if (log.lost.length === 0) plan.lose({ kind: 'commits', path });
  }
  const isTailLost = await loseUnreadableTail(plan, renamed, log);
  if (isTailLost || log.lost.length + without.size + headers.length > 0) {
    plan.actions.push(`salvage ${log.recordCount} record(s) of the log`, ...headers);
    plan.losesLog = true;
    plan.logSteps.push(async () => {
      for (const path of without) await setAside(fs, layout, path);
      // Salvage writes into damaged segments, and cuts what follows the end of the log.
      for (const path of await touchedSegments(plan, log)) {
        await setAside(fs, layout, path, { by: copySynced });
      }
      await recoverLog(env, layout.wal, options, () => undefined);
    });
  }
  await planArchiveRepair(plan, env, log);
  planRewrites(plan);
}

/** Runs salvage dry, leaving out each segment that it cannot go past, such as a misplaced one. */
async function survey(
  env: Env,
  dir: string,
  options: RecoverOptions,
  onRecord: (record: LogRecord) => void,
): Promise<{ without: ReadonlySet<string>; log: RecoveredLog }> {
  const without = new Set<string>();
  for (;;) {
    try {
      const dry = { ...options, dryRun: true, without };
      return { without, log: await recoverLog(env, dir, dry, onRecord) };
    } catch (error) {
      if (!(error instanceof CorruptionException) || without.has(error.path)) throw error;
      without.add(error.path);
    }
  }
}

/**
 * Recovery takes an unreadable sector in the last records for a torn write. Reports that loss,
 * unless the log visibly ends before the sector. Returns whether there is one.
 */
async function loseUnreadableTail(plan: RepairPlan, env: Env, log: RecoveredLog): Promise<boolean> {
  const last = log.segments.at(-1);
  const isAfterEnd = ({ path, to }: Hole): boolean => path === last?.path && to > log.endOffset;
  const holes = plan.holes.filter(isAfterEnd);
  if (last === undefined || holes.length === 0) return false;
  const next = (await env.fs.readFile(last.path)).subarray(log.endOffset).subarray(0, PROBE_BYTES);
  const isNextReadable = holes.every(({ from }) => from >= log.endOffset + PROBE_BYTES);
  if (isNextReadable && next.every((byte) => byte === 0)) return false;
  const lastTso = joinHalves(log.lastHigh, log.lastLow);
  plan.lose({ kind: 'commits', path: last.path, firstTso: lastTso === 0n ? null : lastTso + 1n });
  return true;
}

async function touchedSegments({ fs, layout }: RepairPlan, log: RecoveredLog): Promise<string[]> {
  const kept = log.segments.map(({ path }) => path);
  const damaged = log.lost.map(({ path }) => path);
  return (await segmentNumbersIn(fs, layout.wal))
    .map((number) => segmentPath(layout.wal, number))
    .filter((path) => damaged.includes(path) || !kept.includes(path));
}

/**
 * The archive must reach the live log without a gap: everything up to the damage leaves it. If no
 * live segment is left, all of it leaves, because the new log reuses its numbers.
 */
async function planArchiveRepair(plan: RepairPlan, env: Env, log: RecoveredLog): Promise<void> {
  const verdicts = await checkArchive(env, plan.layout);
  const isLogLost = log.segments.length === 0;
  const last = verdicts.findLastIndex(({ fault }) => isLogLost || fault !== null);
  if (last < 0) return;
  const end = verdicts[last]!.isAfterGap === true && !isLogLost ? last : last + 1;
  plan.unwanted.push(...verdicts.slice(0, end).map(({ path }) => path));
  plan.actions.push(`set aside ${end} archived segment(s)`);
  plan.endsBackupChains = true;
}

/** Replaces each segment with an unreadable sector by a copy, before any other step reads it. */
function planRewrites(plan: RepairPlan): void {
  const { fs, layout } = plan;
  for (const path of new Set(plan.holes.map((hole) => hole.path))) {
    if (segmentNumber(baseName(path)) === 0 || plan.unwanted.includes(path)) continue;
    plan.actions.push(`replace ${path}, which has an unreadable sector, by a copy`);
    plan.logSteps.unshift(async () => {
      // Recovery removes a file of this name that a crash leaves.
      const copy = path.replace(/wal$/, 'new');
      await setAside(fs, layout, path, { by: linkOrCopy });
      await copySynced(fs, path, copy);
      await fs.rename(copy, path);
      await fs.syncFolder(parentOf(path));
    });
  }
}
