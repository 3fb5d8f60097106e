/** `expiry: 'record'` and changes of a declaration on every backend, by the real clock. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { codecs, connect, declareTable, mapOf, required, withDefault } from '../../../src/index.ts';
import { pullTables } from '../../../src/tools/migration/index.ts';
import { ttlOfTags } from '../../../src/base/mutation/index.ts';
import { BACKENDS, HBASE_URL, dropAll, uniqueName } from '../../support/backends.ts';
import { TARGETS } from '../../support/cli_targets.ts';
import { TIMEOUT, sides } from '../../support/migration.ts';
import { transactRegion } from '../../support/ways.ts';

const { int, long, text } = codecs;
const fields = {
  user: required(text),
  role: withDefault(text, 'guest'),
  hits: long,
  cart: mapOf(int),
};
const WHOLE = { user: 'ada', role: 'admin', hits: 1n, cart: { tea: 2 } };
/** Long enough for a few writes on a busy machine. */
const SHORT = { ttl: '10s' };
const LONG_MS = 3_600_000;
const LONG = { ttl: '1h' };
const until = (check) => vi.waitFor(check, { timeout: 60_000, interval: 200 });

describe.for(BACKENDS)('$name', { ...TIMEOUT, concurrent: true }, (backend) => {
  async function start() {
    const { db, close } = await backend.open();
    const name = uniqueName();
    return {
      flush: () => db.admin.flush(name),
      declare: (more = {}) => declareTable(db, { name, fields, expiry: 'record', ...more }),
      [Symbol.asyncDispose]: () => dropAll(db, name).finally(close),
    };
  }
  const isHBase = backend.name === 'Apache HBase';
  const kinds = backend.name === 'Cellar server, native' ? [] : [{ byUser: { on: ['user'] } }];

  test('only on Apache HBase, a longer ttl uncovers a value whose delete has expired', async () => {
    await using store = await start();
    const plain = { fields: { user: text }, expiry: 'value' };
    const table = await store.declare(plain);
    const ts = Date.now() - 2 * LONG_MS;
    await table.put('deleted', { user: 'ada' }, { ts });
    await table.put('live', { user: 'bo' });
    await store.declare({ ...plain, ...LONG });
    await table.delete('deleted', { ts });
    await table.put('live', { user: 'cy' });
    await store.declare({ ...plain, ttl: Infinity });
    expect(await table.get('deleted')).toEqual(isHBase ? { user: 'ada' } : null);
  });

  test.for(['value', 'record'])(
    'a flush of surplus versions, with expiry by %s',
    async (expiry) => {
      await using store = await start();
      const table = await store.declare({ fields: { user: text }, expiry });
      await table.put('a', { user: 'deleted' });
      await store.flush();
      await table.delete('a', { columns: ['user'] });
      for (const user of ['bo', 'cy']) await sleep(5).then(() => table.put('a', { user }, SHORT));
      await store.flush();
      await until(async () => expect(await table.get('a')).toBeNull());
    },
  );

  test.for([{}, ...kinds])('a record is whole, and then gone, with indexes %j', async (indexes) => {
    await using store = await start();
    const table = await store.declare({ indexes, ...SHORT });
    const writes = {
      updated: (row) => table.update(row, { user: 'bo', cart: { jam: 1 } }, { remove: ['role'] }),
      counted: async (row) => expect(await table.increment(row, { hits: 2 })).toEqual({ hits: 3n }),
      transacted: (row) =>
        table.transact(row, async (tx) => {
          await tx.update(`${row} absent`, { role: 'x' }).catch(() => {});
          await tx.update(row, { role: 'user' });
          await tx.increment(row, { hits: 1 });
          await sleep(300);
        }),
      cleared: async (row) => [await table.delete(row), await table.delete(row)],
      put: (row) => table.put(row, { user: 'ada' }, LONG),
      touched: (row) => table.update(row, {}, LONG),
    };
    await table.put('shortened', WHOLE, LONG);
    await Promise.all(
      Object.entries(writes).map(([row, write]) => table.put(row, WHOLE).then(() => write(row))),
    );
    expect(await table.get('updated')).toEqual({
      user: 'bo',
      role: 'guest',
      hits: 1n,
      cart: { tea: 2, jam: 1 },
    });
    expect(await table.get('transacted')).toEqual({ ...WHOLE, role: 'user', hits: 2n });
    await table.put('shortened', { user: 'cy' });
    await until(async () => expect(await table.raw.count({ families: ['d', 'cart'] })).toBe(2));
    expect(await table.getMany(['put', 'touched'])).toEqual([WHOLE, WHOLE]);
    await table.put('counted', { user: 'eve' }, LONG);
    expect(await table.get('counted')).toEqual({ user: 'eve', role: 'guest', cart: {} });
    if ('byUser' in indexes) expect(await table.index('byUser').count({ prefix: ['ada'] })).toBe(2);
  });

  test('the writes of a transaction need no await', async () => {
    await using store = await start();
    const table = await store.declare(LONG);
    await table.put('b', WHOLE);
    await transactRegion(table, async (tx) => {
      tx.put('a', WHOLE);
      tx.put('a', { user: 'bo' });
      tx.delete('b');
      tx.put('b', { user: 'cy' });
    });
    expect(await table.getMany(['a', 'b'])).toEqual([
      { ...WHOLE, user: 'bo' },
      { user: 'cy', role: 'guest', cart: {} },
    ]);
  });

  test('a record of a rolled-back version stops the start that would hide it', async () => {
    await using store = await start();
    const later = { fields: { ...fields, plan: required(text) } };
    await store.declare(later);
    const create = (table) => table.transact('a', async (tx) => tx.put('a', WHOLE));
    await expect(create(await store.declare())).rejects.toThrow(
      'leaves out the required field plan',
    );
    const old = await store.declare({ fields: { ...fields, plan: text } });
    await create(old);
    await expect(store.declare(later)).rejects.toThrow("'a' lacks the required field plan");
    await old.delete('a');
    await store.declare(later);
  });
});

