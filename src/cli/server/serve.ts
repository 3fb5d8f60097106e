/** `cellar serve`: opens a store, prints a banner, and listens until it is stopped. */
import { Command, InvalidArgumentError, Option } from 'commander';
import type { Logger } from '../../core/engine/index.ts';
import { DiskFullException, RealFs, isDamage, measureSync, shellWord } from '../../io/index.ts';
import type { Env, SyncMeasure } from '../../io/index.ts';
import { IllegalArgumentException } from '../../base/model/index.ts';
import type { Connection, Durability } from '../../base/model/index.ts';
import {
  HTTP_HOST,
  HTTP_PORT,
  LocalServer,
  RPC_PORT,
  RestartableServer,
  ZOOKEEPER_PORT,
  checkServerGuards,
  hostPortText,
  parseHostPort,
  Standby,
} from '../../server/index.ts';
import { OPEN_OPTIONS, StoreConnection } from '../../embedded/index.ts';
import type { HostPort, ServerOptions } from '../../server/index.ts';
import { openFromHolder } from '../../multiprocess/index.ts';
import { DEMO_VIEW } from '../demo/data.ts';
import { demoCommands, loadDemo } from '../demo/demo.ts';
import { readConfig } from './config_file.ts';
import type { Config } from './config_file.ts';
import { demoProgress } from '../demo/progress.ts';
import { addGatewayFlags, gatewayPort, gatewaysOf, requestMemoryOf } from './gateway_options.ts';
import type { GatewayFlags } from './gateway_options.ts';
import { findIdleFlags } from './idle_flags.ts';
import { addListenerTlsOptions, listenerTlsOf } from './listener_tls.ts';
import type { ListenerTlsFlags } from './listener_tls.ts';
import { UsageError } from '../runtime/context.ts';
import { addBackupFlags, backupOptionOf } from './backup_flags.ts';
import type { BackupFlags } from './backup_flags.ts';
import { describeListeners, describeStore, readyLine } from './banner.ts';
import type { ServeHost } from '../runtime/host.ts';
import { createLogger } from './store.ts';
import { addTestFlags, classesOf, kitOf, obeyInput, openMovable } from './test_options.ts';
import type { TestFlags } from './test_options.ts';

export { processHost } from '../runtime/host.ts';
export type { OpenStore, ServeHost } from '../runtime/host.ts';

const DURABILITIES = ['SKIP_WAL', 'ASYNC_WAL', 'SYNC_WAL', 'FSYNC_WAL'] as const;
export const LOG_LEVELS: readonly string[] = ['trace', 'debug', 'info', 'warn', 'error', 'silent'];

const SERVE_HELP = `
Ctrl-C or SIGTERM closes the store and exits with status 0; another, a second or more later, exits with 130.
SIGHUP closes it too, except under nohup.
Acknowledged writes are kept, as the durability promises. "stopped" on standard error means that
the folder is free. Tests use --stop-with-input, so that the server never outlives them.

HBase's clients connect to --rpc-port (hbase.client.bootstrap.servers) or --zookeeper-port
(hbase.zookeeper.quorum). The server advertises the address that each client connected to. Behind
a port mapping, set it with --advertise, or later with the command "advertise".

Beside --port, a protocol's own port adds a listener, which the ready line then names. A protocol
whose port is off is off on the shared --port too; Thrift 1 is off there with RPC.

Beyond 127.0.0.1, the server needs users (--config), --tls-client-ca or --trust-network. HBase's
clients cannot send a password, so beside users they need one of the other two. See docs/security.md.

With --json the banner stays on standard error, and one line on standard output reports that the
server is ready: ready, rpc, zookeeper (host:port), http (a URL; null if off), advertised (or null),
data (null in memory), durability, syncMedianMs, reallySyncs, tables, pid, and for each gateway
that is on thrift, thrift2 (host:port) or rest (a URL), and znodeParent if it was given.`;

