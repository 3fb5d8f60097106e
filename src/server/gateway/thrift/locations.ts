/** The cluster's id and the servers of its regions, which the portable API does not have. */
import { compareBytes } from '../../../base/cell/index.ts';
import type { ClusterConnection, RemoteConnection } from '../../../client/index.ts';
import { TableNotFoundException } from '../../../base/model/index.ts';
import type { PortableRegion } from '../../../base/model/index.ts';
import type { CallContext } from './method.ts';

export interface Location extends PortableRegion {
  readonly regionId: bigint;
  /** Empty while the region is not assigned. */
  readonly host: string;
  readonly port: number;
  /** Undefined if it is not known. */
  readonly startCode: number | undefined;
}

/** Without a local server, the connection is a remote one. */
function nativeOf({ connection }: CallContext): ClusterConnection {
  const remote = connection as RemoteConnection;
  return remote.kind === 'cellar' ? remote.native : remote;
}

export async function readClusterId(context: CallContext): Promise<string> {
  if (context.server !== null) return context.server.clusterId;
  return (await nativeOf(context).clusterStatus())?.clusterId?.value ?? '';
}

/** Returns the regions of a table in row order. Throws TableNotFoundException. */
export async function locateRegions(context: CallContext, table: string): Promise<Location[]> {
  const { connection, server } = context;
  if (server !== null) {
    const at = { ...server.address(), startCode: server.startCode };
    const regions = await connection.regions(table);
    return regions.map((region) => ({ ...region, ...at, regionId: regionIdOf(region) }));
  }
  const regions = await nativeOf(context).regions(table);
  if (regions.length === 0) throw new TableNotFoundException(`Table '${table}' does not exist`);
  return regions.map((region) => {
    const [, host = '', port = 0] = /^(.*):(\d+)$/.exec(region.server ?? '') ?? [];
    return {
      ...region,
      host,
      port: Number(port),
      startCode: undefined,
      regionId: regionIdOf(region),
    };
  });
}

/** Returns the region that holds the row. Throws TableNotFoundException. */
export async function locateRow(
  context: CallContext,
  table: string,
  row: Uint8Array,
): Promise<Location> {
  const regions = await locateRegions(context, table);
  return regions.findLast(({ startKey }) => compareBytes(startKey, row) <= 0) ?? regions[0]!;
}

/** A region's name is `<table>,<start key>,<region id>.<encoded name>.`. */
function regionIdOf({ name }: PortableRegion): bigint {
  return BigInt(/,(\d+)[^,]*$/.exec(Buffer.from(name).toString('latin1'))?.[1] ?? 0);
}
