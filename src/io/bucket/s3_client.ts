/** Sends requests through AWS's SDK, which finds the credentials and the endpoint, and retries. */
import { createHash } from 'node:crypto';
import type * as Sdk from '@aws-sdk/client-s3';
import { toError } from '../realms.ts';
import { BucketException, UnusableBucketException } from './bucket.ts';
import type { S3Options } from './bucket.ts';

/** An optional peer dependency: a variable keeps the bundler from resolving it. */
const PACKAGE_NAME: string = '@aws-sdk/client-s3';

/** Loads the SDK and returns a client. Throws UnusableBucketException if it is not installed. */
export async function createClient(
  url: string,
  stallMs: number,
  given?: S3Options,
): Promise<Sdk.S3> {
  const { S3 } = (given?.sdk as typeof Sdk | undefined) ?? (await loadSdk(url));
  const own = given?.client as Sdk.S3Client | undefined;
  // An S3Client lacks the methods of S3, each of which only calls `send`.
  if (own !== undefined)
    return Object.assign(new S3({}), { config: own.config, send: own.send.bind(own) });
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
    requestHandler: { connectionTimeout: stallMs, socketTimeout: stallMs },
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
  return new BucketException(`failed to ${action} ${url}: ${cause}${remedyFor(name, status)}`, url);
}

function remedyFor(name: string, status: number | undefined): string {
  if (name === 'NoSuchBucket') return '; create the bucket first';
  if (name === 'CredentialsProviderError') {
    return '; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or log in to an AWS_PROFILE';
  }
  if (status === 401 || status === 403) return '; check the credentials and their permissions';
  if (status === undefined) return '; check the network and AWS_ENDPOINT_URL';
  return status >= 300 && status < 500 ? '; check AWS_REGION and AWS_ENDPOINT_URL' : '';
}

/** The members of a request that name its object, and the SDK's options for the request. */
export type Call<T> = (
  s3: Sdk.S3,
  object: { readonly Bucket: string; readonly Key: string },
  options: { readonly abortSignal?: AbortSignal },
) => Promise<T>;
