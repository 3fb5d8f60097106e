/** What typed reads and writes refuse, and what they cost. */
import { expect, test } from 'vitest';
import {
  codecs,
  columnValueFilter,
  declareTable,
  dependentColumnFilter,
  mapOf,
  open,
  required,
  singleColumnValueFilter,
  typedTable,
  withDefault,
} from '../../../src/index.ts';
import { RecordReads } from '../../../src/records/record_reads.ts';
import { RecordSchema } from '../../../src/records/record_schema.ts';

const { date, double, int, long, text } = codecs;
const fields = {
  owner: required(text),
  name: required(text),
  temp: double,
  on: codecs.boolean,
  doc: codecs.json(),
  seen: withDefault(date, new Date(0)),
  credit: withDefault(long, 10n),
  metrics: mapOf(double),
};
const ADA = { owner: 'ada', name: 'A' };

test.each([
  [(t) => t.count({ where: { ownr: 'ada' } }), "did you mean 'owner'"],
  [(t) => t.count({ where: { owner: undefined } }), 'undefined is no value'],
  [(t) => t.count({ where: { temp: { gt: undefined } } }), 'undefined is no value'],
  [(t) => t.count({ where: { temp: {} } }), 'condition is empty'],
  [(t) => t.count({ where: { temp: '5' } }), "'5' is not of type double"],
  [(t) => t.count({ where: { temp: { in: 5 } } }), 'in must be an array'],
  [(t) => t.count({ where: { temp: { gtee: 5 } } }), "did you mean 'gte'"],
  [(t) => t.count({ where: { temp: { prefix: 5 } } }), 'only text and bytes'],
  [(t) => t.count({ where: { temp: { exists: 'yes' } } }), 'true or false'],
  [(t) => t.count({ where: { on: { gt: false } } }), 'boolean has no order'],
  [(t) => t.count({ where: { doc: { lt: 1 } } }), 'json has no order'],
  [(t) => t.count({ where: { doc: { colour: 'red' } } }), 'give it as eq'],
  [(t) => t.count({ where: { metrics: 5 } }), 'must be a plain object'],
  [(t) => t.count({ where: new Map([['owner', 'bo']]) }), 'must be a plain object'],
  [(t) => t.count({ where: null }), 'must be a plain object'],
  [(t) => t.get('r', { select: ['tmp'] }), "did you mean 'temp'"],
  [(t) => t.get('r', { select: 'temp' }), 'must be an array'],
  [(t) => t.get('r', { select: ['temp'], columns: ['temp'] }), 'exclude each other'],
  [(t) => t.scan({ batch: 1 }).toArray(), 'With batch'],
  [(t) => t.get('r', { select: ['metrics'], storeOffset: 2 }), 'With storeOffset'],
  [(t) => t.page({ storeLimit: 1 }), 'With storeLimit'],
  [(t) => t.count({ timeRange: { min: new Date(5) } }), 'With timeRange.min'],
  [(t) => t.exists('r', { filter: "ColumnPrefixFilter('cpu')" }), 'With this filter'],
  [(t) => t.history('r', 'metrics'), 'name metrics:KEY'],
  [(t) => t.history('r', 'temp', { limit: 1 }), "Unknown option 'limit'"],
  [(t) => t.put('r', { owner: 'bo' }), 'required field name'],
  [(t) => t.put('r', { ...ADA, name: undefined }), 'required field name'],
  [(t) => t.replace('r', { name: 'B' }), 'required field owner'],
  [(t) => t.put('r', { ...ADA, metrics: new Map([['cpu', 1]]) }), 'must be a plain object'],
  [(t) => t.put('r', { ...ADA, metrics: { cpu: '1' } }), 'metrics:cpu'],
  [(t) => t.update('r', {}), 'needs a value'],
  [(t) => t.update('r', {}, { remove: ['owner'] }), 'it is required'],
  [(t) => t.delete('r', { columns: ['owner'] }), 'it is required'],
  [(t) => t.update('r', { temp: 1 }, { remove: ['temp'] }), 'both write and remove'],
  [(t) => t.update('r', { metrics: { a: 1 } }, { remove: ['metrics'] }), 'both write and remove'],
  [(t) => t.update('r', { name: 'B' }, { ttl: 1000 }), 'expire together'],
  [(t) => t.increment('r', { credit: 1 }), 'default must be 0n'],
  [(t) => t.increment('r', { metrics: { cpu: 1 } }), 'codecs.long'],
])('%s is refused, and changes nothing', async (call, message) => {
  await using db = await open();
  const table = await declareTable(db, { name: 't', fields, expiry: 'value' });
  await table.put('r', ADA);
  const before = await table.get('r');
  await expect(call(table)).rejects.toMatchObject({
    code: 'IllegalArgumentException',
    message: expect.stringContaining(message),
  });
  expect(await table.get('r')).toEqual(before);
});

