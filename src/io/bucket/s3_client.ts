/** Sends requests through AWS's SDK, which finds the credentials and the endpoint. */
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import type * as Sdk from '@aws-sdk/client-s3';
import { toError } from '../realms.ts';
import { BucketException, UnusableBucketException } from './bucket.ts';
import type { S3Options } from './bucket.ts';
import type { FailureKind, Transmission } from './retries.ts';

/** An optional peer dependency: a variable keeps the bundler from resolving it. */
const PACKAGE_NAME: string = '@aws-sdk/client-s3';
/** An upload reports its progress in steps of this size. */
const PIECE_BYTES: number = 64 << 10;
const BUSY_STATUSES: readonly number[] = [409, 429, 500, 502, 503, 504];
/** The error code for an object in cold storage, which is listed but cannot be read. */
const ARCHIVED = 'InvalidObjectState';

/** The SDK's options for a request, and one of Cellar's. */
interface CallOptions {
  readonly abortSignal: AbortSignal;
  readonly onProgress: Transmission['onProgress'];
}

/** Sends one request for an object. */
export type Call<T> = (
  s3: Sdk.S3,
  object: { readonly Bucket: string; readonly Key: string },
  options: CallOptions,
  controller: AbortController,
) => Promise<T>;

/**
 * Loads the SDK, and returns a client that makes one attempt at each request and reports its
 * progress. Throws UnusableBucketException if the SDK is not installed.
 */
export async function createClient(url: string, given?: S3Options): Promise<Sdk.S3> {
  const { S3 } = (given?.sdk as typeof Sdk | undefined) ?? (await loadSdk(url));
  const client = (given?.client as Sdk.S3Client | undefined) ?? (await createDefaultClient(S3));
  const send = (command: Sdk.PutObjectCommand, options: CallOptions): Promise<unknown> => {
    instrument(command, options.onProgress);
    return client.send(command, { abortSignal: options.abortSignal });
  };
  // An S3Client lacks the methods of S3, each of which only calls `send`.
  return Object.assign(Object.create(S3.prototype) as Sdk.S3, { config: client.config, send });
}

/** Changes the command and not its client, which the program may use for requests of its own. */
function instrument(
  { middlewareStack }: Sdk.PutObjectCommand,
  onProgress: Transmission['onProgress'],
): void {
  middlewareStack.add((next) => next, {
    name: 'retryMiddleware',
    step: 'finalizeRequest',
    priority: 'high',
    override: true,
  });
  middlewareStack.add(
    (next) => async (args) => {
      const request = args.request as { body?: unknown };
      const { body } = request;
      if (ArrayBuffer.isView(body) && body.byteLength > PIECE_BYTES) {
        request.body = toStream(reportSent(body as Uint8Array, onProgress));
      }
      const result = await next(args).finally(() => (request.body = body));
      const response = result.response as { body?: unknown };
      if (response.body instanceof Readable) {
        response.body = toStream(reportReceived(response.body, onProgress));
      }
      return result;
    },
    // This step follows the signature, which could not cover a stream's content.
    { step: 'deserialize', priority: 'low' },
  );
}

/** Some versions of the SDK pipe a body without listening for its errors. */
const toStream = (pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Readable =>
  Readable.from(pieces, { objectMode: false }).on('error', () => undefined);

function* reportSent(bytes: Uint8Array, report: (sent: number) => void): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
    report(at);
    yield bytes.subarray(at, at + PIECE_BYTES);
  }
}

async function* reportReceived(body: Readable, report: () => void): AsyncGenerator<Uint8Array> {
  for await (const piece of body) {
    report();
    yield piece;
  }
}

async function createDefaultClient(S3: typeof Sdk.S3): Promise<Sdk.S3Client> {
  const { config } = new S3({});
  const hasEndpoint = (await config.serviceConfiguredEndpoint?.()) !== undefined;
  return new S3({
    // Other servers than AWS's have no regions, and seldom a host name for each bucket.
    region: await config.region().catch(() => 'us-east-1'),
    followRegionRedirects: true,
    forcePathStyle: hasEndpoint,
    // Many of them also refuse these checksums. The signature covers the content's SHA-256.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
  });
}

