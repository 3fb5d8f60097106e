/** The limits of HBase's RPC and of `connect()`. `docs/reference.md` says what happens at each. */
export interface RpcLimits {
  /** Lowered to a quarter of the process's limit of file descriptors. */
  readonly connectionsMax: number;
  /** A request's frame. HBase: hbase.ipc.max.request.size. */
  readonly frameBytesMax: number;
  /** A connection header, or a SASL token. */
  readonly headerBytesMax: number;
  /**
   * Bytes of all connections' partial and unanswered requests. HBase:
   * hbase.ipc.server.max.callqueue.size.
   */
  readonly callBytesMax: number;
  /** Bytes of unanswered requests of all connections above which connections are read in turn. */
  readonly requestBytesMax: number;
  /**
   * Bytes of partial requests and untaken responses of all connections above which stalled clients
   * are dropped.
   */
  readonly bufferBytesMax: number;
  /** Milliseconds in which a client must make progress while `bufferBytesMax` is exceeded. */
  readonly overloadTimeoutMs: number;
  /** Unanswered calls of one connection, at which it is no longer read. */
  readonly callsMax: number;
  /** Bytes of untaken responses of one connection, above which it is no longer read. */
  readonly outputBytesMax: number;
  /** A cell block after decompression. */
  readonly cellBlockBytesMax: number;
  /** Open scanners of all clients. */
  readonly scannersMax: number;
  /** Bytes of the Scan messages that open scanners keep. A single one may be larger. */
  readonly scanMessageBytesMax: number;
  /**
   * Milliseconds that a scanner lives without a call. HBase: hbase.client.scanner.timeout.period.
   */
  readonly scannerLeaseMs: number;
  /**
   * Bytes of cells in one response to a scan or a batch, whatever the client asks for. HBase:
   * hbase.server.scanner.max.result.size.
   */
  readonly scanBytesMax: number;
  /** Bytes of the prefetched pages of all scanners, at which no further prefetch begins. */
  readonly scanAheadBytesMax: number;
  /** Milliseconds in which preamble and header must arrive. */
  readonly setupTimeoutMs: number;
  /**
   * Milliseconds after which a client is dropped that takes none of its excess responses, or that
   * stops within a large frame.
   */
  readonly stalledTimeoutMs: number;
  /** Milliseconds that running calls get to finish when the server closes. */
  readonly closeTimeoutMs: number;
}

export const RPC_LIMITS: RpcLimits = {
  connectionsMax: 4096,
  frameBytesMax: 256 * 1024 * 1024,
  headerBytesMax: 64 * 1024,
  callBytesMax: 512 * 1024 * 1024,
  requestBytesMax: 16 * 1024 * 1024,
  bufferBytesMax: 64 * 1024 * 1024,
  overloadTimeoutMs: 4_000,
  callsMax: 1000,
  outputBytesMax: 16 * 1024 * 1024,
  cellBlockBytesMax: 256 * 1024 * 1024,
  scannersMax: 10_000,
  scanMessageBytesMax: 128 * 1024 * 1024,
  scannerLeaseMs: 60_000,
  scanBytesMax: 100 * 1024 * 1024,
  scanAheadBytesMax: 16 * 1024 * 1024,
  setupTimeoutMs: 20_000,
  stalledTimeoutMs: 60_000,
  closeTimeoutMs: 5_000,
};
