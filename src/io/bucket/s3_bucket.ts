/** Buckets of Amazon S3, and of the servers that have its API. */
import type { Readable } from 'node:stream';
import type { S3 } from '@aws-sdk/client-s3';
import { BucketException, untilAborted } from './bucket.ts';
import type {
  Bucket,
  ChunkReader,
  OpenBucket,
  S3Options,
  Sink,
  StoredObject,
  Versioned,
} from './bucket.ts';
import { createClient, md5Of, quoteServer, requestFailure, statusOf } from './s3_client.ts';
import type { Call } from './s3_client.ts';
import { S3Upload } from './s3_upload.ts';
import type { SpareBuffers } from './s3_upload.ts';

const PROBE_KEY = '.cellar-probe';
/** A socket gives 64 KiB at a time, which is too little for one write to a file. */
const CHUNK_BYTES: number = 1 << 20;
/** Attempts in a row that bring no byte. The SDK does not retry once a reply has begun. */
const DOWNLOAD_ATTEMPTS_MAX = 3;
/** Attempts of a conditional write that meets another, which the SDK does not retry. */
const CONFLICTS_MAX = 3;

/** What the buckets of one environment share. */
interface Session {
  readonly stallMs: number;
  readonly given: S3Options | undefined;
  client: Promise<S3> | null;
  /** The results of the probes, by URL. */
  readonly probed: Map<string, boolean>;
  readonly spare: SpareBuffers;
}

/** Returns the `buckets` of an `Env`. A request is repeated after `stallMs` without a byte. */
export function s3Buckets(stallMs: number = 20_000, given?: S3Options): OpenBucket {
  const session: Session = { stallMs, given, client: null, probed: new Map(), spare: [] };
  return (url, signal) => new S3Bucket(session, url, signal);
}

class S3Bucket implements Bucket {
  readonly #session: Session;
  readonly #url: string;
  readonly #name: string;
  /** Empty, or with a final slash. */
  readonly #prefix: string;
  readonly #signal: AbortSignal | undefined;

  constructor(session: Session, url: string, signal: AbortSignal | undefined) {
    const [name, ...parts] = `${url}/`.slice('s3://'.length).split('/');
    this.#session = session;
    this.#url = url;
    this.#name = name!;
    this.#prefix = parts.join('/');
    this.#signal = signal;
  }

