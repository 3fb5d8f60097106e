/** `cellar hash-password`: makes a user's `password_hash` for the config file. */
import { isUtf8 } from 'node:buffer';
import { createInterface } from 'node:readline';
import type { Command } from 'commander';
import { hashPassword } from '../../server/index.ts';
import { EXIT_INTERRUPTED, UsageError } from '../runtime/context.ts';
import type { CliContext, CliIo, GlobalOptions, Terminal } from '../runtime/context.ts';

const HELP = `
It asks for the password on a terminal, and otherwise reads one line from standard input. The
password is never an argument, which other users could see in the list of processes.

  cellar hash-password
  printf '%s' "$PASSWORD" | cellar hash-password`;

export function addHashPasswordCommand(program: Command, context: CliContext): void {
  program
    .command('hash-password')
    .description("print a password's hash, for password_hash in the config file")
    // Commander's own refusal would quote the argument.
    .allowExcessArguments()
    .addHelpText('after', HELP)
    .action(async (_: unknown, self: Command) => {
      if (self.args.length > 0) throw new UsageError('give the password on standard input');
      const { io } = context;
      const password = await (io.terminal === null ? readPiped(io) : askTwice(io, io.terminal));
      if (password === null) {
        context.exitStatus = EXIT_INTERRUPTED;
        return;
      }
      if (!/^[^\r\n]+$/.test(password)) {
        throw new UsageError('the password must be one line that is not empty');
      }
      const hash = await hashPassword(password, io.env.random);
      const printer = context.printer(self.optsWithGlobals<GlobalOptions>());
      printer.either({ password_hash: hash }, hash);
      await printer.flush();
    });
}

async function readPiped({ stdin }: CliIo): Promise<string> {
  const pieces: Uint8Array[] = [];
  for await (const piece of stdin) pieces.push(piece);
  const bytes = Buffer.concat(pieces);
  if (!isUtf8(bytes)) throw new UsageError('the password must be UTF-8');
  return bytes.toString().replace(/^\ufeff|\r?\n$/g, '');
}

/** Returns null after Ctrl-C or Ctrl-D. Throws UsageError if the two entries differ. */
async function askTwice({ stderr }: CliIo, { input }: Terminal): Promise<string | null> {
  // Without an output stream, readline echoes nothing.
  const reader = createInterface({ input, terminal: true, historySize: 0 });
  const entries: string[] = [];
  try {
    const lines = reader[Symbol.asyncIterator]();
    for (const prompt of ['Password: ', 'Again: ']) {
      await stderr.write(prompt);
      const line = await lines.next();
      await stderr.write('\n');
      if (line.done === true) return null;
      entries.push(line.value);
    }
  } finally {
    reader.close();
  }
  if (entries[0] !== entries[1]) throw new UsageError('the two passwords differ');
  return entries[0]!;
}
