/** Requests through AWS's SDK, to a server on loopback that has the habits of real ones. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import * as sdk from '@aws-sdk/client-s3';
import { describe, expect, onTestFinished, test } from 'vitest';
import { s3Buckets } from '../../../src/io/bucket/s3_bucket.ts';
import { open as openStore } from '../../../src/index.ts';
import { isUnreadable, overriding, realEnv } from '../../../src/io/index.ts';
import { useEndpoint } from '../../interop/buckets/minio.ts';
import { scratchFolder } from '../../support/processes.ts';

const BYTES = Uint8Array.of(1);
const refuse = (response, status, code) =>
  response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);

/** `intercept` returns true if it has dealt with a request. ETags count the writes. */
async function startBucket({ matches = (given, etag) => given === etag, isOwn = false } = {}) {
  const site = { objects: new Map(), requests: 0, intercept: () => false };
  const serve = async (request, response) => {
    const body = await buffer(request).catch(() => null);
    site.requests++;
    if (body === null || site.intercept(request, response)) return;
    const { method, url, headers } = request;
    const key = url.split('?')[0].split('/').at(-1);
    const old = site.objects.get(key);
    if (method === 'GET') {
      if (old === undefined) return refuse(response, 404, 'NoSuchKey');
      const from = Number(/\d+/.exec(headers.range) ?? 0);
      return response.setHeader('etag', old.etag).end(old.body.subarray(from));
    }
    const given = headers['if-match'];
    if ((headers['if-none-match'] && old) || (given && !matches(given, old?.etag))) {
      return refuse(response, 412, 'PreconditionFailed');
    }
    const etag = `"${site.requests}"`;
    site.objects.set(key, { body, etag });
    response.setHeader('etag', etag).end();
  };
  const server = createServer((request, response) => void serve(request, response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  useEndpoint(server.address().port);
  const client = isOwn
    ? new sdk.S3Client({ region: 'us-east-1', forcePathStyle: true })
    : undefined;
  const open = () => s3Buckets(realEnv(), { sdk, client }, 3000)('s3://acme/shop');
  return Object.assign(site, { client, open, bucket: open() });
}

test.each([
  ['quoted', (given, etag) => given === etag],
  ['bare', (given, etag) => `"${given}"` === etag],
])('conditional writes work on a server that wants %s ETags', async (_, matches) => {
  const { bucket, open } = await startBucket({ matches });
  const etag = await bucket.swap('key', BYTES, null);
  expect(await open().swap('key', BYTES, etag)).not.toBeNull();
  expect(await bucket.swap('key', BYTES, etag)).toBeNull();
  // Each probe changes the ETag that the others have read.
  expect(await Promise.all([1, 2, 3, 4].map(() => open().probe()))).toEqual(Array(4).fill(true));
});

test.each([true, false])('a server on which If-Match is always %s fails the probe', async (is) => {
  const { bucket } = await startBucket({ matches: () => is });
  expect(await bucket.probe()).toBe(false);
});

test('a start without a store probes its bucket once', async () => {
  const site = await startBucket();
  let probes = 0;
  site.intercept = ({ method, url }, response) => {
    if (method === 'GET' && url.includes('.cellar-probe')) probes++;
    const empty = '<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>';
    return url.includes('list-type') && response.end(empty);
  };
  const backup = { to: 's3://acme/shop', restoreIfMissing: true, closeTimeout: 1 };
  await using _ = await openStore(`${scratchFolder()}/store`, { backup });
  expect(probes).toBe(1);
});

describe.each([false, true])("with the program's own client: %s", (isOwn) => {
  test.each([
    ['no reply', 1, () => true],
    ['a broken connection', 4, (response) => response.destroy()],
    ['503', 4, (response) => refuse(response, 503, 'SlowDown')],
    ['429', 4, (response) => refuse(response, 429, 'TooManyRequests')],
  ])('an upload arrives whole after %s', async (_, times, spoil) => {
    const site = await startBucket({ isOwn });
    site.intercept = (__, response) => site.requests <= times && spoil(response);
    const bytes = randomBytes(3_000_001);
    await site.bucket.put('key', bytes);
    expect(bytes.equals(await site.bucket.get('key'))).toBe(true);
  });

  test('a refusal that breaks off is asked for again', async () => {
    const site = await startBucket({ isOwn });
    site.intercept = (_, response) => {
      if (site.requests > 1) return false;
      response.writeHead(404).write('<Error>', () => response.socket.end());
      return true;
    };
    expect(await site.bucket.get('key')).toBeNull();
  });

  test.each(['stalls', 'breaks'])('a download that %s goes on', async (fault) => {
    const site = await startBucket({ isOwn });
    const body = randomBytes(1000);
    site.objects.set('key', { body, etag: '"1"' });
    site.intercept = ({ headers }, response) => {
      if (headers.range) return false;
      // A checksum makes the SDK wrap the reply's stream.
      response.writeHead(200, { 'content-length': 1000, 'x-amz-checksum-crc32': 'AAAAAA==' });
      response.write(body.subarray(0, 400), () => fault === 'breaks' && response.socket.end());
      return true;
    };
    const chunks = [];
    await site.bucket.download('key', async (chunk) => void chunks.push(Buffer.from(chunk)));
    expect(Buffer.concat(chunks)).toEqual(body);
  });
});

test('the requests of one outage share its ten seconds, and the next outage has its own', async () => {
  const site = await startBucket();
  const env = realEnv();
  let skippedMs = 0;
  const clock = overriding(env.clock, { monotonicMs: () => env.clock.monotonicMs() + skippedMs });
  const open = s3Buckets({ ...env, clock }, { sdk });
  /** Returns the attempts of a request, of which so many fail. Each failure takes three seconds. */
  const countAttempts = async (failures, spoil = (response) => response.destroy()) => {
    const before = site.requests;
    site.intercept = (_, response) => {
      if (site.requests - before > failures) return false;
      skippedMs += 3000;
      return spoil(response);
    };
    await Promise.allSettled([open('s3://acme/shop').get('key')]);
    return site.requests - before;
  };
  expect(await countAttempts(Infinity)).toBeGreaterThan(3);
  expect(await countAttempts(Infinity)).toBe(3);
  skippedMs += 60_000;
  expect(await countAttempts(Infinity)).toBeGreaterThan(3);
  expect(await countAttempts(3, (response) => refuse(response, 503, 'SlowDown'))).toBe(4);
  expect(await countAttempts(3)).toBe(4);
});

test('an archived object is unreadable, whereas a denied request says nothing of its object', async () => {
  const site = await startBucket();
  site.intercept = ({ url }, response) =>
    refuse(response, 403, url.includes('old') ? 'InvalidObjectState' : 'AccessDenied');
  const [archived, denied] = await Promise.all(
    ['old', 'new'].map((key) => site.bucket.get(key).catch((error) => error)),
  );
  expect([archived, denied].map(isUnreadable)).toEqual([true, false]);
  expect(archived.message).toContain('the object is archived');
});

test("the program's own requests keep the SDK's retries", async () => {
  const site = await startBucket({ isOwn: true });
  await site.bucket.put('key', BYTES);
  site.requests = 0;
  site.intercept = (_, response) => site.requests === 1 && refuse(response, 500, 'InternalError');
  const put = new sdk.PutObjectCommand({ Bucket: 'acme', Key: 'own', Body: BYTES });
  expect((await site.client.send(put)).$metadata.attempts).toBe(2);
});
