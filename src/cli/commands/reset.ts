/**
 * `cellar fixture` saves the content of a running server's store, and `cellar reset` restores it
 * between tests.
 */
import type { Command } from 'commander';
import { serverApi, serverCommand } from '../targets/server_api.ts';
import type { TargetOptions } from '../targets/target.ts';
import type { CliContext } from '../runtime/context.ts';

export function addResetCommands(program: Command, context: CliContext): void {
  serverCommand(program, 'fixture <NAME>')
    .description('name a running server\'s current content, for "reset"')
    .action((fixture: string, _: unknown, command: Command) =>
      ask(context, command, { verb: 'fixture', fixture, done: `Kept fixture ${fixture}` }),
    );
  serverCommand(program, 'reset [FIXTURE]')
    .description('return a running server to a fixture; without one, drop all it holds')
    .action((fixture: string | undefined, _: unknown, command: Command) => {
      const done = fixture === undefined ? 'The store is empty' : `Returned to fixture ${fixture}`;
      return ask(context, command, { verb: 'reset', fixture, done });
    });
}

interface Call {
  readonly verb: 'fixture' | 'reset';
  readonly fixture: string | undefined;
  /** What is printed then. */
  readonly done: string;
}

async function ask(context: CliContext, command: Command, call: Call): Promise<void> {
  const { verb, fixture, done } = call;
  const options = command.optsWithGlobals<TargetOptions>();
  await (await serverApi(context, options, verb)).post(`/api/admin/${verb}`, { fixture });
  const printer = context.printer(options);
  printer.either({ fixture: fixture ?? null }, done);
  await printer.flush();
}
