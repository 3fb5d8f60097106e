/** Versions, the cluster's status and a table's regions. */
import { toStringBinary } from '../../../base/cell/index.ts';
import { canonicalTableName } from '../../../base/model/index.ts';
import { JSON_TYPE, XML } from './call.ts';
import type { Call } from './call.ts';
import { isApacheHBase, readLoad } from './cluster_load.ts';
import type { RestDependencies } from './dependencies.ts';
import { NO_CACHE, RestError } from './exchange.ts';
import type { RestResponse } from './exchange.ts';
import {
  CLUSTER_STATUS,
  CLUSTER_VERSION,
  REGION_COUNTERS,
  TABLE_INFO,
  VERSION,
} from './formats/messages.ts';
import type { ClusterLoad, RegionCounters, RestRegion } from './formats/messages.ts';
import { bufferOf } from './formats/scalars.ts';

/** The version of the API itself. */
const REST_VERSION = '0.0.3';

/** HBase's spellings in the plain-text status. */
const COUNTER_LABELS: Readonly<Record<string, string>> = {
  storefiles: 'storefiless',
  memStoreSizeMB: 'memstoreSizeMB',
};

/** `GET /version`: the gateway's software. */
export function getVersion(deps: RestDependencies, call: Call): RestResponse {
  const parts = {
    JVM: `Node.js ${process.versions.node}`,
    OS: `${process.platform} ${process.arch}`,
    Server: 'Cellar',
    Jersey: '',
    Version: deps.hbaseVersion,
    Revision: '',
  };
  const labelled = Object.entries(parts).map(([label, text]) => ` [${label}: ${text}]`);
  const text = `rest ${REST_VERSION}${labelled.join('')}\n`;
  return call.respond(VERSION, { REST: REST_VERSION, ...parts }, { text, headers: NO_CACHE });
}

/** `GET /version/cluster`, which has no protobuf form. */
export async function getClusterVersion(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const { connection } = deps;
  const text = isApacheHBase(connection)
    ? ((await connection.clusterStatus())?.hbaseVersion?.value ?? '')
    : deps.hbaseVersion;
  const types = [XML, JSON_TYPE];
  return call.respond(CLUSTER_VERSION, { Version: text }, { text, headers: NO_CACHE, types });
}

/** `GET /status/cluster`. */
export async function getStatus(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const load = await readLoad(deps, call.request.serverAddress);
  return call.respond(CLUSTER_STATUS, load, { text: statusText(load), headers: NO_CACHE });
}

function statusText({ LiveNodes: live, DeadNodes: dead, averageLoad }: ClusterLoad): string {
  let text = `${live.length} live servers, ${dead.length} dead servers, `;
  text += `${averageLoad.toFixed(4)} average load\n\n${live.length} live servers\n`;
  for (const node of live) {
    text += `    ${node.name} ${node.startCode}\n`;
    text += `        requests=${node.requests}, regions=${node.Region.length}\n`;
    text += `        heapSizeMB=${node.heapSizeMB}\n        maxHeapSizeMB=${node.maxHeapSizeMB}\n\n`;
    for (const region of node.Region) {
      text += `        ${toStringBinary(region.name)}\n`;
      for (const name of Object.keys(REGION_COUNTERS) as (keyof RegionCounters)[]) {
        text += `            ${COUNTER_LABELS[name] ?? name}=${region[name]}\n`;
      }
    }
    text += '\n';
  }
  if (dead.length > 0) text += `\n${dead.length} dead servers\n`;
  return text + dead.map((name) => `    ${name}\n`).join('');
}

/** `GET /table/regions`.  */
export async function getRegions(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const { connection } = deps;
  if (!(await connection.admin.tableExists(call.name))) throw new RestError(404);
  const Region = (await connection.regions(call.name)).map((region): RestRegion => {
    const [, id = 0] = /,(\d+)(?:\.\w+\.)?$/.exec(bufferOf(region.name).toString('latin1')) ?? [];
    const { startKey, endKey } = region;
    const location =
      'server' in region ? ((region.server as string | null) ?? '') : call.request.serverAddress;
    return { id: BigInt(id), startKey, endKey, location, name: toStringBinary(region.name) };
  });
  const texts = Region.map(
    ({ name, id, startKey, endKey, location }) =>
      `${name} [\n  id=${id}\n  startKey='${toStringBinary(startKey)}'\n` +
      `  endKey='${toStringBinary(endKey)}'\n  location='${location}'\n]\n\n`,
  );
  const info = { name: canonicalTableName(call.name), Region };
  return call.respond(TABLE_INFO, info, { text: texts.join(''), headers: NO_CACHE });
}
