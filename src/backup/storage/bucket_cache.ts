/**
 * Spares a schedule most requests to its bucket. One listing serves until the next is asked for,
 * and the schedule's own writes are applied to it. A small object is read again when its ETag in
 * that listing changes.
 */
import type { Bucket, Sink, StoredObject } from '../../io/index.ts';

type Listing = Map<string, StoredObject>;

export class BucketCache {
  /** Resolves to null if there is none, or it failed. */
  #listing: Promise<Listing | null> = Promise.resolve(null);
  readonly #contents = new Map<string, { readonly etag: string; readonly bytes: Uint8Array }>();

  /** Makes the next call see the changes of other processes. */
  expire(): void {
    this.#listing = Promise.resolve(null);
  }

  /** Returns `bucket` behind this cache. All wrapped buckets must have the same URL. */
  wrap(bucket: Bucket): Bucket {
    return {
      probe: () => bucket.probe(),
      download: (key, use) => bucket.download(key, use),
      list: async (prefix, isFresh) => {
        const listing = await (isFresh === true ? this.#refresh(bucket) : this.#list(bucket));
        return new Map([...listing].filter(([key]) => key.startsWith(prefix)));
      },
      get: (key) => this.#get(bucket, key),
      getCurrent: (key) => bucket.getCurrent(key),
      put: (key, bytes, ifAbsent) => this.#put(key, bytes, bucket.put(key, bytes, ifAbsent)),
      swap: (key, bytes, etag) => this.#put(key, bytes, bucket.swap(key, bytes, etag)),
      upload: (key) => this.#upload(bucket.upload(key), key),
      delete: async (key) => {
        await this.#changing(bucket.delete(key));
        this.#apply((listing) => listing.delete(key));
      },
    };
  }

  async #list(bucket: Bucket): Promise<Listing> {
    return (await this.#listing) ?? this.#refresh(bucket);
  }

  #refresh(bucket: Bucket): Promise<Listing> {
    const listed = bucket.list('').then((objects) => {
      for (const key of this.#contents.keys()) if (!objects.has(key)) this.#contents.delete(key);
      return new Map(objects);
    });
    this.#listing = listed.catch(() => null);
    return listed;
  }

  async #get(bucket: Bucket, key: string): Promise<Uint8Array | null> {
    const etag = (await this.#list(bucket)).get(key)?.etag;
    // It may be newer than the listing, and must not pass for lost.
    if (etag === undefined) return bucket.get(key);
    const known = this.#contents.get(key);
    if (known?.etag === etag) return known.bytes;
    const bytes = await bucket.get(key);
    if (bytes === null) this.expire();
    else this.#contents.set(key, { etag, bytes });
    return bytes;
  }

  async #put(
    key: string,
    bytes: Uint8Array,
    request: Promise<string | null>,
  ): Promise<string | null> {
    const etag = await this.#changing(request);
    if (etag === null) this.expire();
    else {
      this.#contents.set(key, { etag, bytes });
      this.#add(key, bytes.length, etag);
    }
    return etag;
  }

  #upload(sink: Sink, key: string): Sink {
    let sizeBytes = 0;
    return {
      write: (bytes) => {
        sizeBytes += bytes.length;
        return sink.write(bytes);
      },
      finish: async () => {
        await this.#changing(sink.finish());
        this.#add(key, sizeBytes, '');
      },
      abort: () => sink.abort(),
    };
  }

  /** A write that failed may or may not have happened. */
  async #changing<T>(request: Promise<T>): Promise<T> {
    try {
      return await request;
    } catch (error) {
      this.expire();
      throw error;
    }
  }

  #add(key: string, sizeBytes: number, etag: string): void {
    this.#apply((listing) => {
      // The reply to a write has no time, but no other object is newer.
      let modifiedMs = 0;
      for (const other of listing.values()) modifiedMs = Math.max(modifiedMs, other.modifiedMs);
      listing.set(key, { sizeBytes, etag, modifiedMs });
    });
  }

  /** Also edits a listing that is under way, which may be from before the write. */
  #apply(edit: (listing: Listing) => void): void {
    this.#listing = this.#listing.then((listing) => {
      if (listing !== null) edit(listing);
      return listing;
    });
  }
}
