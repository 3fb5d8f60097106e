/** Object storage in memory, whose requests a test counts, stalls and fails. */
import { BucketException, untilAborted } from '../bucket/bucket.ts';
import type { OpenBucket, StoredObject } from '../bucket/bucket.ts';
import type { Clock } from '../env.ts';

interface BucketRequest {
  readonly kind: 'list' | 'get' | 'put' | 'delete';
  readonly url: string;
}

/** With `lose-reply` the request takes effect, and then fails. */
type BucketFault = 'fail' | 'lose-reply' | null;

const PAGE_KEYS = 1000;

export class MemoryBuckets {
  /** By URL. */
  readonly objects: Map<string, StoredObject & { readonly bytes: Uint8Array }> = new Map();
  /** The number of requests so far. Each page of a listing is one. */
  requests = 0;
  /** Is awaited before each request. */
  before: ((request: BucketRequest) => BucketFault | Promise<BucketFault>) | null = null;
  /** The server's clock. */
  clock: Pick<Clock, 'nowMs'>;
  /** The result of a probe. */
  hasConditions = true;
  #writes = 0;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.clock = clock;
  }

  /** The `buckets` of an `Env`. */
  readonly open: OpenBucket = (root, signal) => {
    const send = <T>(kind: BucketRequest['kind'], key: string, act: (url: string) => T) =>
      untilAborted(signal, () => this.#serve({ kind, url: `${root}/${key}` }, act));
    const get = (key: string): Promise<Uint8Array | null> =>
      send('get', key, (url) => this.objects.get(url)?.bytes.slice() ?? null);
    const put = (key: string, bytes: Uint8Array, ifAbsent = false): Promise<string | null> =>
      send('put', key, (url) => (ifAbsent && this.objects.has(url) ? null : this.set(url, bytes)));
    return {
      get,
      put,
      probe: () => Promise.resolve(this.hasConditions),
      getCurrent: (key) => send('get', key, (url) => this.objects.get(url) ?? null),
      swap: (key, bytes, etag) =>
        send('put', key, (url) =>
          (this.objects.get(url)?.etag ?? null) === etag ? this.set(url, bytes) : null,
        ),
      list: (prefix) => send('list', prefix, (url) => this.#list(root, url)),
      delete: (key) => send('delete', key, (url) => void this.objects.delete(url)),
      download: async (key, use) => {
        const bytes = await get(key);
        if (bytes !== null) await use(bytes);
        return bytes !== null;
      },
      upload: (key) => {
        const chunks: Uint8Array[] = [];
        return {
          write: (bytes) => Promise.resolve(void chunks.push(Buffer.from(bytes))),
          finish: async () => void (await put(key, Buffer.concat(chunks))),
          abort: () => Promise.resolve(),
        };
      },
    };
  };

  /** Stores an object without a request, and returns its ETag. */
  set(url: string, bytes: Uint8Array): string {
    const etag = `${++this.#writes}`;
    const facts = { sizeBytes: bytes.length, modifiedMs: this.clock.nowMs(), etag };
    this.objects.set(url, { ...facts, bytes: new Uint8Array(bytes) });
    return etag;
  }

  async #serve<T>(request: BucketRequest, act: (url: string) => T): Promise<T> {
    const { kind, url } = request;
    this.requests++;
    const fault = (await this.before?.(request)) ?? null;
    if (fault === null) return act(url);
    if (fault === 'lose-reply') act(url);
    throw new BucketException(`failed to ${kind} ${url}: injected fault`, url);
  }

  #list(root: string, prefix: string): Map<string, StoredObject> {
    // MinIO refuses such a prefix.
    if (/\/\.\.?(?:\/|$)/.test(prefix)) throw new BucketException(`cannot list ${prefix}`, prefix);
    const urls = [...this.objects.keys()].filter((url) => url.startsWith(prefix)).sort();
    this.requests += Math.floor(urls.length / PAGE_KEYS);
    return new Map(urls.map((url) => [url.slice(root.length + 1), this.objects.get(url)!]));
  }
}
