/** `cellar pull`: copies tables of an HBase cluster into the store, and follows them. */
import { Option, type Command } from 'commander';
import type {
  PeerOptions,
  PeerStatus,
  PullAction,
  PullReport,
  PullStatus,
} from '../../../tools/migration/index.ts';
import { UsageError } from '../../runtime/context.ts';
import type { CliContext } from '../../runtime/context.ts';
import {
  PEERS_HELP,
  addMigrationOptions,
  clusterOptionsOf,
  copyOptionsOf,
  storeFlagsOf,
} from './options.ts';
import type { MigrationFlags } from './options.ts';
import { RANGE, rangeOf, type RangeFlags } from './pull_range.ts';
import type { Printer } from '../../runtime/output.ts';
import { withNewStore } from '../../targets/new_store.ts';
import { builtLines, unbuiltWarnings } from '../../targets/table_types.ts';
import { runOrAsk } from '../../targets/task.ts';

const PULL_HELP = `
Repeat an interrupted pull to resume it.
With --follow the cluster gets a replication peer for these tables, and ships their edits to the
store's server at HOST:PORT, its ZooKeeper address. While that server is down, the cluster keeps
its logs: remove a peer that you no longer need with --unfollow.
${PEERS_HELP}

  cellar pull hbase+zk://zk1/hbase --data DIR --tables orders --prefix eu-
  cellar pull hbase+zk://zk1/hbase --data DIR --tables orders --follow myhost:2181`;

interface PullFlags extends MigrationFlags, RangeFlags {
  readonly follow?: string;
  readonly unfollow?: boolean;
  readonly dryRun?: boolean;
  readonly force?: boolean;
  readonly status?: boolean;
}

export function addPullCommand(program: Command, context: CliContext): void {
  const follow = new Option('--follow <HOST:PORT>', 'then replicate to this address of the store');
  const unfollow = new Option('--unfollow', 'remove the replication peer; the local tables stay');
  const status = new Option('--status', 'show unfinished pulls, the lag of the peer, and stalls');
  const copying = [...RANGE, 'follow', 'tables', 'replace', 'dryRun'];
  addMigrationOptions(program.command('pull [URL]'))
    .description('copy tables of an HBase cluster into the store, once or continuously')
    .option('--start <ROW>', 'first row')
    .option('--stop <ROW>', 'row to stop before')
    .option('--prefix <BYTES>', 'rows that begin with these bytes, or with these parts of a key')
    .option('--replace', 'empty local tables of the same names, after a snapshot')
    .option('--dry-run', 'list what would be created, resumed and emptied, and change nothing')
    .addOption(follow.conflicts([...RANGE]))
    .addOption(unfollow.conflicts(copying))
    .option('--force', 'with --unfollow: forget the peer without asking the cluster')
    .addOption(status.conflicts([...copying, 'unfollow']))
    .addHelpText('after', PULL_HELP)
    .action(async (url: string | undefined, _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<PullFlags>();
      const printer = context.printer(flags);
      if (flags.force && !flags.unfollow) throw new UsageError('--force goes with --unfollow');
      const run = flags.unfollow ? stopFollowing : flags.status ? showStatus : pull;
      await run(url, flags, context, printer);
      await printer.flush();
    });
}

async function pull(
  url: string | undefined,
  flags: PullFlags,
  context: CliContext,
  printer: Printer,
): Promise<void> {
  if (url === undefined)
    throw new UsageError("pull takes the cluster's URL, --status or --unfollow");
  const { follow } = flags;
  const shared = await copyOptionsOf(url, flags, context.io);
  const options = {
    ...shared,
    range: await rangeOf(context, url, shared, flags),
    ...(follow === undefined ? {} : { follow }),
    ...(flags.dryRun && { dryRun: true }),
  };
  const task = { task: 'pull', url, options } as const;
  const access = { mustExist: false };
  const run = async (): Promise<null> => {
    const report = await runOrAsk(context, storeFlagsOf(flags), task, 'pulling', access);
    for (const text of report?.warnings ?? []) context.warn(text);
    for (const { table, unbuiltIndexes } of report?.tables ?? [])
      for (const text of unbuiltWarnings(table, unbuiltIndexes)) context.warn(text);
    if (report !== null) printer.either({ ...report }, reportText(report, follow));
    return null;
  };
  // A store that was created only for a dry run is removed again.
  const isTrial = flags.dryRun === true && flags.server === undefined;
  await (isTrial ? withNewStore(context.io.env, context.dataFolder(flags), run) : run());
}

