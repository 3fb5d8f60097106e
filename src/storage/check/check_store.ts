/** The whole check of a store, closed or running: manifest, regions, store files and log. */
import {
  CorruptionException,
  FileNotFoundException,
  IoException,
  isUnreadable,
  readingAround,
  type Env,
  type Hole,
} from '../../io/index.ts';
import {
  DataLayout,
  FolderClaim,
  baseName,
  logBoundsOf,
  readManifest,
  storeFilePaths,
  type ManifestReader,
  type ManifestState,
} from '../manifest/index.ts';
import { recoverLog, segmentPath, type SegmentVerdict, verifyLog } from '../wal/index.ts';
import { checkFiles, holeError } from './file_check.ts';
import { checkArchive, checkCells, recoverOptionsOf } from './log_check.ts';
import { liveRegions, liveTables, regionFault } from './region_check.ts';
import {
  REPAIR_REMEDY,
  type CheckReport,
  type CheckWork,
  type CheckedPart,
  type Finding,
} from './report.ts';
import { returnedFiles } from './returned_files.ts';

/** So often the manifest of a running store is read before an error counts as damage. */
const MANIFEST_READS_MAX = 3;
const UNNAMED_SHOWN_MAX = 3;
const RUN_REPAIR = "stop the store and run 'cellar check --repair'";

class Report implements CheckReport {
  readonly checked: { part: CheckedPart; summary: string }[] = [];
  readonly findings: Finding[] = [];

  add(part: CheckedPart, path: string, problem: string, remedy: string = REPAIR_REMEDY): void {
    this.findings.push({ part, path, problem, remedy });
  }

  /** Runs a step that returns its summary, and notes the CorruptionException that ends it. */
  async step(part: CheckedPart, check: () => Promise<string>): Promise<void> {
    try {
      this.checked.push({ part, summary: await check() });
    } catch (error) {
      if (!(error instanceof CorruptionException || isUnreadable(error))) throw error;
      this.checked.push({ part, summary: 'not checked beyond the damage' });
      this.add(part, error.path, error.message);
    }
  }

  /** As `step`, for a check that reads around unreadable sectors. Each file with one is damaged. */
  async stepAround(
    part: CheckedPart,
    env: Env,
    check: (env: Env) => Promise<string>,
  ): Promise<void> {
    const holes: Hole[] = [];
    await this.step(part, () => check({ ...env, fs: readingAround(env.fs, holes) }));
    for (const hole of holes) {
      if (this.findings.some(({ path }) => path === hole.path)) continue;
      this.add(part, hole.path, holeError(hole).message);
    }
  }

  addVerdicts(part: CheckedPart, verdicts: readonly SegmentVerdict[]): string {
    for (const { path, fault } of verdicts) {
      if (fault !== null) this.add(part, path, `${path}: ${fault}`);
    }
    return `${verdicts.length} segment(s)`;
  }
}

/**
 * Checks the store in a folder that no process has open, and changes nothing. Throws
 * FileNotFoundException if it holds no store, NewerVersionException and IoException.
 */
export async function checkFolder(work: CheckWork, dir: string): Promise<CheckReport> {
  const { env } = work;
  const layout = new DataLayout(dir);
  const report = new Report();
  const read: ManifestReader[] = [];
  await report.step('manifest', async () => {
    read.push(await requireManifest(env, dir));
    return summaryOf(read[0]!);
  });
  await checkUnfinished(env, layout, report);
  const [manifest] = read;
  if (manifest === undefined) return report;
  // The linked files of a copy are another store's, and say nothing about this one.
  if (!(await ownsLinkedFolders(env, layout, manifest, report))) return report;
  await checkTables(work, layout, manifest, report, await describeUnnamed(env, layout, manifest));
  work.begin('log');
  await report.stepAround('log', env, async (around) => {
    const options = { ...recoverOptionsOf(manifest), dryRun: true };
    const log = await recoverLog(around, layout.wal, options, (record) =>
      checkCells(manifest, record),
    );
    const end = log.cleanEnd || log.segments.length === 0 ? '' : ', not closed';
    return `${log.segments.length} segment(s), ${log.recordCount} record(s)${end}`;
  });
  await report.stepAround('log archive', env, async (around) =>
    report.addVerdicts('log archive', await checkArchive(around, layout)),
  );
  return report;
}

