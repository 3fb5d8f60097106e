/** `--format`, `--typed` and `--as` of `get` and `scan`. */
import { Option, type Command } from 'commander';
import { VALUE_TYPES, type SavedTypes, type ValueType } from '../../base/model/index.ts';
import { FORMATS, cellPrinter } from './cell_output.ts';
import type { CellPrinter, CellStyle, Format } from './cell_output.ts';
import { UsageError, type CliContext } from '../runtime/context.ts';
import type { Printer } from '../runtime/output.ts';
import type { ScanFlags } from '../options/read_options.ts';
import type { TempEnv } from './held_rows.ts';
import { rowPrinter, typedPrinter } from './row_output.ts';
import { parseTypes } from '../options/value_types.ts';

export interface OutputFlags {
  readonly format?: Format;
  readonly typed?: boolean;
  readonly as?: ReadonlyMap<string, ValueType>;
}

/** Adds the options to a command, and returns the command. */
export function addOutputOptions(command: Command): Command {
  const format = 'a cell a line (the default), a row a line, or only the values';
  return command
    .addOption(new Option('--format <FORMAT>', format).choices(FORMATS))
    .addOption(
      new Option('--typed', "show keys and values in the table's saved types").conflicts('as'),
    )
    .option(
      '--as <COLUMN=TYPE,...>',
      `show a column or a family as ${VALUE_TYPES.join(', ')}`,
      (text: string, earlier?: Map<string, ValueType>) => parseTypes(text, earlier),
    );
}

/** Names --typed on standard error if a CSV would show the records of a declared table as bytes. */
export function hintAtTyped({ io }: CliContext, saved: SavedTypes, flags: OutputFlags): void {
  if (!saved.isDeclared || flags.format !== 'csv' || flags.typed === true) return;
  void io.stderr.write('hint: this CSV has the stored bytes; --typed shows fields and values\n');
}

/** Returns the printer that the flags ask for. Throws UsageError if they contradict each other. */
export function resultPrinter(
  printer: Printer,
  read: 'get' | 'scan',
  style: CellStyle,
  flags: OutputFlags & ScanFlags,
  env: TempEnv,
): CellPrinter {
  const { typed = false, raw, versions = 1, columns = [] } = flags;
  const format =
    typed && printer.json && (flags.format ?? 'cells') === 'cells'
      ? 'jsonl'
      : (flags.format ?? 'cells');
  if (format === 'cells') return cellPrinter(printer, read, style);
  if (printer.json && format !== 'jsonl') {
    throw new UsageError(`--json and --format ${format} exclude each other`);
  }
  if (raw === true) throw new UsageError(`--format ${format} cannot show the markers of --raw`);
  if (versions > 1 && format !== 'value') {
    throw new UsageError(`--format ${format} shows one version of a column: leave out --versions`);
  }
  if (typed && (format === 'csv' || format === 'jsonl')) {
    const isWhole =
      columns.length === 0 && (flags.filter ?? flags.ts ?? flags.timeRange) === undefined;
    return typedPrinter(printer, format, style, isWhole ? null : columns, env);
  }
  return rowPrinter(printer, format, style, columns, env);
}
