/** The banner that `cellar serve` prints when it is ready, and the same facts as a line of JSON. */
import type { SyncMeasure } from '../../io/index.ts';
import type { Connection } from '../../base/model/index.ts';
import { needsPassword } from '../../server/index.ts';
import type { RunningServer, ServerOptions } from '../../server/index.ts';
import { describeHoldings } from '../demo/demo.ts';
import { describeGateways } from './gateway_options.ts';

/** What an acknowledged commit survives, by durability. */
const GUARANTEES: Readonly<Record<string, string>> = {
  SKIP_WAL: 'commits are not logged: a crash loses those that are not flushed',
  ASYNC_WAL: 'a commit reaches the disk shortly after it is acknowledged',
  SYNC_WAL: 'a commit survives a killed process, not a power cut',
  FSYNC_WAL: 'a commit is on the disk before it is acknowledged',
};

/** Returns the lines under one label; none for no values. */
export const section = (label: string, values: readonly string[]): string[] =>
  values.map((value, index) => `  ${(index === 0 ? label : '').padEnd(12)}${value}`);

/** Returns the lines about the store. `sync` is null if the disk was not measured. */
export async function describeStore(
  connection: Connection,
  sync: SyncMeasure | null,
): Promise<string[]> {
  const { data, durability, backup } = connection.status();
  const guarantee =
    data === null
      ? 'none: a store in memory is gone when the process ends'
      : `${durability}: ${GUARANTEES[durability] ?? 'set by each table'}`;
  return [
    data === null ? 'Cellar: a store in memory' : `Cellar: the store in ${data}`,
    ...section('durability', [guarantee]),
    ...section('disk', sync === null ? [] : [describeSync(sync)]),
    ...section(
      'backups',
      backup === undefined ? [] : [`to ${backup.to}, every ${backup.everyMs / 1000} s`],
    ),
    ...section('tables', await describeHoldings(connection)),
  ];
}

function describeSync({ medianMs, reallySyncs }: SyncMeasure): string {
  const took = `a write with its sync takes ${medianMs.toFixed(3)} ms`;
  return reallySyncs
    ? `${took}, so it reaches the disk`
    : `${took}: too fast for any disk, so a power cut may lose what was acknowledged`;
}

/** Returns the lines about the listeners. */
export function describeListeners(
  { addresses, exposed }: RunningServer,
  advertised: string | null,
  options: ServerOptions,
): string[] {
  const { tls, allowedPaths = [], auth: { users = [], tokens = [] } = {} } = options;
  const hasUsers = users.length + tokens.length > 0;
  const { rpc, zookeeper, http } = addresses;
  const clients = tls?.clientCa === undefined ? 'not required' : 'required';
  return [
    ...section('listening', [
      ...(rpc === null ? [] : [`${rpc} for HBase RPC`]),
      ...(zookeeper === null ? [] : [`${zookeeper} for ZooKeeper clients`]),
      ...(http === null ? [] : [`${http} for HTTP (/health, /metrics, /api)`]),
      ...describeGateways(addresses),
    ]),
    ...section('TLS', tls === undefined ? [] : [`on every port; client certificates ${clients}`]),
    ...section('users', hasUsers ? [describeUsers(addresses, needsPassword(options))] : []),
    ...section(
      'trusted',
      exposed.map((address) => `everyone who can connect to ${address}`),
    ),
    ...section('paths', allowedPaths),
    ...section('advertised', advertised === null ? [] : [advertised]),
    ...section('console', http === null ? [] : [`${http}/`]),
    ...section('stop', ['Ctrl-C; press it again to exit at once']),
  ];
}

function describeUsers(
  { rpc, zookeeper, thrift, thrift2 }: RunningServer['addresses'],
  isOnlyGuard: boolean,
): string {
  if (isOnlyGuard) return "guard every protocol, so HBase's clients are refused";
  const open = Object.entries({ RPC: rpc, ZooKeeper: zookeeper, Thrift: thrift ?? thrift2 ?? null })
    .filter(([, address]) => address !== null)
    .map(([name]) => name);
  if (open.length === 0) return 'guard every protocol that is on';
  return `guard HTTP and REST only; no password is asked by ${open.join(', ')}`;
}

/** Returns the line of `--json`, which programs parse. */
export function readyLine(
  { connection, addresses }: RunningServer,
  advertised: string | null,
  sync: SyncMeasure | null,
  znodeParent?: string,
): string {
  const { data, durability, tables } = connection.status();
  return JSON.stringify({
    ready: true,
    ...addresses,
    znodeParent,
    advertised,
    data,
    durability,
    syncMedianMs: sync === null ? null : Number(sync.medianMs.toFixed(3)),
    reallySyncs: sync?.reallySyncs ?? null,
    tables,
    pid: process.pid,
  });
}
