/** Salvages the log: every whole record stays, and each gap becomes a range of lost commits. */
import { CorruptionException, type Env } from '../../io/index.ts';
import { acceptLogLoss, setAside } from '../../manifest/index.ts';
import { type LogRecord, type RecoverOptions, recoverLog } from '../../wal/index.ts';
import { checkArchive, recoverOptionsOf } from '../log_check.ts';
import { renameSegments } from './misnamed.ts';
import type { RepairPlan } from './plan.ts';

/** Repairs the live log and its archive. `onRecord` sees every whole record, perhaps repeatedly. */
export async function repairLog(
  plan: RepairPlan,
  onRecord: (record: LogRecord) => void,
): Promise<void> {
  const env = await renameSegments(plan);
  const { layout } = plan;
  const options = { ...recoverOptionsOf(plan.state), salvage: true };
  const { without, log } = await survey(env, layout.wal, options, onRecord);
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
  if (log.lost.length + without.size + headers.length > 0) {
    plan.actions.push(`salvage ${log.recordCount} record(s) of the log`, ...headers);
    plan.apply(...acceptLogLoss(plan.state));
    if (!plan.isDryRun) {
      for (const path of without) await setAside(env.fs, layout, path);
      // Salvage writes into damaged segments, and cuts what follows the end of the log.
      for (const path of await touchedSegments(plan, log)) {
        await setAside(env.fs, layout, path, { keep: true });
      }
      await recoverLog(env, layout.wal, options, () => undefined);
    }
  }
  await repairArchive(plan);
}

type Recovered = Awaited<ReturnType<typeof recoverLog>>;

/** Runs salvage dry, leaving out each segment that it cannot go past, such as a misplaced one. */
async function survey(
  env: Env,
  dir: string,
  options: RecoverOptions,
  onRecord: (record: LogRecord) => void,
): Promise<{ without: ReadonlySet<string>; log: Recovered }> {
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

async function touchedSegments({ context, layout }: RepairPlan, log: Recovered): Promise<string[]> {
  const { fs } = context.work.env;
  if ((await fs.stat(layout.wal)) === null) return [];
  const paths = (await fs.list(layout.wal)).map((name) => `${layout.wal}/${name}`);
  const kept = log.segments.map(({ path }) => path);
  const damaged = log.lost.map(({ path }) => path);
  return paths.filter((path) => damaged.includes(path) || !kept.includes(path));
}

/** The archive must reach the live log without a gap: everything up to the damage leaves it. */
async function repairArchive(plan: RepairPlan): Promise<void> {
  const verdicts = await checkArchive(plan.context.work.env, plan.layout);
  const last = verdicts.findLastIndex(({ fault }) => fault !== null);
  if (last < 0) return;
  const end = verdicts[last]!.isAfterGap === true ? last : last + 1;
  plan.unwanted.push(...verdicts.slice(0, end).map(({ path }) => path));
  plan.actions.push(`set aside ${end} archived segment(s); the next backup must be a full one`);
  plan.apply(...acceptLogLoss(plan.state));
}
