/** The limits of HBase's RPC as settings of `cellar serve`: `frameBytesMax` is `rpc_frame_bytes_max`. */
import { parseAmount } from '../../embedded/index.ts';
import { IllegalArgumentException, shown } from '../../base/model/index.ts';
import { RPC_LIMITS } from '../../server/index.ts';
import type { RpcLimits } from '../../server/index.ts';
import { limitsBySetting, unitOf } from './gateway_options.ts';
import type { GatewaySetting } from './gateway_options.ts';

const MEANINGS: Readonly<Record<keyof RpcLimits, string>> = {
  connectionsMax: 'open RPC connections',
  frameBytesMax: 'size of a request (hbase.ipc.max.request.size)',
  headerBytesMax: 'size of a connection header',
  callBytesMax: 'unanswered and partial requests (hbase.ipc.server.max.callqueue.size)',
  requestBytesMax: 'unanswered requests above which connections are read in turn',
  bufferBytesMax: 'partial requests and untaken responses above which stalled clients are dropped',
  overloadTimeoutMs: 'a client may stall this long above rpc_buffer_bytes_max',
  callsMax: 'unanswered calls of one connection',
  outputBytesMax: 'untaken responses of one connection',
  cellBlockBytesMax: 'size of a decompressed cell block',
  scannersMax: 'open scanners',
  scanMessageBytesMax: 'scans and filters that open scanners keep',
  scannerLeaseMs: 'life of a scanner without a call (hbase.client.scanner.timeout.period)',
  scanBytesMax: 'cells in a response (hbase.server.scanner.max.result.size)',
  scanAheadBytesMax: 'pages that scanners read ahead',
  setupTimeoutMs: 'time for the connection header',
  stalledTimeoutMs: 'a client may stall this long within a request or response',
  closeTimeoutMs: 'wait for running calls when the server closes',
};

const LIMITS = limitsBySetting('rpc', RPC_LIMITS);
/** Node's timers take no more, and a frame's length has 31 bits. */
const LIMIT_MAX = 2 ** 31 - 1;

export const RPC_SETTINGS: readonly string[] = [...LIMITS.keys()];

/** Returns the settings as `config list` shows them. */
export function describeRpcSettings(): GatewaySetting[] {
  return [...LIMITS].map(([name, limit]) => ({
    name,
    default: RPC_LIMITS[limit],
    what: MEANINGS[limit],
    type: 'int',
    unit: unitOf(name),
    changeable: false,
  }));
}

/** Returns the limits among `values`; the last wins. Throws IllegalArgumentException. */
export function parseRpcLimits(values: Iterable<readonly [string, unknown]>): Partial<RpcLimits> {
  const limits: Partial<Record<keyof RpcLimits, number>> = {};
  for (const [name, given] of values) {
    const limit = LIMITS.get(name);
    if (limit === undefined) continue;
    const value = parseAmount(name, unitOf(name), typeof given === 'string' ? given : shown(given));
    const min = limit === 'closeTimeoutMs' || limit === 'scanAheadBytesMax' ? 0 : 1;
    if (value < min || value > LIMIT_MAX) {
      throw new IllegalArgumentException(
        `${name} must be from ${min} to ${LIMIT_MAX}, not ${shown(given)}`,
      );
    }
    limits[limit] = value;
  }
  return limits;
}
