/** The limits that the Thrift and REST gateways share. */
export interface GatewayLimits {
  /** Open connections of one gateway. Further ones are closed at once. */
  readonly connectionsMax: number;
  /** Bytes of one request, and so of any frame, string or list in it. */
  readonly requestBytesMax: number;
  /** Bytes of the incomplete or running requests of all connections of one gateway. */
  readonly pendingBytesMax: number;
  /** Bytes of cells in one response. */
  readonly responseBytesMax: number;
  /** Open scanners of one gateway. */
  readonly scannersMax: number;
  /** Milliseconds that a scanner lives without a call. HBase: hbase.thrift.connection.max-idletime. */
  readonly scannerLeaseMs: number;
  /** Milliseconds after which a connection without a request is closed; 0: never. */
  readonly idleTimeoutMs: number;
  /** Milliseconds that a client may stall within a request, or leave a response unread. */
  readonly stalledTimeoutMs: number;
  /** Milliseconds that running requests get to finish when the gateway closes. */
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
