/** `cellar wal`: dumps, verifies, archives and replays the write-ahead log. */
import type { Command } from 'commander';
import { replayToHFiles, withLogSource } from '../../tools/export/index.ts';
import type { LogKeeping } from '../../tools/backup/index.ts';
import type { ReplayOptions, ReplayReport } from '../../tools/export/index.ts';
import { FileNotFoundException, FolderLockedException, StoreException } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { DataLayout, logBoundsOf, readManifest } from '../../storage/manifest/index.ts';
import { tsoAsOf, tsoFrom } from '../../storage/tso/index.ts';
import {
  LogReader,
  describeRecord,
  summarizeRecord,
  verifyLog,
  withKnownEnd,
} from '../../storage/wal/index.ts';
import type { LogPlace, LogRecord, SegmentVerdict } from '../../storage/wal/index.ts';
import { writerWith } from '../targets/command_roles.ts';
import { addTargetOptions } from '../targets/target.ts';
import type { TargetOptions } from '../targets/target.ts';
import { parseAsOf, parseCount } from '../options/arguments.ts';
import { SOURCE } from '../../tools/common/index.ts';
import { EXIT_FAILED, UsageError } from '../runtime/context.ts';
import type { CliContext, GlobalOptions } from '../runtime/context.ts';
import { parsePairs } from './export.ts';
import { escapeLines, toJson, type Printer } from '../runtime/output.ts';
import { runOrAsk } from '../targets/task.ts';
import { runAndWarn } from './backup.ts';
import { guarded, workProgress } from '../runtime/work_progress.ts';

const ARCHIVE_HELP = `
The log is kept beyond what recovery needs while backups or feeds need it, or from now on with --on, until --off.
--release ends a chain and deletes none of its backups. The next backup there must be a full one.`;

const REPLAY_HELP = `
SRC is a data folder (its log and archive), or a folder of backups. Cells are written as puts and deletes with the timestamps
they had; tables must be there. With --hfiles they go into a folder for a bulk load instead.
  cellar wal replay old-data --tables people --rename people=people2 --data DIR
  cellar wal replay /backups --from 2026-05-01T00:00:00Z --to 2026-05-02T00:00:00Z --hfiles out`;

interface RangeFlags extends GlobalOptions {
  readonly from?: ReturnType<typeof parseAsOf>;
  readonly to?: ReturnType<typeof parseAsOf>;
}

/** Adds the group `wal` to the program. */
export function addWalCommands(program: Command, context: CliContext): void {
  const group = program
    .command('wal')
    .description('inspect, archive and replay the write-ahead log');
  addDump(group, context);
  addVerify(group, context);
  addArchive(group, context);
  addReplay(group, context);
}

function rangeOptions(command: Command): Command {
  return command
    .option('--from <TIME>', 'from this TSO or time on', parseAsOf)
    .option('--to <TIME>', 'up to this TSO or time', parseAsOf);
}

function firstTso(from: ReturnType<typeof parseAsOf> = 0n): bigint {
  if (from === 'now')
    throw new UsageError('--from is a TSO or a time: the log has nothing after now');
  return from instanceof Date ? tsoFrom(from.getTime()) : from;
}

const lastTso = (to: ReturnType<typeof parseAsOf> | undefined): bigint | null =>
  to === undefined || to === 'now' ? null : to instanceof Date ? tsoAsOf(to.getTime()) : to;

/** Throws FileNotFoundException unless a store is there. */
async function layoutOf(flags: GlobalOptions, context: CliContext): Promise<DataLayout> {
  const layout = new DataLayout(context.dataFolder(flags));
  if ((await context.io.env.fs.stat(layout.manifest)) === null) {
    throw new FileNotFoundException(`${layout.dir} holds no store`, layout.dir);
  }
  return layout;
}

// ---- dump -----------------------------------------------------------------------------------------------------------------

interface DumpFlags extends RangeFlags {
  readonly cells?: boolean;
  readonly limit?: number;
}

function addDump(group: Command, context: CliContext): void {
  rangeOptions(group.command('dump').description('print the records of the log, one a line'))
    .option('--cells', 'the cells of each record too')
    .option('--limit <N>', 'maximum number of records', (text: string) => parseCount(text))
    .action(async (_: unknown, command: Command) => {
      await dump(command.optsWithGlobals<DumpFlags>(), context);
    });
}

