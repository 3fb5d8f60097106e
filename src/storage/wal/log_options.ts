/** The options and counters of a `LogWriter`. */
export interface LogOptions {
  /** Usual size of a segment, bytes; larger records get larger ones. Default 16 MiB. */
  readonly segmentBytes?: number;
  /** Longest time a written record stays unsynced. Default 200 ms. */
  readonly asyncSyncMs?: number;
  /** Bytes that may be buffered during a write; beyond them `roomFor` is false. Default 8 MiB. */
  readonly batchBytesMax?: number;
  /**
   * Whether a single writer may be served by blocking calls while the disk is quick. Default true.
   * Simulations turn it off; write cycles then start early regardless of timings.
   */
  readonly blockingSync?: boolean;
  /** Returns whether background writes are running. The log then makes no blocking sync. */
  readonly isDiskBusy?: () => boolean;
  /** 16 bytes that mark the segments as this store's. Default zeros. */
  readonly storeId?: Uint8Array;
  /** The folder for released segments that are kept. Default: none. */
  readonly archiveDir?: string;
  /**
   * Records durably, outside of the log, the oldest segment that recovery needs. Awaited before the
   * writer's first record, and before older segments are released. Default: none.
   */
  readonly recordStart?: (segment: number) => Promise<void>;
  /** Called when the log moves on to another segment, with all before it synced. Default: none. */
  readonly onRolled?: (segment: number) => void;
  /** Awaited before the log is opened for writing. Its error fails the write that waits. */
  readonly beforeFirstWrite?: () => Promise<void>;
  /** Runs the write of a batch that has lacked space, and may free some for it. Default: none. */
  readonly withReserve?: (write: () => Promise<void>) => Promise<void>;
}

/** Counts since the writer was made. */
export interface LogMetrics {
  records: number;
  /** Bytes of records, padding included. */
  bytes: number;
  batches: number;
  syncs: number;
  /** Those of the syncs that blocked the thread. */
  blockingSyncs: number;
}
