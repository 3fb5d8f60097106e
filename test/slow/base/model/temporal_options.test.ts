/** An option that takes a `Date` takes a `Temporal.Instant`, and one for a duration a `Duration`. */
import fs from 'node:fs';
import { describe, expect, test } from 'vitest';
import { codecs, declareTable, diffMoments, open, openReadOnly } from '../../../../src/index.ts';
import { connect, openShared, realEnv, required, restoreBackup } from '../../../../src/index.ts';
import {
  ApiClient,
  ExactlyOnceWriter,
  RemoteTransactions,
  startServer,
} from '../../../../src/index.ts';
import { parseBackupOption } from '../../../../src/embedded/backup_option.ts';
import { TestClock, TestMachine } from '../../../../src/testing/index.ts';
import { scratchFolder } from '../../../support/processes.ts';
import { reach, reachStore } from '../../../support/ways.ts';

/** Returns an instant just before the end of this millisecond. */
const at = (ms: number) => new Temporal.Instant(BigInt(ms) * 1_000_000n + 999_999n);

/** Returns the instant of a commit, once later commits can no longer share its millisecond. */
async function instantOf(tso: bigint) {
  const ms = Number(tso >> 18n);
  await expect.poll(() => Date.now(), { interval: 2 }).toBeGreaterThan(ms);
  return at(ms);
}

describe.each(['open', 'shared', 'connect', 'native'] as const)('on %s', (way) => {
  test('a timestamp may be an instant', async () => {
    const table = (await reach(way)).table('t');
    await table.put('a', { 'f:q': 'x' }, { ts: at(5) });
    await table.batch([
      { put: 'a', values: [{ family: 'g', qualifier: 'q', value: 'y', ts: at(9) }] },
    ]);
    const timesOf = async (options) => (await table.get('a', options))?.cells.map(({ ts }) => ts);
    expect(await timesOf({})).toEqual([5n, 9n]);
    expect(await timesOf({ ts: at(5) })).toEqual([5n]);
    expect(await timesOf({ timeRange: { min: at(6), max: at(10) } })).toEqual([9n]);
    await table.delete('a', { ts: at(5) });
    expect(await timesOf({})).toEqual([9n]);
  });

  test('a typed table checks it as it checks a Date', async () => {
    const fields = { n: required(codecs.int) };
    const table = await declareTable(await reach(way), { name: 'r', fields });
    await table.put('a', { n: 1 }, { ts: at(5) });
    expect(await table.get('a', { timeRange: { min: at(0), max: at(6) } })).toEqual({ n: 1 });
    await expect(table.get('a', { timeRange: { min: at(1) } })).rejects.toThrow('give columns');
    const ts = Temporal.Now.instant().add({ hours: 1 });
    await expect(table.put('a', { n: 2 }, { ts })).rejects.toThrow('ahead of the clock');
  });
});

describe.each(['open', 'shared', 'connect'] as const)('on %s', (way) => {
  test('asOf may be an instant, also the present one', async () => {
    const db = await reach(way);
    const declaration = { name: 'r', fields: { n: codecs.int }, indexes: { byN: { on: ['n'] } } };
    const table = await declareTable(db, declaration);
    const first = await instantOf(await table.put('a', { n: 1 }));
    await table.put('a', { n: 2 });
    const now = Temporal.Now.instant;
    for (const [asOf, n] of [
      [() => first, 1],
      [now, 2],
    ]) {
      expect(await table.get('a', { asOf: asOf() })).toEqual({ n });
      expect(await table.count({ where: { n }, asOf: asOf() })).toBe(1);
      expect((await table.aggregate({ sum: ['n'], asOf: asOf() })).sum.n).toBe(n);
      expect(await table.index('byN').count({ prefix: [n], asOf: asOf() })).toBe(1);
    }
    expect(await Array.fromAsync(diffMoments(db, 'r', first, now()))).not.toEqual([]);
    const asOf = now().add({ hours: 1 });
    await expect(table.get('a', { asOf })).rejects.toThrow('is in the future');
  });

  test('a two-phase load takes an instant', async () => {
    const db = await reach(way);
    const txn = db.transaction({ label: 'one' });
    await txn.begin();
    await txn.load([{ table: 't', put: 'a', values: { 'f:q': 'x' }, options: { ts: at(5) } }]);
    await txn.prepare();
    await txn.commit();
    expect((await db.table('t').get('a')).cells[0].ts).toBe(5n);
  });
});

