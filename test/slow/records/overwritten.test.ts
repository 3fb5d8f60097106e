/** A value that a typed write has overwritten never returns when the new one expires. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { codecs, connect, declareTable, mapOf, startServer } from '../../../src/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { reach } from '../../support/ways.ts';

const MINUTE = 60_000;
const BRIEF = { ttl: '15m' };
const fields = { token: codecs.text, n: codecs.long, m: mapOf(codecs.text), note: codecs.text };
const OLD = { token: 'old', n: 5n, m: { k: 'old' }, note: 'stays' };
const NEW = { token: 'new', n: 6n, m: { k: 'new' } };
const GONE = { m: {}, note: 'stays' };
const COUNTED = { token: 'old', m: { k: 'old' }, note: 'stays' };

async function start(way = 'open', more = {}) {
  const closing = (resource) => (onTestFinished(() => resource.close()), resource);
  const machine = new TestMachine();
  const store = closing(await machine.open());
  const server = way === 'open' ? null : closing(await startServer({ connection: store }));
  const db = server ? closing(await connect(`hbase+rpc://${server.addresses.rpc}`)) : store;
  const table = await declareTable(db, { name: 't', fields, ...more });
  return { db, table, clock: machine.clock };
}

const WRITES = {
  put: [(t) => t.put('a', NEW, BRIEF), GONE],
  'put with a nonce': [(t) => t.put('a', NEW, { ...BRIEF, nonce: { group: 1n, nonce: 2n } }), GONE],
  update: [(t) => t.update('a', NEW, BRIEF), GONE],
  increment: [(t) => t.increment('a', { n: 1 }, BRIEF), COUNTED],
  'batch of puts': [
    (t) => t.batch(['0', 'a', 'b'].map((put) => ({ put, values: NEW, options: BRIEF }))),
    GONE,
  ],
  'batch with an increment': [
    (t) => t.batch([{ increment: 'a', amounts: { n: 1 }, options: BRIEF }]),
    COUNTED,
  ],
  mutateRows: [(t) => t.mutateRows([{ put: 'a', values: NEW, options: BRIEF }]), GONE],
  'concurrent puts': [
    (t) => Promise.all([t.put('a', NEW, { ttl: '1d' }), t.put('a', NEW), t.put('a', NEW, BRIEF)]),
    GONE,
  ],
  'tx.put': [(t) => t.transact('a', async (tx) => tx.put('a', NEW, BRIEF)), GONE],
  'tx.update': [(t) => t.transact('a', (tx) => tx.update('a', NEW, BRIEF)), GONE],
  'tx.increment': [(t) => t.transact('a', (tx) => tx.increment('a', { n: 1 }, BRIEF)), COUNTED],
  'transaction that overwrites its own put': [
    (t) =>
      t.transact('a', async (tx) => {
        tx.put('a', OLD);
        tx.delete('a', { columns: ['n'] });
        tx.put('a', NEW, BRIEF);
      }),
    GONE,
  ],
};

describe.each([
  ['open', {}],
  ['open', { versions: 3 }],
  ['open', { indexes: { byToken: { on: ['token'], unique: false } } }],
  ['connect', {}],
])('on %s with %j', (way, more) => {
  test.each(Object.keys(WRITES))('after a %s', async (name) => {
    const [write, left] = WRITES[name];
    for (const before of ['nothing', 'a pause', 'a flush']) {
      const { db, table, clock } = await start(way, more);
      await table.put('a', OLD, before === 'a pause' ? { ttl: '7d' } : {});
      if (before !== 'nothing') clock.advance(1000);
      if (before === 'a flush') await db.admin.flush('t');
      await write(table);
      clock.advance(14 * MINUTE);
      expect((await table.get('a')).n, before).toBe(6n);
      if (before === 'a flush') await db.admin.flush('t');
      clock.advance(2 * MINUTE);
      expect(await table.get('a'), before).toEqual(left);
    }
  });
});

test("over HBase's protocol, a transaction deletes the overwritten value", async () => {
  const table = await declareTable(await reach('native'), { name: 'r', fields });
  const brief = { ttl: 2000 };
  const writes = {
    a: (row) => table.put(row, { n: 6n }, brief),
    b: (row) => table.put(row, { n: 6n }, { ...brief, ts: Date.now() }),
    c: (row) => table.update(row, { n: 6n }, brief),
    d: (row) => table.increment(row, { n: 1 }, brief),
    e: (row) => table.batch([{ update: row, values: { n: 6n }, options: brief }]),
    f: (row) => table.transact(row, async (tx) => tx.put(row, { n: 6n }, brief)),
    g: (row) => table.transact(row, (tx) => tx.increment(row, { n: 1 }, brief)),
  };
  for (const [row, write] of Object.entries(writes)) {
    await table.put(row, { n: 5n, note: 'stays' }, { ts: Date.now() - 10 });
    await write(row);
    expect((await table.get(row)).n, row).toBe(6n);
  }
  await sleep(brief.ttl + 50);
  expect(await table.getMany(Object.keys(writes))).toEqual(Object.keys(writes).map(() => GONE));
});

test('a value that is renewed keeps its history, and an untyped put has the result of HBase', async () => {
  const { table, clock } = await start('open', { versions: 3 });
  await table.put('untyped', OLD);
  for (const token of ['x', 'y']) {
    clock.advance(1000);
    await table.put('a', { token }, BRIEF);
  }
  expect((await table.history('a', 'token')).map(({ value }) => value)).toEqual(['y', 'x']);
  await table.raw.put('untyped', { 'd:token': 'new' }, BRIEF);
  clock.advance(16 * MINUTE);
  expect(await table.get('untyped')).toEqual(OLD);
});

test('a put with a ts erases only what lies beneath it, and cannot share its timestamp', async () => {
  const { table, clock } = await start();
  const ts = clock.nowMs() - 10;
  for (const row of ['above', 'beneath']) await table.put(row, { token: 'old' }, { ts });
  const put = (row, at) => table.put(row, { token: 'new' }, { ...BRIEF, ts: at });
  await expect(put('above', ts)).rejects.toThrow('Give the put a later timestamp');
  await Promise.all([put('above', ts + 1), put('above', ts + 1), put('beneath', ts - 1)]);
  expect((await table.get('above')).token).toBe('new');
  clock.advance(16 * MINUTE);
  expect([await table.get('above'), (await table.get('beneath')).token]).toEqual([null, 'old']);
});

describe.each(['commit', 'load'])("a two-phase put with timestamps '%s'", (timestamps) => {
  test.each(['open', 'connect'])("gets the ttl of expiry: 'record' on %s", async (way) => {
    const { db, table, clock } = await start(way, { expiry: 'record', ttl: '15m' });
    await table.put('long', { token: 'old' }, { ttl: '7d' });
    clock.advance(1000);
    const load = db.transaction({ label: 'x', timestamps });
    await load.begin();
    const values = { 'd:token': 'new', 'm:k': 'new' };
    const puts = [{ put: 'a' }, { put: 'long' }, { put: 'own', options: { ttl: '1h' } }];
    await load.load(puts.map((one) => ({ table: 't', values, ...one })));
    await load.prepare();
    await load.commit();
    clock.advance(14 * MINUTE);
    const record = { token: 'new', m: { k: 'new' } };
    expect(await table.getMany(['a', 'long', 'own'])).toEqual([record, record, record]);
    clock.advance(2 * MINUTE);
    expect(await table.getMany(['a', 'long', 'own'])).toEqual([null, null, record]);
  });
});
