/** `cellar advertise`: sets the address that a running server advertises to its clients. */
import type { Command } from 'commander';
import { advertiseAt } from '../../server/index.ts';
import { serverApi, serverCommand } from '../targets/server_api.ts';
import type { TargetOptions } from '../targets/target.ts';
import type { CliContext } from '../runtime/context.ts';

export function addAdvertiseCommand(program: Command, context: CliContext): void {
  serverCommand(program, 'advertise [HOST:PORT]')
    .description(
      'set the address that a running server advertises; without one, restore the default',
    )
    .action(async (address: string | undefined, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<TargetOptions>();
      await advertiseAt(await serverApi(context, options, 'advertise'), address ?? null);
      const told = address ?? 'the one that each client connected to';
      const printer = context.printer(options);
      printer.either({ advertised: address ?? null }, `Advertised address: ${told}`);
      await printer.flush();
    });
}