test.each(['holder', 'shared'] as const)('backups and exports take instants on %s', async (way) => {
  const { db, store } = await reachStore(way);
  const folder = scratchFolder();
  const table = db.table('t');
  await db.backups.create(`${folder}/backups`);
  const asOf = await instantOf(await table.put('early', { 'f:q': 'x' }, { ts: 5 }));
  await table.put('late', { 'f:q': 'x' }, { ts: 9 });
  await db.backups.create(`${folder}/backups`, { incremental: true });

  const exported = async (name, options) => {
    await db.backups.export(['t'], `${folder}/${name}`, { format: 'jsonl', ...options });
    const parts = fs.globSync(`${folder}/${name}/**/*.jsonl`);
    return parts
      .map((part) => fs.readFileSync(part, 'utf8'))
      .join('')
      .match(/early|late/g);
  };
  expect(await exported('past', { asOf })).toEqual(['early']);
  expect(await exported('from', { startTime: at(6) })).toEqual(['late']);
  expect(await exported('to', { startTime: at(-5), endTime: at(9) })).toEqual(['early']);

  await db.backups.restore(`${folder}/backups`, { asOf, tables: ['t'], rename: { t: 'copy' } });
  expect(await store.table('copy').count()).toBe(1);
  await using view = await openReadOnly(`${folder}/backups`, { asOf });
  expect(await view.table('t').count()).toBe(1);
  await restoreBackup(`${folder}/backups`, `${folder}/restored`, { asOf });
  await using restored = await open(`${folder}/restored`);
  expect(await restored.table('t').count()).toBe(1);
});

test('a test clock starts at an instant', () => {
  expect(new TestClock(at(5)).nowMs()).toBe(5);
  expect(new TestMachine({ now: at(7) }).clock.nowMs()).toBe(7);
});

const lasting = (text: string) => Temporal.Duration.from(text);
const [HOUR, DAY] = [3_600_000, 86_400_000];

describe.each(['open', 'shared', 'connect', 'native'] as const)('on %s', (way) => {
  test('a ttl may be a Duration, whose days have 24 hours', async () => {
    const { db, store } = await reachStore(way);
    const fields = { n: required(codecs.int) };
    const declare = (ttl) => declareTable(db, { name: 'r', fields, ttl, expiry: 'record' });
    const table = await declare(lasting('P1W1DT1H'));
    for (const [ttl, ms] of [
      [undefined, 8 * DAY + HOUR],
      [lasting('PT2H'), 2 * HOUR],
    ] as const) {
      const before = Date.now();
      await table.put('a', { n: 1 }, { ttl });
      expect(await table.deadline('a')).toBeGreaterThanOrEqual(before + ms - 1000);
      expect(await table.deadline('a')).toBeLessThanOrEqual(Date.now() + ms + 1000);
    }
    await expect(declare(lasting('PT1.5S'))).rejects.toThrow('whole seconds');
    await expect(declare(lasting('P1M'))).rejects.toThrow('P1M has no fixed length');
    await db.admin.createTable({ name: 'u', families: [{ name: 'f', TTL: lasting('P1D') }] });
    expect((await store.admin.describeTable('u')).families[0].attributes.TTL).toBe('86400');
  });

  test.each(['P1Y', 'P1M', '-PT1S', 'PT0S'])('a ttl of %s is refused', async (text) => {
    const table = (await reach(way)).table('t');
    await expect(table.put('a', { 'f:q': 'x' }, { ttl: lasting(text) })).rejects.toThrow(text);
    expect(await table.count()).toBe(0);
  });
});

