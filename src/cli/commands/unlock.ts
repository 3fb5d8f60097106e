/** `cellar unlock`: frees a folder on a network disk whose holder ran on another host. */
import type { Command } from 'commander';
import { FileNotFoundException } from '../../io/index.ts';
import type { CliContext, GlobalOptions } from '../runtime/context.ts';

const HELP = `
On a local disk this is never needed: the lock ends with its holder. On a network disk, Cellar cannot see
whether another host's process has ended. Make sure that it has, then run this command. It watches the
holder's heartbeat for 12 seconds, and fails if the holder is still running.`;

/** Adds the command to the program. */
export function addUnlockCommand(program: Command, context: CliContext): void {
  program
    .command('unlock')
    .description("remove the lock that another host's ended process left on a network disk")
    .argument('[DIR]', 'data folder or folder of backups; default: --data')
    .addHelpText('after', HELP)
    .action(async (given: string | undefined, _: unknown, self: Command) => {
      const flags = self.optsWithGlobals<GlobalOptions>();
      const dir = given ?? context.dataFolder(flags);
      const { fs } = context.io.env;
      if ((await fs.stat(dir))?.isDirectory !== true) {
        throw new FileNotFoundException(`cannot unlock ${dir}: it is not a folder`, dir);
      }
      const wasLocked = (await fs.stat(`${dir}/LOCK`)) !== null;
      await (await fs.lockFolder(dir, { address: null, displacesRemote: true })).release();
      const printer = context.printer(flags);
      printer.either({ dir, wasLocked }, wasLocked ? `unlocked ${dir}` : `${dir} was not locked`);
      await printer.flush();
    });
}
