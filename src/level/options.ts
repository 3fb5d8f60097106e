/** The options that `classic-level` adds to those of `abstract-level`. */
import type { AbstractDatabaseOptions, AbstractOpenOptions } from 'abstract-level';
import type { StoreOptions } from '../index.ts';

/** The options with which `classic-level` opens a database. Those that tune LevelDB are ignored. */
export interface LevelOpenOptions extends AbstractOpenOptions {
  /** Compress new files with Snappy. Default: true for a new database, otherwise as before. */
  readonly compression?: boolean | undefined;
  /** Is ignored. `store.blockCacheBytes` sets the size of the cache. */
  readonly cacheSize?: number | undefined;
  /** Is ignored. `store.memstoreBytes` limits the memory for writes. */
  readonly writeBufferSize?: number | undefined;
  /** Is accepted for compatibility, and ignored. */
  readonly blockSize?: number | undefined;
  /** Is accepted for compatibility, and ignored. */
  readonly maxOpenFiles?: number | undefined;
  /** Is accepted for compatibility, and ignored. */
  readonly blockRestartInterval?: number | undefined;
  /** Is accepted for compatibility, and ignored. */
  readonly maxFileSize?: number | undefined;
  /** Is not supported: a second thread's open fails with `LEVEL_LOCKED`, and names this option. */
  readonly multithreading?: boolean | undefined;
}

/** The options of {@link CellarLevel}. Those that tune LevelDB are accepted and ignored. */
export interface CellarLevelOptions<K, V>
  extends AbstractDatabaseOptions<K, V>, Omit<LevelOpenOptions, 'passive'> {
  /**
   * The options of Cellar's `open`. To match LevelDB, `durability` defaults to SYNC_WAL, and
   * `oversizedCommits` and `blockingReads` default to true.
   */
  readonly store?: StoreOptions | undefined;
}

/** The cache option of a read, as in `classic-level`. */
export interface CacheOption {
  /** Whether the blocks that are read enter the cache. Default: true. */
  readonly fillCache?: boolean | undefined;
}

/** The cache and read-ahead options of an iterator, as in `classic-level`. */
export interface ReadAheadOptions extends CacheOption {
  /** An iterator stops reading ahead at this many bytes. Default: 2 MiB. */
  readonly highWaterMarkBytes?: number | undefined;
}
