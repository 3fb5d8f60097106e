/** The settings of the soak's server, the shape of its load, and the memory that follows. */
import { flags } from './flags.mjs';

const MIB = 2 ** 20;

/** The largest request of any client. */
export const UPLOAD_BYTES = 4 * MIB;
/** The most connections that the load has open: writers, slow readers, and clients that stall. */
export const SOCKETS_FILLED = 448;

export const BUDGETS_MIB = {
  memstores: 64,
  flushedMemstores: 16,
  /** Not the default, which grows with the machine: a short run would never fill that. */
  blockCache: 32,
  /** Not the default either. The stalled uploads alone offer three times as much. */
  requestMemory: 96,
  // What `docs/bench.md` allows beyond the request memory.
  oneRequest: UPLOAD_BYTES / MIB,
  admittedRpcCalls: 16,
  smallRequests: (SOCKETS_FILLED * 65_536) / MIB,
  /** 128 scanners keep a page buffer, of 64 KiB or one row. */
  scannerBuffers: (128 * Math.max(65_536, flags.valueBytes)) / MIB,
};

const ALL_MIB = Object.values(BUDGETS_MIB).reduce((sum, mib) => sum + mib);
/** Node, the server's code, V8's young generation, and two worker threads. */
const RUNTIME_MIB = 160;
/** V8 collects after 64 MiB of new buffers, and lets a heap of this size grow by as much. */
const GARBAGE_MIB = 128;

/** The memory of a server whose budgets are all full. */
export const RSS_MIB_FILLED = RUNTIME_MIB + ALL_MIB + GARBAGE_MIB;
/** The peak: malloc also keeps freed memory, for which half of the budgets is allowed. */
export const RSS_MIB_MAX = RSS_MIB_FILLED + ALL_MIB / 2;
/** Without clients: beside memstores and the cache, the buffers of the WAL and of a running flush. */
export const RESTING_BUFFERS_MIB = BUDGETS_MIB.flushedMemstores + 32;