export interface ServeOptions extends BackupFlags, GatewayFlags, ListenerTlsFlags, TestFlags {
  /** A file of settings and credentials. */
  readonly config?: string;
  /** Settings, as NAME=VALUE. */
  readonly set?: readonly string[];
  /** Data folder; absent: in memory. */
  readonly dir?: string;
  readonly demo: boolean;
  /** One port for RPC, ZooKeeper and HTTP. Their own ports add listeners, or are `off`. */
  readonly port?: number;
  /** Absent, like the next two: only on the shared port. */
  readonly httpPort?: PortOrOff;
  readonly rpcPort?: PortOrOff;
  readonly zookeeperPort?: PortOrOff;
  readonly advertise?: HostPort;
  readonly znodeParent?: string;
  readonly host: string;
  readonly json: boolean;
  readonly stopWithInput?: boolean;
  /** `cellar reset` may destroy what the folder holds. */
  readonly allowReset?: boolean;
  /** Folders that requests may name. Absent: only those of the other flags. */
  readonly allowPath?: readonly string[];
  readonly rpcTunnel?: boolean;
  readonly slowRequestMs?: number;
  readonly durability?: Exclude<Durability, 'USE_DEFAULT'>;
  readonly logLevel: string;
}

/** 0 takes any free one. */
type PortOrOff = number | 'off';

/** Returns the `serve` command. `done` gets the exit status when the server has stopped. */
export function serveCommand(host: ServeHost, done: (status: number) => void): Command {
  const serve = new Command('serve')
    .description('open a store and listen until Ctrl-C')
    .argument('[DIR]', 'data folder, created if absent; without one the store is in memory')
    .option('--demo', 'load a week of earthquakes the first time', false)
    .option(
      '--port <N>',
      'one port for RPC, ZooKeeper, HTTP and Thrift 1; 0 takes any free port',
      parsePort,
    )
    .option('--rpc-port <N>', 'HBase RPC; 0 takes any free port; or off', parsePortOrOff, RPC_PORT)
    .option(
      '--zookeeper-port <N>',
      'ZooKeeper, for HBase clients; 0 or off',
      parsePortOrOff,
      ZOOKEEPER_PORT,
    )
    .option('--http-port <N>', 'HTTP API, console and metrics; 0 or off', parsePortOrOff, HTTP_PORT)
    .option('--advertise <HOST:PORT>', 'the address that clients are sent to', parseAdvertised)
    .option('--znode-parent <PATH>', "the clients' zookeeper.znode.parent (default: /hbase)")
    .option('--host <HOST>', 'address to listen on', HTTP_HOST)
    .option('--config <FILE>', 'settings, users and tokens (or CELLAR_CONFIG)')
    .option('--set <NAME=VALUE...>', 'any setting, see `cellar config list`')
    // The help lists it among the global options.
    .addOption(new Option('--json').default(false).hideHelp())
    .option('--stop-with-input', 'also stop when standard input ends')
    .option('--allow-reset', 'let "reset" destroy the folder\'s data: for tests')
    .option(
      '--allow-path <DIR>',
      'let requests name paths below this folder or bucket; repeatable',
      appendValue,
    )
    .option('--rpc-tunnel', 'with --rpc-port off, still let administrators send RPC over HTTP')
    .option('--slow-request-ms <MS>', 'log requests that take this long (default: 100)', parseMs)
    .addOption(new Option('--durability <D>', 'default for commits').choices(DURABILITIES))
    .addOption(
      new Option('--log-level <LEVEL>', 'lowest level that is logged to standard error')
        .choices(LOG_LEVELS)
        .default('warn'),
    )
    .addHelpText('after', SERVE_HELP)
    .action(async (dir: string | undefined, _options: unknown, command: Command) => {
      const options = command.optsWithGlobals<Omit<ServeOptions, 'dir'> & { data?: string }>();
      if (options.port !== undefined) dropDefaultPorts(options, command);
      const folder = dir ?? options.data;
      if ((options.data ?? folder) !== folder)
        throw new UsageError('serve got two folders: give either DIR or --data');
      const set = [...(options.set ?? []), ...optionFlagsOf(command.opts())];
      done(
        await runServe({ ...options, set, ...(folder === undefined ? {} : { dir: folder }) }, host),
      );
    });
  addBackupFlags(serve);
  addListenerTlsOptions(serve, '');
  addGatewayFlags(serve, parsePortOrOff);
  addTestFlags(serve);
  addOptionFlags(serve);
  return serve;
}

