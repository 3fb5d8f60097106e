/** The embedded stores by name. Each peer runs with its defaults and with its documented best settings. */
import { MEBIBYTE } from '../store.ts';
import type { OpenStore } from '../store.ts';
import { cellar } from './cellar.ts';
import { level } from './level.ts';
import { lmdb } from './lmdb.ts';
import { sqlite } from './sqlite.ts';

/** Half of the memory that the equal-memory comparison allows: for the cache, and for writes. */
const HALF = 64 * MEBIBYTE;

export const PEER_PACKAGES: readonly string[] = ['lmdb', 'classic-level', 'better-sqlite3'];

export const STORES: Readonly<Record<string, OpenStore>> = {
  cellar: cellar({}),
  'cellar:128': cellar({ blockCacheBytes: HALF, memstoreBytes: HALF }),
  lmdb: lmdb({}),
  'lmdb:tuned': lmdb({ overlappingSync: false, noMemInit: true }),
  'classic-level': level({}),
  'classic-level:tuned': level({
    open: { cacheSize: HALF, writeBufferSize: HALF },
    iterator: { highWaterMarkBytes: MEBIBYTE },
    getSync: true,
  }),
  sqlite: sqlite([]),
  'sqlite:tuned': sqlite(['journal_mode = WAL', `cache_size = -${(2 * HALF) / 1024}`]),
};
