/** The deadline of a record with `expiry: 'record'`, by a clock that the test moves. */
import { randomBytes } from 'node:crypto';
import { describe, expect, onTestFinished, test } from 'vitest';
import { codecs, connect, declareTable, mapOf, required, startServer } from '../../../src/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';

const { int, long, text } = codecs;
const fields = { user: required(text), role: text, hits: long, cart: mapOf(int) };
const WHOLE = { user: 'ada', role: 'admin', hits: 1n, cart: { tea: 2 } };
const UNIQUE = { indexes: { byUser: { on: ['user'], unique: true } } };
const MINUTE = 60_000;

async function start(way = 'open') {
  const closing = (resource) => (onTestFinished(() => resource.close()), resource);
  const machine = new TestMachine();
  const store = closing(await machine.open());
  const server = way === 'open' ? null : closing(await startServer({ connection: store }));
  const db = server ? closing(await connect(`hbase+rpc://${server.addresses.rpc}`)) : store;
  const declare = (more = {}) =>
    declareTable(db, { name: 't', fields, expiry: 'record', ttl: '10m', ...more });
  const pass = (minutes) => machine.clock.advance(minutes * MINUTE);
  /** Expects record `a` to stay as it is for this long, and then to leave no cell. */
  async function expectLife(table, minutes, record) {
    pass(minutes - 0.25);
    expect(await table.get('a')).toEqual(record);
    pass(0.5);
    expect(await table.raw.get('a')).toBe(null);
  }
  return { machine, store, server, db, declare, pass, expectLife };
}

describe.each(['open', 'connect'])('on %s', (way) => {
  test.each([
    [(t) => t.put('a', { user: 'bo' }), 10, { user: 'bo' }],
    [(t) => t.put('a', { user: 'bo' }, { ttl: MINUTE }), 1, { user: 'bo' }],
    [(t) => t.replace('a', { user: 'ada', hits: 1n }), 10, { role: undefined, cart: {} }],
    [(t) => t.update('a', { user: 'bo' }, { remove: ['cart'] }), 6, { user: 'bo', cart: {} }],
    [(t) => t.update('a', {}, { ttl: 60 * MINUTE }), 60, {}],
    [(t) => t.increment('a', { hits: 2 }), 6, { hits: 3n }],
    [(t) => t.increment('a', { hits: 2 }, { ttl: MINUTE }), 1, { hits: 3n }],
    [(t) => t.delete('a', { columns: ['role'] }), 6, { role: undefined }],
  ])('all values expire together: %s leaves %i minutes', async (write, minutes, changes) => {
    const { db, declare, pass, expectLife } = await start(way);
    const table = await declare(UNIQUE);
    const inTransaction = () => db.transact(async (tx) => void write(table.within(tx)));
    for (const run of [() => write(table), inTransaction]) {
      await table.put('a', WHOLE);
      pass(4);
      await run();
      await expectLife(table, minutes, { ...WHOLE, ...changes });
    }
    await table.put('b', { ...WHOLE, ...changes });
  });

  test('deadline returns the end of a record, also in a transaction and on a pin', async () => {
    const { machine, db, declare, pass } = await start(way);
    const old = await declare({ expiry: 'value', ttl: Infinity });
    await expect(old.deadline('a')).rejects.toThrow("expiry: 'record'");
    const inMinutes = (count) => expect.closeTo(machine.clock.nowMs() + count * MINUTE, -3);
    await old.put('older', WHOLE, { ttl: 3 * MINUTE });
    const table = await declare({ ttl: Infinity });
    await table.put('a', WHOLE, { ttl: 5 * MINUTE });
    await table.put('eternal', WHOLE);
    await table.raw.put('partial', { 'd:role': 'x' });
    pass(1);
    const rows = ['a', 'older', 'eternal', 'partial', 'absent'];
    const readAll = (view) => Promise.all(rows.map((row) => view.deadline(row)));
    const expected = [inMinutes(4), inMinutes(2), Infinity, null, null];
    expect(await readAll(table)).toEqual(expected);
    await using pin = await db.snapshot();
    const { value } = await db.transact(async (tx) => {
      await table.within(tx).update('a', {}, { ttl: 9 * MINUTE });
      return readAll(table.within(tx));
    });
    expect(value).toEqual(expected.with(0, inMinutes(9)));
    expect(await readAll(table.within(pin))).toEqual(expected);
    await pin.release();
    pass(10);
    expect(await table.deadline('a')).toBe(null);
  });

  test('writes keep the order of their calls, and close waits for them', async () => {
    const { machine, store, db, declare } = await start(way);
    const table = await declare();
    const writes = [table.put('a', WHOLE), table.delete('a'), table.put('a', { user: 'bo' })];
    for (let i = 0; i < 64; i++) writes.push(table.increment('a', { hits: 1 }));
    await Promise.all([...writes, db.close()]);
    await using again = way === 'open' ? await machine.open() : null;
    expect(await table.within(again ?? store).get('a')).toEqual({
      user: 'bo',
      hits: 64n,
      cart: {},
    });
  });

  test('a repeated increment counts once, and a new counter gets the ttl of its table', async () => {
    const { declare, expectLife } = await start(way);
    const table = await declare({ fields: { hits: long } });
    const count = () => table.increment('a', { hits: 1 }, { nonce: { group: 1n, nonce: 2n } });
    expect([await count(), await count()]).toEqual([{ hits: 1n }, { hits: 1n }]);
    await expectLife(table, 10, { hits: 1n });
  });
});

