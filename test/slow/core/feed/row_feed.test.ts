/** Leased pins, and the rows' changes after them, under an operator's actions. */
import { expect, test, vi } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import type { ChangeCell, RowFeedOptions } from '../../../../src/core/feed/index.ts';
import { simEnv } from '../../../../src/io/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { judgeHealth } from '../../../../src/server/metrics/health.ts';
import { copyTree } from '../../../support/copy_tree.ts';
import { SMALL, onStore, openOn } from '../../../support/transactions.ts';

const FED = { oracle: { enable_feature_binlog: true, binlog_ttl_seconds: 160 } };
const STAGED = { ...FED, transactions: { txn_spill_bytes: 0 } };
const LEASE = { owner: 'test', leaseMs: 60_000 };
const TABLE = { name: 'c', families: ['f', 'g'], CHANGE_BEFORE: true };

function follow(store: StoreConnection, afterTso: bigint, more: Partial<RowFeedOptions> = {}) {
  return store.followRows({
    table: 'c',
    afterTso,
    afterRow: null,
    families: ['f'],
    selects: ({ family }) => family === 'f',
    ignoresTtl: false,
    signal: new AbortController().signal,
    ...more,
  });
}

const shown = (cells: readonly ChangeCell[]) => cells.map(({ value }) => Buffer.from(value)).join();

/** Returns the changes up to the first heartbeat, as `old>new`, and the position there. */
async function drain(store: StoreConnection, tso: bigint, more: Partial<RowFeedOptions> = {}) {
  const last = await store.leasedPins.create(LEASE);
  await store.leasedPins.release(last.tso);
  const rows: string[] = [];
  for await (const changes of follow(store, tso, more)) {
    rows.push(...changes.rows.map(({ before, after }) => `${shown(before)}>${shown(after)}`));
    if (changes.tso >= last.tso) break;
  }
  return rows;
}

async function start(store: StoreConnection): Promise<bigint> {
  await store.admin.createTable(TABLE);
  await store.table('c').put('r', { 'f:q': '0' });
  return (await store.leasedPins.create(LEASE)).tso;
}

async function commit(store: StoreConnection, label: string, rows: object[]) {
  const txn = store.transaction({ label });
  await txn.begin();
  await txn.load(rows as never[]);
  await txn.prepare();
  await txn.commit();
}

test('rows are the selected columns as a reader sees them', () =>
  onStore(
    1,
    async (store) => {
      const tso = await start(store);
      const table = store.table('c');
      await table.put('r', { 'g:q': 'unselected' });
      await table.put('r', { 'f:q': '1' });
      await table.put('r', { 'f:q': 'too old' }, { ts: 5 });
      await table.delete('r');
      await table.put('r', { 'f:q': 'hidden by the marker' }, { ts: 6 });
      await table.delete('absent');
      await table.put('n', { 'f:q': '2' });
      expect(await drain(store, tso)).toEqual(['0>1', '1>', '>2']);
    },
    FED,
  ));

test('a large commit resumes after any of its pieces', () =>
  onStore(
    2,
    async (store) => {
      const tso = await start(store);
      const value = (i: number) => String(i).padEnd(1_500_000);
      const keys = [0, 1, 2, 3, 4, 5, 6];
      await commit(
        store,
        'x',
        keys.map((i) => ({ table: 'c', put: `k${i}`, values: { 'f:q': value(i) } })),
      );
      const rests = [];
      let count = 0;
      for await (const { tso: at, rows, lastRow } of follow(store, tso)) {
        if (rows.length === 0) continue;
        count += rows.length;
        const rest = await drain(store, at, { afterRow: lastRow });
        expect(rest.map((row) => Number(row.slice(1)))).toEqual(keys.slice(count));
        rests.push(rest.length);
        if (lastRow === null) break;
      }
      expect(rests).toEqual([4, 1, 0]);
    },
    STAGED,
  ));

