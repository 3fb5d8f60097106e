/** The embedded stores by name. Each peer runs with its defaults and with its documented best settings. */
import path from 'node:path';
import type { Part } from '../../../harness/run/workloads.ts';
import { MEBIBYTE } from '../store.ts';
import type { OpenStore } from '../store.ts';
import { cellar } from './cellar.ts';
import { CLIFFS, PLAIN } from './cliffs.ts';
import { level } from './level.ts';
import { lmdb } from './lmdb.ts';
import { sqlite } from './sqlite.ts';

/** The memory of a tuned peer for its cache, and again for its writes. */
const TUNED = 64 * MEBIBYTE;
/** The same for a store that has outgrown it. */
const SMALL = 32 * MEBIBYTE;
export const TUNED_PRAGMAS: readonly string[] = [
  'journal_mode = WAL',
  `cache_size = -${(2 * TUNED) / 1024}`,
];

const limited = (bytes: number): object => ({ blockCacheBytes: bytes, memstoreBytes: bytes });
const tunedLevel = (bytes: number): OpenStore =>
  level({
    open: { cacheSize: bytes, writeBufferSize: bytes },
    iterator: { highWaterMarkBytes: MEBIBYTE },
    getSync: true,
  });
const backedUp =
  (schedule: object): OpenStore =>
  (options) =>
    cellar({ backup: { to: path.join(options.dir, 'backups'), ...schedule } })(options);

export const PEER_PACKAGES: readonly string[] = ['lmdb', 'classic-level', 'better-sqlite3'];

export const STORES_OF_PART: Readonly<
  Record<
    Exclude<Part, 'server' | 'applications' | 'queries' | 'level' | 'transactions'>,
    Readonly<Record<string, OpenStore>>
  >
> = {
  embedded: {
    cellar: cellar({}),
    lmdb: lmdb({}),
    'lmdb:tuned': lmdb({ overlappingSync: false, noMemInit: true }),
    'classic-level': level({}),
    'classic-level:tuned': tunedLevel(TUNED),
    sqlite: sqlite([]),
    'sqlite:tuned': sqlite(TUNED_PRAGMAS),
  },
  guest: { cellar: cellar({}), 'classic-level': level({}) },
  large: {
    'cellar:64': cellar(limited(SMALL)),
    // With `getSync`, its cold reads would wait for the disk one after another.
    'classic-level:async': level({ open: { cacheSize: SMALL, writeBufferSize: SMALL } }),
  },
  outgrown: {
    'cellar:64': cellar(limited(SMALL)),
    'cellar:snappy': cellar(limited(SMALL), {
      attributes: { DATA_BLOCK_ENCODING: 'FAST_DIFF', COMPRESSION: 'SNAPPY' },
    }),
    'classic-level:64': tunedLevel(SMALL),
  },
  cliffs: Object.fromEntries(
    Object.entries(CLIFFS).map(([name, usage]) => [`cellar:${name}`, cellar({}, usage)]),
  ),
  backups: {
    [`cellar:${PLAIN}`]: cellar({}),
    'cellar:backup': backedUp({}),
    'cellar:backup-1s': backedUp({ every: '1s' }),
  },
};

export const STORES: Readonly<Record<string, OpenStore>> = Object.fromEntries(
  Object.values(STORES_OF_PART).flatMap((stores) => Object.entries(stores)),
);