async function dump(flags: DumpFlags, context: CliContext): Promise<void> {
  const { dir, archivedWal, wal } = await layoutOf(flags, context);
  const printer = context.printer(flags);
  const from = firstTso(flags.from);
  const to = lastTso(flags.to);
  await using reader = new LogReader(context.io.env, [archivedWal, wal], {
    fromHigh: Number(BigInt.asUintN(64, from) >> 32n),
    fromLow: Number(BigInt.asUintN(32, from)),
    reached: await recordedEnd(context.io.env, dir),
  });
  let rest = flags.limit ?? Infinity;
  try {
    while (rest > 0 && (await reader.nextBatch())) {
      while (rest > 0 && reader.next()) {
        if (to !== null && reader.record.tso > to) rest = 1;
        else printer.line(recordText(reader.record, flags));
        rest -= 1;
      }
      if (!(await printer.flushIfFull())) return;
    }
  } finally {
    // The records before a damaged one are printed before the error.
    await printer.flush();
  }
}

/** Returns the log's end as the manifest has it, or null: these commands work without a manifest, too. */
async function recordedEnd(env: Env, dir: string): Promise<LogPlace | null> {
  try {
    const manifest = await readManifest(env, dir);
    return manifest === null ? null : logBoundsOf(manifest).reached;
  } catch (error) {
    if (error instanceof StoreException) return null;
    throw error;
  }
}

function recordText(record: LogRecord, flags: DumpFlags): string {
  if (flags.json !== true)
    return escapeLines(describeRecord(record, { cells: flags.cells === true }));
  const summary = summarizeRecord(record);
  const cells =
    flags.cells === true
      ? describeRecord(record, { cells: true })
          .split('\n')
          .slice(1)
          .map((line) => line.trim())
      : undefined;
  return toJson({ ...summary, cells });
}

// ---- verify ---------------------------------------------------------------------------------------------------------------

function addVerify(group: Command, context: CliContext): void {
  group
    .command('verify')
    .description('check every record of the log and its archive, and that no segment is missing')
    .action(async (_: unknown, command: Command) => {
      const flags = command.optsWithGlobals<GlobalOptions>();
      const { env } = context.io;
      const layout = await layoutOf(flags, context);
      // Read first: a writer may move the end while the segments are read.
      const reached = await recordedEnd(env, layout.dir);
      const verdicts = withKnownEnd(await verifyLog(env, layout), layout.wal, reached);
      const printer = context.printer(flags);
      for (const verdict of verdicts) printVerdict(verdict, printer);
      const faults = verdicts.filter(({ fault }) => fault !== null).length;
      if (faults > 0) context.exitStatus = EXIT_FAILED;
      if (!printer.json) printer.line(faults === 0 ? 'The log is intact' : `${faults} fault(s)`);
      await printer.flush();
    });
}

function printVerdict({ path, number, check, fault }: SegmentVerdict, printer: Printer): void {
  printer.either(
    { path, number, ...check, fault },
    `${path}: ${check?.records ?? 0} record(s), ${check?.bytes ?? 0} bytes${fault === null ? '' : `: ${fault}`}`,
  );
}

// ---- archive --------------------------------------------------------------------------------------------------------------

interface ArchiveFlags extends TargetOptions {
  readonly on?: boolean;
  readonly off?: boolean;
  readonly release?: string;
}

function addArchive(group: Command, context: CliContext): void {
  addTargetOptions(group.command('archive'), writerWith('on', 'off', 'release'))
    .description('show which part of the WAL is archived, and why')
    .option('--on', 'keep the log from now on')
    .option('--off', 'keep it no longer than backups and feeds need it')
    .option('--release <ID>', 'keep it no longer for the chain that ends with this backup')
    .addHelpText('after', ARCHIVE_HELP)
    .action(async (_: unknown, command: Command) => {
      const flags = command.optsWithGlobals<ArchiveFlags>();
      if (flags.on === true && flags.off === true)
        throw new UsageError('--on and --off exclude each other');
      const keep = flags.on === true ? true : flags.off === true ? false : null;
      const { release } = flags;
      const task = { task: 'archive', keep, ...(release !== undefined && { release }) } as const;
      const done = await runAndWarn(context, flags, task, 'looking at the log');
      if (done === null) return;
      const printer = context.printer(flags);
      printArchive(done, printer);
      await printer.flush();
    });
}

