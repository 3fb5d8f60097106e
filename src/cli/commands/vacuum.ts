/** `cellar vacuum`. */
import type { Command } from 'commander';
import type { VacuumResult } from '../../model/index.ts';
import type { CliContext } from '../runtime/context.ts';
import { requireCellar } from '../targets/hbase.ts';
import { targetCommand, withStore } from '../targets/target.ts';
import type { TargetOptions } from '../targets/target.ts';

const HELP = `
Flushes all tables, compacts TABLE, gives up its history, deletes the old WAL segments and rewrites
the manifest. TABLE can then no longer be read as of an earlier time. What a pin, snapshot, backup
chain or feed needs is kept, and listed. TABLE may also be a table that was just dropped.`;

/** Adds the command to the program. */
export function addVacuumCommand(program: Command, context: CliContext): void {
  targetCommand(program, 'vacuum <TABLE>')
    .description("remove a table's deleted data and its history from the disk")
    .addHelpText('after', HELP)
    .action(async (table: string, _: unknown, command: Command) => {
      await withStore(context, command.optsWithGlobals<TargetOptions>(), async (store, printer) => {
        const { admin } = requireCellar(store, 'vacuum', 'use cellar compact --major');
        const result = await admin.vacuum(table);
        printer.either({ ...result }, vacuumText(result));
      });
    });
}

function vacuumText(result: VacuumResult): string[] {
  const { table, bytesBefore, bytesAfter, oldestReadableTso, holders } = result;
  return [
    `Vacuumed table ${table}: ${bytesBefore} bytes of files before, ${bytesAfter} now`,
    `Its history starts at TSO ${oldestReadableTso}`,
    holders.length === 0
      ? 'No other copy of its deleted data is known'
      : 'Deleted data may remain in:',
    ...holders.map(({ kind, name, detail }) => `  ${kind} (${name}) ${detail}`),
  ];
}
