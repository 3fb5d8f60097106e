/**
 * The command line as a function of its arguments and `Env`, so that tests can run it in process.
 *
 * `withTarget` in `targets/` opens a folder, follows its lock to the server, or connects to
 * `--server`. For an HTTP address the connection is tunnelled by `CONNECT`, so advertised addresses
 * do not matter. Tasks, the feed and administration use plain requests instead, because the tunnel
 * may be off, admits only administrators and does not pass a reverse proxy. `shell/ruby/` evaluates
 * the part of Ruby that HBase scripts use, and knows no store.
 */
import { Command, CommanderError } from 'commander';
import { ApiException } from '../client/http/index.ts';
import { IllegalArgumentException } from '../base/model/index.ts';
import { addBackupCommands } from './commands/backup.ts';
import { addBenchCommand } from './commands/bench.ts';
import {
  CliContext,
  EXIT_FAILED,
  EXIT_OK,
  EXIT_USAGE,
  UsageError,
  type CliIo,
} from './runtime/context.ts';
import { addChangesCommand } from './commands/changes.ts';
import { addCompletionCommand } from './commands/completion.ts';
import { addConfigCommands } from './commands/config.ts';
import { addDataCommands } from './commands/data.ts';
import { addIndexCommand } from './commands/indexes/manage.ts';
import { addDiffCommand } from './commands/diff.ts';
import { addExplainCommand } from './commands/explain.ts';
import { addExportCommands } from './commands/export.ts';
import { addFilesCommands } from './commands/files.ts';
import { addForkCommands } from './commands/fork.ts';
import { addLoadCommand } from './commands/load.ts';
import { addNamespaceCommands } from './commands/namespace.ts';
import { checkFlags } from './options/flag_rules.ts';
import { groupCommands, groupItems, subcommandTerm } from './help_groups.ts';
import { errorText, guardTerminal, toJson } from './runtime/output.ts';
import { addPullCommand } from './commands/migration/pull.ts';
import { addPushCommand } from './commands/migration/push.ts';
import { addRegionCommands } from './commands/region.ts';
import { addResetCommands } from './commands/reset.ts';
import { addAdvertiseCommand } from './commands/advertise.ts';
import { serveCommand } from './server/serve.ts';
import { addHashPasswordCommand } from './server/hash_password.ts';
import { addGatewayCommand } from './server/gateway.ts';
import { ShellSyntaxError } from './shell/ruby/index.ts';
import { addShellCommand } from './commands/shell.ts';
import { addSnapshotCommands } from './commands/snapshot.ts';
import { addStatsCommand } from './commands/stats.ts';
import { addTableCommands } from './commands/table.ts';
import { addTsoCommand } from './commands/tso.ts';
import { addCheckCommand } from './commands/check.ts';
import { addTxnCommands } from './commands/txn.ts';
import { addUnlockCommand } from './commands/unlock.ts';
import { addVerifyCommand } from './commands/verify.ts';
import { VERSION } from '../io/index.ts';
import { addMaintainCommand } from './commands/space/maintain.ts';
import { addVacuumCommands } from './commands/space/vacuum.ts';
import { addWalCommands } from './commands/wal.ts';

const PROGRAM_HELP = `
Exit status: 0 done; 1 the operation failed (standard error says 'Class: message'), or \`exists\` found nothing;
2 the command line is wrong and nothing was done; 130 ended by Ctrl-C. \`load\` then finishes the lines under way
and says how far it came, \`serve\` closes the store and ends with 0; another Ctrl-C, a second or more later,
ends either at once. What was acknowledged stays, however a command ends.
With --json: one object a line on standard output; errors and progress on standard error. TSOs and other 64-bit
numbers are strings of digits; only \`ts\` of a cell is a number, which may be above 2^53.

  cellar create people info --data DIR
  cellar put people alice info:name Alice --data DIR
  cellar scan people --data DIR`;

