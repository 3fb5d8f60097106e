/** A field that was required later hides no record. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { asSentByHBase, changeOf } from '../../../src/base/model/descriptors/changes.ts';
import { readSavedTypes } from '../../../src/base/model/index.ts';
import { openToolTable } from '../../../src/records/index.ts';
import {
  codecs,
  declareTable,
  mapOf,
  required,
  singleColumnValueFilter,
} from '../../../src/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { specOf } from '../../../src/tools/migration/schemas.ts';
import { WAYS, reach } from '../../support/ways.ts';

const { long, text } = codecs;
const OLDER = { email: required(text), note: text };
const BETWEEN = { ...OLDER, plan: text };
const NEWER = { ...OLDER, plan: required(text) };
/** The same versions of a table that has required no field from the start. */
const LOOSE = { email: text, note: text };
const STRICT = { ...LOOSE, plan: required(text) };
const LACK = "Record 'bo' lacks the required field plan";
const LACKING = { select: [], where: { plan: { exists: false } } } as const;

/** Returns both versions, after the older one has created the record `bo`. */
async function deploy(db, more = {}, [first, next] = [OLDER, NEWER]) {
  const declare = (fields, others = {}) =>
    declareTable(db, { name: 'users', fields, ...more, ...others });
  const older = await declare(first);
  const newer = await declare(next);
  await newer.put('ada', { email: 'a@x', plan: 'free' });
  await older.put('bo', { email: 'b@x', note: 'n' });
  const described = () => db.admin.describeTable('users');
  const typesText = async () => (await described()).attributes.CELLAR_TYPES;
  return { declare, older, newer, described, typesText };
}

async function start(options = {}) {
  const machine = new TestMachine();
  const db = await machine.open(undefined, options);
  onTestFinished(() => db.close());
  return { machine, db };
}

const KINDS = WAYS.flatMap((way) => [
  [way, {}, [OLDER, NEWER]],
  [way, { expiry: 'record', ttl: '1h' }, [OLDER, NEWER]],
  [way, { versions: 1 }, [LOOSE, STRICT]],
]);

test.each(KINDS)(
  'on %s with %o, a read of the field throws until an update',
  async (way, more, both) => {
    const db = await reach(way);
    const indexes = { byEmail: { on: ['email'], unique: true } };
    const { declare } = await deploy(db, { ...more, indexes }, both);
    const users = await declare(both[1], { indexes });
    for (const read of [
      () => users.get('bo'),
      () => users.get('bo', { select: ['plan'] }),
      () => users.getMany(['ada', 'bo']),
      () => users.scan({ where: { note: 'n' } }).toArray(),
      () => users.page(),
      () => users.index('byEmail').get(['b@x']),
      () => users.index('byEmail').scan().toArray(),
      () => users.transact('bo', (tx) => tx.get('bo')),
      () => db.transact((tx) => users.within(tx).getMany(['bo'])),
      () => db.transact((tx) => users.within(tx).scan().toArray()),
      () => users.batch([{ get: 'bo' }], { throwOnError: true }),
      () => users.watch({ row: 'bo' }).next(),
    ])
      await expect(read(), String(read)).rejects.toThrow(LACK);
    await expect(users.get('bo')).rejects.toBeInstanceOf(RangeError);

    expect([await users.count(), await users.index('byEmail').count()]).toEqual([2, 2]);
    expect(await users.exists('bo')).toBe(true);
    expect(await users.get('bo', { select: ['note'] })).toEqual({ note: 'n' });
    expect(await users.get('bo', { columns: ['note', 'plan'] })).toEqual({ note: 'n' });
    expect(await users.history('bo', 'note')).toMatchObject([{ value: 'n' }]);
    expect(await users.scan({ where: { plan: 'free' } }).toArray()).toMatchObject([{ row: 'ada' }]);
    expect(await users.scan(LACKING).toArray()).toMatchObject([{ row: 'bo' }]);

    await users.transact('bo', (tx) => tx.update('bo', { note: 'm' }));
    await users.update('bo', { plan: 'paid' });
    expect(await users.get('bo')).toEqual({ email: 'b@x', note: 'm', plan: 'paid' });
  },
);

