/** The names of a key's parts, and what a table saves of them. */
import { expect, test } from 'vitest';
import { codecs, declareTable, mapOf, open, orderedKey, typedTable } from '../../../src/index.ts';
import { readSavedTypes } from '../../../src/base/model/index.ts';
import { locateParts } from '../../../src/base/model/saved_types/key_parts.ts';
import { RecordSchema } from '../../../src/records/record_schema.ts';

const name = 't';
const fields = { temp: codecs.double };
const NAMED = { tenant: 'text', device: 'text', at: 'date desc' } as const;
const UNNAMED = orderedKey('text', 'text', 'date desc');
const ROW = ['acme', 'd1', new Date(-5)] as const;

const savedNames = async (db) => readSavedTypes(await db.admin.describeTable(name)).key?.partNames;

test('names change no byte, and must be identifiers', () => {
  const key = orderedKey(NAMED);
  expect(key.encode(ROW)).toEqual(UNNAMED.encode(ROW));
  expect(key.decode(UNNAMED.encode(ROW))).toEqual(ROW);
  const names = ['größe', '$a', '_1', 'constructor'];
  expect(orderedKey(Object.fromEntries(names.map((one) => [one, 'int']))).names).toEqual(names);
  for (const wrong of ['', '0', '1a', 'a b', 'd:a', 'a-b', '__proto__'])
    expect(() => orderedKey({ a: 'int', [wrong]: 'int' })).toThrow('give an identifier');
  expect(() => orderedKey({})).toThrow('at least one part');
  expect(() => orderedKey({ a: 'txt' })).toThrow('A part of a key is one of');
  expect(() => orderedKey({ a: 'int' }, 'int')).toThrow('A part of a key is one of');
  expect(() => orderedKey({ a: 'bytes', b: 'int' })).toThrow('Only the last part');
});

test('a table gains names, keeps them, and refuses to move them', async () => {
  await using db = await open();
  const declare = (key, own = fields) => declareTable(db, { name, key, fields: own });
  await (await declare(UNNAMED)).put(ROW, { temp: 1 });
  expect(await savedNames(db)).toEqual([]);
  expect(await (await declare(orderedKey(NAMED))).get(ROW)).toEqual({ temp: 1 });
  const { readPoint } = db.status();
  await declare(UNNAMED);
  await declare(orderedKey(NAMED));
  expect(db.status().readPoint).toBe(readPoint);
  await expect(
    declare(orderedKey({ device: 'text', other: 'text', at: 'date desc' })),
  ).rejects.toThrow(
    'device is part 2 of its key, not part 1. Give the parts in their saved order: tenant, device, at',
  );
  // Only one declaration cannot use a name twice.
  await declare(UNNAMED, { at: codecs.date });
  expect(await savedNames(db)).toEqual(['tenant', 'device', 'at']);
  await declare(orderedKey({ org: 'text', device: 'text', at: 'date desc' }));
  expect(await savedNames(db)).toEqual(['org', 'device', 'at']);
  // Earlier releases read and change version 1.
  expect((await db.admin.describeTable(name)).attributes['CELLAR_TYPES']).toMatch('"version":1');
});

test('a part is no field', async () => {
  await using db = await open();
  const key = orderedKey(NAMED);
  for (const at of [codecs.date, mapOf(codecs.int)])
    await expect(declareTable(db, { name, key, fields: { at } })).rejects.toThrow(
      'both a part of its key and a field named at',
    );
  expect(await db.admin.tableExists(name)).toBe(false);
  const table = await declareTable(db, { name, key, fields });
  await expect(table.get(ROW, { select: ['at'] })).rejects.toThrow('it is a part of the key');
});

test('saveTypes saves names, which count only with their key', async () => {
  await using db = await open();
  await db.admin.createTable({ name, families: ['d'] });
  const save = (key) =>
    typedTable(db.table(name), { 'd:temp': codecs.double }, { key }).saveTypes(db.admin);
  await save(orderedKey(NAMED));
  await save(UNNAMED);
  expect(await savedNames(db)).toEqual(['tenant', 'device', 'at']);
  await save(orderedKey('int'));
  await declareTable(db, { name, key: UNNAMED, fields });
  expect(await savedNames(db)).toEqual([]);
  // An earlier release changes the key and keeps the member that it does not know.
  for (const parts of ['{"a":"text"}', '["int"]', '"a"', 'null']) {
    const CELLAR_TYPES = `{"version":1,"columns":{},"key":["int"],"parts":${parts}}`;
    await db.admin.alterTable({ name, METADATA: { CELLAR_TYPES } });
    expect(await savedNames(db)).toEqual([]);
  }
});

test('a schema describes the parts, which are found in a key among other bytes', () => {
  const key = orderedKey({ a: 'text desc', b: 'int', c: 'bytes' });
  const schema = new RecordSchema(name, fields, key, 'd');
  expect(schema.findKeyPart('a')).toMatchObject({ position: 0, type: 'text', isDescending: true });
  expect(schema.findKeyPart('b')).toMatchObject({ position: 1, type: 'int', isDescending: false });
  expect(schema.findKeyPart('temp')).toBeNull();
  expect(new RecordSchema(name, fields, UNNAMED, 'd').findKeyPart(null)).toBeNull();
  expect(new RecordSchema(name, fields, { ...key, decode: () => [] }, 'd').keyParts).toEqual([]);

  const bytes = Uint8Array.of(9, 9, ...key.encode(['xy', 7, Uint8Array.of(1, 2, 3)]), 0xff);
  const places = new Int32Array(6);
  const locate = (count, end) => locateParts(schema.keyParts, count, bytes, 2, end, places);
  expect([0, 1, 2, 3].map((count) => locate(count, 15))).toEqual([2, 6, 11, 15]);
  expect([...places]).toEqual([3, 2, 7, 4, 12, 3]);
  expect([2, 5, 6, 10, 11].map((end) => locate(3, end))).toEqual([~0, ~0, ~1, ~1, ~2]);
});
