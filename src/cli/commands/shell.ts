/** `cellar shell`: HBase's shell, at a terminal, from a pipe, or from `-e` arguments. */
import type { Command } from 'commander';
import { UsageError, type CliContext } from '../runtime/context.ts';
import { runInteractive, runScript, scriptLines } from '../shell/repl.ts';
import type { ShellSession } from '../shell/session.ts';
import { targetCommand, withStore } from '../targets/target.ts';
import type { TargetOptions } from '../targets/target.ts';

const SHELL_HELP = `
  cellar shell DIR -e "create 't', 'f'" -e "put 't', 'r', 'f:q', 'v'"
  cellar shell --server hbase+zk://zk1:2181/hbase < script
From a script every line is run and the exit status is 1 if any failed; with -n the first failure ends it.`;

interface ShellFlags extends TargetOptions {
  readonly execute?: readonly string[];
  readonly stopOnError?: boolean;
}

/** Adds the command to the program. */
export function addShellCommand(program: Command, context: CliContext): void {
  targetCommand(program, 'shell', 'writer')
    .argument('[DIR]', 'data folder, in place of --data')
    .description("HBase's shell: create, put, get, scan, … (makes the data folder, if need be)")
    .option('-e, --execute <LINE...>', 'run these lines instead of reading any')
    .option('-n, --stop-on-error', 'end at the first line that fails')
    .addHelpText('after', SHELL_HELP)
    .action(async (dir: string | undefined, _: unknown, command: Command) => {
      const given = command.optsWithGlobals<ShellFlags>();
      if (dir !== undefined && given.data !== undefined && dir !== given.data) {
        throw new UsageError(`two data folders are given, ${dir} and ${given.data}: give one`);
      }
      if (dir !== undefined && given.server !== undefined) {
        throw new UsageError(
          `a data folder and a server are given, ${dir} and ${given.server}: give one`,
        );
      }
      const flags = dir === undefined ? given : { ...given, data: dir };
      await withStore(
        context,
        flags,
        async (store, printer) => {
          const { io } = context;
          const session: ShellSession = { io, store, printer, isStopped: false, isDone: false };
          if (flags.execute === undefined && io.terminal !== null) {
            await runInteractive(session, io.terminal);
            context.exitStatus = session.exitStatus ?? context.exitStatus;
            return;
          }
          const lines = flags.execute === undefined ? scriptLines(io) : linesGiven(flags.execute);
          context.exitStatus = await runScript(session, lines, flags.stopOnError === true);
        },
        { mustExist: false },
      );
    });
}

async function* linesGiven(lines: readonly string[]): AsyncGenerator<string> {
  yield* lines;
}