test.each([
  [{ versions: '3' }, 'positive integer'],
  [{ fields: { d: mapOf(int) } }, 'other fields are in that family'],
  [{ fields: { größen: mapOf(int) } }, 'names a column family'],
  [{ fields: { metrics: double } }, 'stored as a map of double, not double'],
  [{ fields: { metrics: mapOf(long) } }, 'stored as a map of double, not a map of long'],
  [{ fields: { temp: mapOf(double) } }, 'stored as double, not a map of double'],
])('the declaration %o is refused', async (change, message) => {
  await using db = await open();
  await declareTable(db, { name: 't', fields });
  const before = await db.admin.describeTable('t');
  await expect(declareTable(db, { name: 't', fields, ...change })).rejects.toThrow(message);
  expect(await db.admin.describeTable('t')).toEqual(before);
});

test('kinds of field do not nest, and only a declaration takes them', async () => {
  await using db = await open();
  expect(() => required(withDefault(int, 1))).toThrow('plain codec');
  expect(() => withDefault(int, 1.5)).toThrow('not of type int');
  expect(() => typedTable(db.table('t'), { 'd:a': required(int) })).toThrow('only declareTable');
});

test('a repeated declaration alters nothing, and records share no default', async () => {
  await using db = await open();
  const declaration = { name: 't', fields, versions: Infinity, ttl: Infinity };
  const table = await declareTable(db, declaration);
  await table.put('r', ADA);
  const { readPoint } = db.status();
  await declareTable(db, declaration);
  expect(db.status().readPoint).toBe(readPoint);
  (await table.get('r')).seen.setTime(5);
  expect((await table.get('r')).seen).toEqual(new Date(0));
});

test('get, scan and count skip a record whose required field has expired', async () => {
  await using db = await open();
  const table = await declareTable(db, { name: 't', fields });
  await table.raw.put(
    'a',
    { 'd:owner': 'ada', 'd:name': 'A' },
    { ts: Date.now() - 5000, ttl: 1000 },
  );
  await table.raw.put('a', { 'd:name': 'renamed meanwhile' });
  for (const row of ['b', 'c']) await table.put(row, ADA);
  expect(await table.get('a')).toBe(null);
  expect((await table.scan({ limit: 1 }).toArray()).map(({ row }) => row)).toEqual(['b']);
  expect([await table.count(), await table.scan({ limit: 0 }).toArray()]).toEqual([2, []]);
});

test('a wrapped codec keeps its type, and its check does not apply to a bound', async () => {
  await using db = await open();
  const checked = (codec, isValid) => ({
    ...codec,
    encode(value) {
      if (isValid(value)) return codec.encode(value);
      throw new Error('invalid');
    },
  });
  const plain = { at: date, doc: codecs.msgpack(), n: long, mail: text };
  const wrapped = Object.fromEntries(
    Object.entries(plain).map(([name, one]) => [name, checked(one, Boolean)]),
  );
  wrapped.mail = checked(text, (value) => value.includes('@'));
  await declareTable(db, { name: 'a', fields: plain });
  const table = await declareTable(db, { name: 'a', fields: wrapped });
  await declareTable(db, { name: 'b', fields: wrapped });
  await declareTable(db, { name: 'b', fields: plain });
  // Release 0.4.0 saved a wrapped date as a long.
  await declareTable(db, { name: 'c', fields: { at: long } });
  await declareTable(db, { name: 'c', fields: wrapped });
  await table.put('r', { mail: 'ada@example.org', at: new Date(-5) });
  expect(await table.increment('r', { n: 1 })).toEqual({ n: 1n });
  const where = { mail: { prefix: 'ada' }, n: { gt: 0n }, at: { lt: new Date(0) } };
  expect(await table.count({ where })).toBe(1);
});

