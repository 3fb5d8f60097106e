/**
 * What a command works on: a data folder, the server or program that has it open, or the server
 * or cluster of --server. `withTarget` is the one place that decides.
 *
 * A server is reached by a connection or by plain HTTP requests, and neither can replace the other.
 * Its HTTP port may be off. The tunnel through that port may be off too, admits only
 * administrators, and does not pass a reverse proxy.
 */
import { Option, type Command } from 'commander';

import {
  UnsupportedOperationException,
  connectOverHttp,
  notOnHBase,
} from '../../protocol/client/index.ts';
import type { RemoteConnection } from '../../protocol/client/index.ts';
import { ApiClient, ApiException } from '../../protocol/client/txn/index.ts';
import { StoreConnection } from '../../embedded/index.ts';
import { FolderLockedException, SHARED_ADDRESS } from '../../io/index.ts';
import { ONLY, readManifest } from '../../storage/manifest/index.ts';
import type { Connection } from '../../base/model/index.ts';
import { servedCertificatePath } from '../../server/index.ts';
import { followHolder } from '../../shared/index.ts';
import { CONNECTION_GROUP, addConnectOptions, connectOptionsOf } from './connect_options.ts';
import { connectTo, credentialsOf, flagsForServedFolder, readPem } from './connect_options.ts';
import type { ConnectFlags } from './connect_options.ts';
import { UsageError } from '../runtime/context.ts';
import type {
  CliContext,
  CliIo,
  GlobalOptions,
  TargetConnection,
  StoreAccess,
} from '../runtime/context.ts';
import type { Printer } from '../runtime/output.ts';
import { withNewStore } from './new_store.ts';

export interface TargetOptions extends GlobalOptions, ConnectFlags {
  readonly server?: string;
}

export type Target =
  | { readonly kind: 'folder'; readonly store: Connection }
  /** A server by its HTTP address. Its connection is opened only for commands that need one. */
  | { readonly kind: 'http'; readonly api: ApiClient; connect(): Promise<RemoteConnection> }
  | {
      readonly kind: 'rpc';
      readonly store: RemoteConnection;
      apiAt(url: string): Promise<ApiClient>;
    };

/** How long a server may take to show that it is there, unless --timeout is given. */
const PROBE_TIMEOUT_MS = 10_000;
const HOLDER_POLL_MS = 50;

const URL_WITH_PASSWORD = /^[^/]*\/\/[^/]*@/;

const SERVER_HELP = 'in place of a folder: http://…, hbase+rpc://… or hbase+zk://…';

/** Adds --server and the connection options. */
export function addTargetOptions(command: Command, serverHelp: string = SERVER_HELP): Command {
  const server = new Option('--server <URL>', serverHelp).helpGroup(CONNECTION_GROUP);
  return addConnectOptions(command.addOption(server));
}

/** Returns a new subcommand of `parent` that takes a target. */
export const targetCommand = (parent: Command, usage: string): Command =>
  addTargetOptions(parent.command(usage));

/**
 * Runs `work` on the target and closes it. A store that was created for work that fails is removed.
 * Throws UsageError for a bad URL, and what opening the folder or connecting throws.
 */
export async function withTarget<T>(
  context: CliContext,
  flags: TargetOptions,
  work: (target: Target) => Promise<T>,
  access: StoreAccess = { mustExist: true },
): Promise<T> {
  const run = async (opening: Promise<Target>): Promise<T> => {
    const target = await opening;
    try {
      return await work(target);
    } finally {
      if (target.kind !== 'http') await target.store.close();
    }
  };
  const { io } = context;
  if (flags.server !== undefined) return run(connectToServer(flags.server, flags, io));
  const folder = context.dataFolder(flags);
  const onFolder = (): Promise<T> => run(openFolder(folder, flags, io, access));
  return access.mustExist ? onFolder() : withNewStore(io.env, folder, onFolder);
}

/** Runs `work` on a connection to the target, then flushes the printer. Throws as `withTarget`. */
export async function withStore(
  context: CliContext,
  flags: TargetOptions,
  work: (store: TargetConnection, printer: Printer) => Promise<void>,
  access?: StoreAccess,
): Promise<void> {
  const printer = context.printer(flags);
  const run = async (target: Target): Promise<void> => {
    if (target.kind !== 'http') return work(target.store, printer);
    await using store = await target.connect();
    await work(store, printer);
  };
  await withTarget(context, flags, run, access);
  await printer.flush();
}

async function openFolder(
  folder: string,
  flags: ConnectFlags,
  io: CliIo,
  access: StoreAccess,
): Promise<Target> {
  if (/^(?:https?|hbase\+\w+):\/\//i.test(folder)) {
    const shown = URL_WITH_PASSWORD.test(folder) ? '--data' : `'${folder}'`;
    throw new UsageError(`${shown} is a URL, not a data folder: give it as --server`);
  }
  const { clock, timers } = io.env;
  const untilMs = clock.monotonicMs() + (flags.timeout ?? PROBE_TIMEOUT_MS);
  for (; ; await timers.sleep(HOLDER_POLL_MS)) {
    try {
      return { kind: 'folder', store: await io.openStore(folder, access) };
    } catch (error) {
      if (!(error instanceof FolderLockedException) || error.holderAddress === null) throw error;
      if (error.holderAddress !== SHARED_ADDRESS) return followLock(folder, error, flags, io);
      // A holder that is still opening the store, or is closing it, has no socket.
      const target = await sharedTarget(folder, untilMs - clock.monotonicMs(), flags, io);
      if (target !== null) return target;
      if (clock.monotonicMs() < untilMs) continue;
      throw new FolderLockedException(
        `${folder} is shared by process ${error.holderPid}, which does not respond: it is stalled, still opening the store, or in another container`,
        folder,
        { pid: error.holderPid, address: null },
      );
    }
  }
}

