/** What differs in a bucket, which has no rename, and no lock that ends with its process. */
import { expect, test } from 'vitest';
import {
  deleteBackups,
  listBackups,
  mergeBackups,
  restoreBackup,
  verifyBackups,
} from '../../../../src/tools/backup/index.ts';
import { BucketException, MemoryBuckets, simEnv } from '../../../../src/io/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { INCREMENTAL, STAGED, X, prepare } from '../../../support/races.ts';
import { BUCKET, DAY, Site } from '../../../support/scheduled.ts';
import { SMALL, contentOf, onStore } from '../../../support/transactions.ts';

type Body = Parameters<typeof onStore>[1];

/** Runs `body` on a simulated machine whose bucket has a chain of four backups. */
const onChain = (
  body: (...given: [...Parameters<Body>, MemoryBuckets, string[]]) => Promise<void>,
) =>
  onStore(
    1,
    async (store, env) => {
      const buckets = new MemoryBuckets(env.clock);
      env.buckets = buckets.open;
      const ids = [];
      for (const row of 'abcd') {
        await store.table('t').put(row, { 'f:q': '1' });
        ids.push((await store.backups.create(BUCKET, { incremental: row !== 'a' })).id);
      }
      await body(store, env, buckets, ids);
    },
    STAGED,
  );

test('staged files and unlogged cells survive a merge and a restore, without temporary files', () =>
  onChain(async (store, env, _, ids) => {
    await prepare(store);
    await store.table('t').put('s', { 'f:q': '1' }, { durability: 'SKIP_WAL' });
    await mergeBackups(env, BUCKET, [...ids, (await store.backups.create(BUCKET, INCREMENTAL)).id]);
    expect((await verifyBackups(env, BUCKET, null)).faults).toEqual([]);
    await restoreBackup(env, BUCKET, '/new');
    for (const dir of ['/tmp', '/new/tmp/bulk']) expect(await env.fs.list(dir)).toEqual([]);
    await using copy = await openEmbedded('/new', { ...SMALL, env });
    for (const one of [store, copy]) await one.transactions.commit(X);
    expect(await contentOf(copy)).toEqual(await contentOf(store));
  }));

test.each(['/files/', '/log/'])('a changed or missing object in %s is named', (part) =>
  onChain(async (_, env, buckets) => {
    const [url, { bytes }] = [...buckets.objects].find(([key]) => key.includes(part))!;
    for (const spoil of [() => (bytes[70]! ^= 1), () => buckets.objects.delete(url)]) {
      spoil();
      for (const quick of [true, false]) {
        expect((await verifyBackups(env, BUCKET, null, { quick })).faults).toMatchObject([
          { path: url },
        ]);
      }
      await expect(restoreBackup(env, BUCKET, '/new')).rejects.toThrow(url);
    }
  }),
);

test.each(['/backup.json', '/files/'])('an archived %s blocks no other backup', (part) =>
  onChain(async (store, env, buckets, [old]) => {
    const { id } = await store.backups.create(BUCKET);
    buckets.before = ({ kind, url }) => {
      if (kind !== 'get' || !url.includes(`${old}${part}`)) return null;
      throw Object.assign(new BucketException('archived', url), { isUnreadable: true });
    };
    const next = await store.backups.create(BUCKET, INCREMENTAL);
    expect((await restoreBackup(env, BUCKET, '/new')).backups).toEqual([id, next.id]);
    await expect(restoreBackup(env, BUCKET, '/old', { id: old })).rejects.toThrow('archived');
    const { faults } = await verifyBackups(env, BUCKET, null);
    expect(faults[0]).toMatchObject({ path: expect.stringContaining(old), what: 'archived' });
  }),
);

test('a restore fetches the backups of a chain side by side', () =>
  onChain(async (_, env, buckets) => {
    let [running, most] = [0, 0];
    buckets.before = async ({ url }) => {
      if (!url.includes('/log/')) return null;
      most = Math.max(most, ++running);
      await env.timers.sleep(100);
      running--;
      return null;
    };
    await restoreBackup(env, BUCKET, '/new');
    expect(most).toBe(3);
    await using restored = await openEmbedded('/new', { ...SMALL, env });
    expect(await contentOf(restored)).toHaveLength(4);
  }));

test('a request that fails is no damage', () =>
  onChain(async (_, env, buckets) => {
    buckets.before = ({ kind }) => (kind === 'get' ? 'fail' : null);
    await expect(listBackups(env, BUCKET)).rejects.toThrow('failed to get');
  }));

