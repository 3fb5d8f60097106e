/** Which changes are gaps in the feed, and which feeds get them. */
import { expect, test } from 'vitest';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { FEED_FORMATS, FeedFormatter } from '../../../../src/core/feed/index.ts';
import { codecs, declareTable } from '../../../../src/index.ts';
import { simEnv } from '../../../../src/io/index.ts';
import { prepare, STAGED, X } from '../../../support/races.ts';
import { onStore, openOn } from '../../../support/transactions.ts';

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

const skip = (store: StoreConnection, table: string) =>
  store.table(table).put('r', { 'f:q': '' }, { durability: 'SKIP_WAL' });

type Step = (store: StoreConnection) => Promise<unknown>;
const disabled =
  (step: Step): Step =>
  (store) =>
    store.admin.disableTable('a').then(() => step(store));

test.each<[string, string[], Step]>([
  ['dropFamily', ['a'], ({ admin }) => admin.dropFamily('a', 'g')],
  ['SKIP_WAL', ['a'], (store) => skip(store, 'a')],
  [
    'SKIP_WAL before a logged commit',
    ['a', 'b'],
    async (store) => {
      await skip(store, 'b');
      await skip(store, 'a');
      await store.table('other').put('r', { 'f:q': '' });
    },
  ],
  ['a truncation', ['a'], ({ admin }) => admin.truncateTable('a')],
  ['a drop', ['a'], disabled(({ admin }) => admin.dropTable('a'))],
  ['a clone', ['c'], ({ admin }) => admin.cloneSnapshot('s', 'c')],
  ['restoreSnapshot', ['a'], disabled(({ admin }) => admin.restoreSnapshot('s'))],
  [
    'an alter that replaces a family',
    ['a'],
    ({ engine: server }) =>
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

const PEOPLE = { name: 'people', fields: { city: codecs.text, mail: codecs.text } };
const INDEXES = { byCity: { on: ['city'] }, byMail: { on: ['mail'], unique: true } };

test('building and dropping indexes makes no gap, also for a late reader', () =>
  onStore(
    1,
    async (store, env) => {
      const from = await (await declareTable(store, PEOPLE)).put('r', { city: 'c', mail: 'm' });
      const people = await declareTable(store, { ...PEOPLE, indexes: INDEXES });
      await people.dropIndex('byCity');
      await people.dropIndex('byMail');
      expect(await gapsOf(store, from)).toEqual([]);
      await env.timers.sleep(2 * 3600_000);
      await store.engine.background.history.run();
      expect(await gapsOf(store, from)).toEqual([]);
    },
    { oracle: { enable_feature_binlog: true } },
  ));

test('the drop of a family of rows is a gap in an indexed table too', () =>
  onStore(1, async (store) => {
    await declareTable(store, { ...PEOPLE, indexes: INDEXES });
    await store.admin.addFamily('people', 'extra');
    const from = await store.tso();
    await store.admin.dropFamily('people', 'extra');
    expect(await gapsOf(store, from)).toEqual([['people']]);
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
    await store.engine.background.history.run();
    expect(await gapsOf(store, from)).toEqual([['a'], null, ['c']]);
    expect(await gapsOf(store, from, ['other'])).toEqual([null]);
  }));

test('SKIP_WAL gaps name their tables across segments and a restart', () => {
  const env = simEnv({ seed: 1 });
  const run = async (): Promise<void> => {
    const first = await openOn(env, {});
    const from = await fill(first);
    const wanted = [];
    for (let i = 0; i < 200; i++) {
      wanted.push([i % 3 === 0 ? 'a' : 'b']);
      await skip(first, wanted[i]![0]!);
      if (i < 199) await first.table('other').put('r', { 'f:q': 'x'.repeat(7 * i) });
    }
    await first.close();
    await using store = await openOn(env, {});
    expect(await gapsOf(store, from)).toEqual(wanted);
    expect(await gapsOf(store, from, ['other'])).toEqual([]);
  };
  return env.drive(run(), 10_000_000);
});

test('a staged transaction whose files were compacted is a gap of its table', () =>
  onStore(
    1,
    async (store, env) => {
      await store.admin.createTable({ name: 'other', families: ['f'] });
      await prepare(store);
      const from = await store.tso();
      await store.transactions.commit(X);
      await store.table('t').put('r', { 'f:z': '' });
      await store.admin.flush();
      await store.admin.compact('t', { major: true });
      await env.timers.sleep(1000);
      expect(await gapsOf(store, from)).toEqual([['t']]);
      expect(await gapsOf(store, from, ['other'])).toEqual([]);
    },
    STAGED,
  ));

test.each(FEED_FORMATS)('a gap in the format %s names its tables', (format) => {
  const options = { encoding: 'utf8', mode: 'DETAIL', heartbeats: true, serverId: 's' } as const;
  const gap = { kind: 'gap', first: 1n, last: 2n, tables: ['n:t'] } as const;
  expect(new FeedFormatter({ ...options, format }).lines(gap)).toEqual([
    '{"gap":["1","2"],"tables":["n:t"]}',
  ]);
});
