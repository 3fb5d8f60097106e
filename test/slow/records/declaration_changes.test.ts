/** A change of a declaration harms no record. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { openToolTable } from '../../../src/records/index.ts';
import { codecs, declareTable, mapOf, required } from '../../../src/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { WAYS, reach, transactRegion } from '../../support/ways.ts';

const { text } = codecs;
const FULL = { plan: required(text), note: text };
const HOUR_MS = 3_600_000;
const OPTIONAL = { plan: text, note: text };

async function start() {
  const machine = new TestMachine();
  const db = await machine.open();
  onTestFinished(() => db.close());
  const declare = (fields, more = {}) => declareTable(db, { name: 't', fields, ...more });
  async function leaveValueBehind({ raw }) {
    await raw.put('expired', { 'd:plan': 'free' }, { ttl: 5000 });
    await raw.put('expired', { 'd:note': 'stays' });
    machine.clock.advance(10_000);
  }
  /** After this, `plan` is required, but the table has not always required it. */
  const declareLate = (more = {}) => declare({ note: text }, more).then(() => declare(FULL, more));
  return { machine, db, declare, declareLate, leaveValueBehind };
}

const CREATIONS = [
  [(t) => t.put('new', { note: 'n' }), { note: text }],
  [
    (t) => t.batch([{ replace: 'new', values: { note: 'n' } }], { throwOnError: true }),
    { note: text },
  ],
  [(t) => transactRegion(t, async (tx) => tx.put('new', { m: { k: 'v' } })), { m: mapOf(text) }],
  [(t) => t.increment('new', { n: 1 }), { n: codecs.long }],
];

test.each(CREATIONS)(
  'a field is checked again after %s, but not in leftovers',
  async (write, fields) => {
    const { declare, leaveValueBehind } = await start();
    await leaveValueBehind(await declare(FULL));
    await write(await declare({ ...fields, plan: text }));
    await expect(declare(FULL)).rejects.toThrow("'new' lacks the required field plan");
    await (await declare(OPTIONAL)).put('new', { plan: 'free' });
    expect(await (await declare(FULL)).count()).toBe(1);
  },
);

test.each(CREATIONS)(
  '%s creates no record that the program would not see',
  async (write, fields) => {
    const { declare, declareLate } = await start();
    const table = await declareLate();
    await expect(write(await declare(fields))).rejects.toThrow(
      'leaves out the required field plan',
    );
    expect(await table.raw.count()).toBe(0);
  },
);

test.each([
  ['the table', { ttl: '3h', expiry: 'value' }, undefined],
  ['the writes', { expiry: 'value' }, { ttl: '3h' }],
])(
  'a leftover that is older than history fails no start, with a ttl of %s',
  async (_, more, options) => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const { machine, db, declare } = await start();
    const table = await declare(FULL, more);
    await table.put('expired', { plan: 'free' }, options);
    machine.clock.advance(2 * HOUR_MS);
    await table.update('expired', { note: 'stays' });
    await table.put('live', { plan: 'free' }, options);
    const asOf = await db.tso();
    machine.clock.advance(2 * HOUR_MS);
    await table.update('live', { note: 'n' });
    await db.admin.compact('t', { major: true });
    await db.admin.vacuum('t');
    await expect(table.count({ asOf })).rejects.toThrow();
    await declare(OPTIONAL, more);
    expect(await (await declare(FULL, more)).count()).toBe(1);
    expect(warn.mock.lastCall[0]).toContain("'expired' lacks the required field plan");
  },
);

test.each([false, true])(
  'a leftover fails no start after a narrower script, with a tool: %s',
  async (hasTool) => {
    using _ = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const { db, declare, declareLate, leaveValueBehind } = await start();
    const table = await declareLate({ expiry: 'value' });
    await table.put('lasting', { plan: 'free' });
    await (await declare({ note: text })).put('lasting', { note: 'n' });
    if (hasTool) await openToolTable(db, 't', await db.admin.describeTable('t'), 'cells');
    await leaveValueBehind(table);
    expect([await (await declare(FULL)).count(), await table.raw.count()]).toEqual([1, 2]);
  },
);

