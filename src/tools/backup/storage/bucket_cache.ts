/**
 * Spares a schedule most requests to its bucket. One listing serves until the next is asked for,
 * and the schedule's own writes are applied to it. A small object is read again when its ETag in
 * that listing changes. A fresh listing of some keys that contradicts it ends it too.
 */
import type { Bucket, Sink, StoredObject } from '../../../io/index.ts';

type Listing = Map<string, StoredObject>;
type Edit = (listing: Listing) => void;

export class BucketCache {
  /** It serves while a newer one is under way, so that one job's listing delays no other job. */
  #listing: Listing | null = null;
  /** The last listing that began since `expire`. It resolves to null if it fails. */
  #pending: Promise<Listing | null> | null = null;
  /** Listings are numbered as they begin. Those up to `#outdated` may not replace the present one. */
  #begun = 0;
  #outdated = 0;
  /** For each listing under way, the writes since its start, which it may lack. */
  readonly #missed = new Set<Edit[]>();
  /** The server's time of the newest object. */
  #newestMs = 0;
  readonly #contents = new Map<string, { readonly etag: string; readonly bytes: Uint8Array }>();

  /** Makes the next call see the changes of other processes. */
  expire(): void {
    this.#listing = this.#pending = null;
    this.#outdated = this.#begun;
  }

  /** Returns `bucket` behind this cache. All wrapped buckets must have the same URL. */
  wrap(bucket: Bucket): Bucket {
    return {
      probe: () => bucket.probe(),
      download: (key, use) => bucket.download(key, use),
      list: async (prefix, isFresh) => {
        if (isFresh !== true) return select(await this.#list(bucket), prefix);
        return prefix === '' ? new Map(await this.#refresh(bucket)) : this.#compare(bucket, prefix);
      },
      get: (key) => this.#get(bucket, key),
      getCurrent: (key) => bucket.getCurrent(key),
      put: async (key, bytes, ifAbsent) => {
        const etag = await this.#put(key, bytes, bucket.put(key, bytes, ifAbsent));
        if (etag === null) this.expire();
        return etag;
      },
      swap: (key, bytes, etag) => this.#put(key, bytes, bucket.swap(key, bytes, etag)),
      upload: (key) => this.#upload(bucket.upload(key), key),
      delete: async (key) => {
        await this.#changing(bucket.delete(key));
        this.#contents.delete(key);
        this.#apply((listing) => listing.delete(key));
      },
    };
  }

  async #list(bucket: Bucket): Promise<Listing> {
    return this.#listing ?? (await this.#pending) ?? this.#refresh(bucket);
  }

  #refresh(bucket: Bucket): Promise<Listing> {
    const listed = this.#listAll(bucket);
    this.#pending = listed.catch(() => null);
    return listed;
  }

  async #listAll(bucket: Bucket): Promise<Listing> {
    const number = ++this.#begun;
    const missed: Edit[] = [];
    this.#missed.add(missed);
    try {
      const listing = new Map(await bucket.list(''));
      this.#newestMs = [...listing.values()].reduce((ms, one) => Math.max(ms, one.modifiedMs), 0);
      for (const edit of missed) edit(listing);
      if (number <= this.#outdated) return listing;
      for (const key of this.#contents.keys()) if (!listing.has(key)) this.#contents.delete(key);
      this.#outdated = number;
      return (this.#listing = listing);
    } finally {
      this.#missed.delete(missed);
    }
  }

  /** Returns a fresh listing of these keys. Notes change all the time, so only their names count. */
  async #compare(bucket: Bucket, prefix: string): Promise<ReadonlyMap<string, StoredObject>> {
    const objects = await bucket.list(prefix);
    const known = select(this.#listing ?? new Map<string, StoredObject>(), prefix);
    const isKnown = ([key, { etag }]: [string, StoredObject]): boolean =>
      key.startsWith('.') ? known.has(key) : known.get(key)?.etag === etag;
    if (known.size !== objects.size || ![...objects].every(isKnown)) this.expire();
    return objects;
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
    if (etag === null) this.#contents.delete(key);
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
    // The reply to a write has no time, but no other object is newer.
    this.#apply((listing) => listing.set(key, { sizeBytes, etag, modifiedMs: this.#newestMs }));
  }

  #apply(edit: Edit): void {
    if (this.#listing !== null) edit(this.#listing);
    for (const missed of this.#missed) missed.push(edit);
  }
}

function select(listing: Listing, prefix: string): Listing {
  const selected: Listing = new Map();
  for (const key of listing.keys())
    if (key.startsWith(prefix)) selected.set(key, listing.get(key)!);
  return selected;
}
