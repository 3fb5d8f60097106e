/** A declaration states how its records expire, and the program before it can start again. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { codecs, declareTable, mapOf, open } from '../../../src/index.ts';
import { verifyIndex } from '../../../src/records/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { CliHarness, words } from '../../support/cli.ts';
import { WAYS, reach } from '../../support/ways.ts';

const DAY_MS = 86_400_000;
const ORDERS = { name: 'orders', fields: { item: codecs.text, notes: mapOf(codecs.text) } };
const EXPIRIES = ['value', 'record'] as const;

async function start() {
  const machine = new TestMachine();
  const db = await machine.open();
  onTestFinished(() => db.close());
  const declare = (more = {}) => declareTable(db, { ...ORDERS, ...more });
  return { db, declare, pass: (days: number) => machine.clock.advance(days * DAY_MS) };
}

test.each([
  [{ ttl: 100 * 86_400, expiry: 'value' }, 'with a unit'],
  [{ ttl: DAY_MS, expiry: 'record' }, 'with a unit'],
  [{ ttl: '86400', expiry: 'value' }, 'with a unit'],
  [{ ttl: '1.5s', expiry: 'value' }, 'whole seconds'],
  [{ ttl: '0s', expiry: 'value' }, 'whole seconds'],
  [{ ttl: null, expiry: 'value' }, 'whole seconds'],
  [{ ttl: '1d' }, 'a ttl needs an expiry'],
])('%j is refused, and creates no table', async (more, message) => {
  const { db, declare } = await start();
  await expect(declare(more)).rejects.toThrow(message);
  expect(await db.admin.tableExists('orders')).toBe(false);
});

describe.each(EXPIRIES)('with expiry %s', (expiry) => {
  test.each(WAYS)('on %s, a declaration that omits the ttl changes nothing', async (way) => {
    const db = await reach(way);
    await declareTable(db, { ...ORDERS, ttl: '30d', expiry });
    const before = await db.admin.describeTable('orders');
    for (const more of [{}, { expiry }, { fields: { added: codecs.int } }]) {
      await expect(declareTable(db, { ...ORDERS, ...more })).rejects.toThrow(
        /has a ttl of 30d, [^']* add ttl: 'keep'\. [^']*$/,
      );
    }
    expect(await db.admin.describeTable('orders')).toEqual(before);
  });

  test.each(WAYS)("on %s, 'keep' leaves the ttl that another program has raised", async (way) => {
    const db = await reach(way);
    const indexes = { byItem: { on: ['item'] } } as const;
    for (const ttl of ['7d', '30d']) {
      await declareTable(db, { ...ORDERS, indexes, ttl, expiry });
      const before = await db.admin.describeTable('orders');
      for (const more of [{}, { expiry }, { expiry: 'value' }, { fields: { item: codecs.text } }])
        await declareTable(db, { ...ORDERS, ttl: 'keep', ...more });
      expect(await db.admin.describeTable('orders')).toEqual(before);
    }
  });

  test("'keep' writes by the table's rule, also to a map and an index that it adds", async () => {
    const { db, declare, pass } = await start();
    await declare({ ttl: '10d', expiry });
    const orders = await declare({
      ttl: 'keep',
      fields: { ...ORDERS.fields, tags: mapOf(codecs.text) },
      indexes: { byItem: { on: ['item'] } },
    });
    await orders.put('a', { item: 'tea', tags: { color: 'green' } });
    pass(9);
    await orders.update('a', { notes: { phone: '555' } });
    expect(await orders.index('byItem').count()).toBe(1);
    pass(2);
    const rest = expiry === 'record' ? null : { notes: { phone: '555' }, tags: {} };
    expect(await orders.get('a')).toEqual(rest);
    expect(await verifyIndex(db, 'orders', 'byItem')).toMatchObject({ missing: 0, stale: 0 });
  });

  test('Infinity ends the ttl, and the first version starts again', async () => {
    const { declare, pass } = await start();
    await declare({ ttl: '30d', expiry });
    await declare({ ttl: Infinity });
    const orders = await declare();
    await orders.put('a', { item: 'tea' });
    pass(31);
    expect(await orders.exists('a')).toBe(true);
  });

  test('a declaration of another family needs no ttl', async () => {
    const { db, declare, pass } = await start();
    await db.admin.createTable({ name: 'orders', families: ['d', 'audit'] });
    await declare({ ttl: '30d', expiry });
    const audit = await declare({ family: 'audit', fields: { by: codecs.text } });
    await audit.put('a', { by: 'ada' });
    pass(31);
    expect(await audit.get('a')).toEqual({ by: 'ada' });
  });

  test('the command of the refusal lets a rollback start, beside an index', async () => {
    const cli = new CliHarness(open);
    const indexes = { byItem: { on: ['item'], unique: true } } as const;
    const deploy = async (more: object, row: string) => {
      await using db = await open('store', { env: cli.env, logSegmentBytes: 65_536 });
      const orders = await declareTable(db, { ...ORDERS, indexes, ...more });
      await orders.put(row, { item: row, notes: { n: 'x' } });
      const { families } = await db.admin.describeTable('orders');
      return {
        ttls: families.map(({ attributes }) => attributes['TTL'] ?? '2147483647'),
        tags: (await orders.raw.get(row))!.cells.map(({ tags }) => tags.length),
        index: await verifyIndex(db, 'orders', 'byItem'),
      };
    };
    await deploy({}, 'a');
    await deploy({ ttl: '30d', expiry }, 'b');
    const refusal = await deploy({}, 'c').then(
      () => '',
      (error: Error) => error.message,
    );
    const command = refusal.split('first run: cellar ')[1]!;
    expect(await cli.run(words(`${command} --data store`))).toMatchObject({ status: 0 });
    const { ttls, tags, index } = await deploy({}, 'c');
    expect([new Set(ttls), new Set(tags)]).toEqual([new Set(['2147483647']), new Set([0])]);
    expect(index).toEqual({ records: 3, missing: 0, stale: 0 });
  });
});

test("'value' starts on a table whose records expire whole, and keeps that rule", async () => {
  const { declare, pass } = await start();
  await declare({ ttl: '10d', expiry: 'value' });
  await declare({ ttl: '10d', expiry: 'record' });
  const orders = await declare({ ttl: '10d', expiry: 'value' });
  await orders.put('a', { item: 'tea' });
  pass(9);
  await orders.update('a', { notes: { phone: '555' } });
  pass(2);
  expect(await orders.raw.get('a')).toBe(null);
});

test("'keep' gives a new table no ttl, and no expiry unless it names one", async () => {
  const { db, declare } = await start();
  await declare({ name: 'plain' });
  await declare({ ttl: 'keep' });
  const [plain, kept] = await Promise.all(
    ['plain', 'orders'].map((name) => db.admin.describeTable(name)),
  );
  expect([kept.attributes, kept.families]).toEqual([plain.attributes, plain.families]);
  const whole = await declare({ ttl: 'keep', expiry: 'record' });
  await whole.put('a', { item: 'tea' });
  expect(await whole.deadline('a')).toBe(Infinity);
});

test("a map's own ttl must not be omitted, and stays with 'keep'", async () => {
  const { db, declare, pass } = await start();
  await declare();
  await db.admin.alterTable({ name: 'orders', families: [{ name: 'notes', TTL: 60 }] });
  await expect(declare()).rejects.toThrow(
    /family notes has a ttl of 1m(?!.*ttl: '1m').*-ttl notes$/,
  );
  const orders = await declare({ ttl: 'keep' });
  await orders.put('a', { item: 'tea', notes: { phone: '555' } });
  pass(1);
  expect(await orders.get('a')).toEqual({ item: 'tea', notes: {} });
});