test.each(['a program', 'a tool'])('a field that %s has removed is missed', async (writer) => {
  const { machine, db, declare } = await start();
  await (await declare(FULL)).put('a', { plan: 'free', note: 'n' });
  machine.clock.advance(10_000);
  const table = await declare(OPTIONAL);
  if (writer === 'a program') await table.update('a', {}, { remove: ['plan'] });
  else {
    const tool = await openToolTable(db, 't', await db.admin.describeTable('t'), 'cells');
    await tool.delete('a', { columns: ['d:plan'] });
  }
  await expect(declare(FULL)).rejects.toThrow("'a' lacks");
});

test.each([
  ['an empty replace', (t) => t.replace('a', {})],
  ['a replace by an empty map', (t) => t.replace('a', { m: {} })],
  ['a replace of its column', (t) => t.replace('a', {}, { columns: ['plan'] })],
  ['a replace in a batch', (t) => t.batch([{ replace: 'a', values: {} }])],
  ['a replace in a transaction', (t) => t.transact('a', (tx) => tx.replace('a', {}))],
  ['a delete of its version', (t) => t.delete('a', { versions: ['d:plan'] })],
  ['a delete up to its time', (t) => t.delete('a', { ts: 5 })],
  ['a delete of a family version', (t) => t.delete('a', { familyVersions: ['d'], ts: 5 })],
])('a field cannot be required again after %s has removed it', async (_, remove) => {
  const { machine, declare } = await start();
  const table = await declare(FULL);
  await table.put('a', { plan: 'free' }, { ts: 5 });
  await table.update('a', { note: 'n' });
  machine.clock.advance(10_000);
  await remove(await declare({ plan: text, m: mapOf(text) }));
  await expect(declare(FULL)).rejects.toThrow("'a' lacks");
});

test.each([{ note: text }, OPTIONAL])(
  'script %# only reads, and fails no start',
  async (fields) => {
    using _ = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const { declare, leaveValueBehind } = await start();
    const table = await declare(FULL);
    await (await declare(fields)).count();
    await leaveValueBehind(table);
    expect(await (await declare(FULL)).count()).toBe(0);
    expect(await (await declare({ renamed: required(text), note: text })).count()).toBe(0);
  },
);

test.each([(t) => t.put('a', { hits: 1n }), (t) => t.increment('a', { hits: 1 })])(
  'a value of %s outlives its record, and fails no start',
  async (write) => {
    const { machine, declare } = await start();
    const expiring = { ttl: '10s', expiry: 'value' };
    await (await declare(FULL, expiring)).put('a', { plan: 'free' });
    machine.clock.advance(6000);
    await write(await declare({ hits: codecs.long }, expiring));
    machine.clock.advance(6000);
    const table = await declare(FULL, expiring);
    expect([await table.count(), await table.raw.count()]).toEqual([0, 1]);
  },
);

test.each(['value', 'record'])(
  'a rollback is checked in a table whose ttl is by %s',
  async (expiry) => {
    const { declare, declareLate } = await start();
    const expiring = { ttl: '10s', expiry };
    await declareLate(expiring);
    await (await declare(OPTIONAL, expiring)).put('new', { note: 'n' });
    await expect(declare(FULL, expiring)).rejects.toThrow("'new' lacks");
  },
);

test('no deadline remains when an older version removes the last value of its record', async () => {
  const { declare } = await start();
  const older = await declare({ note: text }, { expiry: 'record' });
  await declare(FULL);
  await older.put('a', { note: 'n' });
  await older.delete('a', { columns: ['note'] });
  expect(await older.raw.count()).toBe(0);
});

test("a batch of expiring records keeps its order under another declaration's unique index", async () => {
  const { declare } = await start();
  const older = await declare(OPTIONAL, { expiry: 'record' });
  await declare(OPTIONAL, { indexes: { byNote: { on: ['note'], unique: true } } });
  const outcomes = await older.batch(
    ['ax', 'ay', 'bx', 'cy'].map(([put, note]) => ({ put, values: { note } })),
    { throwOnError: false },
  );
  expect(outcomes.map(({ ok }) => ok)).toEqual([true, true, true, false]);
});

test('a removal keeps the other values of a row from before record expiry', async () => {
  const { declare } = await start();
  const { raw } = await declare(FULL, { expiry: 'record' });
  await raw.put('a', { 'd:note': 'n', 'd:city': 'Bern' });
  const older = await declare({ note: text, city: text });
  await older.delete('a', { columns: ['note'] });
  expect(await older.get('a')).toEqual({ city: 'Bern' });
});

