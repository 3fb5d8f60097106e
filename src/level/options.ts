/** The options that `classic-level` adds to those of `abstract-level`. */
import type { AbstractDatabaseOptions, AbstractOpenOptions } from 'abstract-level';
import type { StoreOptions } from '../index.ts';

/** The options with which `classic-level` opens a database. Those that tune LevelDB are ignored. */
export interface LevelOpenOptions extends AbstractOpenOptions {
  /** Compress new files with Snappy. Default: true for a new database, otherwise as before. */
  readonly compression?: boolean | undefined;
  /** Is ignored, like all options that tune LevelDB. Use `store` to tune Cellar. */
  readonly cacheSize?: number | undefined;
  readonly writeBufferSize?: number | undefined;
  readonly blockSize?: number | undefined;
  readonly maxOpenFiles?: number | undefined;
  readonly blockRestartInterval?: number | undefined;
  readonly maxFileSize?: number | undefined;
  readonly multithreading?: boolean | undefined;
}

/** The options of {@link CellarLevel}. Those that tune LevelDB are accepted and ignored. */
export interface CellarLevelOptions<K, V>
  extends AbstractDatabaseOptions<K, V>, Omit<LevelOpenOptions, 'passive'> {
  /** Options of Cellar's `open`. `durability` defaults to SYNC_WAL, which is what LevelDB does. */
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