test.runIf(HBASE_URL)(
  '64 connections to Apache HBase create and count one record',
  TIMEOUT,
  async () => {
    const all = [];
    while (all.length < 64) all.push(await connect(HBASE_URL));
    const name = uniqueName();
    try {
      const table = await declareTable(all[0], {
        name,
        fields: { hits: long },
        expiry: 'record',
        ...LONG,
      });
      await Promise.all(all.map((db) => table.within(db).increment('a', { hits: 1 })));
      expect(await table.get('a')).toEqual({ hits: 64n });
    } finally {
      await dropAll(all[0], name);
      await Promise.all(all.map((db) => db.close()));
    }
  },
);

test("a pull through HBase's protocol keeps the deadline of a wide record", TIMEOUT, async () => {
  await using both = await sides();
  const { name, cluster, store, url } = both;
  const table = await declareTable(cluster, { name, fields, expiry: 'record', ...LONG });
  const cart = Object.fromEntries(Array.from({ length: 1200 }, (_, i) => [i, i]));
  await table.put('a', { ...WHOLE, cart });
  await pullTables(store, url, { tables: [name] });
  const { cells } = await store.table(name).get('a');
  const ends = new Set(cells.map(({ ts, tags }) => Number(ts) + ttlOfTags(tags, 0, tags.length)));
  expect([cells.length, ends.size]).toEqual([1204, 1]);
  expect([...ends][0] - Number(cells[0].ts)).toBeGreaterThan(LONG_MS / 2);
});

test.for(TARGETS)('the commands follow the rule on $name', TIMEOUT, async ({ start }) => {
  await using target = await start();
  await using cluster = 'store' in target ? null : await connect(HBASE_URL);
  const table = await declareTable(cluster ?? target.store, {
    name: target.prefix,
    fields,
    expiry: 'record',
    ...LONG,
  });
  const deadline = async (row) => parseInt((await table.raw.get(row)).text('d::expiry'));
  await table.put('a', WHOLE, { ttl: 600_000 });
  const first = await deadline('a');
  await target.ok('put @ a d:role user');
  expect(await target.ok('incr @ a d:hits')).toBe('2\n');
  await target.ok('append @ a d:user s');
  expect(await deadline('a')).toBe(first);
  await target.ok('put @ a d:user bo');
  expect(await deadline('a')).toBeGreaterThanOrEqual(first + 3_000_000);
  const file = await target.ok('scan @ --typed --format csv');
  const renewed = await table.deadline('a');
  expect(file).toContain(new Date(renewed).toISOString());
  await target.ok('delete @ a');
  await target.cli.writeFile('/a.csv', file);
  await target.ok('load @ /a.csv --typed');
  expect(await table.get('a')).toEqual({ ...WHOLE, user: 'bo', role: 'user', hits: 2n });
  expect(await deadline('a')).toBe(renewed);
});
