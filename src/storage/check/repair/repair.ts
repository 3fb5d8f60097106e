/**
 * Repairs a data folder and deletes nothing. It first plans the whole repair without writing, and
 * then acts in this order, so that an interrupted repair can be run again and hides nothing:
 *
 * 1. The report of losses becomes durable.
 * 2. Salvaged store files are written under new names.
 * 3. The manifest is replaced atomically. It ends the backup chains, if content changes.
 * 4. The log is salvaged in place. The manifest then forgets how far the log once reached.
 * 5. Damaged files, and at last the report, move to `lost+found`.
 */
import {
  CorruptionException,
  FileNotFoundException,
  isUnreadable,
  keepStoreOwner,
  readingAround,
  type Env,
  type Hole,
} from '../../../io/index.ts';
import {
  DataLayout,
  FolderClaim,
  LOG_FLUSHED,
  ONLY,
  acceptChangedRows,
  acceptLogLoss,
  copySynced,
  detachDisplacedHolder,
  floorSetting,
  namedFiles,
  put,
  remove,
  replaceManifest,
  salvageManifest,
  setAside,
  type Edit,
  type SalvagedManifest,
} from '../../manifest/index.ts';
import { segmentNumbersIn, storeIdOfLog } from '../../wal/index.ts';
import { requireManifest } from '../check_store.ts';
import { checkFiles, type DamagedFile } from '../file_check.ts';
import { liveTables, regionFault } from '../region_check.ts';
import type { CheckWork, Finding, Loss, RepairReport } from '../report.ts';
import { installIfCommitted } from './committed.ts';
import { Decisions } from './decisions.ts';
import { planFileRepairs } from './files.ts';
import { beginReport, distinctLosses, endReport, readUnfinished } from './journal.ts';
import { planLogRepair } from './log.ts';
import { TSO_LOGICAL_BITS } from './orphan_file.ts';
import { Orphans } from './orphans.ts';
import { forgetOwnerless } from './ownerless.ts';
import { RepairPlan } from './plan.ts';
import { takeBackReturned } from './returned.ts';
import { finishRollbacks } from './rolled_back.ts';
import { dropSuperseded, resetRegions, unbuildIndexes } from './tables.ts';

interface RepairOptions {
  readonly dryRun: boolean;
  /** Takes the report. Until it has settled, a later run would report the losses again. */
  readonly onReport?: (report: RepairReport) => Promise<void>;
}

/** What is left of the manifest. */
interface FoundManifest extends SalvagedManifest {
  /** An open would refuse it. */
  readonly isDamaged: boolean;
}

/**
 * Repairs the store in `dir`, whose lock the caller holds; with `dryRun` it only reports. The
 * losses include those of an interrupted repair. Throws FileNotFoundException if the folder holds
 * no store, NewerVersionException and IoException.
 */
export async function repairFolder(
  work: CheckWork,
  dir: string,
  { dryRun, onReport }: RepairOptions,
): Promise<RepairReport> {
  const { env } = work;
  keepStoreOwner(env.fs, dir);
  const layout = new DataLayout(dir);
  const found = await findManifest(env, layout);
  const readState = (): Promise<typeof found.state> => Promise.resolve(found.state);
  if (dryRun) await FolderClaim.verify(env.fs, layout, readState);
  const claim = dryRun ? null : await FolderClaim.take(env.fs, layout, readState);
  try {
    const plan = new RepairPlan(work, layout, found.state);
    const remaining = await planRepair(plan, found);
    const acts = claim !== null && plan.actions.length > 0;
    if (acts) await carryOut(plan, found, claim);
    const report = { actions: plan.actions, losses: plan.losses, remaining };
    await onReport?.(report);
    if (acts) await endReport(env, layout);
    return report;
  } finally {
    await claim?.release();
  }
}