describe.each(['open', 'shared', 'connect'] as const)('on %s', (way) => {
  test('every write gives its cell the Duration, rounded to a millisecond', async () => {
    const db = await reach(way);
    const typed = await declareTable(db, { name: 'r', fields: { n: codecs.long } });
    const from = await typed.put('first', { n: 0n });
    const options = { ttl: lasting('PT1H0.0016S') };
    await typed.put('a', { n: 1n }, options);
    await typed.increment('b', { n: 1 }, options);
    await typed.transact('c', async (tx) => tx.replace('c', { n: 1n }, options));
    await typed.raw.batch([{ put: 'd', values: { 'd:n': 1n }, options }]);
    const txn = db.transaction({ label: 'one' });
    await txn.begin();
    await txn.load([{ table: 'r', put: 'e', values: { 'd:n': 1n }, options }]);
    await txn.prepare();
    await txn.commit();
    const changes = await Array.fromAsync(db.changes({ from, table: 'r' }));
    const puts = changes.flatMap(({ cells = [] }) => cells).filter(({ type }) => type === 'Put');
    expect(puts.slice(-5).map(({ ttl }) => ttl)).toEqual(Array(5).fill(HOUR + 2));
  });

  test('the timeouts of pins, feeds and transactions may be Durations', async () => {
    const { db, store } = await reachStore(way);
    await db.snapshot({ name: 'pin', leaseMs: lasting('PT2H') });
    const [pin] = await store.listPins();
    expect(pin.expiresMs - pin.createdMs).toBe(2 * HOUR);
    const txn = db.transaction({ label: 'one', timeoutMs: lasting('PT2H') });
    await txn.begin();
    const open = await txn.status();
    expect(open.expiresMs - open.createdMs).toBe(2 * HOUR);
    await txn.load([{ table: 't', put: 'a', values: { 'f:q': 'x' } }]);
    await txn.prepare({ preparedTimeoutMs: lasting('PT3H') });
    const prepared = await txn.status();
    expect(prepared.expiresMs - prepared.preparedMs).toBe(3 * HOUR);
    await using feed = db.changes({ follow: true, heartbeatMs: lasting('PT0.001S') });
    let watermarks = 0;
    for await (const { kind } of feed) if (kind === 'watermark' && ++watermarks === 3) break;
  });
});

test('the options of a store may be Durations', async () => {
  const folder = scratchFolder();
  const day = lasting('P1D');
  const backup = { to: `${folder}/backups`, every: day, keep: lasting('PT30M'), closeTimeout: day };
  await using db = await open(`${folder}/data`, {
    historyRetentionMs: day,
    busyTimeoutMs: day,
    slowRequestMs: day,
    oracle: { binlog_ttl_seconds: lasting('P2D') },
    transactions: { label_keep_max_second: lasting('P3D') },
    backup,
  });
  expect(db.engine.settings).toMatchObject({
    historyRetentionMs: DAY,
    busyTimeoutMs: DAY,
    slowRequestMs: DAY,
  });
  const knobs = db.knobs().map(({ name, value }) => [name, value]);
  expect(Object.fromEntries(knobs)).toMatchObject({
    binlog_ttl_seconds: 172_800,
    label_keep_max_second: 259_200,
  });
  expect(parseBackupOption({ ...backup, lease: day }, realEnv().fs)).toMatchObject({
    everyMs: DAY,
    keepMs: HOUR / 2,
    closeTimeoutMs: DAY,
    leaseMs: DAY,
  });
});

test('the timeouts of clients and of a server may be Durations', async () => {
  const day = lasting('P1D');
  await using store = await open();
  await using server = await startServer({ connection: store, slowRequestMs: day });
  await using db = await connect(`hbase+rpc://${server.addresses.rpc}`, {
    timeoutMs: day,
    callTimeoutMs: day,
  });
  await db.withOptions({ timeoutMs: day }).admin.createTable({ name: 't', families: ['f'] });
  await using shared = await openShared(scratchFolder(), { timeoutMs: day });
  expect(await shared.admin.listTables()).toEqual([]);

  const transactions = await RemoteTransactions.connect(
    new ApiClient({ url: server.addresses.http, timeoutMs: day }),
  );
  await using writer = await ExactlyOnceWriter.open({
    servers: ['one'],
    connect: () => transactions,
    prefix: 'job',
    timeoutMs: day,
    preparedTimeoutMs: lasting('P2D'),
    retryForMs: lasting('PT5S'),
  });
  await writer.write({ table: 't', put: 'a', values: { 'f:q': 'x' } });
  const committables = await writer.prepareCommit(1);
  const [prepared] = await store.transactions.list();
  expect(prepared.expiresMs - prepared.preparedMs).toBe(2 * DAY);
  await writer.commit(committables);
  expect(await store.table('t').count()).toBe(1);
});

test('a test clock advances by a Duration', async () => {
  const machine = new TestMachine({ now: 0 });
  machine.clock.advance(lasting('PT1H'));
  await machine.elapse(lasting('P1D'));
  expect(machine.clock.nowMs()).toBe(DAY + HOUR);
});
