/** A typed table converts usual values in place. The codecs themselves say what must come out. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { codecs, open, typedTable } from '../../../src/index.ts';

const COLUMNS = {
  'g:text': codecs.text,
  'f:é': codecs.text,
  'ff:i': codecs.int,
  'f:fi': codecs.long,
  'f:': codecs.double,
  'f:b': codecs.boolean,
  'f:c': codecs.bytes,
};
const anyText = fc.oneof(
  fc.string(),
  fc.string({ unit: 'binary' }),
  fc.constantFrom('\ud800', '\ufffd', '\ufeffa', 'x'.repeat(1100)),
);
const outcomeOf = (call) =>
  Promise.resolve()
    .then(call)
    .catch(() => 'refused');

async function tables() {
  const db = await open();
  await db.admin.createTable({ name: 't', families: [{ name: 'f', VERSIONS: 2 }, 'ff', 'g'] });
  return {
    raw: db.table('t'),
    typed: typedTable(db.table('t'), COLUMNS),
    [Symbol.asyncDispose]: () => db.close(),
  };
}

test.each(Object.entries(COLUMNS))(
  '%s is written and read as its codec does it',
  async (name, codec) => {
    await using both = await tables();
    const { raw, typed } = both;
    const values = fc.oneof(
      anyText,
      fc.integer(),
      fc.double(),
      fc.bigInt(-(2n ** 64n), 2n ** 64n),
      fc.boolean(),
      fc.uint8Array(),
      fc.constantFrom(-0, null),
    );
    const stored = fc
      .oneof(anyText, fc.uint8Array({ maxLength: 8 }))
      .map((one) => Buffer.from(one));
    let rows = 0;
    await fc.assert(
      fc.property(values, stored, async (value, bytes) => {
        const [a, b] = [`${rows++}`, `${rows++}`];
        const write = () =>
          typed
            .put(a, { [name]: value })
            .then(async () => Buffer.from((await raw.get(a)).value(name)));
        expect(await outcomeOf(write)).toEqual(
          await outcomeOf(() => Buffer.from(codec.encode(value))),
        );
        await raw.put(b, { [name]: bytes });
        expect(await outcomeOf(() => typed.get(b))).toEqual(
          await outcomeOf(() => ({ [name]: codec.decode(bytes) })),
        );
      }),
    );
  },
);

test('a record has the newest values of the declared columns, in the declared order', async () => {
  await using both = await tables();
  const { raw, typed } = both;
  await typed.put('r', { 'f:b': true, 'ff:i': 1, 'f:fi': 2n, 'g:text': 't' }, { ts: 1 });
  await typed.put('r', { 'f:b': false }, { ts: 2 });
  await raw.put('r', { 'f:a': 'undeclared', 'g:z': 'undeclared' });
  for (const options of [undefined, { versions: 2 }, { families: ['f', 'g'] }]) {
    expect(Object.entries(await typed.get('r', options))).toEqual([
      ['g:text', 't'],
      ['ff:i', 1],
      ['f:fi', 2n],
      ['f:b', false],
    ]);
  }
  expect(await typed.get('r', { ts: 2 })).toEqual({ 'f:b': false });
  expect((await typed.get('r', { familyTimeRanges: { f: { max: 2 } } }))['f:b']).toBe(true);
});

test('a record is stored as a plain put of its encoded values is, or refused as that is', async () => {
  await using db = await open();
  const CONFIGURATION = { 'hbase.server.keyvalue.maxsize': '4000' };
  await db.admin.createTable({ name: 't', families: ['f', 'g'], CONFIGURATION });
  const raw = db.table('t');
  const lengths = fc.oneof(fc.nat(40), fc.constantFrom(341, 342, 1024, 1025, 3900));
  const text = fc.tuple(fc.constantFrom('x', 'é', '€'), lengths).map(([one, n]) => one.repeat(n));
  const kinds = [
    [codecs.text, text],
    [codecs.bytes, lengths.map((n) => Buffer.alloc(n, 200))],
    [codecs.int, fc.integer()],
    [codecs.long, fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)],
    [codecs.double, fc.double({ noNaN: true })],
    [codecs.boolean, fc.boolean()],
  ];
  // A row edit takes 64 cells, and later qualifiers of 255 bytes.
  const names = [...Array(150).keys()].map((i) => `${i % 10 === 0 ? 'g' : 'f'}:${i}`);
  names.push(`f:${'q'.repeat(255)}`, `f:${'q'.repeat(256)}`);
  const codecOf = Object.fromEntries(names.map((name, i) => [name, kinds[i % 6][0]]));
  const records = fc.constantFrom(1, 3, 7, 200).chain((step) => {
    const valueOf = (i) => (step === 1 && i % 6 < 2 ? fc.constant(`${i}`) : kinds[i % 6][1]);
    const fields = names.flatMap((name, i) => (i % step === 0 ? [[name, valueOf(i)]] : []));
    return fc.record(Object.fromEntries(fields), step === 1 ? {} : { requiredKeys: [] });
  });
  const stored = (row, put) =>
    put.then(
      async () => (await raw.get(row)).cells.map((c) => [c.qualifier, c.value].join('=')),
      (error) => error.message.replace(' (table t)', ''),
    );
  let rows = 1000;
  await fc.assert(
    fc.property(records, async (record) => {
      const [a, b] = [`${rows++}`, `${rows++}`];
      const values = Object.keys(record).map((name) => [name, codecOf[name].encode(record[name])]);
      values.sort(([x], [y]) => (x < y ? -1 : 1));
      expect(await stored(a, typedTable(raw, codecOf).put(a, record))).toEqual(
        await stored(b, raw.put(b, Object.fromEntries(values))),
      );
    }),
    { numRuns: 40, examples: [[{}]] },
  );
});