/** Runs `argv` (without the program's own name). Never throws for a failure of the command. */
export async function runCli(argv: readonly string[], given: CliIo): Promise<number> {
  // Not a spread, which would call the getter that opens standard input.
  const io = Object.defineProperties(
    {},
    {
      ...Object.getOwnPropertyDescriptors(given),
      stdout: { value: guardTerminal(given.stdout), enumerable: true },
      stderr: { value: guardTerminal(given.stderr), enumerable: true },
    },
  ) as CliIo;
  const context = new CliContext(io);
  const json = isJson(argv);
  context.isJson = json;
  const told: Promise<unknown>[] = [];
  const program = programOf(context, argv, {
    writeOut: (text) => void told.push(io.stdout.write(text)),
    writeErr: (text) => void told.push(io.stderr.write(text)),
    outputError: (quoted, write) => {
      // The value of a misspelt option may be a password.
      const text = quoted.replace(/(unknown option '--[^=']*)=.*'/, "$1'");
      write(json ? `${usageJson(text)}\n` : text);
    },
  });
  checkFlags(program, argv);
  try {
    requireUtf8(argv);
    await program.parseAsync(argv, { from: 'user' });
    return context.exitStatus;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT_OK : EXIT_USAGE;
    await io.stderr.write(`${errorText(error, json)}\n`);
    return isUsage(error) ? EXIT_USAGE : EXIT_FAILED;
  } finally {
    await Promise.all(told);
  }
}

/** Node passes each byte that is not UTF-8 as U+FFFD, so different keys would become one. */
function requireUtf8(argv: readonly string[]): void {
  const index = argv.findIndex((word) => word.includes('\ufffd'));
  if (index < 0) return;
  // It is not quoted, because it may be a password.
  throw new UsageError(
    `argument ${index + 1} is not UTF-8, or has the replacement character U+FFFD: save the script as UTF-8, or write such bytes as \\xNN (U+FFFD is \\xEF\\xBF\\xBD)`,
  );
}

/** Whether the words of the command line are to blame. An argument that is refused further down is one of them. */
function isUsage(error: unknown): boolean {
  return (
    error instanceof UsageError ||
    error instanceof IllegalArgumentException ||
    (error instanceof ApiException && error.code === 'IllegalArgumentException') ||
    error instanceof ShellSyntaxError
  );
}

/** Whether --json is among the options, for errors in the parsing of the others. */
export function isJson(argv: readonly string[]): boolean {
  const end = argv.indexOf('--');
  return (end < 0 ? argv : argv.slice(0, end)).includes('--json');
}

function usageJson(text: string): string {
  const message = text.trim().replace(/^error: /, '');
  return toJson({ error: 'UsageError', message, retryable: false });
}

interface ProgramOutput {
  writeOut(text: string): void;
  writeErr(text: string): void;
  outputError(text: string, write: (text: string) => void): void;
}

/** Returns the program with all commands, or with only `serve`, which must start quickly. */
export function programOf(
  context: CliContext,
  argv: readonly string[],
  output: ProgramOutput,
): Command {
  const program = new Command('cellar')
    .description('an HBase you can embed: tables in a folder, from the command line')
    .version(VERSION)
    .option('--data <DIR>', 'data folder (or CELLAR_DATA)')
    .option('--json', 'print one JSON object a line')
    .addHelpText('after', PROGRAM_HELP)
    .showSuggestionAfterError(true)
    .configureHelp({ showGlobalOptions: true, groupItems, subcommandTerm })
    .configureOutput(output)
    .exitOverride();
  if (argv[0] === 'serve') addServe(program, context);
  else addCommands(program, context);
  return program;
}

function addCommands(program: Command, context: CliContext): void {
  addTableCommands(program, context);
  addIndexCommand(program, context);
  addNamespaceCommands(program, context);
  addDataCommands(program, context);
  addExplainCommand(program, context);
  addLoadCommand(program, context);
  addExportCommands(program, context);
  addPushCommand(program, context);
  addPullCommand(program, context);
  addVerifyCommand(program, context);
  addCheckCommand(program, context);
  addUnlockCommand(program, context);
  addBackupCommands(program, context);
  addForkCommands(program, context, runCli);
  addDiffCommand(program, context);
  addFilesCommands(program, context);
  addMaintainCommand(program, context);
  addVacuumCommands(program, context);
  addRegionCommands(program, context);
  addSnapshotCommands(program, context);
  addStatsCommand(program, context);
  addBenchCommand(program, context);
  addWalCommands(program, context);
  addTsoCommand(program, context);
  addTxnCommands(program, context);
  addChangesCommand(program, context);
  addConfigCommands(program, context);
  addShellCommand(program, context);
  addAdvertiseCommand(program, context);
  addResetCommands(program, context);
  addHashPasswordCommand(program, context);
  addServe(program, context);
  addGatewayCommand(program, context);
  addCompletionCommand(program, context);
  groupCommands(program);
}

function addServe(program: Command, context: CliContext): void {
  if (context.io.serveHost === null) return;
  const serve = serveCommand(context.io.serveHost, (status) => {
    context.exitStatus = status;
  });
  program.addCommand(serve.copyInheritedSettings(program));
}
