/** `cellar diff`: compares a table at two TSOs, or two stores or backups. */
import type { Command } from 'commander';
import { diffStores, openReadOnly } from '../../tools/export/index.ts';
import { Work, scanBytes } from '../../tools/common/index.ts';
import type { Difference, TableDifference } from '../../tools/export/index.ts';
import type { EmbeddedConnection } from '../../core/engine/index.ts';
import type { AsOf } from '../../base/model/index.ts';
import { addTargetOptions } from '../targets/target.ts';
import type { Target, TargetOptions } from '../targets/target.ts';
import { parseAsOf, parseVersions } from '../options/arguments.ts';
import { differenceLine, sideOf, type Sides } from '../results/differences.ts';
import { EXIT_FAILED, EXIT_OK, UsageError } from '../runtime/context.ts';
import type { CliContext } from '../runtime/context.ts';
import type { Printer } from '../runtime/output.ts';
import { TableTypes } from '../targets/table_types.ts';
import { runOrAsk } from '../targets/task.ts';
import { guarded, workProgress } from '../runtime/work_progress.ts';
import type { WorkProgress } from '../runtime/work_progress.ts';

const DIFF_HELP = `
  cellar diff people --from 2026-05-01T12:00:00Z --to now --data DIR    what changed in a table
  cellar diff DIR_A DIR_B                                              two data folders, or folders of backups
Lines begin with + for added cells, - for removed ones and ~ for changed ones. Exit status: 0 there is
no difference, 1 there is one.`;

interface DiffFlags extends TargetOptions {
  readonly from?: AsOf;
  readonly to?: AsOf;
  readonly raw?: boolean;
  readonly visible?: boolean;
  readonly versions?: number;
  readonly typed?: boolean;
}

/** Adds the command to the program. */
export function addDiffCommand(program: Command, context: CliContext): void {
  addTargetOptions(program.command('diff <TABLE_OR_A> [B]'), 'reader')
    .description('list the cells that differ between two points in time, or between two stores')
    .option('--from <TIME>', 'the earlier TSO or time', parseAsOf)
    .option('--to <TIME>', 'the later TSO or time; default: now', parseAsOf)
    .option('--raw', 'with --from: include delete markers and hidden cells')
    .option('--visible', 'for two stores: compare only visible cells')
    .option('--versions <N>', 'maximum versions of each column; default all', parseVersions)
    .option('--typed', "show keys, fields and values in the tables' saved types, as on a terminal")
    .addHelpText('after', DIFF_HELP)
    .action(async (first: string, second: string | undefined, _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<DiffFlags>();
      if (second === undefined) await diffTable(first, flags, context);
      else await diffFolders(first, second, flags, context);
    });
}

const isTyped = (flags: DiffFlags, printer: Printer): boolean =>
  flags.typed === true || printer.isForPerson;

const typesOfSide = async (...given: Parameters<typeof TableTypes.read>): Promise<Sides[0]> =>
  sideOf((await TableTypes.read(...given)).saved);

async function diffTable(table: string, flags: DiffFlags, context: CliContext): Promise<void> {
  const { from, to = 'now', versions } = flags;
  if (from === undefined) throw new UsageError('diff TABLE needs --from; or name two folders');
  const options = {
    raw: flags.raw === true,
    ...(versions === undefined ? {} : { versions }),
  };
  const task = { task: 'diff', table, from, to, options } as const;
  const printer = context.printer(flags);
  const shown = { isRead: true };
  let sides: Sides = [null, null];
  const prepare = async (target: Target): Promise<typeof task> => {
    const types = isTyped(flags, printer) ? await typesOfSide(context, target, table) : null;
    sides = [types, types];
    return task;
  };
  const done = await runOrAsk(
    context,
    flags,
    prepare,
    'comparing',
    { mustExist: true },
    async (item, progress) => {
      if ('results' in item) return true; // Of reads.
      shown.isRead = await show(item, sides, printer, context, progress);
      return shown.isRead;
    },
  );
  if (done !== null) await finish(done.count, printer, context);
  // The output's reader has gone, as with `| head`. That is not an interruption.
  else if (!shown.isRead) context.exitStatus = EXIT_OK;
}

async function diffFolders(
  a: string,
  b: string,
  flags: DiffFlags,
  context: CliContext,
): Promise<void> {
  if (flags.from !== undefined || flags.to !== undefined) {
    throw new UsageError('--from and --to apply to one table, not to two stores');
  }
  const { env } = context.io;
  const progress = workProgress(context, 'comparing');
  const printer = context.printer(flags);
  const count = await guarded(context, progress, async () => {
    const before = await openReadOnly(env, a, progress.options);
    try {
      const after = await openReadOnly(env, b, progress.options);
      try {
        return await compare([before, after], flags, context, progress, printer);
      } finally {
        await after.close();
      }
    } finally {
      await before.close();
    }
  });
  if (count !== null) await finish(count, printer, context);
}

/** Gives the count of differences. */
async function compare(
  [before, after]: readonly [EmbeddedConnection, EmbeddedConnection],
  flags: DiffFlags,
  context: CliContext,
  progress: WorkProgress,
  printer: Printer,
): Promise<number> {
  const { visible, versions } = flags;
  const work = new Work(context.io.env, progress.options);
  for (const side of [before, after]) {
    work.bytesTotal += scanBytes(side, await side.admin.listTables());
  }
  const options = {
    work,
    raw: visible !== true,
    ...(versions === undefined ? {} : { versions }),
  };
  let count = 0;
  let typedTable: string | null = null;
  let sides: Sides = [null, null];
  for await (const difference of diffStores(before, after, options)) {
    count++;
    const { table } = difference;
    if (table !== typedTable && isTyped(flags, printer)) {
      typedTable = table;
      sides = [await typesOfSide(context, before, table), await typesOfSide(context, after, table)];
    }
    if (!(await show(difference, sides, printer, context, progress))) break;
  }
  return count;
}

/** Prints a difference. Returns false if the output's reader has gone. */
async function show(
  difference: Difference | TableDifference,
  sides: Sides,
  printer: Printer,
  context: CliContext,
  progress: WorkProgress,
): Promise<boolean> {
  printer.line(differenceLine(difference, sides, printer));
  if (context.io.progressStream === null) return printer.flushIfFull();
  // Both may be on one terminal.
  progress.clear();
  return printer.flush();
}

async function finish(count: number, printer: Printer, context: CliContext): Promise<void> {
  if (count > 0) context.exitStatus = EXIT_FAILED;
  if (!printer.json) printer.line(`${count} difference(s)`);
  await printer.flush();
}
