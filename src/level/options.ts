/** The options that `classic-level` adds to those of `abstract-level`. */
import type { AbstractDatabaseOptions, AbstractOpenOptions } from 'abstract-level';
import type { StoreOptions } from '../index.ts';

export interface LevelOpenOptions extends AbstractOpenOptions {
  /** Compress new files with Snappy. Default: true for a new database, otherwise as before. */
  readonly compression?: boolean | undefined;
  /** Tunes LevelDB and is ignored, as are the next six. See `store`. */
  readonly cacheSize?: number | undefined;
  readonly writeBufferSize?: number | undefined;
  readonly blockSize?: number | undefined;
  readonly maxOpenFiles?: number | undefined;
  readonly blockRestartInterval?: number | undefined;
  readonly maxFileSize?: number | undefined;
  readonly multithreading?: boolean | undefined;
}

export interface CellarLevelOptions<K, V>
  extends AbstractDatabaseOptions<K, V>, Omit<LevelOpenOptions, 'passive'> {
  /** Options of Cellar's `open`. `durability` defaults to SYNC_WAL, which is what LevelDB does. */
  readonly store?: StoreOptions | undefined;
}

export interface CacheOption {
  /** Whether the blocks that are read enter the cache. Default: true. */
  readonly fillCache?: boolean | undefined;
}

export interface ReadAheadOptions extends CacheOption {
  /** An iterator stops reading ahead at this many bytes. Default: 2 MiB. */
  readonly highWaterMarkBytes?: number | undefined;
}
