/** The memory that the stores of a process share, unless a program gives them sizes of their own. */
import { CachePool } from '../../storage/hfile/index.ts';
import type { Env } from '../../io/index.ts';
import { MemstorePool } from './commit/memstore_pool.ts';
import { CACHE_SHARE } from './options.ts';
import { WatchMemory } from './watch/watch_memory.ts';

const MEMSTORE_SHARE = 1 / 4;

interface ProcessMemory {
  readonly memstores: MemstorePool;
  readonly caches: CachePool;
  readonly watches: WatchMemory;
}

/** By `Env#memoryBytes`, which is the same for all stores unless a program sets its own. */
const bySize = new Map<number, ProcessMemory>();

/** Returns null if the memory of the process is not known, as in a simulation. */
export function processMemoryOf({ memoryBytes }: Pick<Env, 'memoryBytes'>): ProcessMemory | null {
  if (memoryBytes === undefined) return null;
  return bySize.getOrInsertComputed(memoryBytes, () => ({
    memstores: new MemstorePool(Math.floor(MEMSTORE_SHARE * memoryBytes)),
    caches: new CachePool(CACHE_SHARE * memoryBytes),
    watches: new WatchMemory(memoryBytes),
  }));
}