test('the removal of its last value leaves nothing of a record', async () => {
  const table = await (await start()).declare({ fields: { role: text } });
  for (const row of 'abc') await table.put(row, { role: 'user' });
  await table.delete('a', { columns: ['role'] });
  await table.update('b', {}, { remove: ['role'] });
  await table.transact('c', async (tx) => tx.delete('c', { columns: ['role'] }));
  expect(await table.raw.count()).toBe(0);
});

test('a slow transaction does not move the deadline', async () => {
  const { declare, pass, expectLife } = await start();
  const table = await declare();
  await table.put('a', WHOLE);
  await table.transact('a', (tx) => tx.update('a', { role: 'user' }).then(() => pass(0.5)));
  await expectLife(table, 9.5, { ...WHOLE, role: 'user' });
});

test('a handle from before a field and a map renews them too, and later declarations follow', async () => {
  const { declare, pass, expectLife } = await start();
  const old = await declare({ fields: { user: fields.user } });
  const table = await declare({ expiry: 'value' });
  await table.put('a', WHOLE);
  pass(9);
  await old.replace('a', { user: 'ada' });
  await expectLife(table, 10, WHOLE);
});

test('a batch takes unique values in its order', async () => {
  const table = await (await start()).declare(UNIQUE);
  const outcomes = await table.batch(
    [
      { put: 'a', values: WHOLE },
      { put: 'b', values: WHOLE },
      { update: 'a', values: { user: 'bo' } },
      { put: 'c', values: WHOLE, options: { ts: 1 } },
      { put: 'c', values: WHOLE },
      { update: 'b', values: WHOLE },
      { get: 'c' },
    ],
    { throwOnError: false },
  );
  expect(outcomes.map((one) => one.error?.code ?? one.values)).toEqual([
    null,
    'DuplicateValueException',
    null,
    'IllegalArgumentException',
    null,
    'RecordNotFoundException',
    WHOLE,
  ]);
});

test("the console's edit keeps the deadline, and is refused after it", async () => {
  const { store, declare, pass, expectLife } = await start();
  const table = await declare();
  await using server = await startServer({ connection: store, http: { port: 0 } });
  const put = (edit) =>
    fetch(`${server.addresses.http}/api/tables/t/put`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ row: 'a', cells: { 'd:user': 'bo' }, edit }),
    });
  await table.put('a', WHOLE);
  pass(4);
  expect((await put(true)).status).toBe(200);
  await expectLife(table, 6, { ...WHOLE, user: 'bo' });
  const refused = await put(true);
  expect([refused.status, await refused.text()]).toEqual([400, expect.stringContaining('expired')]);
  expect(await table.raw.get('a')).toBe(null);
  await put(undefined);
  await expectLife(table, 10, { user: 'bo', cart: {} });
});

test.each(['open', 'connect'])(
  'on %s, older records become whole at their next write',
  async (way) => {
    const { declare, pass, expectLife } = await start(way);
    const old = await declare({ expiry: 'value' });
    await old.put('a', WHOLE, { ttl: 5 * MINUTE });
    await old.put('left', WHOLE, { ttl: MINUTE });
    await old.update('left', { role: 'root' });
    pass(2);
    const table = await declare();
    await table.put('left', { user: 'eve' });
    expect(await table.get('left')).toEqual({ user: 'eve', cart: {} });
    await table.update('a', { user: 'bo' });
    await expectLife(table, 3, { ...WHOLE, user: 'bo' });
    await expect(table.put('a', WHOLE, { ttl: 11 * MINUTE })).rejects.toThrow('longer ttl');
    await old.put('expired', WHOLE);
    pass(11);
    await declare({ ttl: Infinity });
    expect(await table.count()).toBe(0);
    await (await declare()).put('a', WHOLE, { ttl: 11 * MINUTE });
    await expectLife(table, 11, WHOLE);
  },
);

test('expired records leave the disk without a request', async () => {
  const { machine, db, declare } = await start();
  const table = await declare(UNIQUE);
  const role = randomBytes(5000).toString('hex');
  for (let i = 0; i < 50; i++) await table.put(`${i}`, { user: `${i}`, role });
  await db.admin.flush('t');
  const size = async () => (await db.files('t')).reduce((sum, one) => sum + one.sizeBytes, 0);
  expect(await size()).toBeGreaterThan(250_000);
  await machine.elapse(21 * 24 * 60 * MINUTE);
  expect(await size()).toBeLessThan(20_000);
});

test.each([
  [{ expiry: 'row' }, "not 'row'"],
  [{ expiry: 'value', versions: 2 }, 'versions must be 1'],
  [{ family: 'e' }, 'no other family'],
  [{ family: 'e', expiry: 'value' }, 'one of its maps'],
])('the declaration %j is refused', async (more, message) => {
  const { db, declare } = await start();
  await declare();
  await db.admin.addFamily('t', { name: 'e' });
  await expect(declare(more)).rejects.toThrow(message);
});

test('the types keep version 4 without their index', async () => {
  const { db, declare } = await start();
  await (await declare(UNIQUE)).dropIndex('byUser');
  const types = JSON.parse((await db.admin.describeTable('t')).attributes.CELLAR_TYPES);
  expect(types).toMatchObject({ version: 4, expiry: { d: 600_000 }, owners: { cart: 'd' } });
});