/** Beside a shared port, only the ports that the user gave add listeners. */
function dropDefaultPorts(options: object, command: Command): void {
  for (const name of ['rpcPort', 'zookeeperPort', 'httpPort']) {
    if (command.getOptionValueSource(name) === 'default') Reflect.deleteProperty(options, name);
  }
}

/** Adds a flag for each option of `open` that has none yet. */
function addOptionFlags(serve: Command): void {
  for (const { name, option, type, unit, default: byDefault, what } of OPEN_OPTIONS) {
    if (serve.options.some((known) => known.attributeName() === option)) continue;
    const flag = name.replaceAll('_', '-');
    if (type !== 'bool') serve.option(`--${flag} <${unit.toUpperCase() || 'VALUE'}>`, what);
    else if (byDefault === true)
      serve.option(`--${flag}`, `${what} (default)`).option(`--no-${flag}`, `turn --${flag} off`);
    else if (byDefault === null)
      serve.option(`--${flag}`, what).option(`--no-${flag}`, `turn --${flag} off`);
    else serve.option(`--${flag}`, what);
  }
}

/** Returns the options of `open` that were given by their own flags, as NAME=VALUE. */
function optionFlagsOf(flags: Readonly<Record<string, string | boolean | undefined>>): string[] {
  return OPEN_OPTIONS.flatMap(({ name, option }) =>
    flags[option] === undefined ? [] : `${name}=${flags[option]}`,
  );
}

const appendValue = (value: string, earlier: readonly string[] = []): string[] => [
  ...earlier,
  value,
];

function parseMs(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('not a whole number');
  return Number(text);
}

export function parsePort(text: string): number {
  const port = Number(text);
  if (!/^\d+$/.test(text) || port > 65_535) throw new InvalidArgumentError('not 0 … 65535');
  return port;
}

export function parsePortOrOff(text: string): PortOrOff {
  return text === 'off' ? text : parsePort(text);
}

export function parseAdvertised(text: string): HostPort {
  const address = parseHostPort(text);
  if (address === null) throw new InvalidArgumentError('not host:port');
  return address;
}

/** Serves until stopped and returns the exit status, 0. Throws what kept it from starting or closing. */
export async function runServe(options: ServeOptions, host: ServeHost): Promise<number> {
  const stop = new AbortController();
  const stopAsked = new Promise<void>((resolve) => {
    stop.signal.addEventListener('abort', () => resolve(), { once: true });
  });
  const release = host.onStop(() => {
    if (stop.signal.aborted) host.exit(130);
    else stop.abort(new StopAsked());
  });
  const watchesInput = options.stopWithInput === true;
  const releaseInput = watchesInput ? host.onInputEnd(() => stop.abort(new StopAsked())) : null;
  try {
    await serveUntil(options, host, { signal: stop.signal, stopAsked });
    reportStopped(host);
    return 0;
  } catch (error) {
    if (!(error instanceof StopAsked)) throw error;
    reportStopped(host);
    return 0;
  } finally {
    release();
    releaseInput?.();
  }
}

/** Scripts wait for this line: it means that the folder is free. */
function reportStopped(host: ServeHost): void {
  host.stderr.write('stopped: the store is closed\n');
}

/** Cancels the startup when a stop is requested before the server is ready. */
class StopAsked extends Error {
  override readonly name = 'StopAsked';
}

interface Stop {
  readonly signal: AbortSignal;
  readonly stopAsked: Promise<void>;
}

