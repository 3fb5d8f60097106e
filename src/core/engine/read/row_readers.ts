/** Hands out point readers: a pooled one for the current version of a region, else one for a single read. */
import { KeyHash } from '../../../storage/hfile/index.ts';
import type { RowLookup } from '../../../storage/hfile/index.ts';
import type { ReadSpec } from '../../../base/model/index.ts';
import type {
  PointReader,
  PointStoreDependencies,
  ReadMoment,
  RegionVersion,
  Store,
  StoreFile,
} from '../../../storage/region/index.ts';
import { NEWEST_POINT_LOOKUP, openPointReader, pointStoreOf } from './point_readers.ts';
import { ReaderPool } from './reader_pool.ts';
import type { PooledReader } from './reader_pool.ts';
import type { ReadableRegion } from '../state/past_tables.ts';

export type RowReader = PooledReader<PointReader>;

/** A version as reads at one TSO see it, with its history files. */
interface PastVersion {
  readonly version: RegionVersion;
  readonly high: number;
  readonly low: number;
}

export class RowReaders {
  readonly #pool = new ReaderPool<RegionVersion | PastVersion, PointReader>((key) => {
    const { version, high, low } =
      'version' in key ? key : { ...NEWEST_POINT_LOOKUP, version: key };
    const hash = new KeyHash();
    const stores = version.stores.map((store) => ({
      ...pointStoreOf(store, { ...NEWEST_POINT_LOOKUP, high, low, hash }),
      pooled: this.#pooledOf(store.filesAt(high, low), hash),
    }));
    return openPointReader(stores, Infinity);
  });
  /**
   * The last TSO that each version was read at. Consecutive time-travel gets mostly share a TSO.
   */
  readonly #past = new WeakMap<RegionVersion, PastVersion>();
  readonly #lookups: RowLookup[] = [];

  /**
   * Returns a pooled reader of the region. The reader is single-use if the read bypasses the block
   * cache or the stores are not the current ones, as after an alter. Call `done` after each read.
   */
  of(
    region: ReadableRegion,
    spec: ReadSpec,
    { high, low }: ReadMoment,
    rowBytesMax: number,
  ): RowReader {
    const { cacheBlocks } = spec;
    const { current } = region;
    if (cacheBlocks && region.stores === current.stores) {
      const key = current.needsHistory(high, low) ? this.#pastOf(current, high, low) : current;
      const pooled = this.#pool.of(key);
      pooled.reader.limitRows(rowBytesMax);
      return pooled;
    }
    const options = { high, low, points: true, cacheBlocks };
    const reader = openPointReader(
      region.stores.map((store) => pointStoreOf(store, options)),
      rowBytesMax,
    );
    return { reader, isBusy: false, isPooled: false };
  }

  #pastOf(version: RegionVersion, high: number, low: number): PastVersion {
    const last = this.#past.get(version);
    if (last?.high === high && last.low === low) return last;
    if (last !== undefined) this.#pool.forget(last);
    const past = { version, high, low };
    this.#past.set(version, past);
    return past;
  }

  done(used: RowReader): void {
    this.#pool.done(used);
  }

  /** Drops the pooled readers of a version that is no longer current. */
  forget(old: RegionVersion): void {
    this.#pool.forget(old);
    const past = this.#past.get(old);
    if (past !== undefined) this.#pool.forget(past);
  }

  /**
   * Opens a family for read-modify-write, without a file window: it must see every delete marker.
   */
  wholeStoreOf(store: Store): PointStoreDependencies {
    const hash = new KeyHash();
    const sources = store.sources({ ...NEWEST_POINT_LOOKUP, hash });
    return { settings: store.settings, sources, pooled: this.#pooledOf(store.files, hash) };
  }

  #pooledOf(
    files: readonly StoreFile[] | null,
    hash: KeyHash,
  ): NonNullable<PointStoreDependencies['pooled']> {
    return { files, hash, lookups: this.#lookups };
  }
}
