/**
 * `pull --follow` copies a table and then applies the cluster's replicated edits. This file decides
 * which of those edits are older than the copy. A new peer is sent the servers' current WALs from
 * their start. Those may have edits of truncated rows, of dropped families, and of an earlier table
 * of the same name.
 *
 * An edit is older than the copy if the cluster's clock says so, and if it is not above its
 * region's read point. The clock alone would lose a write that got its time before the copy and
 * became visible after it. Read points alone do not cover the regions that were gone by then.
 */
import type { Work } from '../common/index.ts';
import type { ClusterConnection } from '../../client/index.ts';
import { Fields, MessageWriter, decodeServerName } from '../../protocol/hbase/index.ts';

/** ClusterStatus.Option. */
const LIVE_SERVERS = 2;
/** ServerLoad.report_end_time, on the region server's clock. */
const REPORT_MS = 8;
/** ScanResponse.mvcc_read_point. A write's MVCC number is its sequence number in the log. */
const READ_POINT = 11;
const POLL_MS = 100;
/** Region servers report every three seconds. */
const REPORT_WAIT_MS = 10_000;
/** Clocks drift by far less than the thousandth that this gives away. */
const CLOCK_RATE_MIN = 0.999;

export interface CopyPoint {
  /** No server's clock was behind this when the copy began. */
  readonly clusterMs: number;
  /** By encoded region name: the copy has the edits up to this sequence number. */
  readonly readPoints: Readonly<Record<string, number>>;
}

/** An entry of a region server's log. */
export interface ShippedEdit {
  readonly table: string;
  /** The encoded name. */
  readonly region: string;
  readonly sequence: number;
  /** On the region server's clock. */
  readonly writeMs: number;
}

export function isBeforeCopy(edit: ShippedEdit, { clusterMs, readPoints }: CopyPoint): boolean {
  return edit.writeMs < clusterMs && edit.sequence <= (readPoints[edit.region] ?? Infinity);
}

/** Returns the ServerLoad message of each live region server, by its name. */
export async function readServerLoads(cluster: ClusterConnection): Promise<Map<string, Fields>> {
  const servers = (await cluster.clusterStatus([LIVE_SERVERS]))?.liveServers ?? [];
  return new Map(
    servers.map(({ server, load }) => {
      const { host, port } = decodeServerName(new Fields(server!));
      return [`${host}:${port}`, new Fields(load!)];
    }),
  );
}

/**
 * Returns a clock that is just behind that of the slowest region server. It waits for each server's
 * next report, because the last one is up to three seconds old.
 */
export async function readClusterClock(
  cluster: ClusterConnection,
  work: Work,
): Promise<() => number> {
  const nowMs = (): number => work.elapsedMs * CLOCK_RATE_MIN;
  const servers = new Map<string, { firstMs: number; offsetMs: number; isFresh: boolean }>();
  for (const deadlineMs = work.elapsedMs + REPORT_WAIT_MS; ; await work.env.timers.sleep(POLL_MS)) {
    work.check();
    for (const [name, load] of await readServerLoads(cluster)) {
      const reportMs = load.int(REPORT_MS, 0);
      const { firstMs = reportMs, offsetMs = -Infinity } = servers.get(name) ?? {};
      const closest = Math.max(offsetMs, reportMs - nowMs());
      servers.set(name, { firstMs, offsetMs: closest, isFresh: reportMs !== firstMs });
    }
    const all = [...servers.values()];
    if (all.length > 0 && all.every(({ isFresh }) => isFresh)) break;
    if (work.elapsedMs >= deadlineMs) break;
  }
  if (servers.size === 0) return () => 0;
  const offsetMs = Math.min(...[...servers.values()].map((server) => server.offsetMs));
  return () => Math.floor(offsetMs + nowMs());
}

/**
 * Returns the cluster's time and each region's read point. A scan that starts later sees all edits
 * up to them.
 */
export async function takeCopyPoint(
  cluster: ClusterConnection,
  table: string,
  clock: () => number,
): Promise<CopyPoint> {
  // Before the listing, so that a region which is missing from it has no later edit below this time.
  const clusterMs = clock();
  const readPoints: Record<string, number> = {};
  for (const { startKey } of await cluster.regions(table)) {
    let region = '';
    const message = (specifier: Uint8Array): Uint8Array => {
      // The region that is called may be a daughter of the listed one. A name ends in `.encoded.`.
      region = Buffer.from(specifier.subarray(-33, -1)).toString('latin1');
      // A ScanRequest that opens a scanner, reads no row and closes it.
      const scan = new MessageWriter().bytes(3, startKey).finish();
      return new MessageWriter().bytes(1, specifier).bytes(2, scan).int(4, 0).int(5, 1).finish();
    };
    const call = { table, row: startKey, method: 'Scan', message, isRepeatable: true };
    const response = await cluster.callServer({ ...call, service: 'ClientService' });
    readPoints[region] = new Fields(response).int(READ_POINT, 0);
  }
  return { clusterMs, readPoints };
}
