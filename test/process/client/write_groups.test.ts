/** Writes of records with `expiry: 'record'` share syncs, and still behave as if each ran alone. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { codecs, connect, declareTable, open, required, startServer } from '../../../src/index.ts';
import { SnapshotTooOld } from '../../../src/base/model/index.ts';
import { EmbeddedTable } from '../../../src/core/engine/api/table.ts';
import { TransactMemory } from '../../../src/core/engine/transact/memory.ts';
import { seeded } from '../../../src/io/index.ts';
import { ClientSession } from '../../../src/server/cellar/session.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { scratchFolder } from '../../support/processes.ts';
import { proxiedServer } from '../../support/proxy.ts';

const fields = { user: required(codecs.text), role: codecs.text, hits: codecs.long };
const INDEXES = {
  none: {},
  plain: { byRole: { on: ['role'] } },
  unique: { byRole: { on: ['role'] }, byUser: { on: ['user'], unique: true } },
};
const times = (length, make) => Array.from({ length }, (_, i) => make(i));

async function start(way, kind) {
  const closing = (resource) => (onTestFinished(() => resource.close().catch(() => {})), resource);
  const machine = new TestMachine();
  const store = closing(await machine.open());
  const server = way === 'open' ? null : closing(await startServer({ connection: store }));
  const db = server ? closing(await connect(`hbase+rpc://${server.addresses.rpc}`)) : store;
  const declare = (on, name = 't') =>
    declareTable(on, { name, fields, expiry: 'record', ttl: '10m', indexes: INDEXES[kind] });
  const table = await declare(db);
  await table.put('hot', { user: 'hot', role: 'r', hits: 0n });
  /** Calls `onSync` with the number of each sync of the WAL from now on. It returns the fault. */
  const watchSyncs = (onSync) => {
    let count = 0;
    machine.disk.failWhen = ({ kind: operation, path }) =>
      operation === 'sync' && /wal|\.log/.test(path) ? onSync(++count) : null;
    return () => count;
  };
  const reopen = async () => declare(closing(await machine.open()));
  return { machine, db, table, declare, watchSyncs, reopen };
}

const hit = (table) => table.increment('hot', { hits: 1 }).then(({ hits }) => Number(hits));
const signUps = (count) => times(count, (i) => ({ put: `r${i}`, values: { user: `u${i}` } }));