type Step = (store: StoreConnection, table: string) => Promise<unknown>;
const drop: Step = async ({ admin }, table) => {
  await admin.disableTable(table);
  await admin.dropTable(table);
};
const GAPS: [string, Step][] = [
  ['a truncation', ({ admin }, table) => admin.truncateTable(table)],
  ['a drop', drop],
  [
    'a drop and a create',
    async (store, name) => {
      await drop(store, name);
      await store.admin.createTable({ ...TABLE, name });
    },
  ],
  [
    'SKIP_WAL',
    (store, table) => store.table(table).put('r', { 'f:q': '' }, { durability: 'SKIP_WAL' }),
  ],
  [
    'a restore',
    async ({ backups }, table) => {
      await backups.create('/b');
      await backups.restore('/b', { tables: [table], overwrite: true });
    },
  ],
];

test.each(GAPS)('%s ends the feed of its table, and of no other', (_, step) =>
  onStore(
    3,
    async (store, env) => {
      const tso = await start(store);
      await commit(store, 'other', [{ table: 't', put: 'r', values: { 'f:q': '' } }]);
      await commit(store, 'empty', []);
      await step(store, 't');
      await env.timers.sleep(100_000);
      await store.engine.background.history.run();
      await store.table('c').put('r', { 'f:q': '1' });
      expect(await drain(store, tso)).toEqual(['0>1']);
      await step(store, 'c');
      await expect(drain(store, tso)).rejects.toMatchObject({ code: 'FEED_GAP' });
    },
    { ...STAGED, historyRetentionMs: 0 },
  ),
);

test('a SKIP_WAL write ends a feed that is open, although no record follows', () =>
  onStore(
    4,
    async (store) => {
      const feed = follow(store, await start(store));
      await feed.next();
      await feed.next();
      await store.table('c').put('r', { 'f:q': '' }, { durability: 'SKIP_WAL' });
      const rest = async () => {
        for (let i = 0; i < 3; i++) await feed.next();
      };
      await expect(rest()).rejects.toMatchObject({ code: 'FEED_GAP' });
    },
    FED,
  ));

test('what cannot give right rows is refused', async () => {
  await onStore(5, async (store) => {
    await expect(drain(store, await start(store))).rejects.toMatchObject({ code: 'FEED_DISABLED' });
  });
  await onStore(
    5,
    async (store) => {
      const tso = await start(store);
      const refusal = (more = {}) => drain(store, tso, more).catch(({ code }) => code);
      expect(await refusal({ table: 't' })).toBe('NO_OLD_ROWS');
      expect(await refusal({ table: 'absent' })).toBe('TableNotFoundException');
      await store.table('c').put('r', { 'f:q': '1' }, { ttl: 100_000 });
      expect(await refusal()).toBe('FEED_HAS_TTL');
      expect(await refusal({ ignoresTtl: true })).toEqual(['0>1']);
      await store.admin.alterTable({ ...TABLE, CHANGE_BEFORE: false });
      await store.table('c').put('r', { 'f:q': '2' });
      await store.admin.alterTable(TABLE);
      expect(await refusal({ ignoresTtl: true })).toBe('NO_OLD_ROWS');
    },
    FED,
  );
});

test('a pin outlasts a restart, and an older copy of the folder knows neither it nor its feed', () => {
  const env = simEnv({ seed: 6 });
  const run = async () => {
    let store = await openOn(env, FED);
    await store.admin.createTable(TABLE);
    await store.close();
    await copyTree(env, '/data', '/copy');
    store = await openOn(env, FED);
    const { tso } = await store.leasedPins.create(LEASE);
    await store.close();
    store = await openOn(env, FED);
    expect(store.leasedPins.list()).toMatchObject([{ tso, owner: 'test' }]);
    await store.close();

    store = await openEmbedded('/copy', { ...SMALL, ...FED, env });
    await store.table('c').put('r', { 'f:q': 'after the position' });
    await expect(store.leasedPins.renew(tso, LEASE)).rejects.toThrow('older copy');
    await expect(drain(store, tso)).rejects.toThrow('older copy');
    await store.close();
  };
  return env.drive(run(), 10_000_000);
});

/** Rewrites the table and drops what nothing keeps, of the history and of the WAL. */
async function moveOn(store: StoreConnection, env: SimEnv, ms: number): Promise<void> {
  for (let i = 0; i < 4; i++) await store.table('t').put('r', { 'f:q': 'x'.repeat(50_000) });
  await store.admin.flush();
  await env.timers.sleep(ms);
  await store.engine.archive.prune();
  await store.engine.background.history.run();
}

