/** `cellar pull`: copies tables of an HBase cluster into the store, and follows them. */
import { Option, type Command } from 'commander';
import { fromStringBinary } from '../../../cell/index.ts';
import { UsageError } from '../../context.ts';
import type { CliContext } from '../../context.ts';
import { withNewStore } from './new_store.ts';
import { PEERS_HELP, addMigrationOptions, clusterOptionsOf } from './options.ts';
import { copyOptionsOf, storeFlagsOf } from './options.ts';
import type { MigrationFlags } from './options.ts';
import type { Printer } from '../../output.ts';
import { runOrAsk } from '../../task.ts';

const PULL_HELP = `
Repeat an interrupted pull to resume it.
With --follow the cluster gets a replication peer for these tables, and ships their edits to the
store's server at HOST:PORT, its ZooKeeper address. While that server is down, the cluster keeps
its logs: remove a peer that you no longer need with --unfollow.
${PEERS_HELP}

  cellar pull hbase+zk://zk1/hbase --data DIR --tables orders --prefix eu-
  cellar pull hbase+zk://zk1/hbase --data DIR --tables orders --follow myhost:2181`;

interface PullFlags extends MigrationFlags {
  readonly start?: string;
  readonly stop?: string;
  readonly prefix?: string;
  readonly follow?: string;
  readonly unfollow?: boolean;
}

const RANGE = ['start', 'stop', 'prefix'] as const;

export function addPullCommand(program: Command, context: CliContext): void {
  const follow = new Option('--follow <HOST:PORT>', 'then replicate to this address of the store');
  const unfollow = new Option('--unfollow', 'remove the replication peer; the local tables stay');
  addMigrationOptions(program.command('pull [URL]'))
    .description('copy tables of an HBase cluster into the store, once or continuously')
    .option('--start <ROW>', 'first row')
    .option('--stop <ROW>', 'row to stop before')
    .option('--prefix <BYTES>', 'rows that begin with these bytes')
    .option('--replace', 'delete the cells of local tables of the same names')
    .addOption(follow.conflicts([...RANGE]))
    .addOption(unfollow.conflicts([...RANGE, 'follow', 'tables', 'replace']))
    .addHelpText('after', PULL_HELP)
    .action(async (url: string | undefined, _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<PullFlags>();
      const printer = context.printer(flags);
      await (flags.unfollow === true ? stopFollowing : pull)(url, flags, context, printer);
      await printer.flush();
    });
}

async function pull(
  url: string | undefined,
  flags: PullFlags,
  context: CliContext,
  printer: Printer,
): Promise<void> {
  if (url === undefined) throw new UsageError("pull takes the cluster's URL, or --unfollow");
  const { follow } = flags;
  const range: Record<string, Uint8Array> = {};
  for (const name of RANGE) {
    const text = flags[name];
    if (text !== undefined) range[name] = fromStringBinary(text);
  }
  const shared = await copyOptionsOf(url, flags, context.io);
  const options = { ...shared, range, ...(follow === undefined ? {} : { follow }) };
  const task = { task: 'pull', url, options } as const;
  const run = () => runOrAsk(context, storeFlagsOf(flags), task, 'pulling', { mustExist: false });
  const report = await (flags.server === undefined
    ? withNewStore(context.io.env, context.dataFolder(flags), run)
    : run());
  if (report === null) return;
  const lines = report.tables.map(
    ({ table, cells, isResumed }) =>
      `Pulled ${cells} ${isResumed ? 'more ' : ''}cell(s) of ${table}`,
  );
  if (report.peer !== null) {
    lines.push(`Following as peer ${report.peer}: keep the store served at ${follow}`);
  }
  printer.either({ ...report }, lines.join('\n'));
}

async function stopFollowing(
  url: string | undefined,
  flags: PullFlags,
  context: CliContext,
  printer: Printer,
): Promise<void> {
  const connection = await clusterOptionsOf(flags, context.io);
  const options = { connection, ...(url === undefined ? {} : { url }) };
  const done = await runOrAsk(
    context,
    storeFlagsOf(flags),
    { task: 'unfollow', options },
    'unfollowing',
  );
  if (done === null) return;
  const { following } = done;
  const text =
    following === null ? 'This store follows no cluster' : `Removed peer ${following.peer}`;
  printer.either(done, text);
}