/** A manifest that an open would take is taken as it is. Otherwise the log names the store. */
async function findManifest(env: Env, layout: DataLayout): Promise<FoundManifest> {
  const holes: Hole[] = [];
  const around = { ...env, fs: readingAround(env.fs, holes) };
  const state = await requireManifest(env, layout.dir).catch((error: unknown) => {
    if (error instanceof CorruptionException || isUnreadable(error)) return null;
    throw error;
  });
  const storeId = state?.get('store', ONLY)!.storeId ?? (await storeIdOfLog(around.fs, layout.wal));
  const salvaged = await salvageManifest(around, layout.dir, storeId);
  if (state !== null) {
    // A repair may lose the record of a flush, and the WAL then has to supply those cells.
    state.apply(remove('setting', LOG_FLUSHED));
    return { ...salvaged, state, isUnbroken: true, isDamaged: false };
  }
  // Records in an unreadable sector at the end look like a torn write.
  const isCut = holes.some(
    ({ path, to }) => path.startsWith(layout.manifest) && to > salvaged.endAt,
  );
  return { ...salvaged, isUnbroken: salvaged.isUnbroken && !isCut, isDamaged: true };
}

/** Fills the plan, and returns the damage that a repair leaves alone. Writes nothing. */
async function planRepair(plan: RepairPlan, found: FoundManifest): Promise<Finding[]> {
  const { layout, state } = plan;
  const unfinished = await readUnfinished(plan.fs, layout);
  if (unfinished !== null) {
    plan.actions.push('finish an interrupted repair, whose losses are listed again');
    plan.losses.push(...unfinished.losses);
    plan.unwanted.push(...unfinished.unwanted.filter((path) => path.startsWith(layout.data)));
  }
  if (found.isDamaged)
    plan.actions.push('rebuild the manifest from its whole records and its copy');
  planRegionRepairs(plan, found);
  dropSuperseded(plan);
  if (!found.isUnbroken) forgetOwnerless(plan);
  await takeBackReturned(plan);
  const decisions = new Decisions();
  const orphans = new Orphans(plan, decisions);
  await orphans.findFiles();
  await planLogRepair(plan, (record) => orphans.noteRecord(record));
  if (found.paths.length === 0 && !orphans.hasFiles && !(await hasLog(plan))) {
    throw new FileNotFoundException(`${layout.dir} holds no store`, layout.dir);
  }
  const isBehind = await hasLostRecords(plan, found, orphans);
  if (isBehind) acceptManifestLoss(plan, orphans);
  const damaged = await findDamagedFiles(plan, decisions, isBehind && found.isDamaged);
  await planFileRepairs(plan, damaged);
  plan.losses = distinctLosses(plan.losses);
  // No backup can carry such a change: a restore of its chain would have other rows than the store.
  if (plan.endsBackupChains || plan.losesLog || plan.losses.some(changesRows)) {
    unbuildIndexes(plan);
    if (state.size('backup') > 0) plan.actions.push('end the backup chains: take a full backup');
    plan.apply(...acceptChangedRows(state, listChangedTables(plan)));
  }
  return damaged
    .filter(({ isRepairable }) => !isRepairable)
    .map(({ part, path, problem, remedy }) => ({ part, path, problem, remedy }));
}

/**
 * Returns the damaged files. A transaction's file is repairable only if it is committed, or if it is
 * missing and `isManifestCut`: a compaction or rollback whose record is lost may have deleted it,
 * and then no copy of it can be restored.
 */
async function findDamagedFiles(
  plan: RepairPlan,
  decisions: Decisions,
  isManifestCut: boolean,
): Promise<DamagedFile[]> {
  const files: DamagedFile[] = [];
  const found = await checkFiles(plan.work, plan.layout, plan.state);
  for (const damaged of finishRollbacks(plan, decisions, found.damaged)) {
    const file = installIfCommitted(plan, decisions, damaged);
    const mayBeDeleted = isManifestCut && (await plan.fs.stat(file.path)) === null;
    files.push(mayBeDeleted ? { ...file, isRepairable: true } : file);
  }
  return files;
}

