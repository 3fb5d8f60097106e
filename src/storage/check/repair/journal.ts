/**
 * The durable report of a repair: JSON with `version` 1, `actions`, `losses` (rows in hex, TSOs in
 * decimal) and `unwanted` (relative paths). It is `DIR/cellar-repair.json` from before the first
 * change until the repair has ended, and is then kept in `lost+found`.
 */
import { type Env, type FileSystem, moveFile, replaceFile } from '../../../io/index.ts';
import { type DataLayout, lostAndFound } from '../../manifest/index.ts';
import type { Loss } from '../report.ts';
import { openLoss, type RepairPlan } from './plan.ts';

/** On disk. */
const VERSION = 1;

/** What an interrupted repair had planned. */
export interface Unfinished {
  readonly losses: readonly Loss[];
  readonly unwanted: readonly string[];
}

type LossText = Pick<Loss, 'kind' | 'path' | 'table' | 'family'> &
  Record<'startRow' | 'stopRow', string> &
  Record<'firstTso' | 'lastTso', string | null>;

const encodeLoss = (loss: Loss): LossText => ({
  kind: loss.kind,
  path: loss.path,
  table: loss.table,
  family: loss.family,
  startRow: Buffer.from(loss.startRow).toString('hex'),
  stopRow: Buffer.from(loss.stopRow).toString('hex'),
  firstTso: loss.firstTso?.toString() ?? null,
  lastTso: loss.lastTso?.toString() ?? null,
});

const decodeLoss = (text: LossText): Loss => ({
  ...text,
  startRow: Buffer.from(text.startRow, 'hex'),
  stopRow: Buffer.from(text.stopRow, 'hex'),
  firstTso: text.firstTso === null ? null : BigInt(text.firstTso),
  lastTso: text.lastTso === null ? null : BigInt(text.lastTso),
});

/** Returns the losses without repetitions. */
export const distinctLosses = (losses: readonly Loss[]): Loss[] => [
  ...new Map(losses.map((loss) => [JSON.stringify(encodeLoss(loss)), loss])).values(),
];

/** Makes the plan's report durable. Throws IoException. */
export async function beginReport(fs: FileSystem, plan: RepairPlan): Promise<void> {
  const { layout, actions } = plan;
  const losses = plan.losses.map(encodeLoss);
  const unwanted = plan.unwanted.map((path) => layout.relative(path));
  const text = JSON.stringify({ version: VERSION, actions, losses, unwanted }, null, 2);
  await replaceFile(fs, layout.repairReport, Buffer.from(`${text}\n`));
}

/**
 * Moves the report to `lost+found`. The move is not synced, because no I/O may fail after it: the
 * caller would not get the losses, and the next run would not find them.
 */
export async function endReport({ fs, clock }: Env, layout: DataLayout): Promise<void> {
  await fs.ensureFolder(lostAndFound(layout));
  const pathOf = (ms: number): string => `${lostAndFound(layout)}/repair-${ms}.json`;
  let ms = Math.floor(clock.nowMs());
  while ((await fs.stat(pathOf(ms))) !== null) ms++;
  await moveFile(fs, layout.repairReport, pathOf(ms));
}

/** Returns null if no repair was interrupted. A damaged report means that anything may be lost. */
export async function readUnfinished(
  fs: FileSystem,
  layout: DataLayout,
): Promise<Unfinished | null> {
  const path = layout.repairReport;
  if ((await fs.stat(path)) === null) return null;
  const text = Buffer.from(await fs.readFile(path)).toString();
  try {
    const { losses, unwanted } = JSON.parse(text) as { losses: LossText[]; unwanted: string[] };
    return { losses: losses.map(decodeLoss), unwanted: unwanted.map((one) => layout.resolve(one)) };
  } catch {
    return { losses: [openLoss({ kind: 'commits', path })], unwanted: [] };
  }
}