test('no write alters the table, and only a field that was optional is checked again', async () => {
  const { db } = await start();
  const { declare, described, typesText } = await deploy(db);
  const writers = [await declare(OLDER), await declare({ note: text }), await declare(BETWEEN)];
  const before = await typesText();
  await writers[0].put('cy', { email: 'c@x' });
  await writers[1].put('ada', { note: 'called' });
  await writers[2].update('ada', {}, { remove: ['plan'] });
  await openToolTable(db, 'users', await described(), 'cells');
  expect(await typesText()).toBe(before);
  await expect(declare(NEWER)).rejects.toThrow("'ada' lacks");
  await writers[2].batch(['ada', 'bo', 'cy'].map((update) => ({ update, values: { plan: 'p' } })));
  await declare(NEWER);
  await writers[0].put('di', { email: 'd@x' });
  expect(await (await declare(NEWER)).count(LACKING)).toBe(1);
});

test('a newly required field is checked also in a record that lacks an earlier one', async () => {
  const { declare, newer } = await deploy((await start()).db);
  await newer.delete('ada');
  await expect(declare({ ...NEWER, zip: required(text) })).rejects.toThrow("'bo' lacks");
});

test('a field stops being always required when it is optional, not when it is omitted', async () => {
  const { db } = await start();
  const both = { email: required(text), name: required(text) };
  const declare = (fields) => declareTable(db, { name: 'users', fields });
  await (await declare(both)).raw.put('bo', { 'd:email': 'b@x' });
  await declare({ email: both.email });
  expect(await (await declare(both)).get('bo')).toBe(null);
  await (await declare({ ...both, name: text })).delete('bo');
  await (await declare(both)).raw.put('bo', { 'd:email': 'b@x' });
  await expect((await declare(both)).get('bo')).rejects.toThrow('required field name');
});

test('the first declaration of each family counts as the beginning', async () => {
  const { db } = await start();
  await db.admin.createTable({ name: 'users', families: ['d', 'login'] });
  const { declare, described } = await deploy(db);
  await declare({ token: required(text) }, { family: 'login' });
  expect([...readSavedTypes(await described()).always]).toEqual(['d:email', 'login:token']);
});

test.each([
  ['a ttl', OLDER, { ttl: '1h', expiry: 'value' }],
  ['an optional email', { email: text }, {}],
])('after %s, a start refuses to hide the record', async (_, fields, more) => {
  const { declare } = await deploy((await start()).db);
  await declare(fields, more);
  await expect(declare(NEWER, more)).rejects.toThrow("'bo' lacks the required field plan");
});

test('the start that sets a ttl is itself refused', async () => {
  const { declare, typesText } = await deploy((await start()).db);
  const before = await typesText();
  await expect(declare(NEWER, { ttl: '1h', expiry: 'value' })).rejects.toThrow("'bo' lacks");
  expect(await typesText()).toBe(before);
});

test('where the ttl expires each value alone, a record ends with any required field', async () => {
  const { db, machine } = await start();
  const { newer } = await deploy(db, { ttl: '10s', expiry: 'value' });
  machine.clock.advance(6000);
  await newer.update('ada', { email: 'c@x' });
  machine.clock.advance(6000);
  expect([await newer.get('ada'), await newer.raw.exists('ada')]).toEqual([null, true]);
});

test("an update fills the field into a record from before expiry: 'record'", async () => {
  const { declare } = await deploy((await start()).db);
  const users = await declare(NEWER, { expiry: 'record' });
  await users.update('bo', { plan: 'free' });
  expect(await users.get('bo')).toEqual({ email: 'b@x', note: 'n', plan: 'free' });
});

test.each([{}, { ttl: '1h', expiry: 'value' }])(
  'with %o, the tools require a field until it is optional',
  async (more) => {
    const { declare, described } = await deploy((await start()).db, more);
    const requiredNow = async () => [...readSavedTypes(await described()).required].sort();
    await declare(OLDER, more);
    await (await declare({ note: text })).put('ada', { note: 'called' });
    expect(await requiredNow()).toEqual(['d:email', 'd:plan']);
    await declare(BETWEEN);
    expect(await requiredNow()).toEqual(['d:email']);
  },
);

