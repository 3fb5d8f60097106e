/** A typed table converts usual values in place. The codecs themselves say what must come out. */
import fc from 'fast-check';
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
      fc.asyncProperty(values, stored, async (value, bytes) => {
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
