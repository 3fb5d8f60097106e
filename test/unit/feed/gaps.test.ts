/** Which changes are gaps in the feed, and which feeds get them. */
import { expect, test } from 'vitest';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { FEED_FORMATS, FeedFormatter } from '../../../src/feed/index.ts';
import { onStore } from '../../support/transactions.ts';

async function gapsOf(store: StoreConnection, from: bigint, tables?: string[]) {
  const gaps = [];
  for await (const change of store.changes({ from, ...(tables && { tables }) })) {
    if (change.kind === 'gap') gaps.push(change.tables);
  }
  return gaps;
}

/** Fills the tables `a`, `b` and `other`, and returns the TSO after that. */
async function fill(store: StoreConnection): Promise<bigint> {
  for (const name of ['a', 'b', 'other']) {
    await store.admin.createTable({ name, families: ['f', { name: 'g', TTL: 1 }] });
    await store.table(name).put('r', { 'f:q': '1', 'g:q': '2' });
  }
  await store.admin.snapshot('s', 'a');
  await store.backups.create('/b');
  return store.tso();
}

type Step = (store: StoreConnection) => Promise<unknown>;
const disabled =
  (step: Step): Step =>
  (store) =>
    store.admin.disableTable('a').then(() => step(store));

test.each<[string, string[], Step]>([
  ['dropFamily', ['a'], ({ admin }) => admin.dropFamily('a', 'g')],
  ['a truncation', ['a'], ({ admin }) => admin.truncateTable('a')],
  ['a drop', ['a'], disabled(({ admin }) => admin.dropTable('a'))],
  ['a clone', ['c'], ({ admin }) => admin.cloneSnapshot('s', 'c')],
  ['restoreSnapshot', ['a'], disabled(({ admin }) => admin.restoreSnapshot('s'))],
  [
    'an alter that replaces a family',
    ['a'],
    ({ server }) =>
      server.schema.redescribe('a', (old) => ({
        ...old,
        families: old.families.map((family, i) => (i === 0 ? { ...family, name: 'e' } : family)),
      })),
  ],
  [
    'a restore',
    ['a', 'b'],
    ({ backups }) => backups.restore('/b', { tables: ['b', 'a'], overwrite: true }),
  ],
])('%s is a gap for the feeds of %j only', (_, tables, step) =>
  onStore(1, async (store) => {
    const from = await fill(store);
    await step(store);
    expect(await gapsOf(store, from)).toEqual([tables]);
    expect(await gapsOf(store, from, [tables[0]!, 'other'])).toEqual([[tables[0]]]);
    expect(await gapsOf(store, from, ['other'])).toEqual([]);
  }),
);

test('other alters, expiry, flushes, compactions and splits are no gaps', () =>
  onStore(1, async (store, env) => {
    const from = await fill(store);
    await store.admin.addFamily('a', 'h');
    await store.admin.modifyFamily('a', { name: 'f', TTL: 1 });
    await env.timers.sleep(2000);
    await store.admin.flush();
    await store.admin.compact('a', { major: true });
    await store.admin.split('b', 'm');
    expect(await store.table('a').count()).toBe(0);
    expect(await gapsOf(store, from)).toEqual([]);
  }));

test('gaps outlast the history; one whose table is forgotten goes to every feed', () =>
  onStore(1, async (store, env) => {
    const from = await fill(store);
    await store.admin.dropFamily('a', 'g');
    await store.admin.cloneSnapshot('s', 'c');
    await store.admin.disableTable('c');
    await store.admin.dropTable('c');
    await env.timers.sleep(2 * 3600_000);
    await store.backups.create('/b');
    await store.server.background.history.run();
    expect(await gapsOf(store, from)).toEqual([['a'], null, ['c']]);
    expect(await gapsOf(store, from, ['other'])).toEqual([null]);
  }));

test.each(FEED_FORMATS)('a gap in the format %s names its tables', (format) => {
  const options = { encoding: 'utf8', mode: 'DETAIL', heartbeats: true, serverId: 's' } as const;
  const gap = { kind: 'gap', first: 1n, last: 2n, tables: ['n:t'] } as const;
  expect(new FeedFormatter({ ...options, format }).lines(gap)).toEqual([
    '{"gap":["1","2"],"tables":["n:t"]}',
  ]);
});
