/** The limits that the Thrift and REST gateways share. */
import { connectionsAllowed } from '../../io/index.ts';
import { IllegalArgumentException, checkOptionNames, shown } from '../../base/model/index.ts';

/** The limits of one Thrift or REST gateway. */
export interface GatewayLimits {
  /**
   * Open connections of one gateway. Further ones are closed at once. Default 4096. It is lowered
   * to a sixteenth of the process's limit of file descriptors.
   */
  readonly connectionsMax: number;
  /** Bytes of one request, and so of any frame, string or list in it. Default 64 MiB. */
  readonly requestBytesMax: number;
  /**
   * Bytes of the incomplete or running requests of all connections of one gateway. Default 256 MiB.
   */
  readonly pendingBytesMax: number;
  /** Bytes of cells in one response. Default 100 MiB. */
  readonly responseBytesMax: number;
  /** Open scanners of one gateway. Default 10,000. */
  readonly scannersMax: number;
  /** Milliseconds that a scanner lives without a call. Default 600,000. */
  readonly scannerLeaseMs: number;
  /** Milliseconds after which a connection without a request is closed. Default 0: never. */
  readonly idleTimeoutMs: number;
  /**
   * Milliseconds that a client may stall within a request, or leave a response unread. Default
   * 60,000.
   */
  readonly stalledTimeoutMs: number;
  /** Milliseconds that running requests get to finish when the gateway closes. Default 5000. */
  readonly closeTimeoutMs: number;
}

const MIB = 1024 * 1024;

export const GATEWAY_LIMITS: GatewayLimits = {
  connectionsMax: 4096,
  requestBytesMax: 64 * MIB,
  pendingBytesMax: 256 * MIB,
  responseBytesMax: 100 * MIB,
  scannersMax: 10_000,
  scannerLeaseMs: 600_000,
  idleTimeoutMs: 0,
  stalledTimeoutMs: 60_000,
  closeTimeoutMs: 5_000,
};

/** Returns the defaults with these changes, and no more connections than descriptors allow. */
export function resolveGatewayLimits(given: Partial<GatewayLimits> = {}): GatewayLimits {
  const limits = { ...GATEWAY_LIMITS, ...given };
  return { ...limits, connectionsMax: connectionsAllowed(limits.connectionsMax, 'gateway') };
}

const NAMES: ReadonlySet<string> = new Set(Object.keys(GATEWAY_LIMITS));
/** Timers and Thrift's lengths are signed 32-bit integers. */
const LIMIT_MAX = 2 ** 31 - 1;

/** Throws IllegalArgumentException for an unknown limit, or a value that is out of range. */
export function checkGatewayLimits(limits: object): asserts limits is Partial<GatewayLimits> {
  checkOptionNames(limits, NAMES, "a gateway's limits");
  for (const [name, value] of Object.entries(limits) as [string, number][]) {
    const min = name === 'idleTimeoutMs' || name === 'closeTimeoutMs' ? 0 : 1;
    if (Number.isInteger(value) && value >= min && value <= LIMIT_MAX) continue;
    throw new IllegalArgumentException(
      `the gateway limit ${name} must be an integer from ${min} to ${LIMIT_MAX}, not ${shown(value)}`,
    );
  }
}