test('a pin keeps its rows and changes while it is renewed, and comes back only while they are there', () =>
  onStore(
    7,
    async (store, env) => {
      const pins = store.leasedPins;
      const tso = await start(store);
      await pins.release(tso);
      await pins.release(tso);
      expect(() => pins.check(tso)).toThrow('no pin');
      await pins.renew(tso, LEASE);
      await store.table('c').put('r', { 'f:q': '1' });
      for (let i = 0; i < 4; i++) {
        await moveOn(store, env, 50_000);
        await pins.renew(tso, LEASE);
      }
      const row = await store.table('c').get('r', { asOf: tso });
      expect(String(Buffer.from(row!.cells[0]!.value))).toBe('0');
      expect(await drain(store, tso)).toEqual(['0>1']);
      const feed = follow(store, tso);
      expect((await feed.next()).value).toMatchObject({ needsPin: true });
      await feed.return();
      await moveOn(store, env, 70_000);
      expect(pins.list()).toEqual([]);
      await expect(pins.renew(tso, LEASE)).rejects.toMatchObject({ code: 'PIN_NOT_FOUND' });
      await expect(drain(store, tso)).rejects.toThrow('binlog_ttl_seconds');
    },
    { ...FED, historyRetentionMs: 0 },
  ));

test('the position of a reader of an idle store stays younger than the retention', () =>
  onStore(
    8,
    async (store, env) => {
      const tso = await start(store);
      const endMs = env.clock.nowMs() + 40_000;
      let position = tso;
      for await (const changes of follow(store, tso)) {
        position = changes.tso;
        if (env.clock.nowMs() > endMs) break;
      }
      expect(Number(position >> 18n)).toBeGreaterThan(endMs - 15_000);
      expect(await drain(store, position)).toEqual([]);
    },
    FED,
  ));

test('the watermark advances in an idle store', () =>
  onStore(
    9,
    async (store, env) => {
      const tso = await start(store);
      const feed = follow(store, tso);
      await feed.next();
      const idle = (await feed.next()).value!;
      expect(idle).toMatchObject({ tso, needsPin: false });
      expect(Number(idle.watermark >> 18n)).toBeGreaterThan(env.clock.nowMs() - 100);
      await feed.return();
    },
    FED,
  ));

test('a put under a version marker is left out; without the history the feed fails', () =>
  onStore(
    10,
    async (store, env) => {
      const tso = await start(store);
      const table = store.table('c');
      await table.put('v', { 'f:q': 'visible' }, { ts: 1 });
      await table.delete('v', { versions: ['f:q'], ts: 2 });
      await table.put('v', { 'f:q': 'hidden' }, { ts: 2 });
      await store.admin.flush();
      await env.timers.sleep(10);
      await store.engine.background.history.run();
      expect(await drain(store, tso)).toEqual(['>visible']);
      await store.leasedPins.release(tso);
      await store.setKnob('binlog_ttl_seconds', 1);
      await env.timers.sleep(2000);
      await store.engine.background.history.run();
      await expect(drain(store, tso)).rejects.toMatchObject({ code: 'POSITION_LOST' });
    },
    { ...FED, historyRetentionMs: 0 },
  ));

test('a cell with a TTL is refused when a delete uncovers it', () =>
  onStore(
    11,
    async (store, env) => {
      await start(store);
      const [table, ts] = [store.table('c'), env.clock.nowMs()];
      await table.put('v', { 'f:q': 'expires' }, { ts, ttl: 100_000 });
      await table.put('v', { 'f:q': 'stays' }, { ts: ts + 1 });
      const { tso } = await store.leasedPins.create(LEASE);
      await table.delete('v', { versions: ['f:q'] });
      await expect(drain(store, tso)).rejects.toMatchObject({ code: 'FEED_HAS_TTL' });
      expect(await drain(store, tso, { ignoresTtl: true })).toEqual(['stays>expires']);
    },
    FED,
  ));