describe.each([
  ['open', 'none'],
  ['open', 'plain'],
  ['open', 'unique'],
  ['connect', 'unique'],
])('on %s, with indexes: %s', (way, kind) => {
  test('300 hits of one record, and batches of 300 records, share syncs', async () => {
    const { table, watchSyncs } = await start(way, kind);
    const syncs = watchSyncs(() => null);
    expect(await Promise.all(times(300, () => hit(table)))).toEqual(times(300, (i) => i + 1));
    expect(syncs()).toBeGreaterThan(0);
    expect(syncs()).toBeLessThanOrEqual(60);
    await table.batch(signUps(300), { throwOnError: true });
    expect(await table.count()).toBe(301);
    await table.batch(
      times(300, (i) => ({ delete: `r${i}` })),
      { throwOnError: true },
    );
    expect(await table.count()).toBe(1);
    // Without a unique index, each record has its own commit, and this disk's syncs take no time.
    expect(syncs()).toBeLessThanOrEqual(kind === 'unique' ? 100 : 200);
  });

  test('a failed sync acknowledges and shows none of its writes, and a power cut keeps the others', async () => {
    const { machine, table, watchSyncs, reopen } = await start(way, kind);
    watchSyncs((count) => (count >= 3 ? 'io' : null));
    const outcomes = await Promise.allSettled(times(300, () => hit(table)));
    const done = outcomes.filter(({ status }) => status === 'fulfilled').length;
    expect(done).toBeGreaterThan(1);
    expect(done).toBeLessThan(300);
    expect(outcomes.slice(0, done).map(({ value }) => value)).toEqual(times(done, (i) => i + 1));
    expect((await table.get('hot').catch(() => null))?.hits ?? BigInt(done)).toBe(BigInt(done));
    await machine.crash();
    expect((await (await reopen()).get('hot')).hits).toBe(BigInt(done));
  });

  test('a power cut during a batch keeps the acknowledged writes', async () => {
    const { machine, table, watchSyncs, reopen } = await start(way, kind);
    let crashed = Promise.resolve();
    watchSyncs((count) => (count === 2 ? ((crashed = machine.crash()), 'io') : null));
    const outcomes = await table.batch(signUps(200), { throwOnError: false });
    await crashed;
    const after = await reopen();
    const found = await after.getMany(times(200, (i) => `r${i}`));
    expect(found.map((record) => record !== null)).toEqual(outcomes.map(({ ok }) => ok));
    expect(new Set(outcomes.map(({ ok }) => ok)).size).toBe(2);
    if (kind === 'unique') expect(await after.index('byUser').count()).toBe(await after.count());
  });

  test.each([1, 2, 3])(
    'writes have the outcomes that they have one by one: seed %i',
    async (seed) => {
      const { db, declare } = await start(way, kind);
      const [table, twin] = [await declare(db, 'together'), await declare(db, 'alone')];
      const random = seeded(seed);
      const operationOn = (row) => {
        const user = `u${random.int(4)}`;
        return [
          { put: row, values: { user } },
          { put: row, values: { user, role: `r${random.int(3)}` } },
          { replace: row, values: { user } },
          { update: row, values: { user } },
          { update: row, values: { role: 'x'.repeat(random.int(4) === 0 ? 40_000 : 1) } },
          { increment: row, amounts: { hits: 1 } },
          { increment: row, amounts: { hits: 2 }, options: { durability: 'SYNC_WAL' } },
          { delete: row },
          { get: row },
        ][random.int(9)];
      };
      const shown = (one) => (one.ok ? (one.values ?? null) : one.error.code);
      const call = ({ values, amounts, options, ...rest }) => {
        const [[method, row]] = Object.entries(rest);
        return table[method](row, values ?? amounts, options).then(
          (result) => (method === 'increment' ? result : null),
          (error) => error.code,
        );
      };
      for (const isBatch of [true, false, true, false]) {
        const all = times(70, () => operationOn(isBatch ? `r${random.int(5)}` : 'r0'));
        const operations = all.filter((one) => isBatch || !('get' in one));
        const expected = [];
        for (const one of operations)
          expected.push(shown((await twin.batch([one], { throwOnError: false }))[0]));
        const actual = isBatch
          ? (await table.batch(operations, { throwOnError: false })).map(shown)
          : await Promise.all(operations.map(call));
        expect(actual).toEqual(expected);
        expect(await table.scan().toArray()).toEqual(await twin.scan().toArray());
      }
    },
  );
});

test('a write does not overtake a batch that was called before it', async () => {
  const { table } = await start('open', 'none');
  await Promise.all([
    table.update('hot', { role: 'first' }),
    table.batch([...signUps(100), { update: 'hot', values: { role: 'second' } }]),
    table.update('hot', { role: 'last' }),
  ]);
  expect((await table.get('hot')).role).toBe('last');
});

test.each(['open', 'connect'])('on %s, the change feed has each write of a record', async (way) => {
  const { db, table } = await start(way, 'unique');
  const tsos = await Promise.all(['a', 'b'].map((role) => table.update('hot', { role })));
  await table.batch([
    { put: 'brief', values: { user: 'x', role: 'c' } },
    { update: 'hot', values: { role: 'd' } },
    { delete: 'brief' },
  ]);
  const roles = [];
  for await (const { cells = [] } of db.changes({ from: tsos[0], table: 't' }))
    for (const { type, qualifier, value } of cells)
      if (type === 'Put' && Buffer.from(qualifier).toString() === 'role')
        roles.push(Buffer.from(value).toString());
  expect(roles).toEqual(['a', 'b', 'c', 'd']);
  expect((await table.get('hot', { asOf: tsos[0] })).role).toBe('a');
});

test('the commits of a hot record do not each need a millisecond', async () => {
  const { db, table } = await start('open', 'unique');
  const from = await table.update('hot', { role: 'first' });
  await Promise.all(times(300, () => hit(table)));
  const timestamps = [];
  for await (const { cells = [] } of db.changes({ from, table: 't' }))
    timestamps.push(
      ...cells
        .filter(({ type }) => type === 'Put')
        .slice(0, 1)
        .map(({ ts }) => ts),
    );
  expect(timestamps.length).toBe(301);
  expect(new Set(timestamps).size).toBeLessThanOrEqual(5);
});

