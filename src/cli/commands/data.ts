/** Commands on data: put, incr, append, get, scan, count, delete. */
import { Option, type Command } from 'commander';
import { fromStringBinary } from '../../base/cell/index.ts';
import { splitColumn } from '../../base/model/index.ts';
import type { DeleteSpec, Durability, MutationOptions } from '../../base/model/index.ts';
import { parseColumn, parseCount, parseInteger, parseTtl } from '../options/arguments.ts';
import { CellStyle } from '../results/cell_output.ts';
import { EXIT_OK, UsageError, type CliContext } from '../runtime/context.ts';
import {
  addOutputOptions,
  hintAtTyped,
  resultPrinter,
  type OutputFlags,
} from '../results/output_options.ts';
import {
  addReadOptions,
  addScanOptions,
  readOptionsOf,
  scanOptionsOf,
  type ReadFlags,
  type ScanFlags,
} from '../options/read_options.ts';
import { WHERE_HELP, whereOption } from '../options/where.ts';
import { TableTypes } from '../targets/table_types.ts';
import { runOrAsk } from '../targets/task.ts';
import { resultsOf, type Task } from '../../tools/tasks/index.ts';
import { addTargetOptions, targetCommand, withStore } from '../targets/target.ts';
import type { Target, TargetOptions } from '../targets/target.ts';
import { countIndexed, indexOption, printIndexed, type IndexFlags } from './indexes/reads.ts';

export const DURABILITIES: readonly string[] = [
  'USE_DEFAULT',
  'SKIP_WAL',
  'ASYNC_WAL',
  'SYNC_WAL',
  'FSYNC_WAL',
];

const BYTES_HELP = `
Bytes that are not printable are written as \\xNN, as they are shown. In a typed table, a key of
several parts is written as '[acme, 2024-05-01, 7]', and a field's name stands for its column.`;

const COUNTER_HELP = `
An absent cell counts as 0. To subtract:
  cellar incr people alice n:visits -- -1`;

type ReadTask = Extract<Task, { readonly task: 'read' }>;

interface WriteFlags extends TargetOptions {
  readonly ts?: bigint;
  readonly ttl?: number;
  readonly durability?: Durability;
}

/** Adds the commands to the program. */
export function addDataCommands(program: Command, context: CliContext): void {
  addPut(program, context);
  addIncrement(program, context);
  addAppend(program, context);
  addGet(program, context);
  addScan(program, context);
  addCount(program, context);
  addDelete(program, context);
}

function writeOptionsOf(flags: WriteFlags): MutationOptions {
  return {
    ...(flags.ts === undefined ? {} : { ts: flags.ts }),
    ...(flags.ttl === undefined ? {} : { ttl: flags.ttl }),
    ...(flags.durability === undefined ? {} : { durability: flags.durability }),
  };
}

/** `--durability`, as every writing command takes it. */
function durabilityOption(): Option {
  return new Option('--durability <D>', "overrides the table's durability").choices(DURABILITIES);
}

function addPut(program: Command, context: CliContext): void {
  targetCommand(program, 'put <TABLE> <ROW> <COLUMN> <VALUE> [MORE...]', 'writer')
    .description('write cells of one row; MORE are further columns and values')
    .option('--ts <MS>', "timestamp of the cells, by default the server's", parseInteger)
    .option('--ttl <TIME>', 'time to live of the cells, with a unit, as 30d', parseTtl)
    .addOption(durabilityOption())
    .addHelpText('after', BYTES_HELP)
    .action(
      async (
        table: string,
        row: string,
        column: string,
        value: string,
        more: string[],
        _: unknown,
        command: Command,
      ) => {
        const flags = command.optsWithGlobals<WriteFlags>();
        const pairs = pairsOf([column, value, ...more]);
        await withStore(context, flags, async (store, printer) => {
          const types = await TableTypes.read(context, store, table);
          const key = types.row(row);
          const cells = pairs.map((pair) => types.cell(key, ...pair));
          const { check } = types;
          const options = writeOptionsOf(flags);
          check.checkTimes(store.table(table), cells, options);
          await check.checkRequired(store.table(table), key, cells);
          const records = await types.writable(store, table);
          const tso = await records.put(key, cells, check.putOptions(cells, options));
          const what = cells.length === 1 ? '1 cell' : `${cells.length} cells`;
          printer.either({ table, row, cells: cells.length, tso }, `Put ${what} of row ${row}`);
        });
      },
    );
}

