/** Followers wait without work, share their reads, and still each get every commit once. */
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { IllegalArgumentException, connect, startServer } from '../../../src/index.ts';
import { Operation } from '../../../src/client/rpc/session.ts';
import { FeedCalls } from '../../../src/server/cellar/feed_calls.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { WAYS, outcomeOf, reach } from '../../support/ways.ts';

const put = (db, value = 'v', options?) => db.table('t').put('r', { 'f:q': value }, options);
const nextTsos = (feeds) => Promise.all(feeds.map(async (feed) => (await feed.next()).value.tso));
const follow = (db, length, options) =>
  Array.from({ length }, () => db.changes({ follow: true, ...options }));

function spyOnServer(method) {
  const spy = vi.spyOn(FeedCalls.prototype, method);
  onTestFinished(() => spy.mockRestore());
  return spy;
}

async function onMachine() {
  const machine = new TestMachine();
  const db = await machine.open();
  onTestFinished(() => db.close());
  await db.admin.createTable({ name: 't', families: ['f'] });
  return { machine, db };
}

describe.each(WAYS)('on %s', (way) => {
  test.each(['return', 'throw', 'stream', 'signal'])('%s ends an idle follower', async (how) => {
    const db = await reach(way);
    const stop = new AbortController();
    const [feed, other] = [{ signal: stop.signal }, {}].flatMap((one) => follow(db, 1, one));
    await Promise.all([nextTsos([feed, other]), put(db)]);
    const [pending, next] = [feed.next(), other.next()];
    await sleep(10);
    if (how === 'return') await feed.return();
    if (how === 'throw') await expect(feed.throw(new Error('left'))).rejects.toThrow('left');
    if (how === 'stream') Readable.from(feed).destroy();
    if (how === 'signal') stop.abort();
    expect(await pending).toEqual({ done: true, value: undefined });
    const tso = await put(db);
    expect((await next).value.tso).toBe(tso);
    await other.return();
  });

  test('closing the connection ends an idle follower', async () => {
    const db = await reach(way);
    const outcome = outcomeOf(db.changes({ follow: true }).next());
    await sleep(20);
    await db.close();
    expect(await outcome).toBe('StoreClosedException');
  });

  test('idle followers have no calls of their own, and all get the next commit', async () => {
    const db = await reach(way);
    const pages = spyOnServer('feedNext');
    const feeds = follow(db, way === 'connect' ? 1100 : 50, { from: await db.tso() });
    await Promise.all([nextTsos(feeds), put(db)]);
    pages.mockClear();
    const next = nextTsos(feeds);
    expect(await db.table('t').exists('r')).toBe(true);
    expect(pages).not.toHaveBeenCalled();
    const tso = await put(db);
    expect(new Set(await next)).toEqual(new Set([tso]));
    await Promise.all(feeds.map((feed) => feed.return()));
  });
});

test('closing a follower does not wait for a server that is gone', async () => {
  const server = await startServer({ connection: await reach('open') });
  const db = await connect(`hbase+rpc://${server.addresses.rpc}`);
  onTestFinished(() => db.close());
  const feed = db.changes({ follow: true, from: await put(db) });
  await feed.next();
  await server.close();
  await sleep(20);
  const retries = vi.spyOn(Operation.prototype, 'pause');
  onTestFinished(() => retries.mockRestore());
  await feed.return();
  expect(retries).not.toHaveBeenCalled();
});

test('a follower misses no commit when the shared poll fails', async () => {
  const db = await reach('connect');
  const waits = spyOnServer('feedWait').mockRejectedValueOnce(
    new IllegalArgumentException('failed'),
  );
  const feeds = follow(db, 1, {});
  for (let i = 0; i < 3; i++) {
    const [[got], tso] = await Promise.all([nextTsos(feeds), put(db)]);
    expect(got).toBe(tso);
  }
  expect(waits.mock.settledResults[0].type).toBe('rejected');
  await feeds[0].return();
});

test('followers that have caught up read nothing while idle, and a commit once', async () => {
  const { machine, db } = await onMachine();
  const feeds = follow(db, 100, {});
  for (let i = 0; i < 2; i++) await Promise.all([nextTsos(feeds), sleep(20).then(() => put(db))]);
  let reads = 0;
  machine.disk.failWhen = ({ kind }) => ((reads += Number(kind === 'read')), null);
  const next = nextTsos(feeds);
  await sleep(60);
  expect(reads).toBe(0);
  await Promise.all([next, put(db)]);
  expect(reads).toBe(1);
});

test('followers of any pace get each commit once, across segments and flushes', async () => {
  const { db } = await onMachine();
  const tsos = [await put(db)];
  const paces = [1, 2, 7, 30, 60];
  const feeds = follow(db, paces.length, { from: tsos[0] });
  const seen = (await nextTsos(feeds)).map((tso) => [tso]);
  for (let i = 1; i <= 120; i++) {
    const due = paces.flatMap((pace, at) => (i % pace <= 1 ? [at] : []));
    const reading = due.map(async (at) => {
      while (seen[at].length <= i) seen[at].push((await feeds[at].next()).value.tso);
    });
    await sleep(0);
    tsos.push(await put(db, 'x'.repeat(i % 2 === 0 ? 200_000 : i)));
    await Promise.all(reading);
    if (i % 25 === 0) await db.admin.flush('t');
  }
  expect(seen).toEqual(paces.map(() => tsos));
});

test.each([
  ['ASYNC_WAL', 'commit'],
  ['SKIP_WAL', 'gap'],
])('the sync after a %s write wakes a follower', async (durability, kind) => {
  const { db } = await onMachine();
  const next = db.changes({ from: await db.tso(), follow: true }).next();
  await sleep(10);
  await put(db, 'v', { durability });
  await sleep(10);
  await db.sync();
  expect((await next).value.kind).toBe(kind);
});

test('a shared read that fails once loses no commit', async () => {
  const { machine, db } = await onMachine();
  const next = nextTsos(follow(db, 3, { from: await db.tso() }));
  await sleep(10);
  let reads = 0;
  machine.disk.failWhen = ({ kind }) => (kind === 'read' && ++reads === 1 ? 'io' : null);
  const tso = await put(db);
  expect(await next).toEqual([tso, tso, tso]);
});
