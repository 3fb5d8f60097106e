/** `cellar push`: moves the store to an HBase cluster. */
import { Option, type Command } from 'commander';
import type { PushAction, PushReport, PushStatus } from '../../../tools/migration/index.ts';
import { UsageError } from '../../runtime/context.ts';
import type { CliContext } from '../../runtime/context.ts';
import { PEERS_HELP, addMigrationOptions, copyOptionsOf, storeFlagsOf } from './options.ts';
import type { MigrationFlags } from './options.ts';
import { uniqueIndexesOf } from '../../targets/table_types.ts';
import type { Target } from '../../targets/target.ts';
import { runOrAsk } from '../../targets/task.ts';

const PUSH_HELP = `
Creates the tables on the cluster, copies them as of one TSO, sends the change feed until it has
caught up, and compares both sides. Then it cuts over: the local tables become READONLY, and the
last changes are sent and compared. Repeat the command to resume it.
${PEERS_HELP}

  cellar push hbase+zk://zk1,zk2/hbase --data DIR --dry-run
  cellar push hbase+zk://zk1,zk2/hbase --data DIR --no-cutover
  cellar push hbase+zk://zk1,zk2/hbase --data DIR`;

interface PushFlags extends MigrationFlags {
  readonly cutover: boolean;
  readonly dryRun?: boolean;
  readonly status?: boolean;
  readonly cancel?: boolean;
}

export function addPushCommand(program: Command, context: CliContext): void {
  const alone = ['tables', 'replace', 'cutover', 'bandwidth', 'dryRun'];
  const status = new Option('--status', 'show how far the push has come');
  const cancel = new Option('--cancel', 'undo the cut-over and forget the push');
  addMigrationOptions(program.command('push [URL]'))
    .description('move the store to an HBase cluster while it is in use')
    .option('--no-cutover', 'stop after the comparison; local writes go on')
    .option('--replace', "empty the cluster's tables of the same names, after a snapshot")
    .option('--dry-run', 'list what would be created, emptied and dropped, and try the codecs')
    .addOption(status.conflicts([...alone, 'cancel']))
    .addOption(cancel.conflicts(alone))
    .addHelpText('after', PUSH_HELP)
    .action(async (url: string | undefined, _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<PushFlags>();
      if ((url === undefined) !== (flags.status === true || flags.cancel === true)) {
        throw new UsageError("push takes either the cluster's URL, or --status or --cancel");
      }
      const shown = await (url === undefined ? manage(flags, context) : push(url, flags, context));
      if (shown === null) return;
      const printer = context.printer(flags);
      printer.either(...shown);
      await printer.flush();
    });
}

/** The result as JSON and as text; null after Ctrl-C. */
type Shown = [Record<string, unknown>, string] | null;

async function push(url: string, flags: PushFlags, context: CliContext): Promise<Shown> {
  const shared = await copyOptionsOf(url, flags, context.io);
  const options = { ...shared, cutover: flags.cutover, ...(flags.dryRun && { dryRun: true }) };
  let isServed = false;
  const prepare = async (
    target: Target,
  ): Promise<{ task: 'push'; url: string; options: typeof options }> => {
    isServed = target.kind !== 'folder';
    for (const index of await uniqueIndexesOf(target, options.tables)) {
      context.warn(
        `index ${index} is unique, and Apache HBase has no unique indexes: declareTable will refuse it there`,
      );
    }
    return { task: 'push', url, options };
  };
  const report = await runOrAsk(context, storeFlagsOf(flags), prepare, 'pushing:');
  if (report !== null) return [{ ...report }, reportText(report)];
  if (isServed) await nameSnapshots(flags, context);
  return null;
}

/** Ctrl-C hangs up on a server, so the error that names the snapshots does not arrive. */
async function nameSnapshots(flags: PushFlags, context: CliContext): Promise<void> {
  const done = await runOrAsk(context, storeFlagsOf(flags), { task: 'push-status' }, 'pushing:');
  if (done?.push?.snapshots.length) await context.io.stderr.write(`${snapshotsText(done.push)}\n`);
}

async function manage(flags: PushFlags, context: CliContext): Promise<Shown> {
  const task = flags.cancel === true ? 'push-cancel' : 'push-status';
  const done = await runOrAsk(context, storeFlagsOf(flags), { task }, 'pushing:');
  if (done === null) return null;
  const { push: status } = done;
  if (status === null) return [done, 'This store has no push'];
  if (flags.cancel !== true) return [done, statusText(status)];
  const { url, frozen } = status;
  return [done, `Cancelled the push to ${url}; ${frozen.length} table(s) take writes again`];
}

const PLANNED: Readonly<Record<PushAction, string>> = {
  create: 'would be created',
  fill: 'exists and is empty; would be filled',
  continue: 'would be brought up to date',
  empty: 'would be emptied and copied again',
  replace: 'is in use; would be emptied after a snapshot',
  drop: 'would be dropped',
  leave: 'was dropped here; would be left as it is',
};

const FOREIGN_CELLS = "; it has cells that may be another writer's, which a snapshot would keep";

function reportText(report: PushReport): string {
  const { copiedCells, fedCells, recopied, plan, url, cutOver } = report;
  if (plan !== undefined) {
    const lines = plan.map(
      ({ table, action, hasForeignCells }) =>
        `${table}: ${PLANNED[action]}${hasForeignCells ? FOREIGN_CELLS : ''}`,
    );
    const done = cutOver.filter((name) => !plan.some(({ table }) => table === name));
    lines.push(...done.map((table) => `${table}: is cut over; would be left as it is`));
    return [...lines, `Dry run: ${plan.length} table(s) to push to ${url}`].join('\n');
  }
  const again = recopied.length === 0 ? '' : `; copied again: ${recopied.join(', ')}`;
  return `Copied ${copiedCells} cell(s) and sent ${fedCells} from the change feed${again}\n${statusText(report)}`;
}

const snapshotsText = ({ snapshots }: PushStatus): string =>
  `The cluster has snapshots of the replaced tables: ${snapshots.join(', ')}`;

function statusText(status: PushStatus): string {
  return positionText(status) + (status.snapshots.length === 0 ? '' : `\n${snapshotsText(status)}`);
}

function positionText({ url, tables, tso, isCutOver, frozen, cutOver }: PushStatus): string {
  if (isCutOver) {
    return `Cut over at TSO ${tso}: ${tables.length} table(s) on ${url} were equal then\nLocal writes are stopped; cellar push --cancel allows them again`;
  }
  const done = cutOver.length === 0 ? '' : `Cut over: ${cutOver.join(', ')}\n`;
  const what = `${tables.length - cutOver.length} table(s) on ${url}`;
  const position = tso === null ? 'are being copied' : `have the changes up to TSO ${tso}`;
  const writes = frozen.every((name) => cutOver.includes(name)) ? 'go on' : 'are stopped';
  return `${done}Not cut over: ${what} ${position}\nLocal writes ${writes}; the log is kept until the cut-over or cellar push --cancel`;
}
