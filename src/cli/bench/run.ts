/** One run of `cellar bench`: the load, the workloads and their output. */
import { availableParallelism, cpus, totalmem } from 'node:os';
import { isOnHBase } from '../../base/model/index.ts';
import { StoreConnection } from '../../embedded/index.ts';
import { VERSION, replaceFile } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { UnsupportedOperationException } from '../../client/index.ts';
import { exportTables } from '../../tools/export/index.ts';
import { InterruptedIOException } from '../../tools/common/index.ts';
import { EXIT_FAILED, EXIT_INTERRUPTED, type CliContext } from '../runtime/context.ts';
import { errorText } from '../runtime/output.ts';
import { compared, readReports } from './compare.ts';
import { declareStore } from './declared_store.ts';
import { Driver } from './driver.ts';
import { checkFlags, checkPlot, type BenchFlags } from './flags.ts';
import { STOP_POLL_MS, measure, type Period } from './measure.ts';
import { plotReport } from './plot.ts';
import { NOISE_NOTE, figure, headLines, resultLine } from './report.ts';
import type { LeftOut, Report, Result } from './report.ts';
import { listOtherFolders, watchDisk, withScratch, type Scratch } from './scratch.ts';
import { tableAccounts, tableStore } from './table_store.ts';
import { WORKLOADS, type Bench } from './workloads.ts';

const WARM_UP_SHARE = 0.5;
const WARM_UP_MS_MAX = 10_000;

interface Watcher {
  readonly isStopped: () => boolean;
  /** Shows the progress on a terminal. An empty text clears it. */
  readonly show: (text: string) => void;
}

/** Runs the command and sets its exit status. Throws UsageError before it writes anything. */
export async function runBench(context: CliContext, given: BenchFlags): Promise<void> {
  const { env, stderr, progressStream } = context.io;
  const flags = checkFlags(given);
  const earlier = flags.compare === undefined ? [] : await readReports(env.fs, flags.compare);
  if (flags.plot !== undefined) await checkPlot(env.fs, flags.plot);
  const printer = context.printer(flags);
  const name = `cellar_bench_${Buffer.from(env.random.bytes(8)).toString('hex')}`;
  let isStopped = false;
  const show = (text: string): void => void progressStream?.write(`\r\x1b[K${text}`);
  const print = async (lines: readonly string[]): Promise<void> => {
    show('');
    if (!printer.json) printer.either({}, lines);
    if (!(await printer.flush())) isStopped = true;
  };
  const work = async (scratch: Scratch): Promise<void> => {
    for (const other of await listOtherFolders(env.fs, scratch)) {
      context.warn(
        `another run has left the folder ${other}: remove it, unless that run is still going`,
      );
    }
    const report = emptyReport(scratch, flags);
    await print(headLines(report, earlier[0] ?? null));
    const shortages: Error[] = [];
    const onShort = (error: Error): void => {
      shortages.push(error);
      isStopped = true;
    };
    using _watch = scratch.sync === null ? null : await watchDisk(env, scratch.folder, onShort);
    const watcher = { isStopped: () => isStopped, show };
    try {
      for await (const found of results(env, flags, scratch, watcher)) {
        if (isStopped) break;
        const result = 'reason' in found ? found : compared(found, earlier);
        if ('reason' in result) report.leftOut.push(result);
        else report.results.push(result);
        await print([resultLine(result)]);
      }
    } catch (error) {
      if (!(isStopped && error instanceof InterruptedIOException)) throw error;
    }
    printer.either({ ...report, isComplete: !isStopped }, earlier.length === 0 ? [] : NOISE_NOTE);
    await printer.flush();
    if (shortages.length > 0) throw shortages[0]!;
    if (isStopped || flags.plot === undefined) return;
    await replaceFile(env.fs, flags.plot, Buffer.from(plotReport(report)));
  };
  const onLeft = (what: string, error: unknown): Promise<unknown> => {
    context.exitStatus = EXIT_FAILED;
    const left = new Error(`${what} may be left, so remove it: ${errorText(error, false)}`);
    return stderr.write(`${errorText(left, printer.json)}\n`);
  };
  const interrupt = (): void => {
    [isStopped, context.exitStatus] = [true, EXIT_INTERRUPTED];
    show('');
    void stderr.write(`Interrupted: removing ${name}, which another Ctrl-C would leave\n`);
  };
  const release = context.io.onInterrupt(interrupt, { cleansUp: true });
  try {
    await withScratch(context, flags, name, (one) => work(one).finally(() => show('')), onLeft);
  } catch (error) {
    if (!(isStopped && error instanceof InterruptedIOException)) throw error;
  } finally {
    release();
  }
}

