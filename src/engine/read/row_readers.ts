/** Hands out point readers: a pooled one for the current version of a region, else one for a single read. */
import { KeyHash } from '../../hfile/index.ts';
import type { RowLookup } from '../../hfile/index.ts';
import type { ReadSpec } from '../../model/index.ts';
import { WarmStores } from '../../region/index.ts';
import type { PointReader, PointStoreParts, RegionVersion, Store } from '../../region/index.ts';
import { POINTS_NOW, openPointReader, pointStoreOf } from './point_readers.ts';
import { KeptReaders } from './reader_pool.ts';
import type { KeptReader } from './reader_pool.ts';
import type { ReadableRegion } from '../state/past_tables.ts';

export type RowReader = KeptReader<PointReader>;

export class RowReaders {
  readonly #kept = new KeptReaders<RegionVersion, PointReader>((version) => {
    const hash = new KeyHash();
    const stores = version.stores.map((store) => ({
      ...pointStoreOf(store, { ...POINTS_NOW, hash }),
      pooled: this.#pooledOf(store, hash),
    }));
    return openPointReader(stores, Infinity);
  });
  readonly #warm: WarmStores = new WarmStores();
  readonly #lookups: RowLookup[] = [];

  /**
   * The region's reader, or one for this read alone: for reads of the past,
   * and for reads that shall leave the cache alone. Behind each read: `done`.
   */
  of(
    region: ReadableRegion,
    spec: ReadSpec,
    high: number,
    low: number,
    rowBytesMax: number,
  ): RowReader {
    const { cacheBlocks } = spec;
    const version = cacheBlocks ? region.versionWithoutHistory(high, low) : null;
    if (version !== null) {
      const pooled = this.#kept.of(version);
      pooled.reader.limitRows(rowBytesMax);
      return pooled;
    }
    const wishes = { high, low, points: true, cacheBlocks };
    const reader = openPointReader(
      region.stores.map((store) => pointStoreOf(store, wishes)),
      rowBytesMax,
    );
    return { reader, isBusy: false, isKept: false };
  }

  /** See KeptReaders. */
  done(used: RowReader): void {
    this.#kept.done(used);
  }

  /** Drops the pooled readers of a version that is no longer current. */
  forget(old: RegionVersion): void {
    this.#kept.forget(old);
  }

  /** Opens a family for read-modify-write. It has no window, because that must meet every marker. */
  wholeStoreOf(store: Store): PointStoreParts {
    const pooled = this.#pooledOf(store, new KeyHash());
    const sources = store.sources({ ...POINTS_NOW, hash: pooled.hash });
    return { settings: store.settings, sources, pooled };
  }

  #pooledOf({ files }: Store, hash: KeyHash): NonNullable<PointStoreParts['pooled']> {
    return { files, hash, warm: this.#warm, lookups: this.#lookups };
  }
}
