/** The budgets of `docs/limits.md` that the soak's load can fill, and the memory that follows. */
export const BUDGETS_MIB = {
  memstores: 64,
  flushedMemstores: 16,
  /** Not the default, which grows with the machine: a short run would never fill that. */
  blockCache: 32,
  rpcRequests: 16,
  rpcBuffers: 64,
  httpBodies: 64,
  zookeeperPackets: 16,
};

const ALL_MIB = Object.values(BUDGETS_MIB).reduce((sum, mib) => sum + mib);
/** Node, the server's code, V8's young generation, and two worker threads. */
const RUNTIME_MIB = 160;

/** Memory may grow up to this while the budgets fill, which takes long on a slow machine. */
export const RSS_MIB_FILLED = RUNTIME_MIB + ALL_MIB;
/** Freed buffers wait for the garbage collector, and then malloc keeps them: as much again. */
export const RSS_MIB_MAX = RUNTIME_MIB + 2 * ALL_MIB;
/** Without clients: beside memstores and the cache, the buffers of the WAL and of a running flush. */
export const RESTING_BUFFERS_MIB = BUDGETS_MIB.flushedMemstores + 32;