/** Returns the holder of a shared folder; null if none responds in time. */
async function sharedTarget(
  folder: string,
  waitMs: number,
  { timeout }: ConnectFlags,
  { env }: CliIo,
): Promise<Target | null> {
  const late = new AbortController();
  const timer = env.timers.after(waitMs, () => late.abort(), true);
  const options = { env, ...(timeout === undefined ? {} : { timeoutMs: timeout }) };
  const holder = await followHolder(folder, options, late.signal).finally(() => timer.cancel());
  return holder === null ? null : { kind: 'http', ...holder };
}

/**
 * The address in a lock holds on the holder's machine. Beside a container or over a network file
 * system it may lead to another store, so the server must have the id in the folder's manifest.
 */
async function followLock(
  folder: string,
  locked: FolderLockedException,
  given: ConnectFlags,
  io: CliIo,
): Promise<Target> {
  const address = locked.holderAddress!;
  const path = servedCertificatePath(folder);
  const isSecure = (await io.env.fs.stat(path)) !== null;
  const certificate = isSecure ? (await readPem(io.env, '--data', path)).toString() : null;
  const flags = flagsForServedFolder(given, certificate);
  // A damaged manifest must not keep `check` from the server.
  const manifest = await readManifest(io.env, folder).catch(() => null);
  const expected = manifest?.get('store', ONLY)?.serverId;
  const refuseOther = (serverId: unknown): void => {
    if (expected === undefined || serverId === undefined || serverId === expected) return;
    throw new FolderLockedException(
      `${folder} is in use by a server, but ${address} serves another store from here: give the right address as --server`,
      folder,
      { pid: locked.holderPid, address: null },
    );
  };
  if (address.includes('://')) {
    refuseOther(await probe(address, flags, io));
    return httpTarget(address, flags, io);
  }
  const store = await connectTo(`hbase+rpc://${address}`, flags, io);
  try {
    refuseOther(store.kind === 'cellar' ? store.transactions.serverId : null);
  } catch (error) {
    await store.close();
    throw error;
  }
  return rpcTarget(store, flags, io);
}

async function connectToServer(url: string, flags: ConnectFlags, io: CliIo): Promise<Target> {
  if (URL_WITH_PASSWORD.test(url)) {
    // Checked first, because the other messages quote the URL.
    throw new UsageError(
      '--server takes no user or password in its URL: use --user or CELLAR_USER',
    );
  }
  if (/^hbase\+/i.test(url)) return rpcTarget(await connectTo(url, flags, io), flags, io);
  if (!/^https?:\/\//.test(url) || !URL.canParse(url)) {
    throw new UsageError(
      `'${url}' is not a URL such as http://host:16030, hbase+rpc://host:16020 or hbase+zk://host:2181/hbase`,
    );
  }
  const { tls, kerberos } = await connectOptionsOf(flags, io);
  if (kerberos !== false) {
    throw new UsageError(`Kerberos options need an hbase+rpc or hbase+zk URL, not ${url}`);
  }
  if (tls !== false && !url.startsWith('https:')) {
    throw new UsageError(`TLS options need an https, hbase+rpc or hbase+zk URL, not ${url}`);
  }
  await probe(url, flags, io);
  return httpTarget(url, flags, io);
}

/**
 * Returns the server's id, if it says one. Tasks and the feed stream without a time limit, so a
 * closed port or a silent listener is found here. Throws NoAnswerException.
 */
async function probe(url: string, flags: ConnectFlags, io: CliIo): Promise<unknown> {
  try {
    const api = await apiClientAt(url, { timeout: PROBE_TIMEOUT_MS, ...flags }, io);
    return (await api.get('/health'))['serverId'];
  } catch (error) {
    // A read-only store responds with 503, and a proxy need not forward this path.
    if (error instanceof ApiException) return undefined;
    throw error;
  }
}

const httpTarget = async (url: string, flags: ConnectFlags, io: CliIo): Promise<Target> => ({
  kind: 'http',
  api: await apiClientAt(url, flags, io),
  connect: async () => connectOverHttp(url, await connectOptionsOf(flags, io)),
});

const rpcTarget = (store: RemoteConnection, flags: ConnectFlags, io: CliIo): Target => ({
  kind: 'rpc',
  store,
  apiAt: (url) => apiClientAt(url, flags, io),
});

async function apiClientAt(url: string, flags: ConnectFlags, io: CliIo): Promise<ApiClient> {
  const { tls } = await connectOptionsOf(flags, io);
  const limit = flags.timeout === undefined ? {} : { timeoutMs: flags.timeout };
  return new ApiClient({
    url,
    credentials: credentialsOf(flags),
    env: io.env,
    ...limit,
    ...(typeof tls === 'object' ? { tls } : {}),
  });
}

/**
 * Returns the HTTP API of the target's server. Throws UnsupportedOperationException, with `remedy`
 * for Apache HBase, and for a server whose HTTP port is off.
 */
export async function apiOf(
  target: Exclude<Target, { readonly kind: 'folder' }>,
  what: string,
  remedy: string,
): Promise<ApiClient> {
  if (target.kind === 'http') return target.api;
  if (target.store.kind === 'hbase') throw notOnHBase(what, remedy);
  const url = await target.store.httpUrl();
  if (url !== null) return target.apiAt(url);
  throw new UnsupportedOperationException(
    `${what} needs the server's HTTP API, which is off: start the server with an --http-port`,
  );
}

/** Returns the store of a folder with its engine. Throws UsageError for a view such as `at` opens. */
export function engineOf({ store }: { readonly store: Connection }): StoreConnection {
  if (store instanceof StoreConnection) return store;
  throw new UsageError('this command needs a local store');
}
