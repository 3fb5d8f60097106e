/** `--index` of `scan` and `count`. */
import { Option } from 'commander';
import { UntypedIndex, type UntypedRange } from '../../../records/index.ts';
import { scanOptionsOf, type ScanFlags } from '../../options/read_options.ts';
import type { WhereFlags } from '../../options/where.ts';
import { CellStyle } from '../../results/cell_output.ts';
import { hintAtTyped, resultPrinter, type OutputFlags } from '../../results/output_options.ts';
import type { CliContext } from '../../runtime/context.ts';
import { TableTypes } from '../../targets/table_types.ts';
import { withStore, type TargetOptions } from '../../targets/target.ts';

export type IndexFlags = ScanFlags & WhereFlags & TargetOptions & { readonly index?: string };

export const indexOption = (): Option =>
  new Option(
    '--index <NAME>',
    "read in this index's order; bounds are then its values: '[ada, 7]'",
  ).conflicts(['raw', 'batch', 'columns', 'ts', 'timeRange']);

function rangeOf(types: TableTypes, flags: IndexFlags): UntypedRange {
  const { prefix, start, stop, ...rest } = flags;
  const { prefix: _, ...options } = types.where(scanOptionsOf(rest, types), flags.where);
  return { ...options, ...(prefix !== undefined && { prefix }), start, stop };
}

/** Prints the records as `scan` prints rows. */
export function printIndexed(
  context: CliContext,
  flags: IndexFlags & OutputFlags,
  table: string,
): Promise<void> {
  return withStore(context, flags, async (store, printer) => {
    const types = await TableTypes.read(context, store, table);
    const style = new CellStyle(printer, flags.as);
    style.useTypes(types.saved, flags.format, flags.typed ?? false);
    style.expiry = types.expiry;
    const results = resultPrinter(printer, 'scan', style, flags, context.io.env);
    const range = rangeOf(types, flags);
    const scanner = (await UntypedIndex.open(store, table, flags.index!)).scan(range);
    hintAtTyped(context, types.saved, flags);
    let rows = 0;
    results.begin();
    try {
      for await (const result of scanner) {
        results.print(result);
        rows++;
        if (!(await results.drain())) return;
      }
      results.end(rows);
      await results.drain();
    } finally {
      await results.close?.();
    }
  });
}

/** Prints the number of records as `count` does. */
export function countIndexed(context: CliContext, flags: IndexFlags, table: string): Promise<void> {
  return withStore(context, flags, async (store, printer) => {
    const range = rangeOf(await TableTypes.read(context, store, table), flags);
    const count = await (await UntypedIndex.open(store, table, flags.index!)).count(range);
    printer.either({ count, table }, `${count} row(s)`);
  });
}