async function serveUntil(options: ServeOptions, host: ServeHost, stop: Stop): Promise<void> {
  const logger = createLogger(options.logLevel, (line) => host.stderr.write(line));
  const config = await loadConfig(options, host, logger);
  const listeners = buildListeners(options, config);
  const memory = requestMemoryOf(options, config.gateways, listeners);
  const tls = await listenerTlsOf(options, host, '');
  const write = (line: string): void => void host.stderr.write(`${line}\n`);
  const storeOptions = {
    ...config.options,
    ...backupOptionOf(options),
    logger,
    ...(config.hasKnobs ? { knobs: config.knobs } : {}),
    ...(options.durability === undefined ? {} : { durability: options.durability }),
  };
  const serverOptions = {
    env: host.env,
    ...serverOptionsOf(options, config, listeners),
    ...(tls === undefined ? {} : { tls }),
    logger,
  };
  await checkServerGuards(serverOptions);
  await using standby = new Standby(serverOptions);
  const onWait = (): Promise<void> => {
    stop.signal.throwIfAborted();
    return standby.listen();
  };
  const openIn = (env?: Env): Promise<Connection> =>
    host.open(options.dir, { ...(env === undefined ? {} : { env }), ...storeOptions }, onWait);
  const movable = await openMovable(options, host, openIn);
  const open = async (): Promise<Connection> => movable?.connection ?? openIn();
  const connection = await openFromHolder(options.dir ?? '', open, host.env, stop.signal, (pid) =>
    write(`taking the folder over from process ${pid}, which goes on through this server`),
  );
  let local: LocalServer | null = null;
  try {
    // First, because the programs that shared the folder are waiting.
    if (hasRealFolder(connection)) local = await LocalServer.start(connection, { memory });
    if (options.demo) await loadDemoShown(connection, host, stop.signal);
    const sync = options.dir === undefined ? null : await measureIfRoom(host.env, options.dir);
    const banner = await describeStore(connection, sync);
    banner.push(...suggestCommands(options, host.program));
    stop.signal.throwIfAborted();
    const classes = classesOf(options, host);
    const restartable = new RestartableServer(memory, { connection, ...serverOptions }, options, {
      isForTests: kitOf(options, host) !== undefined,
      classes,
      movable,
    });
    await standby.close();
    const server = await restartable.start();
    const endCommands =
      options.inputCommands === true ? obeyInput(restartable, movable, host) : null;
    try {
      const advertised = options.advertise === undefined ? null : hostPortText(options.advertise);
      const listening = describeListeners(server, advertised, serverOptions);
      for (const line of [...banner, ...listening]) write(line);
      if (options.json)
        host.stdout.write(`${readyLine(server, advertised, sync, options.znodeParent)}\n`);
      await stop.stopAsked;
      if (connection instanceof StoreConnection) connection.backupSchedule?.expectClose();
    } finally {
      await endCommands?.();
      await restartable.stop();
    }
  } finally {
    await Promise.resolve(local?.close()).finally(() => connection.close());
  }
}

/**
 * Returns the settings of the file, the environment and the flags, and warns of useless ones.
 * Throws UsageError if a folder was probably meant and is missing.
 */
async function loadConfig(options: ServeOptions, host: ServeHost, logger: Logger): Promise<Config> {
  if (options.dir === undefined && (host.variables?.['CELLAR_DATA'] ?? '') !== '') {
    throw new UsageError(
      'CELLAR_DATA is set, but serve takes no folder from it, and would lose all data at its stop: write cellar serve "$CELLAR_DATA", or unset the variable for a store in memory',
    );
  }
  const config = await readConfig({
    env: host.env,
    variables: host.variables ?? {},
    ...(options.config === undefined ? {} : { file: options.config }),
    ...(options.set === undefined ? {} : { flags: options.set }),
  });
  for (const warning of findIdleFlags(options)) logger.warn({}, warning);
  return config;
}