test.each([
  ['no cell has', 100, {}, ['>1']],
  ['a cell of the snapshot has', 1, {}, 'FEED_HAS_TTL'],
  ['a later cell has', 100, { ts: 5 }, 'FEED_HAS_TTL'],
])("a family's TTL is taken back when %s expired", (_, seconds, time, outcome) =>
  onStore(
    12,
    async (store, env) => {
      const tso = await start(store);
      const alter = (TTL: number | null) =>
        store.admin.alterTable({ name: 'c', families: [{ name: 'f', TTL }] });
      const busy = follow(store, tso);
      await busy.next();
      await alter(seconds);
      await env.timers.sleep(2000);
      await store.table('c').put('n', { 'f:q': '1' }, time);
      await expect(busy.next()).rejects.toMatchObject({ code: 'FEED_HAS_TTL' });
      await alter(null);
      expect(await drain(store, tso).catch(({ code }) => code)).toEqual(outcome);
    },
    FED,
  ),
);

const problemsOf = (store: StoreConnection) => judgeHealth(store, store.status()).problems;

test('the size limit overtakes stalled readers and pins, after a warning', () =>
  onStore(
    13,
    async (store, env) => {
      const tso = await start(store);
      const rows = follow(store, tso);
      const cells = store.changes({ from: tso, follow: true, heartbeatMs: 50 });
      for (const feed of [rows, rows, cells]) await feed.next();
      await moveOn(store, env, 0);
      expect(problemsOf(store)).toEqual([]);
      await moveOn(store, env, 0);
      expect(problemsOf(store)).toEqual([
        expect.stringMatching(/^a reader .* binlog_max_bytes/),
        expect.stringMatching(/^the pin of test .* binlog_max_bytes/),
      ]);
      expect(await drain(store, tso)).toEqual([]);
      for (let i = 0; i < 3; i++) await moveOn(store, env, 0);
      const archived = env.fs.paths().filter((path) => path.includes('/archive/wal/'));
      expect(archived.reduce((sum, path) => sum + env.fs.peek(path).length, 0)).toBeLessThan(
        600_000,
      );
      expect(problemsOf(store)).toEqual([]);
      await expect(rows.next()).rejects.toMatchObject({ code: 'POSITION_LOST' });
      await expect(cells.next()).rejects.toThrow('binlog_max_bytes');
      const fresh = store.changes();
      expect((await fresh.next()).value).toMatchObject({ kind: 'commit' });
      await fresh.return();
    },
    { oracle: { ...FED.oracle, binlog_max_bytes: 600_000 } },
  ));

test('without a size limit, health reports a reader and a pin that have stalled beyond the retention', () =>
  onStore(
    14,
    async (store, env) => {
      const tso = await start(store);
      const feed = follow(store, tso);
      await feed.next();
      await moveOn(store, env, 0);
      expect(problemsOf(store)).toEqual([]);
      await env.timers.sleep(6000);
      expect(problemsOf(store)).toEqual([
        expect.stringMatching(/^a reader .* binlog_ttl_seconds/),
        expect.stringMatching(/^the pin .* binlog_ttl_seconds/),
      ]);
      await store.leasedPins.release(tso);
      await feed.return();
      expect(problemsOf(store)).toEqual([]);
    },
    { oracle: { ...FED.oracle, binlog_ttl_seconds: 5 } },
  ));

test('a row that changes often is read a few times, and its markers still hide puts', () =>
  onStore(
    15,
    async (store) => {
      await start(store);
      const table = store.table('c');
      await table.delete('hot', { versions: ['f:q'], ts: 7 });
      const { tso } = await store.leasedPins.create(LEASE);
      for (let ts = 1; ts <= 40; ts++) {
        if (ts === 30) await table.delete('hot', { familyVersions: ['f'], ts });
        await table.put('hot', { 'f:q': `${ts}` }, { ts });
      }
      const reads = vi.spyOn(store.engine.reads, 'getIn');
      const rows = await drain(store, tso);
      expect(rows).toHaveLength(38);
      expect(rows).toEqual(expect.arrayContaining(['6>8', '29>31']));
      expect(reads.mock.calls.length).toBeLessThan(10);
    },
    FED,
  ));