test('a start warns of the leftover of an expired record in the log', async () => {
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const { db, machine } = await start({ logger });
  const declare = (fields) => declareTable(db, { name: 'users', fields, expiry: 'value' });
  const users = await declare(OLDER);
  await users.put('bo', { email: 'b@x' }, { ttl: 5000 });
  await users.update('bo', { note: 'n' });
  machine.clock.advance(10_000);
  await declare({ email: text, note: text });
  await declare(OLDER);
  expect(logger.warn).toHaveBeenCalledWith(
    { table: 'users' },
    expect.stringContaining("'bo' lacks"),
  );
});

describe('in a table that has required no field from the start', () => {
  const deployLoose = (db, more = {}) => deploy(db, more, [LOOSE, STRICT]);

  test('totals, pages and an index of several fields see the incomplete record', async () => {
    const { declare } = await deployLoose((await start()).db);
    const indexes = { byBoth: { on: ['email', 'plan'] } };
    const users = await declare({ ...STRICT, hits: long, tags: mapOf(text) }, { indexes });
    await users.raw.put('cy', { 'tags:color': 'green' });
    expect(await users.aggregate({ min: ['note'] })).toMatchObject({ count: 3 });
    await expect(users.aggregate({ groupBy: ['plan'] })).rejects.toThrow(
      'lacks this required field',
    );
    expect((await users.page({ select: ['hits'] })).records).toHaveLength(3);
    expect(await users.get('cy', { select: ['note'] })).toEqual({});
    expect(await users.index('byBoth').count()).toBe(2);
    expect(await users.increment('bo', { hits: 1 })).toEqual({ hits: 1n });
    await expect(users.increment('absent', { hits: 1 })).rejects.toThrow('does not exist');
    await expect(users.update('absent', { plan: 'free' })).rejects.toThrow('does not exist');
  });

  test('a row without any field is no record, even if a filter finds it', async () => {
    const { newer } = await deployLoose((await start()).db);
    await newer.raw.put('cy', { 'd:other': 'x' });
    const filter = singleColumnValueFilter('d:other', 'EQUAL', 'x');
    expect([await newer.get('cy'), await newer.get('cy', { filter })]).toEqual([null, null]);
  });

  test('a script without the field alters nothing, changes any record, and creates none', async () => {
    const { declare, described } = await deployLoose((await start()).db);
    const before = await described();
    const script = await declare({ note: text }, { ttl: 'keep' });
    for (const row of ['ada', 'bo']) {
      await script.update(row, { note: 'l' });
      await script.transact(row, async (tx) => tx.put(row, { note: 'm' }));
    }
    await expect(script.put('cy', { note: 'n' })).rejects.toThrow('leaves out the required field');
    expect(await (await declare(STRICT)).count({ where: { note: 'm' } })).toBe(2);
    expect(await described()).toEqual(before);
  });

  test('a further required field is checked also in the incomplete record', async () => {
    const { declare, newer } = await deployLoose((await start()).db);
    await newer.delete('ada');
    await expect(declare({ ...STRICT, zip: required(text) })).rejects.toThrow("'bo' lacks");
  });

  test.each(['value', 'record'])('expiry %s does not hide that record unseen', async (expiry) => {
    const { declare, newer, described } = await deployLoose((await start()).db);
    await expect(declare(STRICT, { expiry })).rejects.toThrow("'bo' lacks the required field plan");
    await newer.update('bo', { plan: 'free' });
    expect(await (await declare(STRICT, { expiry })).count()).toBe(2);
    expect((await described()).attributes).not.toHaveProperty('CELLAR_LATE_FIELDS');
  });

  test.each([
    ['will expire', { ...LOOSE, plan: text }, 0, STRICT],
    ['has expired', NEWER, 10_000, { ...LOOSE, plan: text, zip: required(text) }],
  ])('a record that %s in pieces fails no start and no scan', async (_, first, ms, next) => {
    const { db, machine } = await start();
    const older = await declareTable(db, { name: 'users', fields: first, expiry: 'value' });
    await older.put('bo', { email: 'b@x', plan: 'free' }, { ttl: '5s' });
    await older.update('bo', { note: 'stays' });
    machine.clock.advance(ms);
    const users = await declareTable(db, { name: 'users', fields: next });
    machine.clock.advance(10_000);
    expect([await users.scan().toArray(), await users.raw.count()]).toEqual([[], 1]);
  });

  test("after expiry: 'value', a rollback takes a leftover for absent", async () => {
    const { db, machine } = await start();
    const { declare, newer } = await deployLoose(db);
    await newer.delete('bo');
    const expiring = await declare(STRICT, { expiry: 'value' });
    await expiring.put('bo', { plan: 'free' }, { ttl: '5s' });
    await expiring.update('bo', { note: 'stays' });
    machine.clock.advance(10_000);
    expect(await (await declare(STRICT)).scan().toArray()).toMatchObject([{ row: 'ada' }]);
  });
});