test('a filter takes its column as text, or refuses it', () => {
  for (const build of [singleColumnValueFilter, columnValueFilter]) {
    expect(build('f:a:b', 'EQUAL', 'x')).toEqual(build(['f', 'a:b'], 'EQUAL', 'x'));
    expect(() => build('owner', 'EQUAL', 'x')).toThrow('family:qualifier');
  }
  expect(dependentColumnFilter('f:q')).toEqual(dependentColumnFilter(['f', 'q']));
});

test.each([
  ['a required field', required(text)],
  ['only optional fields', text],
])('one key of a large map is read and checked without the others, with %s', async (_, name) => {
  await using db = await open();
  const declared = { name, m: mapOf(int), a: mapOf(int) };
  const table = await declareTable(db, { name: 't', fields: declared });
  const m = Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [`k${i}`, i]));
  await table.put('r', { name: 'A', m, a: m });
  await db.admin.flush('t');
  const schema = new RecordSchema('t', declared, undefined, 'd');
  const { options } = new RecordReads(schema).plan({ select: ['m:k4000'] });
  for (const one of [options, schema.presence.condition]) {
    const { totals } = await table.raw.explain({ get: 'r', options: one });
    expect(totals.cells.lookedAt).toBeLessThan(50);
  }
  expect(await table.get('r', { select: ['m:k4000'] })).toEqual({ m: { k4000: 4000 } });
});

test('history has every awaited update, however fast they follow each other', async () => {
  await using db = await open();
  const table = await declareTable(db, { name: 't', versions: 100, fields: { n: required(int) } });
  await table.put('r', { n: 0 });
  for (let n = 1; n < 50; n++) await table.update('r', { n });
  const values = (await table.history('r', 'n')).map(({ value }) => value);
  expect(values).toEqual(Array.from({ length: 50 }, (_, i) => 49 - i));
});

test('with columns, a scan returns a map in parts', async () => {
  await using db = await open();
  const table = await declareTable(db, { name: 't', fields });
  await table.put('r', { ...ADA, metrics: { a: 1, b: 2, c: 3 } });
  const parts = await table.scan({ columns: ['metrics'], batch: 2 }).toArray();
  expect(parts.map(({ values }) => values)).toEqual([
    { metrics: { a: 1, b: 2 } },
    { metrics: { c: 3 } },
  ]);
});

test('a row that is no record has no history', async () => {
  await using db = await open();
  const table = await declareTable(db, { name: 't', fields });
  await table.put('a', ADA, { ts: 1 });
  await table.update('a', { temp: 4 });
  const read = () =>
    Promise.all([{}, { timeRange: { min: 2 } }].map((one) => table.history('a', 'temp', one)));
  expect(await read()).toMatchObject([[{ value: 4 }], [{ value: 4 }]]);
  await table.raw.delete('a', { columns: ['d:name'] });
  expect(await read()).toEqual([[], []]);
});

test("a transaction's increment decodes its sums, and an empty put says why it fails", async () => {
  await using db = await open();
  const n = { ...long, decode: (bytes) => Number(long.decode(bytes)) };
  const table = await declareTable(db, { name: 't', fields: { n, m: mapOf(n) } });
  const sums = { n: 1, m: { k: 2 } };
  expect((await table.transact('a', (tx) => tx.increment('a', sums))).value).toEqual(sums);
  await expect(table.put('b', { m: {} })).rejects.toThrow('empty maps are not stored');
});
