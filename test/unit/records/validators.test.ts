/** `codecs.json` and `codecs.msgpack` check writes by a Standard Schema, and a codec must return bytes. */
import { describe, expect, test } from 'vitest';
import { codecs, declareTable, mapOf, withDefault } from '../../../src/index.ts';
import { reach } from '../../support/ways.ts';

const schemaOf = (validate) => ({ '~standard': { version: 1, vendor: 'test', validate } });

/** Wants a positive `n`. As some validators do, it fills in a default, and changes its input for that. */
const positive = schemaOf((value) =>
  value.n > 0
    ? { value: Object.assign(value, { unit: 'C' }) }
    : {
        issues: [{ message: 'must be positive', path: [{ key: 'n' }, 0] }, { message: 'is cold' }],
      },
);
const REFUSAL = 'the schema refuses the value: n.0: must be positive; is cold';

const WRITES = {
  put: (t, values) => t.put('a', values),
  update: (t, values) => t.update('a', values),
  replace: (t, values) => t.replace('a', values),
  batch: (t, values) => t.batch([{ put: 'a', values }]),
  mutateRows: (t, values) => t.mutateRows([{ put: 'a', values }]),
  transact: (t, values) => t.transact('a', async (tx) => tx.put('a', values)),
};

describe.each(['open', 'shared', 'connect', 'native'] as const)('on %s', (way) => {
  test.each(['json', 'msgpack'])('%s checks each write, and stores it as given', async (name) => {
    const fields = { one: codecs[name](positive), many: mapOf(codecs[name](positive)) };
    const table = await declareTable(await reach(way), { name: 'r', fields });
    let n = 0;
    for (const write of Object.values(WRITES)) {
      await write(table, { one: { n: ++n } });
      await expect(write(table, { one: { n: 0 } })).rejects.toThrow(`column one: ${REFUSAL}`);
      await expect(write(table, { many: { x: { n: 0 } } })).rejects.toThrow(REFUSAL);
      expect(await table.get('a')).toEqual({ one: { n }, many: {} });
    }
  });

  test('a write is refused unless its codec returns bytes', async () => {
    const same = (value) => value;
    const text = { encode: same, decode: String };
    const fields = { ok: codecs.int, text, schema: { ...text, ...positive }, many: mapOf(text) };
    const table = await declareTable(await reach(way), { name: 'r', fields });
    await table.put('a', { ok: 1, schema: Buffer.from('x') });
    for (const write of Object.values(WRITES)) {
      await expect(write(table, { text: 'x' })).rejects.toThrow("must return bytes, not 'x'");
      await expect(write(table, { many: { x: 5n } })).rejects.toThrow('must return bytes, not 5');
      await expect(write(table, { schema: 'y' })).rejects.toThrow('write codecs.json(schema)');
    }
    expect(await table.get('a')).toEqual({ ok: 1, schema: 'x', many: {} });
  });
});

test.each(['json', 'msgpack'])('a %s field gains a schema, which checks no read', async (name) => {
  const db = await reach('open');
  const declare = (one) => declareTable(db, { name: 'r', fields: { one } });
  await (await declare(codecs[name]())).put('a', { one: { n: 0, m: 1 } });
  const table = await declare(codecs[name](positive));
  expect(await table.get('a')).toEqual({ one: { n: 0, m: 1 } });
  expect(await table.count({ where: { one: { eq: { m: 1, n: 0 } } } })).toBe(1);
});

test('a default is checked as a write is', () => {
  expect(() => withDefault(codecs.json(positive), { n: 0 })).toThrow(REFUSAL);
  expect(() => withDefault({ encode: String, decode: String }, 'x')).toThrow('must return bytes');
});

test('an asynchronous schema refuses the write, and leaves no unhandled rejection', () => {
  for (const validate of [async (value) => ({ value }), () => Promise.reject(new Error('late'))])
    expect(() => codecs.json(schemaOf(validate)).encode(1)).toThrow('must be synchronous');
});

test('a schema may be a function, and anything but a schema is refused', () => {
  const callable = Object.assign(() => undefined, positive);
  expect(() => codecs.msgpack(callable).encode({ n: 0 })).toThrow(REFUSAL);
  for (const given of [null, { parse: String }, String])
    expect(() => codecs.json(given)).toThrow('codecs.json takes a Standard Schema');
});

test('an error lists the first five issues', () => {
  const issues = Array.from({ length: 1000 }, (_, i) => ({ message: `${i}`, path: [] }));
  expect(() => codecs.json(schemaOf(() => ({ issues }))).encode(1)).toThrow(/: 0; 1; 2; 3; 4; …$/);
});

test('a value is refused if it would be read in a form that the schema forbids', () => {
  const date = schemaOf((value) =>
    value instanceof Date ? { value } : { issues: [{ message: 'is no date' }] },
  );
  expect(() => codecs.json(date).encode(new Date(0))).toThrow(
    'as json would return it: is no date',
  );
  const packed = codecs.msgpack(date);
  expect(packed.decode(packed.encode(new Date(5)))).toEqual(new Date(5));
});