test('a list of large records fits into calls', async () => {
  const { table } = await start('connect', 'none');
  using calls = vi.spyOn(ClientSession.prototype, 'commitRecords');
  const roles = times(6, (i) => String(i).repeat(i === 2 ? 2_200_000 : 700_000));
  const tsos = await Promise.all(roles.map((role) => table.update('hot', { role })));
  expect(calls.mock.calls.map(([, list]) => list.length)).toEqual([2, 1, 2]);
  for (const [i, asOf] of tsos.entries())
    expect((await table.get('hot', { asOf })).role === roles[i]).toBe(true);
});

test('the commits of a large record do not pile up in the memory of transactions', async () => {
  await using db = await open(scratchFolder());
  const table = await declareTable(db, { name: 't', fields, expiry: 'record' });
  await table.put('hot', { user: 'x'.repeat(600_000) });
  const take = Reflect.get(TransactMemory.prototype, 'take');
  using takes = vi.spyOn(TransactMemory.prototype, 'take');
  let heldMax = 0;
  takes.mockImplementation(function (bytes) {
    take.call(this, bytes);
    heldMax = Math.max(heldMax, db.engine.transactBytes);
  });
  expect(await Promise.all(times(16, () => hit(table)))).toEqual(times(16, (i) => i + 1));
  expect(heldMax).toBeGreaterThan(600_000);
  expect(heldMax).toBeLessThan(6_000_000);
});

test.each([{ rule: {} }, { presence: 5 }, { mutations: new Uint8Array(0) }])(
  'a list with %j is refused as a whole',
  async (wrong) => {
    const { table } = await start('connect', 'none');
    using call = vi.spyOn(ClientSession.prototype, 'commitRecords');
    call.mockImplementationOnce(function (name, [first, second]) {
      return this.commitRecords(name, [first, { ...second, ...wrong }]);
    });
    const codes = await Promise.all(times(2, () => hit(table).catch(({ code }) => code)));
    expect(codes).toEqual(times(2, () => 'IllegalArgumentException'));
    expect((await table.get('hot')).hits).toBe(0n);
  },
);

describe('over a socket', () => {
  async function startProxied(options) {
    const proxy = await proxiedServer();
    const db = await connect(proxy.url, options);
    onTestFinished(() => db.close().then(() => proxy[Symbol.asyncDispose]()));
    const table = await declareTable(db, { name: 'r', fields, expiry: 'record', ttl: '10m' });
    return { proxy, table };
  }
  const outcomesOf = (table) =>
    Promise.all(
      [
        table.update('hot', { role: 'too early' }),
        table.put('hot', { user: 'u' }).then(() => 'put'),
        ...times(3, () => hit(table)),
      ].map((one) => one.catch(({ code }) => code)),
    );
  const EXPECTED = ['RecordNotFoundException', 'put', 1, 2, 3];

  test('a list whose response is lost commits once, and has its first outcomes', async () => {
    const { proxy, table } = await startProxied({ retryWrites: true });
    const commitOf = vi.spyOn(proxy.store, 'commitOf');
    proxy.loseNextResponse();
    expect(await outcomesOf(table)).toEqual(EXPECTED);
    expect(commitOf).toHaveBeenCalledTimes(10);
    expect(await table.get('hot')).toEqual({ user: 'u', hits: 3n });
  });

  test('without retryWrites, its outcomes are unknown', async () => {
    const { proxy, table } = await startProxied();
    proxy.loseNextResponse();
    expect(await outcomesOf(table)).toEqual(times(5, () => 'OutcomeUnknownException'));
    expect(await table.get('hot')).toEqual({ user: 'u', hits: 3n });
  });

  test('a repeated list has its outcomes although their history is gone', async () => {
    const { proxy, table } = await startProxied({ retryWrites: true });
    const get = Reflect.get(EmbeddedTable.prototype, 'get');
    using gets = vi.spyOn(EmbeddedTable.prototype, 'get');
    gets.mockImplementation(async function (row, request) {
      if (request.asOf !== undefined) throw new SnapshotTooOld('the history is gone');
      return get.call(this, row, request);
    });
    proxy.loseNextResponse();
    expect(await outcomesOf(table)).toEqual([...EXPECTED.slice(0, 2), 3, 3, 3]);
  });
});