  async probe(): Promise<boolean> {
    const { probed } = this.#session;
    if (probed.has(this.#url)) return probed.get(this.#url)!;
    const content = Uint8Array.of(10);
    const isRefused = async (etag: string | null): Promise<boolean> =>
      (await this.swap(PROBE_KEY, content, etag)) === null;
    let honors = false;
    try {
      const keepsObject = (await isRefused(null)) || (await isRefused(null));
      honors = keepsObject && (await isRefused(`"${'0'.repeat(32)}"`));
    } catch (error) {
      if (!(error instanceof NoConditions)) throw error;
      // The caller also relies on the probe to find out that it may not write.
      await this.#put(PROBE_KEY, content, {});
    }
    probed.set(this.#url, honors);
    return honors;
  }

  async list(prefix: string): Promise<Map<string, StoredObject>> {
    const objects = new Map<string, StoredObject>();
    let ContinuationToken: string | undefined;
    do {
      const page = await this.#send('list', prefix, (s3, { Bucket, Key }, options) =>
        s3.listObjectsV2({ Bucket, Prefix: Key, ContinuationToken }, options),
      );
      ContinuationToken = page.IsTruncated === true ? page.NextContinuationToken : undefined;
      // The SDK takes any page with status 200, such as a web server's, for an empty listing.
      if (page.IsTruncated !== false && !ContinuationToken) {
        const message = `failed to list ${this.#url}: the reply is no listing of S3; check AWS_ENDPOINT_URL`;
        throw new BucketException(message, this.#url);
      }
      for (const { Key, Size, LastModified, ETag } of page.Contents ?? []) {
        const object = { sizeBytes: Size!, modifiedMs: LastModified!.getTime(), etag: ETag! };
        objects.set(Key!.slice(this.#prefix.length), object);
      }
    } while (ContinuationToken !== undefined);
    return objects;
  }

  async get(key: string): Promise<Uint8Array | null> {
    return (await this.getCurrent(key))?.bytes ?? null;
  }

  async getCurrent(key: string): Promise<Versioned | null> {
    const first = await this.#open(key, {});
    if (first === null) return null;
    const pieces: Buffer[] = [];
    for await (const piece of this.#resuming(key, first)) pieces.push(piece);
    return { bytes: Buffer.concat(pieces), etag: first.etag };
  }

  async put(key: string, bytes: Uint8Array, ifAbsent = false): Promise<string | null> {
    if (ifAbsent && (await this.probe())) return this.swap(key, bytes, null);
    // Without conditions, only a writer at the same instant goes unnoticed.
    return ifAbsent && (await this.get(key)) !== null ? null : this.#put(key, bytes, {});
  }

  swap(key: string, bytes: Uint8Array, etag: string | null): Promise<string | null> {
    return this.#put(key, bytes, etag === null ? { IfNoneMatch: '*' } : { IfMatch: etag });
  }

  async download(key: string, use: ChunkReader): Promise<boolean> {
    const first = await this.#open(key, {});
    if (first === null) return false;
    const size = Math.min(CHUNK_BYTES, first.sizeBytes || CHUNK_BYTES);
    await inChunks(this.#resuming(key, first), size, use);
    return true;
  }

  upload(key: string): Sink {
    return new S3Upload((call) => this.#send('write', key, call), this.#session.spare);
  }

  async delete(key: string): Promise<void> {
    await this.#send('delete', key, (s3, object, options) =>
      s3.deleteObject(object, options).catch(nullIfAbsent),
    );
  }

  #put(
    key: string,
    Body: Uint8Array,
    condition: { IfNoneMatch?: string; IfMatch?: string },
  ): Promise<string | null> {
    const request = { Body, ContentMD5: md5Of(Body), ...condition };
    return this.#send('write', key, async (s3, object, options) => {
      for (let attempts = 1; ; attempts++) {
        try {
          return (await s3.putObject({ ...object, ...request }, options)).ETag ?? '';
        } catch (error) {
          const [status, { name }] = [statusOf(error), error as Error];
          if (Object.keys(condition).length === 0) throw error;
          if (status === 412 || name === 'NoSuchKey') return null;
          if (status === 501 || name === 'NotImplemented') {
            throw new NoConditions(`${this.#url} takes no conditional writes`, this.#url);
          }
          if (status !== 409 || attempts === CONFLICTS_MAX) throw error;
        }
      }
    });
  }

  #open(key: string, range: { Range?: string; IfMatch?: string }): Promise<Reply | null> {
    return this.#send('read', key, async (s3, object, options) => {
      const reply = await s3.getObject({ ...object, ...range }, options).catch(nullIfAbsent);
      if (reply === null) return null;
      const body = reply.Body as Readable & { setTimeout?(ms: number, run: () => void): void };
      // Some versions of the SDK, such as 3.940, cancel their own timeout once the reply begins.
      body.setTimeout?.(this.#session.stallMs, () => body.destroy(stalled()));
      return { body, sizeBytes: reply.ContentLength, etag: reply.ETag! };
    });
  }

  /** Yields the bytes of a reply, and asks for the rest whenever its connection breaks. */
  async *#resuming(key: string, first: Reply): AsyncGenerator<Buffer> {
    let { body } = first;
    for (let at = 0, failures = 0; ;) {
      try {
        for await (const piece of body as AsyncIterable<Buffer>) {
          at += piece.length;
          failures = 0;
          yield piece;
        }
        return;
      } catch (error) {
        if (at === first.sizeBytes) return;
        const range = { Range: `bytes=${at}-`, IfMatch: first.etag };
        const rest = ++failures < DOWNLOAD_ATTEMPTS_MAX ? await this.#open(key, range) : null;
        if (rest === null) throw requestFailure(error, 'read', `${this.#url}/${key}`);
        body = rest.body;
      }
    }
  }

  async #send<T>(action: string, key: string, call: Call<T>): Promise<T> {
    const [session, abortSignal] = [this.#session, this.#signal];
    const object = { Bucket: this.#name, Key: this.#prefix + key };
    try {
      // The SDK heeds the signal neither between two attempts nor while it seeks credentials.
      return await untilAborted(abortSignal, async () => {
        const s3 = await (session.client ??= createClient(
          this.#url,
          session.stallMs,
          session.given,
        ));
        try {
          return await call(s3, object, abortSignal === undefined ? {} : { abortSignal });
        } catch (error) {
          throw requestFailure(error, action, `${this.#url}/${key}`, await quoteServer(error, s3));
        }
      });
    } catch (error) {
      throw requestFailure(error, action, `${this.#url}/${key}`);
    }
  }
}

class NoConditions extends BucketException {}

const stalled = (): Error => Object.assign(new Error('the reply stalled'), { code: 'ETIMEDOUT' });

interface Reply {
  readonly body: Readable;
  readonly sizeBytes: number | undefined;
  readonly etag: string;
}

/** Passes the pieces to `use` in chunks of `size`, and gathers the next chunk meanwhile. */
async function inChunks(
  pieces: AsyncIterable<Buffer>,
  size: number,
  use: ChunkReader,
): Promise<void> {
  let [buf, other] = [Buffer.allocUnsafe(size), Buffer.allocUnsafe(size)];
  let length = 0;
  let used = Promise.resolve();
  try {
    for await (const piece of pieces) {
      for (let at = 0; at < piece.length;) {
        const count = piece.copy(buf, length, at);
        at += count;
        length += count;
        if (length < size) continue;
        await used;
        used = use(buf);
        used.catch(() => undefined); // The next chunk, or the end, awaits it.
        [buf, other, length] = [other, buf, 0];
      }
    }
  } finally {
    await used;
  }
  if (length > 0) await use(buf.subarray(0, length));
}

/** Status 404 alone proves nothing: it is also that of an absent bucket, or of a wrong endpoint. */
function nullIfAbsent(error: Error): null {
  if (error.name === 'NoSuchKey') return null;
  throw error;
}
