/** `cellar maintain`: runs the flushes, compactions and cleanups that are due. */
import type { Command } from 'commander';
import type { Chore, DiskUse, MaintainResult } from '../../../base/model/index.ts';
import type { CliContext } from '../../runtime/context.ts';
import { writerUnless } from '../../targets/command_roles.ts';
import { targetCommand } from '../../targets/target.ts';
import type { TargetOptions } from '../../targets/target.ts';
import { runOrAsk } from '../../targets/task.ts';

const HELP = `
Flushes old cells, compacts the stores whose period has passed, and deletes expired history and spare
WAL segments. A store does this by itself, but short programs leave large compactions undone. The
cells that a compaction removes stay on the disk as history until their retention has passed.`;

/** Adds the command to the program. */
export function addMaintainCommand(program: Command, context: CliContext): void {
  targetCommand(program, 'maintain', writerUnless('dryRun'))
    .description('do the flushes, compactions and cleanups that are due')
    .option('--dry-run', 'print what is due, and change nothing')
    .addHelpText('after', HELP)
    .action(async (_: unknown, command: Command) => {
      const flags = command.optsWithGlobals<TargetOptions & { dryRun?: boolean }>();
      const options = { dryRun: flags.dryRun === true };
      const result = await runOrAsk(context, flags, { task: 'maintain', options }, 'maintaining');
      if (result === null) return;
      const printer = context.printer(flags);
      printer.either({ ...options, ...result }, resultLines(result, options.dryRun));
      await printer.flush();
    });
}

function resultLines({ done, waiting, disk }: MaintainResult, isDryRun: boolean): string[] {
  return [
    ...(done.length + waiting.length === 0 ? ['Nothing is due'] : []),
    ...done.map((chore) => `${isDryRun ? 'Due' : 'Done'}: ${describeChore(chore)}`),
    ...waiting.map((chore) => `Not done: ${describeChore(chore)}`),
    ...disk.map((use) => `  ${use.kind.padEnd(12)} ${describeDiskUse(use)}`),
  ];
}

/** Returns a chore as one line. */
export function describeChore({ kind, target, bytes, waitsFor }: Chore): string {
  const name = `${kind} ${target}`.trimEnd();
  return `${name} (${bytes} bytes)${waitsFor === null ? '' : `, waits for ${waitsFor}`}`;
}

/** Returns the size, the holders and the next cleanup of a share of the disk as one line. */
export function describeDiskUse({ bytes, heldBy, freedMs }: DiskUse): string {
  return [
    `${bytes} bytes`,
    ...(heldBy.length === 0 ? [] : [`held by ${heldBy.join(', ')}`]),
    ...(freedMs === null ? [] : [`cleanup due ${new Date(freedMs).toISOString()}`]),
  ].join('; ');
}
