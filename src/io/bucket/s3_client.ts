/** Sends requests through AWS's SDK, which finds the credentials and the endpoint, and retries. */
import type * as Sdk from '@aws-sdk/client-s3';
import { toError } from '../realms.ts';
import { BucketException, UnusableBucketException } from './bucket.ts';

/** An optional peer dependency: a variable keeps the bundler from resolving it. */
const PACKAGE_NAME: string = '@aws-sdk/client-s3';

/** Loads the SDK and returns a client. Throws UnusableBucketException if it is not installed. */
export async function createClient(url: string, stallMs: number): Promise<Sdk.S3> {
  const { S3 } = await loadSdk(url);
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
      `${url} needs the package ${PACKAGE_NAME}, which failed to load (npm install ${PACKAGE_NAME}): ${toError(cause).message.split('\n')[0]}`,
      url,
      { cause },
    );
  }
}

/** Returns the HTTP status of the reply that an error of the SDK stands for, if there was one. */
export const statusOf = (error: unknown): number | undefined =>
  (error as Partial<Sdk.S3ServiceException>).$metadata?.httpStatusCode;

/**
 * Returns the error of a failed request. It has neither the text nor the members of the SDK's, since
 * a server may quote the request's token in them, and a credential process its output.
 */
export function requestFailure(error: unknown, action: string, url: string): BucketException {
  if (error instanceof BucketException) return error;
  const { name, code = name } = toError(error) as NodeJS.ErrnoException;
  const status = statusOf(error);
  const cause = status === undefined ? code : `${code} (HTTP ${status})`;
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
