/** Object storage: the objects below one prefix of a bucket, such as `s3://bucket/prefix`. */
import { IoException } from '../errors.ts';

/** A request failed, or its reply was lost. It says nothing about the objects in the bucket. */
export class BucketException extends IoException {}

/** The bucket cannot be used until a package is installed. */
export class UnusableBucketException extends BucketException {}

export interface StoredObject {
  readonly sizeBytes: number;
  /** By the server's clock. */
  readonly modifiedMs: number;
  /** Changes with the content. */
  readonly etag: string;
}

export interface Versioned {
  readonly bytes: Uint8Array;
  readonly etag: string;
}

/** AWS's SDK as a program has loaded it, which a bundle needs. */
export interface S3Options {
  /** The module `@aws-sdk/client-s3`. */
  readonly sdk: object;
  /** The program's own `S3Client`, with its endpoint and credentials. Default: a new one. */
  readonly client?: object | undefined;
}

/** A file or object that is written from its start to its end, one call at a time. */
export interface Sink {
  /** The caller may reuse the bytes once the promise has settled. */
  write(bytes: Uint8Array): Promise<void>;
  /** Resolves when the content is durable. */
  finish(): Promise<void>;
  /** Drops what was written. */
  abort(): Promise<void>;
}

/** Takes the next chunk of a file, which is valid until the promise has settled. */
export type ChunkReader = (chunk: Uint8Array) => Promise<void>;

/** Keys are relative to the prefix. Every method throws BucketException. */
export interface Bucket {
  /** Returns whether the server honors conditional writes. It writes an object to find out. */
  probe(): Promise<boolean>;
  /** Returns the objects whose keys begin with `prefix`. `isFresh` bypasses any cache. */
  list(prefix: string, isFresh?: boolean): Promise<ReadonlyMap<string, StoredObject>>;
  /** Returns a small object, or null if it is absent. */
  get(key: string): Promise<Uint8Array | null>;
  /** Writes a small object and returns its ETag, or null if it exists and `ifAbsent` is set. */
  put(key: string, bytes: Uint8Array, ifAbsent?: boolean): Promise<string | null>;
  /** As `get`, with the ETag, and never from a cache. */
  getCurrent(key: string): Promise<Versioned | null>;
  /**
   * As `put`, if the object has this ETag or, for null, is absent. Otherwise it returns null, and so
   * may the retry of a write that took effect. It needs a server that passes the probe.
   */
  swap(key: string, bytes: Uint8Array, etag: string | null): Promise<string | null>;
  /** Passes an object of any size to `use`. Returns false if it is absent. */
  download(key: string, use: ChunkReader): Promise<boolean>;
  /** Begins an object of any size, which appears when it is finished. */
  upload(key: string): Sink;
  /** An absent object is no error. */
  delete(key: string): Promise<void>;
}

/** Returns the bucket at a URL without a final slash. `signal` fails its pending and later calls. */
export type OpenBucket = (url: string, signal?: AbortSignal) => Bucket;

/** Returns whether a path that a user gave names a bucket. */
export const isBucketUrl = (path: string): boolean => /^s3:\/\//i.test(path);

/** Returns the result of `call`, or throws the signal's reason as soon as it has one. */
export async function untilAborted<T>(
  signal: AbortSignal | undefined,
  call: () => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  let fail!: () => void;
  const aborted = new Promise<never>((_, reject) => (fail = () => reject(signal!.reason as Error)));
  signal?.addEventListener('abort', fail);
  try {
    return await Promise.race([call(), aborted]);
  } finally {
    signal?.removeEventListener('abort', fail);
  }
}