function emptyReport(scratch: Scratch, flags: BenchFlags): Report {
  const { rows, columns, valueSize, regions, distribution, callers, rate, compression } = flags;
  const { durability = scratch.durability, time, seed } = flags;
  const shape = { rows, columns, valueSize, indexes: flags.indexes, regions, distribution };
  const hardware = `${availableParallelism()} cores, ${Math.round(totalmem() / 2 ** 30)} GiB`;
  return {
    cellar: VERSION,
    machine: `${cpus()[0]?.model.trim() ?? process.arch}, ${hardware}, ${process.platform}, Node ${process.version}`,
    target: scratch.target,
    sync: scratch.sync,
    settings: { ...shape, callers, rate, durability, compression, time, seed },
    results: [],
    leftOut: [],
    isComplete: false,
  };
}

/** Loads the table and runs the chosen workloads. A result after a stop is incomplete. */
async function* results(
  env: Env,
  flags: BenchFlags,
  scratch: Scratch,
  { isStopped, show }: Watcher,
): AsyncGenerator<Result | LeftOut> {
  const bench = await prepareBench(env, flags, scratch, isStopped);
  const { driver } = bench;
  let loaded = 0;
  const loading = {
    callers: 1,
    ms: Infinity,
    isStopped: () => isStopped() || loaded === flags.rows,
    onPeriod: () => show(`load: ${Math.floor((100 * loaded) / flags.rows)}%`),
  };
  const load = (): Promise<number> =>
    driver.load(loaded, (loaded = Math.min(flags.rows, loaded + driver.batchRows)));
  yield { workload: 'load', unit: 'rows/s', ...(await measure(env, loading, load)) };
  show('load: flushing, compacting and filling the cache');
  if (flags.workloads.some((name) => name !== 'load')) await settle(env, scratch, isStopped);
  for (const [workload, prepare] of WORKLOADS) {
    if (!flags.workloads.includes(workload) || isStopped()) continue;
    const prepared = prepare(bench);
    if (typeof prepared === 'string') {
      yield { workload, reason: prepared };
      continue;
    }
    const { unit, operation, audit } = prepared;
    const { callers, rate } = unit === 'op/s' ? flags : { callers: 1, rate: undefined };
    const timing = { callers, rate, isStopped, ms: 1000 * flags.time };
    const warmUpMs = Math.min(WARM_UP_SHARE * timing.ms, WARM_UP_MS_MAX);
    let seconds = 0;
    const onPeriod = (period: Period): void =>
      show(
        `${workload}: ${(seconds += period.seconds).toFixed(1)} of ${flags.time} s, ${figure(period.rate)} ${unit}`,
      );
    try {
      show(`${workload}: warming up`);
      await measure(env, { ...timing, ms: warmUpMs }, operation);
      const measured = await measure(env, { ...timing, onPeriod }, operation);
      await audit?.();
      yield { workload, unit, ...measured };
    } catch (error) {
      if (!(error instanceof UnsupportedOperationException)) throw error;
      yield { workload, reason: error.message };
    }
  }
}

/** Brings the table to the state of one that is in use, so that the first workload is no outlier. */
async function settle(
  { clock, timers }: Env,
  scratch: Scratch,
  isStopped: () => boolean,
): Promise<void> {
  const { store, table } = scratch;
  if (isStopped()) return;
  const compacted = store.admin
    .flush(table)
    .then(() => store.admin.compact(table))
    .then(() => true);
  // A stop does not wait for a long compaction, which the removal of the table ends.
  while (!(await Promise.race([compacted, timers.sleep(STOP_POLL_MS)]))) if (isStopped()) return;
  const endMs = clock.monotonicMs() + WARM_UP_MS_MAX;
  await using scanner = store.table(table).scan();
  while (!isStopped() && clock.monotonicMs() < endMs) {
    if ((await scanner.nextBatch()).length === 0) return;
  }
}

async function prepareBench(
  env: Env,
  flags: BenchFlags,
  scratch: Scratch,
  isStopped: () => boolean,
): Promise<Bench> {
  const { store, table: name } = scratch;
  const table = store.table(name);
  const shape = { ...flags, valueLength: flags.valueSize, isText: true } as const;
  const copy = `${scratch.folder}/copy`;
  let backUp: Bench['backUp'] =
    flags.memory === true
      ? 'the store is in memory'
      : "it would leave files on the server's machine";
  if (isOnHBase(store)) backUp = 'Apache HBase does not take Cellar backups';
  if (store instanceof StoreConnection && flags.memory !== true) {
    backUp = () =>
      store.backups.create(copy, { standalone: true, isStopped }).then(() => env.fs.remove(copy));
  }
  // The counter and the accounts sort before the rows.
  const exportTable = async (): Promise<number> => {
    const { tables } = await exportTables(store, env, [name], copy, { prefix: 'user', isStopped });
    await env.fs.remove(copy);
    return tables[0]!.rows;
  };
  const { indexes, distribution } = flags;
  const [rows, accounts] =
    indexes === undefined
      ? [tableStore(table, shape), tableAccounts(table)]
      : await declareStore(store, name, shape, indexes);
  const driver = new Driver(rows, shape, flags.seed);
  return { driver, accounts, hasIndexes: Boolean(indexes), distribution, exportTable, backUp };
}
