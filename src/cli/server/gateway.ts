/** `cellar gateway URL`: Thrift and REST in front of Apache HBase or a Cellar server. */
import { Option, type Command } from 'commander';
import { connect, type ConnectOptions } from '../../client/index.ts';
import { GATEWAYS, HTTP_HOST, checkGuards, startGateways } from '../../server/index.ts';
import { parseCount } from '../options/arguments.ts';
import { readConfig } from './config_file.ts';
import { addConnectOptions, connectOptionsOf } from '../targets/connect_options.ts';
import type { ConnectFlags } from '../targets/connect_options.ts';
import { UsageError } from '../runtime/context.ts';
import type { CliContext, GlobalOptions } from '../runtime/context.ts';
import {
  addGatewayFlags,
  describeGateways,
  gatewayPort,
  gatewaysOf,
  requestMemoryOf,
} from './gateway_options.ts';
import type { GatewayConfig, GatewayFlags } from './gateway_options.ts';
import { addListenerTlsOptions, listenerTlsOf } from './listener_tls.ts';
import type { ListenerTlsFlags } from './listener_tls.ts';
import { LOG_LEVELS, parsePortOrOff } from './serve.ts';
import { createLogger } from './store.ts';
import { section } from './banner.ts';
import { onHangup } from '../runtime/hangup.ts';

const HELP = `
Name the ports of the gateways that you want. If you name none, all listen on their usual ports.
The connection options are for the cluster; --listen-tls-… are for the gateways' own ports.
A gateway that logs in to its cluster needs users (--config), --listen-tls-client-ca or --trust-network.
Ctrl-C (or SIGTERM, SIGHUP) lets running calls finish and exits with status 0. With --json, one line on
standard output says that connections are accepted: ready, thrift, thrift2, rest, pid.

  cellar gateway hbase+zk://zk1:2181/hbase --thrift-port 9090`;

interface Flags extends GatewayFlags, ConnectFlags, ListenerTlsFlags, GlobalOptions {
  readonly host: string;
  readonly config?: string;
  readonly set?: readonly string[];
  readonly slowRequestMs?: number;
  readonly logLevel: string;
}

export function addGatewayCommand(program: Command, context: CliContext): void {
  const command = program
    .command('gateway')
    .description('serve Thrift and REST in front of Apache HBase or a Cellar server')
    .argument('<URL>', 'hbase+rpc://… or hbase+zk://…');
  addGatewayFlags(command, parsePortOrOff);
  command
    .option('--host <HOST>', 'address to listen at', HTTP_HOST)
    .option('--config <FILE>', 'settings, and the users of REST (or CELLAR_CONFIG)')
    .option('--set <NAME=VALUE...>', 'a setting of the gateways, such as gateway_idle_timeout_ms')
    .option('--slow-request-ms <MS>', 'log calls that take this long', (text) =>
      parseCount(text, 0),
    )
    .addOption(
      new Option('--log-level <LEVEL>', 'lowest level that is logged to standard error')
        .choices(LOG_LEVELS)
        .default('warn'),
    )
    .addHelpText('after', HELP)
    .action((url: string, _: unknown, self: Command) =>
      serve(url, self.optsWithGlobals<Flags>(), context),
    );
  addConnectOptions(addListenerTlsOptions(command, 'listen-'));
}

/** Returns the flags, with the usual ports if no gateway was asked for. */
function withDefaultPorts(flags: GatewayFlags, config: GatewayConfig): GatewayFlags {
  if (Object.keys(gatewaysOf(flags, config)).length > 0) return flags;
  const unnamed = GATEWAYS.filter(({ name }) => gatewayPort(name, flags, config) === undefined);
  if (unnamed.length === 0) throw new UsageError('every port is off: there is nothing to serve');
  const usual = unnamed.map(({ name, defaultPort }) => [`${name}Port`, defaultPort] as const);
  return { ...flags, ...Object.fromEntries(usual) };
}

/** Returns whether the options prove an identity. A user's name alone, as HBase takes it, does not. */
const hasLogin = ({ credentials, tls, kerberos }: ConnectOptions): boolean =>
  Boolean(credentials?.password || credentials?.token || kerberos) ||
  (typeof tls === 'object' && tls.cert !== undefined);

async function serve(url: string, flags: Flags, context: CliContext): Promise<void> {
  const { io } = context;
  const config = await readConfig({
    env: io.env,
    variables: io.variables,
    flags: flags.set ?? [],
    ...(flags.config === undefined ? {} : { file: flags.config }),
  });
  const gateways = gatewaysOf(withDefaultPorts(flags, config.gateways), config.gateways);
  const memory = requestMemoryOf(flags, config.gateways, gateways);
  const tls = await listenerTlsOf(flags, io, 'listen-');
  const listeners = GATEWAYS.filter(({ name }) => name in gateways).map(({ name, isHttp }) => ({
    host: flags.host,
    port: gateways[name]!.port!,
    isThrift: !isHttp,
  }));
  const connectOptions = await connectOptionsOf(flags, io);
  const lendsLogin = hasLogin(connectOptions);
  const guards = { auth: config.api.auth, tls, trustNetwork: flags.trustNetwork, lendsLogin };
  await checkGuards(guards, listeners, 'listen-');
  const logger = createLogger(flags.logLevel, (line) => io.stderr.write(line));
  await using connection = await connect(url, connectOptions);
  const releases: (() => void)[] = [];
  const interrupted = new Promise<void>((resolve) => {
    releases.push(io.onInterrupt(resolve), onHangup(resolve));
  });
  try {
    const { host, slowRequestMs } = flags;
    const shared = { connection, env: io.env, memory, logger, auth: config.api.auth };
    await using running = await startGateways({ ...shared, host, gateways, tls, slowRequestMs });
    const banner = [
      `Cellar: gateways to ${connection.kind === 'hbase' ? 'Apache HBase' : 'the server'} at ${url}`,
      ...section('listening', describeGateways(running.addresses)),
    ];
    await io.stderr.write(`${banner.join('\n')}\n`);
    if (flags.json === true) {
      const ready = { ready: true, ...running.addresses, pid: process.pid };
      await io.stdout.write(`${JSON.stringify(ready)}\n`);
    }
    await interrupted;
  } finally {
    for (const release of releases) release();
  }
}
