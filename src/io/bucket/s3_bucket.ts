/** Buckets of Amazon S3, and of the servers that have its API. */
import type { S3 } from '@aws-sdk/client-s3';
import type { Env } from '../env.ts';
import { within } from '../within.ts';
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
import { ATTEMPTS, Outage, STALL_MS, StalledError, sendWithRetries } from './retries.ts';
import {
  classifyFailure,
  createClient,
  md5Of,
  quoteServer,
  requestFailure,
  statusOf,
} from './s3_client.ts';
import type { Call } from './s3_client.ts';
import { conditionOf, probeConditions } from './s3_probe.ts';
import type { Condition, Conditions } from './s3_probe.ts';
import { S3Upload } from './s3_upload.ts';
import type { SpareBuffers } from './s3_upload.ts';

const PROBE_KEY = '.cellar-probe';
/** A socket gives 64 KiB at a time, which is too little for one write to a file. */
const CHUNK_BYTES: number = 1 << 20;

/** What the buckets of one environment share. */
interface Session {
  readonly env: Env;
  readonly stallMs: number;
  readonly given: S3Options | undefined;
  client: Promise<S3> | null;
  /** The results of the probes, by URL. */
  readonly probed: Map<string, Conditions>;
  readonly spare: SpareBuffers;
  readonly outage: Outage;
}

/** Returns the `buckets` of an `Env`. An attempt fails after `stallMs` without a byte. */
export function s3Buckets(env: Env, given?: S3Options, stallMs: number = STALL_MS): OpenBucket {
  const session: Session = {
    env,
    stallMs,
    given,
    client: null,
    probed: new Map(),
    spare: [],
    outage: new Outage(),
  };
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
    return (await this.#findConditions()) !== 'none';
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

  getCurrent(key: string): Promise<Versioned | null> {
    return this.#send('read', key, async (s3, object, options) => {
      const reply = await s3.getObject(object, options).catch(nullIfAbsent);
      if (reply === null) return null;
      const pieces: Buffer[] = [];
      for await (const piece of reply.Body as AsyncIterable<Buffer>) pieces.push(piece);
      return { bytes: Buffer.concat(pieces), etag: reply.ETag! };
    });
  }

  async put(key: string, bytes: Uint8Array, ifAbsent = false): Promise<string | null> {
    if (ifAbsent && (await this.probe())) return this.swap(key, bytes, null);
    // Without conditions, only a writer at the same instant goes unnoticed.
    return ifAbsent && (await this.get(key)) !== null ? null : this.#put(key, bytes);
  }

  async swap(key: string, bytes: Uint8Array, etag: string | null): Promise<string | null> {
    return this.#put(key, bytes, conditionOf(etag, await this.#findConditions()));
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

  async #findConditions(): Promise<Conditions> {
    const { probed } = this.#session;
    if (probed.has(this.#url)) return probed.get(this.#url)!;
    const write = async (condition?: Condition): Promise<boolean> =>
      (await this.#put(PROBE_KEY, Uint8Array.of(10), condition)) !== null;
    const readEtag = async (): Promise<string | null> =>
      (await this.getCurrent(PROBE_KEY))?.etag ?? null;
    let found: Conditions = 'none';
    try {
      found = await probeConditions({ url: `${this.#url}/${PROBE_KEY}`, readEtag, write });
    } catch (error) {
      if (!(error instanceof NoConditions)) throw error;
      // The caller also relies on the probe to find out that it may not write.
      await write();
    }
    probed.set(this.#url, found);
    return found;
  }

  #put(key: string, Body: Uint8Array, condition?: Condition): Promise<string | null> {
    const request = { Body, ContentMD5: md5Of(Body), ...condition };
    return this.#send('write', key, async (s3, object, options) => {
      try {
        return (await s3.putObject({ ...object, ...request }, options)).ETag ?? '';
      } catch (error) {
        const [status, { name }] = [statusOf(error), error as Error];
        if (condition === undefined) throw error;
        if (status === 412 || name === 'NoSuchKey') return null;
        if (status !== 501 && name !== 'NotImplemented') throw error;
        throw new NoConditions(`${this.#url} takes no conditional writes`, this.#url);
      }
    });
  }

  /** An attempt includes the first piece, so a download that brings no byte runs out of attempts. */
  #open(key: string, range: { Range?: string; IfMatch?: string }): Promise<Reply | null> {
    return this.#send('read', key, async (s3, object, options, controller) => {
      const reply = await s3.getObject({ ...object, ...range }, options).catch(nullIfAbsent);
      if (reply === null) return null;
      const rest = (reply.Body as AsyncIterable<Buffer>)[Symbol.asyncIterator]();
      const head = await rest.next();
      return { head, rest, controller, sizeBytes: reply.ContentLength, etag: reply.ETag! };
    });
  }

  /** Yields the bytes of a reply, and asks for the rest whenever its connection breaks or stalls. */
  async *#resuming(key: string, first: Reply): AsyncGenerator<Buffer> {
    for (let at = 0, reply = first; ;) {
      try {
        for await (const piece of this.#readPieces(reply)) {
          at += piece.length;
          yield piece;
        }
        return;
      } catch (error) {
        if (at === first.sizeBytes) return;
        const next = await this.#open(key, { Range: `bytes=${at}-`, IfMatch: first.etag });
        if (next === null) throw requestFailure(error, 'read', `${this.#url}/${key}`);
        reply = next;
      }
    }
  }

  async *#readPieces({ head, rest, controller }: Reply): AsyncGenerator<Buffer> {
    const { env, stallMs } = this.#session;
    let piece: IteratorResult<Buffer> | null = head;
    try {
      while (piece.done !== true) {
        yield piece.value;
        const next = untilAborted(this.#signal, () => rest.next());
        piece = await within(env.timers, stallMs, next, null);
        if (piece === null) throw new StalledError();
      }
    } finally {
      if (piece?.done !== true) controller.abort();
    }
  }

  async #send<T>(action: string, key: string, call: Call<T>): Promise<T> {
    const [session, signal] = [this.#session, this.#signal];
    const object = { Bucket: this.#name, Key: this.#prefix + key };
    let s3: S3 | undefined;
    try {
      s3 = await untilAborted(
        signal,
        () => (session.client ??= createClient(this.#url, session.given)),
      );
      const attempts = (await s3.config?.maxAttempts?.()) ?? ATTEMPTS;
      const { stallMs, outage } = session;
      const rule = { classify: classifyFailure, outage, signal, stallMs, attempts };
      return await sendWithRetries(session.env, rule, ({ controller, onProgress }) =>
        call(s3!, object, { abortSignal: controller.signal, onProgress }, controller),
      );
    } catch (error) {
      throw requestFailure(
        error,
        action,
        `${this.#url}/${key}`,
        s3 && (await quoteServer(error, s3)),
      );
    }
  }
}

class NoConditions extends BucketException {}

interface Reply {
  readonly head: IteratorResult<Buffer>;
  readonly rest: AsyncIterator<Buffer>;
  /** Closes the connection. */
  readonly controller: AbortController;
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