const changesRows = ({ kind }: Loss): boolean => kind !== 'history' && kind !== 'snapshot';

/** Returns null if the rows, or the logged commits, of any table may have changed. */
function listChangedTables({ losses, losesLog, endsBackupChains }: RepairPlan): string[] | null {
  const tables = losses.filter(changesRows).map(({ table }) => table);
  if (losesLog || endsBackupChains) return null;
  return tables.every((table) => table !== null) ? tables : null;
}

const hasLog = async ({ fs, layout }: RepairPlan): Promise<boolean> =>
  (await segmentNumbersIn(fs, layout.wal)).length > 0;

function planRegionRepairs(plan: RepairPlan, found: FoundManifest): void {
  for (const kind of ['table', 'region', 'file'] as const) {
    for (const { id } of plan.state.all(kind)) plan.reserveId(kind, id);
  }
  // A dropped table is opened too, and a gap may have taken the records of its regions.
  for (const table of found.isUnbroken ? liveTables(plan.state) : [...plan.state.all('table')]) {
    const fault = regionFault(plan.state, table);
    if (fault === null) continue;
    resetRegions(plan, table);
    plan.actions.push(`merge all regions of table ${table.name} into one: ${fault}`);
  }
}

/**
 * Whether the manifest is behind the files or the log. A newer file alone proves nothing: an
 * interrupted flush, load or restore leaves such files in a healthy store.
 */
async function hasLostRecords(
  plan: RepairPlan,
  found: FoundManifest,
  orphans: Orphans,
): Promise<boolean> {
  if (!found.isUnbroken || orphans.hasLogged) return true;
  if (found.isConfirmed) return false;
  const isSuspect = found.isDamaged || plan.losesLog;
  return (isSuspect && orphans.hasNewerFile) || lacksFiles(plan);
}

async function lacksFiles({ fs, layout, state }: RepairPlan): Promise<boolean> {
  for (const path of namedFiles(state).keys()) {
    if ((await fs.stat(layout.resolve(path))) === null) return true;
  }
  return false;
}

/** The oracle's state is outdated, and history files without their records cannot be read. */
function acceptManifestLoss(plan: RepairPlan, orphans: Orphans): void {
  plan.actions.push('rebuild lost manifest records from the store files and the log');
  plan.lose({ kind: 'catalog', path: plan.layout.manifest });
  orphans.adopt();
  plan.apply(remove('oracle', ONLY));
  const nowTso = BigInt(plan.work.env.clock.nowMs()) << TSO_LOGICAL_BITS;
  for (const { id } of [...plan.state.all('table')]) {
    plan.apply(put('setting', { name: floorSetting(id), value: nowTso.toString() }));
  }
}

async function carryOut(plan: RepairPlan, old: FoundManifest, claim: FolderClaim): Promise<void> {
  const { layout, fs, state } = plan;
  const { env } = plan.work;
  let generation = old.nextGeneration;
  const install = (edits: readonly Edit[]): Promise<void> => {
    plan.apply(...edits);
    return replaceManifest(env, layout.dir, state, generation++);
  };
  await beginReport(fs, plan);
  // The next open does this again, and warns if it fails.
  await detachDisplacedHolder(fs, layout);
  for (const step of plan.fileSteps) await step();
  for (const path of old.paths) await setAside(fs, layout, path, { by: copySynced });
  await install([]);
  await claim.renew(state, install);
  for (const step of plan.logSteps) await step();
  if (plan.losesLog) await install(acceptLogLoss(state));
  const named = new Set(Array.from(state.all('file'), ({ path }) => layout.resolve(path)));
  for (const path of plan.unwanted) {
    if (!named.has(path) && (await fs.stat(path)) !== null) await setAside(fs, layout, path);
  }
}
