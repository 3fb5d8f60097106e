/** Chooses the storage for a path or URL. */
import { UnusableBucketException, isBucketUrl } from '../../../io/index.ts';
import type { Env, FileSystem } from '../../../io/index.ts';
import { IllegalArgumentException } from '../../../base/model/index.ts';
import { resolvePlace } from '../../../storage/manifest/index.ts';
import { BucketStorage } from './bucket_storage.ts';
import { FolderStorage } from './folder_storage.ts';
import type { BackupStorage } from './storage.ts';

export { refuseUrlAsPath } from './folder_storage.ts';
export { expectKeys } from './key.ts';
export type * from './storage.ts';

/** Returns the storage at `dest`, without I/O. Throws IllegalArgumentException for a bad URL. */
export function storageOf(env: Env, dest: string): BackupStorage {
  if (!isBucketUrl(dest)) return new FolderStorage(env, dest);
  const url = parseBucketUrl(dest);
  if (env.buckets !== undefined) return new BucketStorage(env, url, env.buckets(url));
  throw new UnusableBucketException(`cannot reach ${url}: this environment has no network`, url);
}

/** Returns `dest` in a form that names the same storage in every working directory. */
export const absoluteDest = (fs: FileSystem, dest: string): string =>
  isBucketUrl(dest) ? parseBucketUrl(dest) : (fs.absolute?.(dest) ?? dest);

/** As `absoluteDest`, but also the same for every link to a folder. Throws IoException. */
export const resolveDest = async (fs: FileSystem, dest: string): Promise<string> =>
  isBucketUrl(dest) ? parseBucketUrl(dest) : resolvePlace(fs, dest);

/** Returns the URL in its one spelling. The error does not quote it, since it may hold a secret. */
function parseBucketUrl(url: string): string {
  const [name = '', ...rest] = url.slice('s3://'.length).split('/');
  const isBad = (part: string): boolean => /^\.\.?$|[?#\\\p{Cc}]/u.test(part);
  if (/^[a-z\d][\w.-]*$/i.test(name) && !rest.some(isBad)) {
    return `s3://${[name, ...rest.filter((part) => part !== '')].join('/')}`;
  }
  throw new IllegalArgumentException(
    'the URL of a bucket must be s3://BUCKET/PREFIX, without keys, a port, a query or relative parts: set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_ENDPOINT_URL instead',
  );
}