function pairsOf(words: readonly string[]): [column: string, value: string][] {
  if (words.length % 2 !== 0) throw new UsageError(`no value for column ${words.at(-1)}`);
  return Array.from({ length: words.length / 2 }, (_, i) => [words[2 * i]!, words[2 * i + 1]!]);
}

function addIncrement(program: Command, context: CliContext): void {
  targetCommand(program, 'incr <TABLE> <ROW> <COLUMN> [AMOUNT]', 'writer')
    .description('add to a counter of 8 bytes, by default 1, and print its new value')
    .addOption(durabilityOption())
    .addHelpText('after', COUNTER_HELP)
    .action(
      async (
        table: string,
        row: string,
        word: string,
        amount: string | undefined,
        _: unknown,
        command: Command,
      ) => {
        const flags = command.optsWithGlobals<WriteFlags>();
        requireText(word);
        const step = parseInteger(amount ?? '1');
        await withStore(context, flags, async (store, printer) => {
          const types = await TableTypes.read(context, store, table);
          const key = types.row(row);
          const column = types.column(word);
          const amounts = { [column]: step };
          types.checkUpdate(key, column, 'increment');
          await types.check.checkRequired(store.table(table), key, [splitColumn(column)]);
          const records = await types.writable(store, table);
          const { result, tso } = await records.increment(key, amounts, writeOptionsOf(flags));
          const value = result?.int64(column) ?? null;
          printer.either({ table, row, value, tso }, `${value}`);
        });
      },
    );
}

function addAppend(program: Command, context: CliContext): void {
  targetCommand(program, 'append <TABLE> <ROW> <COLUMN> <VALUE>', 'writer')
    .description('add bytes to the end of a value, and print the new value')
    .addOption(durabilityOption())
    .addHelpText('after', BYTES_HELP)
    .action(
      async (
        table: string,
        row: string,
        word: string,
        text: string,
        _: unknown,
        command: Command,
      ) => {
        const flags = command.optsWithGlobals<WriteFlags>();
        requireText(word);
        await withStore(context, flags, async (store, printer) => {
          const types = await TableTypes.read(context, store, table);
          const key = types.row(row);
          const column = types.column(word);
          const values = { [column]: fromStringBinary(text) };
          types.checkUpdate(key, column, 'append to');
          await types.check.checkRequired(store.table(table), key, [splitColumn(column)]);
          const records = await types.writable(store, table);
          const { result, tso } = await records.append(key, values, writeOptionsOf(flags));
          const value = result?.value(column) ?? new Uint8Array(0);
          printer.either({ table, row, value, tso }, printer.bytes(value));
        });
      },
    );
}

/** Increments and appends take a column by name, so its qualifier must be text. */
function requireText(word: string): void {
  if (word.includes('\\x')) throw new UsageError(`the qualifier of ${word} must be text here`);
}

function addGet(program: Command, context: CliContext): void {
  const get = program
    .command('get <TABLE> <ROW> [COLUMN...]')
    .description('print a row, or some of its families (fam), columns (fam:qual) or fields');
  addTargetOptions(addOutputOptions(addReadOptions(get)), 'reader')
    .addHelpText('after', BYTES_HELP)
    .action(async (table: string, row: string, columns: string[], _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<ReadFlags & OutputFlags & TargetOptions>();
      await printRead(context, { ...flags, columns }, { table, read: 'get' }, (types) => ({
        task: 'read',
        table,
        get: types.row(row),
        options: readOptionsOf(flags, columns.map(types.column)),
      }));
    });
}

/** Reads from a folder, or from the server that has it open, and prints results as they come. */
async function printRead(
  context: CliContext,
  flags: ScanFlags & OutputFlags & TargetOptions,
  { table, read }: { readonly table: string; readonly read: 'get' | 'scan' },
  buildTask: (types: TableTypes) => ReadTask,
): Promise<void> {
  const printer = context.printer(flags);
  const style = new CellStyle(printer, flags.as);
  let results = resultPrinter(printer, read, style, flags, context.io.env);
  results.begin();
  const shown = { isRead: true };
  const prepare = async (target: Target): Promise<ReadTask> => {
    const types = await TableTypes.read(context, target, table);
    const { typed = false } = flags;
    style.useTypes(typed ? types.require('--typed') : types.saved, flags.format, typed);
    style.expiry = types.expiry;
    // The headings of the columns depend on which words are fields.
    const columns = (flags.columns ?? []).map(types.column);
    results = resultPrinter(printer, read, style, { ...flags, columns }, context.io.env);
    hintAtTyped(context, types.saved, flags);
    return buildTask(types);
  };
  const printAll = async (): Promise<number | null> => {
    const options = { mustExist: true };
    const done = await runOrAsk(context, flags, prepare, 'reading', options, async (item) => {
      if (!('results' in item)) return true;
      for (const result of resultsOf(item)) results.print(result);
      shown.isRead = await results.drain();
      return shown.isRead;
    });
    // The output's reader has gone, as with `| head`. That is not an interruption.
    if (done === null && !shown.isRead) context.exitStatus = EXIT_OK;
    results.end(done?.rows ?? null);
    await results.drain();
    return done?.rows ?? null;
  };
  const rows = await printAll().finally(() => results.close?.());
  await printer.flush();
  const unused = style.unusedNames();
  if (unused.length > 0 && (rows ?? 0) > 0) {
    context.warn(`--as ${unused.join(', ')} matched no cell; name a family, or family:qualifier`);
  }
}

