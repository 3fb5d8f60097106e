/** `cellar index`: lists, verifies, rebuilds and drops the indexes that a program has declared. */
import { Option, type Command } from 'commander';
import { KnownIndexes, dropIndex, resumeOrRebuild, verifyIndex } from '../../../records/index.ts';
import type { OnProgress } from '../../../records/index.ts';
import { readIndexes } from '../../../base/model/index.ts';
import type { SavedIndex } from '../../../base/model/index.ts';
import { InterruptedIOException } from '../../../tools/common/index.ts';
import { EXIT_FAILED, UsageError } from '../../runtime/context.ts';
import type { CliContext, TargetConnection } from '../../runtime/context.ts';
import type { Printer } from '../../runtime/output.ts';
import { guarded, rowProgress } from '../../runtime/work_progress.ts';
import { writerWith } from '../../targets/command_roles.ts';
import { targetCommand, withStore, type TargetOptions } from '../../targets/target.ts';
import { indexLine, showIndex } from '../../results/typed_description.ts';

const HELP = `
Without a NAME, the options other than --drop apply to all indexes of the table. On Cellar, a ready
index stays in use while it is rebuilt. To read through one:
  cellar scan devices --index byOwner --prefix '[ada]'`;

interface IndexFlags extends TargetOptions {
  readonly verify?: boolean;
  readonly rebuild?: boolean;
  readonly drop?: boolean;
}

interface IndexRun {
  readonly context: CliContext;
  readonly store: TargetConnection;
  readonly printer: Printer;
  readonly table: string;
  readonly indexes: readonly SavedIndex[];
}

export function addIndexCommand(program: Command, context: CliContext): void {
  targetCommand(program, 'index <TABLE> [NAME...]', writerWith('rebuild', 'drop'))
    .description("list, verify, rebuild or drop a table's indexes")
    .addOption(
      new Option('--verify', 'compare the entries with the records').conflicts(['rebuild', 'drop']),
    )
    .addOption(
      new Option('--rebuild', 'build the index again, or resume its build').conflicts('drop'),
    )
    .option('--drop', 'remove the index and its entries')
    .addHelpText('after', HELP)
    .action(async (table: string, names: string[], _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<IndexFlags>();
      if (flags.drop === true && names.length === 0)
        throw new UsageError('--drop needs the NAME of an index');
      await withStore(context, flags, async (store, printer) => {
        const described = await store.admin.describeTable(table);
        const known = KnownIndexes.of(store, table, described);
        const indexes =
          names.length === 0
            ? readIndexes(described)
            : names.map((name) => known.entriesOf(name).index);
        const run = { context, store, printer, table, indexes };
        if (flags.verify === true) await verify(run);
        else if (flags.rebuild === true) await rebuild(run);
        else if (flags.drop === true) await drop(run);
        else list(run);
      });
    });
}

function list({ printer, table, indexes }: IndexRun): void {
  const shown = indexes.map(showIndex);
  const lines = shown.map(indexLine);
  printer.either(
    { table, indexes: shown },
    lines.length > 0 ? lines : `Table ${table} has no index`,
  );
}

async function drop({ store, printer, table, indexes }: IndexRun): Promise<void> {
  const dropped = indexes.map(({ name }) => name);
  for (const name of dropped) await dropIndex(store, table, name);
  printer.either(
    { table, dropped },
    dropped.map((name) => `Dropped index ${name}`),
  );
}

async function rebuild({ context, store, printer, table, indexes }: IndexRun): Promise<void> {
  const rebuilt = await withProgress(context, 'building', async (onProgress) => {
    await resumeOrRebuild(store, table, indexes, onProgress);
    return indexes.map(({ name }) => name);
  });
  if (rebuilt !== null)
    printer.either(
      { table, rebuilt },
      rebuilt.map((name) => `Built index ${name}`),
    );
}

async function verify({ context, store, printer, table, indexes }: IndexRun): Promise<void> {
  const reports = await withProgress(context, 'verifying', async (onProgress) => {
    const all = [];
    for (const { name } of indexes)
      all.push({ name, ...(await verifyIndex(store, table, name, onProgress)) });
    return all;
  });
  if (reports === null) return;
  const lines = reports.map(({ name, records, missing, stale, refusal }) => {
    const counts = `${name}: ${records} record(s), ${missing} missing and ${stale} stale entries`;
    if (refusal !== undefined)
      return `${counts}. ${refusal}. Correct such records, and run --rebuild`;
    return missing > 0 ? `${counts}. Reads miss records until you run --rebuild` : counts;
  });
  printer.either({ table, indexes: reports }, lines);
  if (reports.some(({ missing }) => missing > 0)) context.exitStatus = EXIT_FAILED;
}

/** Returns null after Ctrl-C. */
function withProgress<T>(
  context: CliContext,
  verb: string,
  work: (onProgress: OnProgress) => Promise<T>,
): Promise<T | null> {
  const progress = rowProgress(context, verb);
  return guarded(context, progress, () =>
    work(({ index, records }) => {
      progress.options.onProgress({
        what: index,
        rows: records,
        cells: 0,
        bytes: 0,
        bytesTotal: 0,
      });
      if (progress.isStopped()) throw new InterruptedIOException('interrupted');
    }),
  );
}