test('a writer that gives its optional field causes no check', async () => {
  const { declare, leaveValueBehind } = await start();
  await declare(FULL);
  await leaveValueBehind(await declare(OPTIONAL));
  expect(await (await declare(FULL)).count()).toBe(0);
});

test('a record of an older handle is found and completed through an optional field', async () => {
  const { declare } = await start();
  const older = await declare({ note: text });
  const newer = await declare(FULL);
  await older.put('late', { note: 'n' });
  const between = await declare(OPTIONAL);
  for await (const { row } of between.scan({ where: { plan: { exists: false } } }))
    await between.update(row, { plan: 'free' });
  expect(await newer.get('late')).toEqual({ plan: 'free', note: 'n' });
});

test.each([{ city: text }, {}])(
  'a ttl leaves the map of another family alone, case %#',
  async (more) => {
    const { machine, db, declare } = await start();
    await db.admin.createTable({ name: 't', families: ['d', 'login'] });
    const profiles = await declare({ ...more, likes: mapOf(text) });
    await profiles.put('a', { likes: { tea: 'green' } });
    for (const ttl of ['2s', '1s'])
      await declare({ token: text }, { family: 'login', ttl, expiry: 'value' });
    machine.clock.advance(10_000);
    expect(await profiles.get('a')).toEqual({ likes: { tea: 'green' } });
  },
);

test.each(WAYS)('on %s, the past is readable across a new map and a new index', async (way) => {
  const db = await reach(way);
  const fields = { ...FULL, old: mapOf(text) };
  const indexes = { byPlan: { on: ['plan'] } };
  const first = await declareTable(db, { name: 'u', fields, indexes });
  const asOf = await first.put('a', { plan: 'free', old: { k: 'v' } });
  await using pin = await db.snapshot();
  const now = await declareTable(db, {
    name: 'u',
    fields: { ...fields, m: mapOf(text) },
    indexes: { ...indexes, byNote: { on: ['note'] } },
  });
  await now.put('a', { plan: 'paid', m: { k: 'v' } });
  const then = { plan: 'free', old: { k: 'v' }, m: {} };
  for (const [table, at] of [
    [now, { asOf }],
    [now.within(pin), {}],
  ]) {
    expect(await table.getMany(['a', 'b'], at)).toEqual([then, null]);
    expect(await table.get('a', { ...at, select: ['m:k'] })).toEqual({ m: {} });
    expect(await table.exists('a', { ...at, columns: ['m'] })).toBe(false);
    expect(await table.history('a', 'm:k', at)).toEqual([]);
    expect((await table.raw.get('a', at)).cells).toHaveLength(2);
    expect(await table.raw.count(at)).toBe(1);
    for (const reader of [table, table.index('byPlan')]) {
      expect((await reader.scan(at).toArray())[0].values).toEqual(then);
      expect((await reader.page(at)).records[0].values).toEqual(then);
      expect(await reader.count({ ...at, where: { m: { k: 'v' } } })).toBe(0);
      expect(await reader.count({ ...at, where: { m: { k: { exists: false } } } })).toBe(1);
    }
  }
  expect((await now.batch([{ get: 'a', options: { asOf } }]))[0].values).toEqual(then);
});

test.each([true, false])(
  'equality follows a codec that was wrapped later, unique: %s',
  async (unique) => {
    const { declare } = await start();
    const more = { indexes: { by: { on: ['email'], unique } } };
    const plain = await declare({ email: text }, more);
    for (const email of ['Old@x', 'invalid']) await plain.put(email, { email });
    const encode = (value) => text.encode(value.includes('@') ? value.toLowerCase() : null);
    const table = await declare({ email: { ...text, encode } }, more);
    await table.put('New@x', { email: 'New@x' });
    for (const email of ['Old@x', 'invalid', 'New@x']) {
      expect((await table.index('by').get([email])).row).toBe(email);
      const counts = [email, { in: [email] }, { ne: email }].map((one) =>
        table.count({ where: { email: one } }),
      );
      expect(await Promise.all(counts)).toEqual([1, 1, 2]);
    }
    expect(await table.count({ where: { email: { prefix: 'New@' } } })).toBe(0);
  },
);