async function loadSdk(url: string): Promise<typeof Sdk> {
  try {
    return (await import(PACKAGE_NAME)) as typeof Sdk;
  } catch (cause) {
    throw new UnusableBucketException(
      `${url} needs the package ${PACKAGE_NAME}, which failed to load (npm install ${PACKAGE_NAME}; in a bundle, pass it as backup.s3.sdk): ${toError(cause).message.split('\n')[0]}`,
      url,
      { cause },
    );
  }
}

/** Returns the HTTP status of the reply that an error of the SDK stands for, if there was one. */
export const statusOf = (error: unknown): number | undefined =>
  (error as Partial<Sdk.S3ServiceException>).$metadata?.httpStatusCode;

/** Returns whether a retry can help after an error of the SDK. */
export function classifyFailure(error: unknown): FailureKind {
  const { name, code, $metadata } = error as NodeJS.ErrnoException & {
    $metadata?: { clockSkewCorrected?: boolean };
  };
  if (error instanceof BucketException || name === 'CredentialsProviderError') return 'final';
  const status = statusOf(error) ?? 0;
  if (BUSY_STATUSES.includes(status) || /SlowDown|Throttl/.test(name)) return 'busy';
  // A reply can break off after its status, and the SDK signs the next request with the right time.
  const isBroken =
    status < 300 || code === 'ECONNRESET' || status === 408 || name === 'RequestTimeout';
  return isBroken || $metadata?.clockSkewCorrected === true ? 'broken' : 'final';
}

/** Returns the value of Content-MD5, without which a bucket with Object Lock takes no upload. */
export const md5Of = (bytes: Uint8Array): string =>
  createHash('md5').update(bytes).digest('base64');

/** Returns the server's own message in an error, or ''. A server may quote the credentials. */
export async function quoteServer(error: unknown, { config }: Sdk.S3): Promise<string> {
  const { name, message } = toError(error);
  if (statusOf(error) === undefined || message === name) return '';
  const keys = await config.credentials().catch(() => null);
  if (keys === null) return '';
  let text = message;
  for (const secret of [keys.sessionToken, keys.secretAccessKey, keys.accessKeyId]) {
    if (secret) text = text.replaceAll(secret, '…');
  }
  // A signature, or a token in another encoding.
  return text
    .replaceAll(/[\w+/=%-]{64,}/g, '…')
    .replaceAll(/[\s\p{Cc}]+/gu, ' ')
    .slice(0, 300);
}

/**
 * Returns the error of a failed request. It has neither the text nor the members of the SDK's, since
 * a server may quote the request's token in them, and a credential process its output.
 */
export function requestFailure(
  error: unknown,
  action: string,
  url: string,
  quote = '',
): BucketException {
  if (error instanceof BucketException) return error;
  const { name, code = name } = toError(error) as NodeJS.ErrnoException;
  const status = statusOf(error);
  const cause = status === undefined ? code : `${code} (HTTP ${status}${quote && `: ${quote}`})`;
  const message = `failed to ${action} ${url}: ${cause}${remedyFor(name, status)}`;
  // Like a bad sector, this concerns one object, and says nothing about the others.
  return Object.assign(
    new BucketException(message, url),
    name === ARCHIVED && { isUnreadable: true },
  );
}

function remedyFor(name: string, status: number | undefined): string {
  if (name === ARCHIVED) return '; the object is archived: have the provider restore it first';
  if (name === 'NoSuchBucket') return '; create the bucket first';
  if (name === 'CredentialsProviderError') {
    return '; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or log in to an AWS_PROFILE';
  }
  if (status === 401 || status === 403) return '; check the credentials and their permissions';
  if (status === undefined) return '; check the network and AWS_ENDPOINT_URL';
  return status >= 300 && status < 500 ? '; check AWS_REGION and AWS_ENDPOINT_URL' : '';
}