test.each(['fail', 'lose-reply'] as const)('a chain goes on after its manifest met %s', (fault) =>
  onChain(async (store, env, buckets) => {
    buckets.before = ({ kind, url }) => (kind === 'put' && url.endsWith('json') ? fault : null);
    await expect(store.backups.create(BUCKET, INCREMENTAL)).rejects.toThrow('failed to put');
    buckets.before = null;
    await store.backups.create(BUCKET, INCREMENTAL);
    const { backups } = await restoreBackup(env, BUCKET, '/new');
    expect(backups).toHaveLength(fault === 'fail' ? 5 : 6);
    const names = [...buckets.objects.keys()].map((url) => url.split('/')[4]!);
    expect(new Set(names.filter((name) => !name.startsWith('.')))).toEqual(new Set(backups));
  }),
);

test('slow merges that overlap take turns', () =>
  onChain(async (_, env, buckets, ids) => {
    buckets.before = ({ url }) =>
      env.timers.sleep(url.endsWith('.wal') ? 50_000 : 5).then(() => null);
    await Promise.all(
      [ids.slice(1, 3), ids.slice(2)].map((some) => mergeBackups(env, BUCKET, some)),
    );
    buckets.before = null;
    expect(await restoreBackup(env, BUCKET, '/new')).toMatchObject({ commits: 3 });
    expect((await listBackups(env, BUCKET)).backups).toHaveLength(2);
  }));

test('a merge that cannot renew its lock changes nothing, and the lock expires', () =>
  onChain(async (_, env, buckets, ids) => {
    let writes = 0;
    buckets.before = async ({ url }) => {
      if (url.endsWith('.wal')) await env.timers.sleep(25_000);
      return /\.lock-./.test(url) && writes++ > 0 ? 'fail' : null;
    };
    await expect(mergeBackups(env, BUCKET, ids.slice(1))).rejects.toThrow('has expired');
    buckets.before = null;
    expect(await deleteBackups(env, BUCKET, [ids[0]!], true)).toEqual(ids.toReversed());
  }));

test('a backup by hand during a merge stays in the chain', async () => {
  const site = await Site.start({ to: BUCKET });
  let byHand: string | undefined;
  site.buckets.before = async ({ kind, url }) => {
    if (kind === 'delete' && url.includes('.lock'))
      byHand = (await site.db.backups.create(BUCKET, INCREMENTAL)).id;
    return null;
  };
  for (let i = 0; i < 15; i++) await site.put('r').then(() => site.pass());
  expect(site.status.restorableTso).toBe((await site.backups()).at(-1)!.toTso);
  await site.put('r').then(() => site.pass());
  expect((await site.backups()).at(-1)!.parentId).toBe(byHand);
});

test("another writer's upload is removed after a day, and other objects never", async () => {
  const site = await Site.start({ to: BUCKET });
  const urls = ['20290101T000000000Z-0000/log', '20290101T000000000Z-0000.tar', 'mine/x'].map(
    (key) => `${BUCKET}/${key}`,
  );
  for (const url of urls) site.buckets.set(url, Buffer.from('x'));
  for (const left of [urls, urls.slice(1)]) {
    await site.pass(0.6 * DAY);
    await deleteBackups(site.env, BUCKET, [], false);
    expect(urls.filter((url) => site.buckets.objects.has(url))).toEqual(left);
  }
});

test.each([
  's3://',
  's3://id:secret@b/p',
  's3://b/p?key=secret',
  's3://host:9000/b',
  's3://b/../p',
])('%s is refused without being quoted', (url) =>
  onStore(1, async (store) => {
    await expect(store.backups.create(url)).rejects.toThrow(/^(?!.*secret).*s3:\/\/BUCKET\/PREFIX/);
  }),
);

test.each([
  '/app/s3:/b/p',
  'gs://b/p',
  '/app/https:/id:secret@host/b',
  ' s3://b/p',
  '/app/"s3:/b/p"',
  'minio://b/p',
])('%s becomes no local folder', (url) =>
  onStore(1, async (store) => {
    await expect(store.backups.create(url)).rejects.toThrow(/^(?!.*secret).*two slashes/);
  }),
);

test('a folder that is named like a URL still takes backups', async () => {
  // Windows allows no colon in a name, so such a folder cannot exist there.
  const env = simEnv({ seed: 1, personality: 'linux' });
  const backUp = async () => {
    await using store = await openEmbedded('/data', { ...SMALL, env });
    await store.admin.createTable({ name: 't', families: ['f'] });
    await env.fs.ensureFolder('/app/s3:/b');
    return await store.backups.create('/app/s3:/b');
  };
  expect(await env.drive(backUp())).toMatchObject({ kind: 'full' });
});
