/** `cellar changes`: the change feed of a folder or a server, a line a change. */
import { Option } from 'commander';
import type { Command } from 'commander';
import { FEED_FORMATS, FEED_MODES, FeedFormatter } from '../../feed/index.ts';
import type { FeedEncoding, FeedFormat, FeedMode } from '../../feed/index.ts';
import { notOnHBase } from '../../client/index.ts';
import type { ServerConnection } from '../../client/index.ts';
import type { ApiClient } from '../../client/txn/index.ts';
import type { StoreConnection } from '../../embedded/index.ts';
import { composeTso } from '../../tso/index.ts';
import { addTargetOptions, engineOf, withTarget } from '../target.ts';
import type { TargetOptions } from '../target.ts';
import { parseAsOf } from '../arguments.ts';
import { UsageError } from '../context.ts';
import type { CliContext } from '../context.ts';
import type { Printer } from '../output.ts';

const HEARTBEAT_MS = 1_000;
const PROGRESS = /^\{"(?:watermark|next_from_tso)":/;

/** Takes a line of the feed. False: nobody reads any more. */
type Sink = (line: string) => Promise<boolean>;

interface ChangesFlags extends TargetOptions {
  readonly from?: bigint;
  readonly to?: bigint;
  readonly table?: string;
  readonly format: FeedFormat;
  readonly mode: FeedMode;
  readonly encoding: FeedEncoding;
  readonly follow?: boolean;
}

export function addChangesCommand(program: Command, context: CliContext): void {
  /** A time stands for the first TSO of its millisecond. */
  const bound = (text: string): bigint => {
    const moment = parseAsOf(text);
    if (typeof moment === 'bigint') return moment;
    return composeTso(
      moment === 'now' ? context.io.env.clock.nowMs() : Math.max(0, moment.getTime()),
      0,
    );
  };
  const command = program
    .command('changes')
    .description('print the change feed as JSON lines, in TSO order')
    .option('--from <TSO|TIME>', 'start, inclusive; default: the oldest commit in the WAL', bound)
    .option('--to <TSO|TIME>', 'end, exclusive', bound)
    .option('--table <NAMES>', 'only these tables, separated by commas')
    .option('--follow', 'keep printing new commits until Ctrl-C')
    .addOption(new Option('--format <F>', 'output format').choices(FEED_FORMATS).default('cell'))
    .addOption(
      new Option('--mode <M>', 'which changes to report').choices(FEED_MODES).default('DETAIL'),
    )
    .addOption(
      new Option('--encoding <E>', 'encoding of row keys and values')
        .choices(['base64', 'utf8'])
        .default('utf8'),
    );
  addTargetOptions(command).action(async (_: unknown, self: Command) => {
    const flags = self.optsWithGlobals<ChangesFlags>();
    const wantsRows =
      flags.mode === 'MIN_DELTA' && self.getOptionValueSource('format') === 'default';
    await changes(wantsRows ? { ...flags, format: 'debezium' } : flags, context);
  });
}

async function changes(flags: ChangesFlags, context: CliContext): Promise<void> {
  if (flags.mode === 'MIN_DELTA' && flags.follow === true) {
    throw new UsageError('cannot follow in mode MIN_DELTA: it needs a range with an end');
  }
  const printer = context.printer(flags);
  const stop = new AbortController();
  const release = context.io.onInterrupt(() => stop.abort());
  try {
    await changesFrom(flags, context, (line) => show(line, flags, context, printer), stop.signal);
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  } finally {
    release();
  }
  await printer.flush();
}

function changesFrom(
  flags: ChangesFlags,
  context: CliContext,
  sink: Sink,
  signal: AbortSignal,
): Promise<void> {
  return withTarget(context, flags, (target) => {
    if (target.kind === 'http') return changesOfServer(target.api, flags, sink, signal);
    if (target.kind === 'folder') return changesOfConnection(engineOf(target), flags, sink, signal);
    if (target.store.kind === 'hbase') throw notOnHBase('changes', "use HBase's replication");
    return changesOfConnection(target.store, flags, sink, signal);
  });
}

async function changesOfServer(
  client: ApiClient,
  flags: ChangesFlags,
  sink: Sink,
  signal: AbortSignal,
): Promise<void> {
  const { from, to, table, format, mode, encoding, follow } = flags;
  const query = { from_tso: from, to_tso: to, table, format, mode, encoding, follow };
  // `fetch` gives up an answer that is silent for five minutes.
  const heartbeat = follow === true ? HEARTBEAT_MS : 0;
  for await (const line of client.lines('/api/changes', { ...query, heartbeat }, signal)) {
    if (!(await sink(line))) return;
  }
}

async function changesOfConnection(
  connection: StoreConnection | ServerConnection,
  flags: ChangesFlags,
  sink: Sink,
  signal: AbortSignal,
): Promise<void> {
  const { from, to, table, format, mode, encoding, follow } = flags;
  const { serverId } = connection.transactions;
  const formatter = new FeedFormatter({ format, mode, encoding, heartbeats: true, serverId });
  const options = {
    ...(from === undefined ? {} : { from }),
    ...(to === undefined ? {} : { to }),
    ...(table === undefined ? {} : { tables: table.split(',') }),
    follow: follow === true,
    signal,
  };
  for await (const change of connection.changes(options)) {
    for (const line of formatter.lines(change)) if (!(await sink(line))) return;
  }
}

/** What follows is shown at once. */
async function show(
  line: string,
  { format, follow }: ChangesFlags,
  context: CliContext,
  printer: Printer,
): Promise<boolean> {
  if (format === 'debezium' && line.startsWith('{"gap":'))
    await context.io.stderr.write(`${line}\n`);
  else if (format === 'cell' || !PROGRESS.test(line)) printer.line(line);
  return follow === true ? printer.flush() : printer.flushIfFull();
}
