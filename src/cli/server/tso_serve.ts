/** `cellar tso serve URL`: one process of an oracle that fails over. */
import type { Command } from 'commander';
import {
  HTTP_HOST,
  TSO_LEASE_MS,
  TSO_PORT,
  TSO_TABLE,
  checkGuards,
  startTsoServer,
} from '../../server/index.ts';
import type { HostPort } from '../../server/index.ts';
import { PHYSICAL_LIMIT_MS, tsoFrom } from '../../storage/tso/index.ts';
import { parseCount, parseInteger } from '../options/arguments.ts';
import { readConfig } from './config_file.ts';
import { connectTo } from '../targets/connect_options.ts';
import type { ConnectFlags } from '../targets/connect_options.ts';
import { UsageError } from '../runtime/context.ts';
import type { CliContext, GlobalOptions } from '../runtime/context.ts';
import { addListenerTlsOptions, listenerTlsOf } from './listener_tls.ts';
import type { ListenerTlsFlags } from './listener_tls.ts';
import { parseAdvertised, parsePort } from './serve.ts';
import { createLogger } from './store.ts';

const LEASE_MS_MIN = 100;
const LEASE_MS_MAX = 3_600_000;

const HELP = `
Start it several times with the same URL and table. One process is master; the others forward
/api/tso to it and take over when it stops renewing its lease. The connection options are for the
cluster; who may call this process is set in the config file, as for \`serve\`.
Ctrl-C (or SIGTERM) frees the lease and ends with status 0. With --json, one line on standard
output says that requests are taken: ready, http, role, table, pid.

  cellar tso serve hbase+zk://zk1:2181/hbase --host 10.0.0.7 --trust-network
  cellar tso --server http://10.0.0.7:${TSO_PORT} --allocate 3`;

interface ServeFlags extends ConnectFlags, ListenerTlsFlags, GlobalOptions {
  readonly table: string;
  readonly host: string;
  readonly port: number;
  readonly advertise?: HostPort;
  readonly leaseMs: number;
  readonly tsoFloor?: bigint;
  readonly config?: string;
  readonly set?: readonly string[];
}

/** Adds `serve` to the command `tso`, whose connection options it uses. */
export function addTsoServeCommand(tso: Command, context: CliContext): void {
  const command = tso
    .command('serve')
    .description('run one process of an oracle that fails over, with its state on a cluster')
    .argument('<URL>', 'hbase+rpc://… or hbase+zk://…')
    .option('--table <NAME>', 'table for the state of the oracle; created if absent', TSO_TABLE)
    .option('--host <HOST>', 'address to listen at', HTTP_HOST)
    .option('--port <N>', 'HTTP port; 0 takes any free one', parsePort, TSO_PORT)
    .option('--advertise <HOST:PORT>', 'where the other processes reach this one', parseAdvertised)
    .option(
      '--lease-ms <MS>',
      'the others take over after this long without a renewal',
      (text) => parseCount(text, LEASE_MS_MIN),
      TSO_LEASE_MS,
    )
    .option('--tso-floor <TSO>', 'as master, give only TSOs above this one', parseInteger)
    .option('--config <FILE>', 'settings, and who may call the HTTP API (or CELLAR_CONFIG)')
    .option('--set <NAME=VALUE...>', 'a setting of the oracle, see `cellar config list`')
    .addHelpText('after', HELP)
    .action((url: string, _: unknown, self: Command) =>
      serve(url, self.optsWithGlobals<ServeFlags>(), context),
    );
  addListenerTlsOptions(command, 'listen-');
}

async function serve(url: string, flags: ServeFlags, context: CliContext): Promise<void> {
  const { io } = context;
  const { table, host, port, advertise, leaseMs, tsoFloor: floor = 0n } = flags;
  if (leaseMs > LEASE_MS_MAX) throw new UsageError(`--lease-ms is at most ${LEASE_MS_MAX}`);
  if (floor < 0n || floor >= tsoFrom(PHYSICAL_LIMIT_MS - 2)) {
    throw new UsageError(`--tso-floor: ${floor} is not a TSO`);
  }
  const { knobs, api } = await readConfig({
    env: io.env,
    variables: io.variables,
    flags: flags.set ?? [],
    ...(flags.config === undefined ? {} : { file: flags.config }),
  });
  const tls = await listenerTlsOf(flags, io, 'listen-');
  const guards = { auth: api.auth, tls, trustNetwork: flags.trustNetwork };
  await checkGuards(guards, [{ host, port }], 'listen-');
  const logger = createLogger('warn', (line) => io.stderr.write(line));
  const connection = await connectTo(url, flags, io);
  let release = (): void => undefined;
  const interrupted = new Promise<void>((resolve) => (release = io.onInterrupt(resolve)));
  try {
    const server = await startTsoServer({
      ...{ connection, table, host, port, advertise, leaseMs, floor, api, tls, logger },
      env: io.env,
      knobs: knobs.oracle,
    });
    try {
      const { role } = server.oracle.membership();
      const printer = context.printer(flags);
      printer.either(
        { ready: true, http: server.url, role, table, pid: process.pid },
        `timestamp oracle at ${server.url}/api/tso: ${role}, with its lease in table ${table}`,
      );
      await printer.flush();
      await interrupted;
    } finally {
      await server.close();
    }
  } finally {
    release();
    await connection.close();
  }
}
