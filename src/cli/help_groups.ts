/** The headings under which `cellar --help` lists the commands, and a command its options. */
import { Help, type Command, type Option } from 'commander';
import { CONNECTION_GROUP } from './targets/connect_options.ts';

const HELP_GROUP = 'Help:';

const GROUPS: Readonly<Record<string, string>> = {
  'Tables:': 'create list describe alter types index exists drop disable enable truncate namespace',
  'Rows:': 'put incr append get scan count delete explain shell',
  'Files in and out:': 'load export import bulkload',
  'To and from a cluster:': 'push pull',
  'Backups and history:': 'backup restore snapshot unpin fork at diff changes',
  'Regions and store files:': 'flush compact maintain vacuum split merge normalize hfile',
  'Checks and statistics:': 'verify check stats bench wal unlock',
  'Transactions:': 'txn tso',
  'Server:': 'serve gateway config advertise fixture reset hash-password',
  [HELP_GROUP]: 'completion',
};

/** Puts each of the program's commands under its heading. */
export function groupCommands(program: Command): void {
  const headings = Object.keys(GROUPS);
  for (const command of program.commands) {
    const heading = headings.find((one) => GROUPS[one]!.split(' ').includes(command.name()));
    if (heading !== undefined) command.helpGroup(heading);
  }
  // Commander's own command `help` is not among `program.commands`.
  program.commandsGroup(HELP_GROUP).helpCommand(true);
}

/** Commander's `Help#groupItems`, with the connection options after a command's own. */
export function groupItems<T extends Command | Option>(
  all: T[],
  visible: T[],
  groupOf: (item: T) => string,
): Map<string, T[]> {
  const groups = [...new Help().groupItems(all, visible, groupOf)];
  const rank = ([heading]: [string, T[]]): number => Number(heading === CONNECTION_GROUP);
  return new Map(groups.sort((a, b) => rank(a) - rank(b)));
}

/**
 * Returns a command's name and arguments, as its usage line has them. Commander's own term lists
 * the arguments as they are parsed, which for `fork` and `export` is not how they are written.
 */
export function subcommandTerm(command: Command): string {
  const usage = command.usage().replaceAll(/\[(?:options|command)\] ?/g, '');
  return `${command.name()} ${usage}`.trim();
}
