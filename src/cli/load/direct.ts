/**
 * The fast path of a load into an empty table. One pass checks and stages the lines, and they are
 * committed after it.
 *
 * The load falls back to the slow path, a check and then batches, if the file is refused, if it
 * repeats a key or a unique value, or if the disk has no space to sort it. So only the slow path
 * reports a file's errors.
 */
import type { PortableConnection, TableSchema } from '../../base/model/index.ts';
import { openToolTable, readExpiryRule } from '../../records/index.ts';
import { StagedRows } from '../../core/engine/index.ts';
import type { LoadFile } from './file.ts';
import {
  TooManyBadLinesException,
  loadLines,
  type LoadFigures,
  type LoadOptions,
} from './loader.ts';
import type { LoadContext, LoadLine, LoadPlan } from './plan.ts';
import type { Reporter } from './reporter.ts';
import { NeedsBatches, StagedWriter } from './staged_writer.ts';

/** The characters of the messages that may wait for the commit. */
const HELD_LENGTH_MAX = 16 * 1024 * 1024;
const NOTHING_LOADED: LoadFigures = {
  lines: 0,
  cells: 0,
  badLines: 0,
  expiredLines: 0,
  lastLine: 0,
  isStopped: true,
};

export interface LoadJob {
  readonly store: PortableConnection;
  readonly schema: TableSchema;
  readonly file: LoadFile;
  readonly reading: LoadContext;
  readonly options: LoadOptions;
  /** Reported before the messages of the lines. */
  readonly warnings: readonly string[];
  readonly reporter: Reporter;
}

export interface Loaded {
  /** Null if Ctrl-C came between two passes. */
  readonly plan: LoadPlan | null;
  readonly figures: LoadFigures;
}

/** The file has settled an ambiguous value otherwise than it was staged. */
class Misread extends Error {}
class Stopped extends Error {}

/**
 * Returns null, with nothing written or reported, if the file has to be loaded in batches. Ctrl-C
 * loads nothing, or comes too late. Throws as `StagedRows#commit` does.
 */
export async function loadDirectly(job: LoadJob): Promise<Loaded | null> {
  const loaded = await tryStaging(job);
  return loaded ?? (job.reporter.isStopped ? { plan: null, figures: NOTHING_LOADED } : null);
}

async function tryStaging(job: LoadJob): Promise<Loaded | null> {
  const staged = await StagedRows.begin(job.store, job.schema.name);
  if (staged === null) return null;
  job.reporter.hold();
  let loaded: Loaded | null = null;
  try {
    return (loaded = await stageAndCommit(job, staged));
  } catch (error) {
    if (error instanceof NeedsBatches || error instanceof TooManyBadLinesException) return null;
    if (!(error instanceof Misread)) throw error;
  } finally {
    job.reporter.release(loaded?.figures.isStopped === false);
    await staged.discard();
  }
  job.reading.conventions.endSurvey();
  return tryStaging(job);
}

async function stageAndCommit(job: LoadJob, staged: StagedRows): Promise<Loaded | null> {
  const { store, schema, reporter } = job;
  job.warnings.forEach(reporter.warn);
  reporter.listen();
  const rule = readExpiryRule(schema);
  // The commit cannot leave a repeated key out, and does not see those of expired lines.
  const reading = { ...job.reading, ignoresRepeats: job.options.errorsMax === 0 && rule === null };
  const { input, plan } = await job.file.read(reading, reporter.warn).catch(leaveToBatches);
  const writer = new StagedWriter(staged, rule);
  try {
    const figures = await loadLines(writer, settledLines(job, plan), job.options, {
      badLine: reporter.badLine,
      isStopped: () => reporter.isStopped,
      // A small file that is refused would draw a bar before its error.
      progress: (current) => (staged.isLarge ? reporter.progress(input, current) : undefined),
    });
    requireRunning(reporter);
    // Notes the formerly required fields that these records may lack.
    await openToolTable(store, schema.name, schema, 'records');
    const onStep = (): void => {
      requireRunning(reporter);
      reporter.progress(input, figures);
    };
    const outcome = await staged.commit({ onStep });
    return outcome === 'committed' ? { plan, figures } : null;
  } catch (error) {
    if (error instanceof Stopped) return { plan, figures: NOTHING_LOADED };
    throw error;
  }
}

/** Yields the lines while their guesses hold. Otherwise it surveys the rest, and throws Misread. */
async function* settledLines(
  { reading, reporter }: LoadJob,
  plan: LoadPlan,
): AsyncGenerator<readonly LoadLine[]> {
  let hasMisread = false;
  try {
    for await (const lines of plan.lines) {
      if (reporter.isStopped) return;
      if (reporter.heldLength > HELD_LENGTH_MAX) throw new NeedsBatches();
      hasMisread ||= reading.conventions.hasMisread;
      if (!hasMisread) yield lines;
    }
  } catch (error) {
    leaveToBatches(error);
  }
  if (hasMisread) throw new Misread();
}

function requireRunning({ isStopped }: Reporter): void {
  if (isStopped) throw new Stopped();
}

/** The next pass meets the file's error again. With --columns, it first loads the lines before it. */
function leaveToBatches(cause: unknown): never {
  throw new NeedsBatches('the file could not be read', { cause });
}
