/** `cellar vacuum` removes a table's deleted data and its history; `cellar unpin` releases a pin on them. */
import type { Command } from 'commander';
import type { VacuumPlan } from '../../../core/engine/index.ts';
import type { VacuumHolder, VacuumResult } from '../../../base/model/index.ts';
import { shellWord } from '../../../io/index.ts';
import { EXIT_FAILED, type CliContext } from '../../runtime/context.ts';
import { requireCellar } from '../../targets/hbase.ts';
import { writerUnless } from '../../targets/command_roles.ts';
import { targetCommand, withStore } from '../../targets/target.ts';
import type { TargetOptions } from '../../targets/target.ts';
import { runOrAsk } from '../../targets/task.ts';

const HELP = `
Flushes all tables, compacts TABLE, gives up its history, deletes the old WAL segments and rewrites
the manifest. TABLE can then no longer be read as of an earlier time. What a pin, snapshot, backup
chain or feed needs is kept, and listed. The status is 1 if a snapshot or a named pin keeps data.
TABLE may also be a table that was just dropped.`;

/** Adds the commands to the program. */
export function addVacuumCommands(program: Command, context: CliContext): void {
  targetCommand(program, 'vacuum <TABLE>', writerUnless('dryRun'))
    .description("remove a table's deleted data and its history from the disk")
    .option('--dry-run', 'print what would be removed and what would keep it, and change nothing')
    .addHelpText('after', HELP)
    .action(async (table: string, _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<TargetOptions & { dryRun?: boolean }>();
      if (flags.dryRun === true) return dryRun(context, flags, table);
      await withStore(context, flags, async (store, printer) => {
        const cellar = requireCellar(store, 'vacuum', 'use cellar compact --major');
        const result = await cellar.admin.vacuum(table);
        printer.either({ ...result }, vacuumText(result));
        // The other holders are the user's choice, or end by themselves.
        const pins = new Set((await cellar.listPins()).map(({ name }) => name));
        const place =
          flags.server === undefined
            ? `--data ${shellWord(context.dataFolder(flags))}`
            : `--server ${shellWord(flags.server)}`;
        for (const { kind, name } of result.holders) {
          if (kind !== 'snapshot' && !(kind === 'pin' && pins.has(name))) continue;
          const remedy = `run cellar ${kind === 'pin' ? 'unpin' : 'snapshot delete'} ${shellWord(name)} ${place}`;
          context.warn(`${kind} ${name} may still hold deleted data: ${remedy}, and vacuum again`);
          context.exitStatus = EXIT_FAILED;
        }
      });
    });
  targetCommand(program, 'unpin <NAME>', 'writer')
    .description('release a named pin')
    .action((name: string, _: unknown, command: Command) =>
      withStore(context, command.optsWithGlobals<TargetOptions>(), async (store, printer) => {
        await requireCellar(store, 'unpin', 'use cellar snapshot delete').releasePin(name);
        printer.either({ released: true, pin: name }, `Released pin ${name}`);
      }),
    );
}

async function dryRun(context: CliContext, flags: TargetOptions, table: string): Promise<void> {
  const plan = await runOrAsk(context, flags, { task: 'vacuum-plan', table }, 'planning');
  if (plan === null) return;
  const printer = context.printer(flags);
  printer.either({ dryRun: true, ...plan }, planText(plan));
  await printer.flush();
}

function planText({ table, bytes, removes, holders }: VacuumPlan): string[] {
  return [
    `Would vacuum table ${table}, which has ${bytes} bytes of files, and remove:`,
    ...removes.map(
      ({ what, files, replacedBy }) =>
        `  ${what}: ${files}, replaced by ${replacedBy ?? 'nothing'}`,
    ),
    ...holdersText(holders),
  ];
}

function vacuumText(result: VacuumResult): string[] {
  const { table, bytesBefore, bytesAfter, oldestReadableTso, holders } = result;
  return [
    `Vacuumed table ${table}: ${bytesBefore} bytes of files before, ${bytesAfter} now`,
    `Its history starts at TSO ${oldestReadableTso}`,
    ...holdersText(holders),
  ];
}

function holdersText(holders: readonly VacuumHolder[]): string[] {
  return [
    holders.length === 0
      ? 'No other copy of its deleted data is known'
      : 'Deleted data may remain in:',
    ...holders.map(({ kind, name, detail }) => `  ${kind} (${name}) ${detail}`),
  ];
}