const OF_EARLIER_RELEASE = {
  version: 1,
  columns: { 'd:email': 'text', 'd:note': 'text', 'd:plan': 'text' },
  fields: { 'd:email': 'text', 'd:note': 'text', 'd:plan': 'text' },
  key: [],
  declared: true,
};
const [EMAIL, BOTH] = [{ 'd:email': true }, { 'd:email': true, 'd:plan': true }];

async function tableWith(members) {
  const { db } = await start();
  const METADATA = { CELLAR_TYPES: JSON.stringify({ ...OF_EARLIER_RELEASE, ...members }) };
  await db.admin.createTable({ name: 'users', families: ['d'], METADATA });
  await db.table('users').put('bo', { 'd:email': 'b@x' });
  return { db, METADATA };
}

test('an earlier release has always required what it requires, and the start alters nothing', async () => {
  const { db, METADATA } = await tableWith({ required: BOTH });
  expect(await (await declareTable(db, { name: 'users', fields: NEWER })).get('bo')).toBe(null);
  expect((await db.admin.describeTable('users')).attributes).toMatchObject(METADATA);
});

test('a field that an earlier release has required later still hides leftovers', async () => {
  const members = { required: { 'd:plan': true }, always: { 'd:plan': false } };
  const { db, METADATA } = await tableWith(members);
  const users = await declareTable(db, { name: 'users', fields: STRICT });
  expect(await users.scan().toArray()).toEqual([]);
  expect((await db.admin.describeTable('users')).attributes).toEqual(METADATA);
});

test.each([
  ['0.5.0 has required again', { required: BOTH, lapsed: { 'd:plan': 5 } }],
  ['it has added to a table of this release', { required: BOTH, always: EMAIL }],
])('after an earlier release, a field that %s hides nothing', async (_, members) => {
  const { db } = await tableWith(members);
  const users = await declareTable(db, { name: 'users', fields: NEWER });
  await expect(users.get('bo')).rejects.toThrow(LACK);
});

test.each([
  ['has lapsed', { required: EMAIL, lapsed: { 'd:plan': 5 } }],
  ['it has made optional', { required: EMAIL, lapsed: { 'd:plan': false }, always: BOTH }],
  [
    'its script has left out',
    {
      lapsed: { 'd:email': 2 ** 50, 'd:plan': 2 ** 50 },
      omitted: BOTH,
      always: { ...EMAIL, 'd:plan': false },
    },
  ],
])('after an earlier release, a field that %s is checked once, in full', async (_, members) => {
  const { db } = await tableWith(members);
  const declare = () => declareTable(db, { name: 'users', fields: NEWER });
  await expect(declare()).rejects.toThrow("'bo' lacks the required field plan");
  await db.table('users').put('bo', { 'd:plan': 'free' });
  await declare();
  await db.table('users').put('cy', { 'd:email': 'c@x' });
  await expect((await declare()).get('cy')).rejects.toThrow('lacks the required field plan');
});

test("an HBase client's schema change that leaves the types keeps the late fields too", async () => {
  const { db } = await start();
  const more = { indexes: { byEmail: { on: ['email'] } } };
  const { declare, described } = await deploy(db, more, [LOOSE, STRICT]);
  const old = await described();
  await db.admin.alterTable(changeOf(old, { ...asSentByHBase(old), attributes: {} }));
  await expect((await declare(STRICT)).get('bo')).rejects.toThrow(LACK);
});

test('a table that a push or pull replaces has the late fields of its source', async () => {
  const [{ db: source }, { db: copy }] = [await start(), await start()];
  await declareTable(source, { name: 'users', fields: STRICT });
  const { described } = await deploy(copy, {}, [LOOSE, STRICT]);
  const wanted = await source.admin.describeTable('users');
  await copy.admin.alterTable(specOf(wanted));
  expect((await described()).attributes).toEqual(wanted.attributes);
});
