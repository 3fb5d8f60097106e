/** The old rows of staged transactions come from the history, which lasts as long as the feed. */
import { expect, test } from 'vitest';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { rowEventsOf } from '../../../../src/core/feed/row_events.ts';
import type { Columns } from '../../../../src/core/feed/row_events.ts';
import { simEnv } from '../../../../src/io/index.ts';
import { onStore, openOn } from '../../../support/transactions.ts';

const FED = { oracle: { enable_feature_binlog: true, binlog_ttl_seconds: 600 } };
const NO_HISTORY = { historyRetentionMs: 0, historyBytesMax: 1 };
const STAGED = { transactions: { txn_spill_bytes: 0 } };

const text = (bytes: Uint8Array | null) => Buffer.from(bytes ?? []).toString();
const shown = (columns: Columns | null) =>
  [...(columns ?? [])]
    .map(([name, value]) => `${name}=${text(value)}`)
    .sort()
    .join();

async function eventsOf(store: StoreConnection, from: bigint) {
  const events = [];
  for await (const change of store.changes({ from, tables: ['c'] })) {
    if (change.kind === 'gap') events.push('gap');
    if (change.kind !== 'commit') continue;
    for (const { op, row, before, after } of rowEventsOf(change)) {
      events.push(`${op} ${text(row)} [${shown(before)}] [${shown(after)}]`);
    }
  }
  return events;
}

async function commit(store: StoreConnection, label: string, rows: object[]) {
  const txn = store.transaction({ label });
  await txn.begin();
  await txn.load(rows as never[]);
  await txn.prepare();
  await txn.commit();
}

/** Changes the table `c` in one transaction, and returns the TSO before it. */
async function change(store: StoreConnection): Promise<bigint> {
  const schema = { families: ['f', 'g'], SPLITS: ['b'] };
  await store.admin.createTable({ name: 'c', ...schema, CHANGE_BEFORE: true });
  for (const table of ['c', 't']) {
    for (const row of ['a', 'b']) await store.table(table).put(row, { 'f:q': '1', 'g:q': '2' });
  }
  const from = await store.tso();
  await commit(store, 'x', [
    { table: 'c', put: 'a', values: { 'f:q': '3' } },
    { table: 'c', delete: 'b' },
    { table: 'c', put: 'n', values: { 'g:q': '4' } },
    { table: 't', put: 'a', values: { 'f:q': '3' } },
  ]);
  return from;
}

const EVENTS = ['u a [f:q=1,g:q=2] [f:q=3,g:q=2]', 'd b [f:q=1,g:q=2] []', 'c n [] [g:q=4]'];

async function rewrite(store: StoreConnection): Promise<void> {
  await store.admin.flush();
  for (const table of ['c', 't']) await store.admin.compact(table, { major: true });
  await store.engine.archive.prune();
  await store.engine.background.history.run();
}

const historyFiles = (store: StoreConnection, name: string) =>
  store.status().history.tables.find(({ table }) => table === name)!.files;

test.each([
  ['logged', {}],
  ['staged', STAGED],
])('a %s transaction has updates and deletes with their old rows', (_, options) =>
  onStore(
    1,
    async (store) => {
      const from = await change(store);
      expect((await eventsOf(store, from)).sort()).toEqual(EVENTS.toSorted());
    },
    options,
  ),
);

test('old rows outlast the history, a restart, a vacuum and a drop, and go with the feed', () => {
  const env = simEnv({ seed: 2 });
  const options = { ...FED, ...NO_HISTORY, ...STAGED };
  const run = async () => {
    let store = await openOn(env, options);
    await store.admin.createTable({ name: 't', families: ['f', 'g'] });
    const from = await change(store);
    await rewrite(store);
    await store.close();
    store = await openOn(env, options);
    await env.timers.sleep(300_000);
    await rewrite(store);
    await store.admin.vacuum('c');
    expect(await eventsOf(store, from)).toEqual(EVENTS);
    expect(historyFiles(store, 't')).toBe(0);
    expect(historyFiles(store, 'c')).toBeGreaterThan(0);

    await env.timers.sleep(400_000);
    await rewrite(store);
    expect(historyFiles(store, 'c')).toBe(0);

    const later = await store.tso();
    await commit(store, 'y', [{ table: 'c', put: 'n', values: { 'g:q': '5' } }]);
    await store.admin.disableTable('c');
    await store.admin.dropTable('c');
    await store.engine.background.history.run();
    expect(await eventsOf(store, later)).toEqual(['u n [g:q=4] [g:q=5]', 'gap']);
    await store.close();
  };
  return env.drive(run(), 10_000_000);
});

test('the commits of other tables do not silence the heartbeat', () =>
  onStore(3, async (store, env) => {
    await store.admin.createTable({ name: 'quiet', families: ['f'] });
    let isDone = false;
    const writing = (async () => {
      for (let i = 0; i < 200 && !isDone; i++) {
        await store.table('t').put('r', { 'f:q': 'v' });
        await env.timers.sleep(10);
      }
      return isDone;
    })();
    const feed = store.changes({ tables: ['quiet'], follow: true, heartbeatMs: 100 });
    expect((await feed.next()).value).toMatchObject({ kind: 'watermark' });
    isDone = true;
    await feed.return();
    expect(await writing).toBe(true);
  }));
