/** A write's `ttl` that could end a record in pieces needs the declaration's `expiry`. */
import { expect, test } from 'vitest';
import { codecs, declareTable, mapOf, required, typedTable } from '../../../src/index.ts';
import { WAYS, reach } from '../../support/ways.ts';

const { long, text } = codecs;
const OPTIONAL = { user: text, visits: long, phone: text, hits: long, tags: mapOf(text) };
const SEATS = { ...OPTIONAL, user: required(text), visits: required(long) };
const SEAT = { user: 'ada', visits: 1n };
const HOUR = { ttl: '1h' };
const REFUSAL = {
  code: 'IllegalArgumentException',
  message: expect.stringMatching(/expiry: 'record'.* permanent.* expiry: 'value'.*table seats/),
};

/** Returns a call for each way to make this write of the record `a`. */
function callsOf(db, table, [kind, values, options = HOUR]) {
  const member = kind === 'increment' ? 'amounts' : 'values';
  const operations = [{ [kind]: 'a', [member]: values, options }];
  return [
    () => table[kind]('a', values, options),
    () => table.within(db)[kind]('a', values, options),
    () => table.batch(operations),
    () => table.transact('a', async (tx) => tx[kind]('a', values, options)),
    () => db.transact(async (tx) => table.within(tx)[kind]('a', values, options)),
  ];
}

const WHOLE = [
  ['put', SEAT],
  ['update', SEAT],
  ['replace', SEAT],
];

async function seatsOn(db, more = {}) {
  const seats = await declareTable(db, { name: 'seats', fields: SEATS, ...more });
  await seats.put('a', SEAT);
  return seats;
}

test.each(WAYS)('on %s, each way to write is refused, and changes nothing', async (way) => {
  const db = await reach(way);
  const seats = await seatsOn(db, { ttl: Infinity });
  const optional = await declareTable(db, { name: 'seats', fields: OPTIONAL });
  const before = await db.tso();
  const partial = [
    ['update', { user: 'bo' }],
    ['increment', { visits: 1 }],
  ];
  for (const call of [
    ...[...WHOLE, ...partial].flatMap((write) => callsOf(db, seats, write)),
    ...callsOf(db, optional, ['replace', SEAT]),
    () => seats.mutateRows([{ put: 'a', values: SEAT, options: HOUR }]),
    () => seats.mutateRows([{ update: 'a', values: SEAT, options: HOUR }]),
  ])
    await expect(call(), String(call)).rejects.toMatchObject(REFUSAL);
  expect((await seats.raw.get('a')).cells).toEqual(
    (await seats.raw.get('a', { asOf: before })).cells,
  );
});

test.each([
  ["expiry: 'value'", SEATS, { expiry: 'value' }, WHOLE],
  ["expiry: 'record'", SEATS, { expiry: 'record' }, WHOLE],
  ["ttl: 'keep'", SEATS, { ttl: 'keep' }, WHOLE],
  ['one field', { user: SEATS.user }, {}, WHOLE.map(([kind]) => [kind, { user: 'ada' }])],
  [
    'optional fields',
    OPTIONAL,
    {},
    [
      ['put', SEAT],
      ['replace', { phone: '555' }, { ...HOUR, columns: ['phone'] }],
    ],
  ],
  [
    'optional fields beside required ones',
    SEATS,
    {},
    [
      ['update', { phone: '555', user: undefined }],
      ['update', { tags: { color: 'green' } }],
      ['increment', { hits: 1 }],
    ],
  ],
])('a ttl is taken with %s', async (_, fields, more, writes) => {
  const db = await reach('open');
  const seats = await seatsOn(db);
  const table = await declareTable(db, { name: 'seats', fields, ...more });
  for (const call of writes.flatMap((write) => callsOf(db, table, write))) {
    await seats.raw.replace('a', { 'd:user': 'ada', 'd:visits': 1n });
    await call();
    const { cells } = await seats.raw.get('a');
    expect(
      cells.some(({ tags }) => tags.length > 0),
      String(call),
    ).toBe(true);
  }
});

test('a saved expiry, an undeclared table and an undefined ttl need no option', async () => {
  const db = await reach('open');
  const seats = await seatsOn(db);
  await seats.put('a', SEAT, { ttl: undefined });
  await seats.replace('a', SEAT, { ttl: undefined });
  const undeclared = typedTable(seats.raw, { 'd:user': text, 'd:phone': text });
  await undeclared.replace('a', { 'd:user': 'bo' }, HOUR);
  expect((await seats.get('a')).user).toBe('bo');
  await seatsOn(db, { expiry: 'record' });
  const later = await seatsOn(db);
  await later.put('a', SEAT, HOUR);
  expect(await later.deadline('a')).toBeLessThan(Infinity);
});