/** Returns the server's options that follow from the flags and the config file alone. */
function serverOptionsOf(
  options: ServeOptions,
  config: Config,
  listeners: Listeners,
): Omit<ServerOptions, 'connection' | 'env'> {
  const { allowPath: allowedPaths, rpcTunnel, slowRequestMs, advertise, znodeParent } = options;
  return {
    host: options.host,
    trustNetwork: options.trustNetwork === true,
    ...withHttp(listeners, {
      api: {
        ...config.api,
        allowReset: options.allowReset === true,
        ...(options.demo ? { consoleView: DEMO_VIEW } : {}),
      },
      ...(rpcTunnel === undefined ? {} : { rpcTunnel }),
    }),
    auth: config.api.auth ?? {},
    ...(allowedPaths === undefined ? {} : { allowedPaths }),
    ...(slowRequestMs === undefined ? {} : { slowRequestMs }),
    ...(advertise === undefined ? {} : { advertise }),
    ...(znodeParent === undefined ? {} : { znodeParent }),
  };
}

const hasRealFolder = (connection: Connection): connection is StoreConnection =>
  connection instanceof StoreConnection &&
  !connection.service.isInMemory &&
  connection.service.env.fs instanceof RealFs;

/** Returns null on a full disk, where a server must still start so that a table can be dropped. */
async function measureIfRoom(env: Env, dir: string): Promise<SyncMeasure | null> {
  try {
    return await measureSync(env, dir);
  } catch (error) {
    if (error instanceof DiskFullException) return null;
    throw error;
  }
}

type Listeners = Pick<ServerOptions, 'port' | 'rpc' | 'zookeeper' | 'http' | 'thrift'>;

/** Adds the HTTP settings if HTTP listens: naming `http` at all would open its port. */
function withHttp(
  listeners: Listeners,
  http: Exclude<Listeners['http'], false | undefined>,
): Listeners {
  if (listeners.http === false) return listeners;
  if (listeners.http === undefined && listeners.port === undefined) return listeners;
  return { ...listeners, http: { ...listeners.http, ...http } };
}

/** Returns the banner's example commands, if other commands can follow the folder to the server. */
function suggestCommands(options: ServeOptions, program: string): string[] {
  const { demo, dir, port, httpPort, rpcPort = port ?? 'off' } = options;
  if (!demo || dir === undefined) return [];
  const hasTunnel = httpPort !== 'off' && options.rpcTunnel === true;
  const isReached = rpcPort !== 'off' || hasTunnel;
  return demoCommands(program, `--data ${shellWord(dir)}`, isReached);
}

function buildListeners(
  options: ServeOptions,
  { gateways: config, rpcLimits: limits }: Config,
): Listeners {
  const { port, rpcPort = 'off', zookeeperPort = 'off', httpPort = 'off' } = options;
  const gateways = gatewaysOf(options, config);
  if (port !== undefined) {
    const isRpcOff = options.rpcPort === 'off';
    const isThriftOff = isRpcOff || gatewayPort('thrift', options, config) === 'off';
    return {
      port,
      rpc: !isRpcOff && { limits, ...besideShared(options.rpcPort) },
      zookeeper: besideShared(options.zookeeperPort),
      http: besideShared(options.httpPort),
      thrift: !isThriftOff && { limits: config.limits },
      ...gateways,
    };
  }
  const hasGateway = Object.keys(gateways).length > 0;
  if (rpcPort === 'off' && zookeeperPort === 'off' && httpPort === 'off' && !hasGateway) {
    throw new IllegalArgumentException('every port is off: there is nothing to serve');
  }
  return {
    ...gateways,
    ...(rpcPort === 'off' ? {} : { rpc: { port: rpcPort, limits } }),
    ...(zookeeperPort === 'off' ? {} : { zookeeper: { port: zookeeperPort } }),
    ...(httpPort === 'off' ? {} : { http: { port: httpPort } }),
  };
}

function besideShared(port: PortOrOff | undefined): { port?: number } | false {
  if (port === 'off') return false;
  return port === undefined ? {} : { port };
}

async function loadDemoShown(
  connection: Connection,
  host: ServeHost,
  signal: AbortSignal,
): Promise<void> {
  const write = (line: string): void => void host.stderr.write(`${line}\n`);
  const display = demoProgress(write, host.terminal);
  try {
    await loadDemo(connection, host.env, display.report, signal);
  } catch (error) {
    // The banner and the status report the damage.
    if (!isDamage(error)) throw error;
  } finally {
    display.stop();
  }
}