/** Checks the files of a running store, whose open manifest is `manifest`. Throws IoException. */
export async function checkRunning(
  work: CheckWork,
  layout: DataLayout,
  manifest: ManifestReader,
): Promise<CheckReport> {
  const { env } = work;
  const report = new Report();
  await report.step('manifest', async () => summaryOf(await readSteadily(env, layout.dir)));
  await checkUnfinished(env, layout, report);
  await checkTables(work, layout, manifest, report);
  work.begin('log');
  await report.stepAround('log', env, async (around) => {
    const verdicts = await verifyLog(around, layout, (bytes) => work.step(bytes));
    const { start } = logBoundsOf(manifest);
    const path = segmentPath(layout.wal, start ?? 0);
    const isGone = start !== null && (await env.fs.stat(path)) === null;
    if (isGone && logBoundsOf(manifest).start === start) {
      report.add('log', path, `log segment ${path} is missing`, 'flush all tables now');
    }
    return report.addVerdicts('log', verdicts);
  });
  return report;
}

/** Returns the state of the manifest. Throws FileNotFoundException if the folder holds no store. */
export async function requireManifest(env: Env, dir: string): Promise<ManifestState> {
  const manifest = await readManifest(env, dir);
  if (manifest === null) throw new FileNotFoundException(`${dir} holds no store`, dir);
  return manifest;
}

/** A checkpoint that replaces the record file during the read looks like damage. */
async function readSteadily(env: Env, dir: string): Promise<ManifestReader> {
  for (let reads = 1; ; reads++) {
    try {
      return await requireManifest(env, dir);
    } catch (error) {
      const isRace = error instanceof CorruptionException || error instanceof FileNotFoundException;
      if (!isRace || reads === MANIFEST_READS_MAX) throw error;
    }
  }
}

const summaryOf = (manifest: ManifestReader): string =>
  `${liveTables(manifest).length} table(s), ${[...manifest.all('file')].length} file record(s)`;

async function checkTables(
  work: CheckWork,
  layout: DataLayout,
  manifest: ManifestReader,
  report: Report,
  filesNote = '',
): Promise<void> {
  let regions = 0;
  for (const table of liveTables(manifest)) {
    regions += liveRegions(manifest, table.id).length;
    const fault = regionFault(manifest, table);
    if (fault !== null) report.add('regions', layout.manifest, fault);
  }
  report.checked.push({ part: 'regions', summary: `${regions} region(s)` });
  const { summary, damaged } = await checkFiles(work, layout, manifest);
  report.checked.push({ part: 'store files', summary: summary + filesNote });
  for (const { part, path, problem, remedy } of damaged) report.add(part, path, problem, remedy);
  for (const returned of await returnedFiles(work, layout, manifest)) {
    const path = layout.resolve(returned.path);
    const remedy = `${RUN_REPAIR} to take it back, or move it out of the data folder`;
    report.add('store files', path, `${path}, which a repair gave up, is back`, remedy);
  }
}

async function ownsLinkedFolders(
  env: Env,
  layout: DataLayout,
  manifest: ManifestReader,
  report: Report,
): Promise<boolean> {
  try {
    await FolderClaim.verify(env.fs, layout, () => Promise.resolve(manifest));
    return true;
  } catch (error) {
    if (!(error instanceof IoException)) throw error;
    report.add('manifest', error.path, error.message, 'settle that first; a repair cannot');
    return false;
  }
}

async function checkUnfinished(env: Env, layout: DataLayout, report: Report): Promise<void> {
  const path = layout.repairReport;
  if ((await env.fs.stat(path)) === null) return;
  report.checked.push({ part: 'repair', summary: 'interrupted' });
  const remedy = `${RUN_REPAIR} to finish it and print what it lost`;
  report.add('repair', path, `a repair was interrupted; its plan is in ${path}`, remedy);
}

/** Such files are no damage, because interrupted work leaves them, but one may hold missed rows. */
async function describeUnnamed(
  env: Env,
  layout: DataLayout,
  manifest: ManifestReader,
): Promise<string> {
  const named = new Set(Array.from(manifest.all('file'), ({ path }) => baseName(path)));
  const unnamed: string[] = [];
  for await (const path of storeFilePaths(env.fs, layout)) {
    if (!named.has(baseName(path))) unnamed.push(path);
  }
  if (unnamed.length === 0) return '';
  const shown = unnamed.slice(0, UNNAMED_SHOWN_MAX).join(', ');
  return `; ${unnamed.length} more that the manifest does not name, such as ${shown}`;
}
