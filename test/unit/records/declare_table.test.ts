/** The splits of a declared table, and the declaration of a table that exists. */
import { expect, test } from 'vitest';
import { codecs, declareTable, open, orderedKey, typedTable } from '../../../src/index.ts';
import { saveColumnTypes } from '../../../src/base/model/index.ts';

const name = 't';
/** As `saveTypes` of release 0.3.0 wrote it for a date, a msgpack and a long. */
const VERSION_1 = '{"version":1,"columns":{"f:at":"long","f:m":"binary","f:n":"long"}}';
const DECLARED =
  '{"version":1,"columns":{"f:at":"long","f:m":"binary","f:n":"long"},' +
  '"fields":{"f:at":"date","f:m":"msgpack","f:n":"long"},"key":["text","int desc"],"declared":true}';

test.each([
  ['text', ['a', 'ab', 'b']],
  ['text desc', ['a', 'b', 'c']],
  ['int', [1, 2, 3]],
  ['date desc', [new Date(1), new Date(2), new Date(3)]],
])('a split keeps the rows of a first part of type %s together', async (part, firsts) => {
  await using db = await open();
  const table = await declareTable(db, {
    name,
    key: orderedKey(part, 'int'),
    fields: { a: codecs.text },
  });
  const values = { a: 'x'.repeat(3000) };
  await table.batch(Array.from({ length: 90 }, (_, i) => ({ put: [firsts[i % 3], i], values })));
  await db.admin.flush(name);
  await db.admin.split(name);
  expect(await db.regions(name)).toHaveLength(2);
  for (const first of firsts) {
    const { value } = await table.transact([first], (tx) => tx.page({ prefix: [first] }));
    expect(value.records).toHaveLength(30);
  }
});

test('types of 0.3.0 are checked, with the rows, and stay readable for it', async () => {
  await using db = await open();
  await db.admin.createTable({ name, families: ['f'], METADATA: { CELLAR_TYPES: VERSION_1 } });
  const key = orderedKey('text', 'int desc');
  await typedTable(db.table(name), { 'f:n': codecs.long, 'f:s': codecs.text }, { key }).put(
    ['a', 1],
    { 'f:n': 3n, 'f:s': 'x' },
  );
  const fields = { at: codecs.date, m: codecs.msgpack(), n: codecs.long };
  const declare = (change) => declareTable(db, { name, family: 'f', key, fields, ...change });
  const saved = async () => (await db.admin.describeTable(name)).attributes['CELLAR_TYPES'];
  await expect(declare({ fields: { n: codecs.double } })).rejects.toThrow('stored as long');
  await expect(declare({ fields: { s: codecs.int } })).rejects.toThrow('rows have other types');
  await expect(declare({ key: orderedKey('text') })).rejects.toThrow('rows have other types');
  expect(await saved()).toBe(VERSION_1);
  expect(await (await declare()).get(['a', 1])).toEqual({ n: 3n });
  expect(await saved()).toBe(DECLARED);
});

test("a repeat alters nothing, and an operator's choice of display is not a codec", async () => {
  await using db = await open();
  await declareTable(db, { name, fields: { n: codecs.long } });
  await saveColumnTypes(db.admin, name, new Map([['d:n', 'double']]));
  const { readPoint } = db.status();
  await declareTable(db, { name, fields: { n: codecs.long } });
  await expect(declareTable(db, { name, fields: { n: codecs.double } })).rejects.toThrow('as long');
  expect(db.status().readPoint).toBe(readPoint);
});

test('saveTypes does not undo a declaration', async () => {
  await using db = await open();
  const declare = (n) => declareTable(db, { name, key: orderedKey('text'), fields: { n } });
  await declare(codecs.long);
  await typedTable(db.table(name), { 'd:n': codecs.double }, { key: orderedKey('int') }).saveTypes(
    db.admin,
  );
  await declare(codecs.long);
  await expect(declare(codecs.double)).rejects.toThrow('stored as long');
});

test.each(['d', 'd:source'])(
  'a type for display of %s does not stop a new field',
  async (column) => {
    await using db = await open();
    await (await declareTable(db, { name, fields: { n: codecs.int } })).put('r', { n: 1 });
    await saveColumnTypes(db.admin, name, new Map([[column, 'double']]));
    const table = await declareTable(db, { name, fields: { n: codecs.int, source: codecs.text } });
    await table.put('r', { source: 'x' });
    expect(await table.get('r')).toEqual({ n: 1, source: 'x' });
  },
);

test('a split policy in CONFIGURATION is not overridden', async () => {
  await using db = await open();
  const CONFIGURATION = {
    'hbase.regionserver.region.split.policy': 'KeyPrefixRegionSplitPolicy',
    'KeyPrefixRegionSplitPolicy.prefix_length': '2',
  };
  await db.admin.createTable({ name, families: ['d'], CONFIGURATION });
  const key = orderedKey('text', 'int');
  await declareTable(db, { name, key, fields: { a: codecs.text } });
  await db.admin.split(name, key.encode(['abc', 1]));
  expect((await db.regions(name))[1].startKey).toHaveLength(2);
});

test('a declaration that loses the race to create its table is checked and applied', async () => {
  await using db = await open();
  const declare = (more) => declareTable(db, { name, fields: { n: codecs.int }, ...more });
  const changes = [{}, { versions: 3 }, { fields: { n: codecs.text } }];
  const outcomes = await Promise.allSettled(changes.map(declare));
  expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected']);
  expect((await db.admin.describeTable(name)).families[0].attributes.VERSIONS).toBe('3');
});