function printArchive({ live, archived, needs }: LogKeeping, printer: Printer): void {
  printer.either(
    { live, archived, needs: needs.map(({ tso, owner }) => ({ above: tso, owner })) },
    [
      `live      ${live.segments} segment(s), ${live.bytes} bytes`,
      `archived  ${archived.segments} segment(s), ${archived.bytes} bytes`,
      ...needs.map(({ tso, owner }) => `needed    above ${tso} by ${owner}`),
      ...(needs.length === 0 ? ['needed    by nothing: segments are recycled'] : []),
    ],
  );
}

// ---- replay ---------------------------------------------------------------------------------------------------------------

interface ReplayFlags extends RangeFlags, TargetOptions {
  readonly tables?: string;
  readonly rename?: string[];
  readonly hfiles?: string;
}

function addReplay(group: Command, context: CliContext): void {
  rangeOptions(
    addTargetOptions(
      group.command('replay <SRC>').description("write a log's cells into tables, or HFiles"),
      'writer',
    ),
  )
    .option('--tables <TABLE,...>', 'only these tables of the log')
    .option('--rename <OLD=NEW...>', 'rename tables')
    .option('--hfiles <OUT>', 'into a folder for a bulk load instead of tables')
    .addHelpText('after', REPLAY_HELP)
    .action(async (src: string, _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<ReplayFlags>();
      const { hfiles } = flags;
      const options = replayOptions(flags);
      const report =
        hfiles === undefined
          ? await runOrAsk(context, flags, { task: 'replay', src, options }, 'replaying')
          : await replayOut(src, hfiles, options, flags, context);
      if (report === null) return;
      const printer = context.printer(flags);
      printReplay(report, printer);
      await printer.flush();
      if (report.inFiles === 0) return;
      context.warn(
        `the replay lacks ${report.inFiles} commit(s) of bulk loads, clones, restores or staged transactions, whose cells are not in the WAL: get them with cellar restore or cellar export, or leave them out with --tables, --from or --to`,
      );
      context.exitStatus = EXIT_FAILED;
    });
}

function replayOptions(flags: ReplayFlags): ReplayOptions {
  const to = lastTso(flags.to);
  const { tables } = flags;
  return {
    from: firstTso(flags.from),
    rename: parsePairs(flags.rename),
    ...(to === null ? {} : { to }),
    ...(tables === undefined ? {} : { tables: tables.split(',') }),
  };
}

/** HFiles need no store but the log's own, which a server may have open. */
async function replayOut(
  src: string,
  hfiles: string,
  options: ReplayOptions,
  flags: TargetOptions,
  context: CliContext,
): Promise<ReplayReport | null> {
  const task = { task: 'replay', src, hfiles, options } as const;
  if (flags.server !== undefined) return runOrAsk(context, flags, task, 'replaying');
  const { env } = context.io;
  const progress = workProgress(context, 'replaying');
  try {
    return await guarded(context, progress, () =>
      withLogSource(env, src, null, (source) =>
        replayToHFiles(source, env, hfiles, { ...options, ...progress.options, [SOURCE]: src }),
      ),
    );
  } catch (error) {
    if (!(error instanceof FolderLockedException) || error.holderAddress === null) throw error;
    return runOrAsk(context, { ...flags, data: src }, task, 'replaying');
  }
}

function printReplay(report: ReplayReport, printer: Printer): void {
  const { commits, cells, dropped, skipped } = report;
  const notes = [
    dropped > 0 ? `, ${dropped} cell(s) of dropped families left out` : '',
    skipped > 0 ? `, ${skipped} range(s) of commits skipped the log and are not in it` : '',
  ];
  printer.either(
    { ...report },
    `Replayed ${commits} commit(s), ${cells} cell(s), of ${report.tables.join(', ')}${notes.join('')}`,
  );
}