const PLANNED: Readonly<Record<PullAction, string>> = {
  create: 'would be created',
  fill: 'exists and is empty; would be filled',
  resume: 'has part of the copy; would be resumed',
  replace: 'is in use; would be emptied after a snapshot',
};

function reportText(report: PullReport, follow: string | undefined): string {
  const { plan, localWrites } = report;
  if (plan !== undefined) {
    const lines = plan.map(({ table, action }) => `${table}: ${PLANNED[action]}`);
    return [...lines, `Dry run: ${plan.length} table(s) to pull`].join('\n');
  }
  const lines = report.tables.map(
    ({ table, cells, isResumed, snapshot }) =>
      `Pulled ${cells} ${isResumed ? 'more ' : ''}cell(s) of ${table}` +
      (snapshot === undefined ? '' : `\nSnapshot ${snapshot} has the table as it was`),
  );
  lines.push(...report.tables.flatMap(builtLines));
  if (localWrites !== undefined) {
    lines.push(`Local cells that the pull replaced are kept in snapshot ${localWrites.join(', ')}`);
  }
  if (report.peer !== null) {
    lines.push(`Following as peer ${report.peer}: keep the store served at ${follow}`);
  }
  return lines.join('\n');
}

async function stopFollowing(
  url: string | undefined,
  flags: PullFlags,
  context: CliContext,
  printer: Printer,
): Promise<void> {
  const force = flags.force === true;
  const options = { ...(await peerOptionsOf(url, flags, context)), ...(force && { force }) };
  const done = await runOrAsk(
    context,
    storeFlagsOf(flags),
    { task: 'unfollow', options },
    'unfollowing',
  );
  if (done === null) return;
  const { following } = done;
  if (following === null) return printer.either(done, 'This store follows no cluster');
  const { peer } = following;
  const forgotten = `Forgot peer ${peer}. If the cluster still has it, run remove_peer in its shell`;
  printer.either(done, force ? forgotten : `Removed peer ${peer}`);
}

async function peerOptionsOf(
  url: string | undefined,
  flags: PullFlags,
  { io }: CliContext,
): Promise<PeerOptions> {
  return { connection: await clusterOptionsOf(flags, io), ...(url === undefined ? {} : { url }) };
}

async function showStatus(
  url: string | undefined,
  flags: PullFlags,
  context: CliContext,
  printer: Printer,
): Promise<void> {
  const task = { task: 'pull-status', options: await peerOptionsOf(url, flags, context) } as const;
  const status = await runOrAsk(context, storeFlagsOf(flags), task, 'asking');
  for (const { message } of status?.stalls ?? []) context.warn(message);
  if (status !== null) printer.either({ ...status }, statusText(status));
}

function statusText({ unfinished, following, peer }: PullStatus): string {
  const lines: string[] = [];
  if (unfinished.length > 0) {
    lines.push(
      `The pull of ${unfinished.join(', ')} has not ended. Unless it is running, repeat it`,
    );
  }
  if (following === null || peer === null) lines.push('This store follows no cluster');
  else {
    const { url, tables } = following;
    lines.push(
      `Following ${tables.join(', ')} on ${url} as peer ${following.peer}`,
      peerText(peer),
    );
  }
  return lines.join('\n');
}

function peerText(peer: PeerStatus): string {
  if (peer.state === 'unknown') return `The cluster could not be asked: ${peer.reason}`;
  if (peer.state === 'absent') {
    return 'The cluster no longer has the peer: run cellar pull --unfollow, and pull again with --replace';
  }
  const lag = `${(peer.lagMs / 1000).toFixed(1)} s behind, with ${peer.logs} log(s) queued`;
  if (peer.state === 'enabled') return `The peer is ${lag}`;
  return `The peer is disabled, ${lag}: finish the pull, or run enable_peer in HBase's shell`;
}