function addScan(program: Command, context: CliContext): void {
  addTargetOptions(
    addOutputOptions(
      addScanOptions(program.command('scan <TABLE>').description('print rows in order')),
    ),
    'reader',
  )
    .option('--batch <N>', 'maximum cells fetched from a row at a time', (text: string) =>
      parseCount(text, 1),
    )
    .addOption(whereOption())
    .addOption(indexOption())
    .addHelpText('after', BYTES_HELP + WHERE_HELP)
    .action(async (table: string, _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<IndexFlags & OutputFlags & { batch?: number }>();
      if (flags.index !== undefined) return printIndexed(context, flags, table);
      const batch = flags.batch === undefined ? {} : { batch: flags.batch };
      await printRead(context, flags, { table, read: 'scan' }, (types) => ({
        task: 'read',
        table,
        scan: types.ofRecords(
          types.where({ ...scanOptionsOf(flags, types), ...batch }, flags.where),
        ),
      }));
    });
}

function addCount(program: Command, context: CliContext): void {
  addTargetOptions(
    addScanOptions(program.command('count <TABLE>').description('count rows')),
    'job',
  )
    .addOption(whereOption())
    .addOption(indexOption())
    .addHelpText('after', WHERE_HELP)
    .action(async (table: string, _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<IndexFlags>();
      if (flags.index !== undefined) return countIndexed(context, flags, table);
      const task = async (target: Target): Promise<ReadTask> => {
        const types = await TableTypes.read(context, target, table);
        return {
          task: 'read',
          table,
          count: types.ofRecords(types.where(scanOptionsOf(flags, types), flags.where)),
        };
      };
      const done = await runOrAsk(context, flags, task, 'counting');
      if (done === null) return;
      const printer = context.printer(flags);
      printer.either({ count: done.rows, table }, `${done.rows} row(s)`);
      await printer.flush();
    });
}

function addDelete(program: Command, context: CliContext): void {
  targetCommand(program, 'delete <TABLE> <ROW> [COLUMN...]', 'writer')
    .description('delete a row, or some of its families (fam), columns (fam:qual) or fields')
    .option(
      '--ts <MS>',
      'only cells up to this timestamp (with --one-version: of it)',
      parseInteger,
    )
    .option('--one-version', 'delete only the newest version of each column, or the one at --ts')
    .addOption(durabilityOption())
    .addHelpText('after', BYTES_HELP)
    .action(async (table: string, row: string, columns: string[], _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<WriteFlags & { oneVersion?: boolean }>();
      await withStore(context, flags, async (store, printer) => {
        const types = await TableTypes.read(context, store, table);
        const named = columns.map(types.column);
        const spec = deleteSpecOf(flags, named);
        const key = types.row(row);
        await types.check.checkDelete(store.table(table), key, spec);
        const records = await types.writable(store, table);
        const tso = await records.delete(key, spec);
        const what = columns.length === 0 ? '' : `${columns.join(', ')} of `;
        printer.either({ table, row, tso }, `Deleted ${what}row ${row}`);
      });
    });
}

function deleteSpecOf(
  flags: WriteFlags & { oneVersion?: boolean },
  words: readonly string[],
): DeleteSpec {
  const families = words.filter((word) => !word.includes(':'));
  const columns = words.filter((word) => word.includes(':')).map((word) => parseColumn(word));
  if (flags.oneVersion === true && columns.length === 0) {
    throw new UsageError('--one-version needs a column fam:qual');
  }
  return {
    ...(families.length === 0 ? {} : { families }),
    ...(columns.length === 0
      ? {}
      : flags.oneVersion === true
        ? { versions: columns }
        : { columns }),
    ...writeOptionsOf(flags),
  };
}
