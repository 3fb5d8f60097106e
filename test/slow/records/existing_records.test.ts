/** A declaration that leaves out an always required field changes records, and creates none. */
import { expect, test, vi } from 'vitest';
import { codecs, declareTable, required } from '../../../src/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { WAYS, reach } from '../../support/ways.ts';

const { text, long } = codecs;
const SCRIPT = { note: text, hits: long };
const PROGRAM = { email: required(text), ...SCRIPT };
const inBatch = (table, operation) => table.batch([operation], { throwOnError: true });

/** Each write, and the record that it leaves of `{ hits: 1n }`. */
const WRITES = [
  [(t, row) => t.put(row, { note: 'n' }), { note: 'n', hits: 1n }],
  [(t, row) => t.put(row, { note: 'n' }, { ttl: '1h' }), { note: 'n', hits: 1n }],
  [(t, row) => t.replace(row, { note: 'n' }), { note: 'n' }],
  [(t, row) => t.increment(row, { hits: 1 }), { hits: 2n }],
  [(t, row) => t.update(row, { note: 'n' }), { note: 'n', hits: 1n }],
];
const IN_LISTS = [
  [(t, put) => inBatch(t, { put, values: { note: 'n' } }), { note: 'n', hits: 1n }],
  [(t, replace) => inBatch(t, { replace, values: { note: 'n' } }), { note: 'n' }],
  [(t, increment) => inBatch(t, { increment, amounts: { hits: 1 } }), { hits: 2n }],
];
const IN_TRANSACTIONS = WRITES.map(([write, record]) => [
  (t, row) => t.transact(row, async (tx) => write(tx, row)),
  record,
]);
const IN_MUTATE_ROWS = [
  [(t, put) => t.mutateRows([{ put, values: { note: 'n' } }]), { note: 'n', hits: 1n }],
  [(t, increment) => t.mutateRows([{ increment, amounts: { hits: 1 } }]), { hits: 2n }],
];

const KINDS = [...WAYS, 'native'].flatMap((way) => [
  [way, {}],
  [way, { expiry: 'record' }],
  ...(way === 'native' ? [] : [[way, { indexes: { byNote: { on: ['note'] } } }]]),
]);

test.each(KINDS)('on %s with %o, each write needs its record', async (way, more) => {
  const db = await reach(way);
  const program = await declareTable(db, { name: 'users', fields: PROGRAM, ...more });
  const script = await declareTable(db, { name: 'users', fields: SCRIPT, ...more });
  const writes = [...WRITES, ...IN_LISTS, ...IN_TRANSACTIONS];
  if (!('expiry' in more)) writes.push(...IN_MUTATE_ROWS);
  for (const [i, [write, record]] of writes.entries()) {
    await expect(write(script, 'absent'), `write ${i}`).rejects.toMatchObject({
      code: 'RecordNotFoundException',
      message: expect.stringContaining('leaves out the required field email'),
    });
    await program.put(`r${i}`, { email: 'a@x', hits: 1n });
    await write(script, `r${i}`);
    expect(await program.get(`r${i}`), `write ${i}`).toEqual({ email: 'a@x', ...record });
  }
  expect(await program.raw.exists('absent')).toBe(false);
  if ('indexes' in more)
    expect(await program.index('byNote').count()).toBe(
      await program.count({ where: { note: 'n' } }),
    );
});

test('a put or update commits at once, unless an earlier write is queued', async () => {
  const db = await reach('open');
  const program = await declareTable(db, { name: 'users', fields: PROGRAM });
  const script = await declareTable(db, { name: 'users', fields: SCRIPT });
  await program.put('ada', { email: 'a@x' });
  const commit = vi.spyOn(db.engine.queue, 'commit');
  const atOnce = [script.put('ada', { hits: 1n }), script.update('ada', { hits: 2n })];
  expect(commit).toHaveBeenCalledTimes(2);
  await Promise.all(atOnce);
  await Promise.all([script.replace('ada', { note: 'old' }), script.put('ada', { note: 'new' })]);
  expect(await program.get('ada')).toEqual({ email: 'a@x', note: 'new' });
});

test("a write finds its record by the table's required fields, not by its own", async () => {
  const db = await reach('open');
  const program = await declareTable(db, { name: 'users', fields: PROGRAM });
  const script = await declareTable(db, { name: 'users', fields: SCRIPT });
  await program.put('ada', { email: 'a@x' });
  await program.raw.put('leftover', { 'd:note': 'old' });

  await script.update('ada', { note: 'n' });
  expect(await program.get('ada')).toEqual({ email: 'a@x', note: 'n' });
  const change = script.transact('leftover', async (tx) => {
    expect(await tx.get('leftover')).toEqual({ note: 'old' });
    await tx.update('leftover', { note: 'n' });
  });
  await expect(change).rejects.toThrow('does not exist');
  const outcomes = await script.batch(
    [
      { replace: 'ada', values: { hits: 1n } },
      { delete: 'ada' },
      { replace: 'ada', values: { hits: 2n } },
    ],
    { throwOnError: false },
  );
  expect(outcomes.map(({ ok }) => ok)).toEqual([true, true, false]);
});

test.each(WAYS)(
  'on %s, the writes of a record take effect in the order of their calls',
  async (way) => {
    const db = await reach(way);
    const program = await declareTable(db, { name: 'users', fields: PROGRAM });
    const script = await declareTable(db, { name: 'users', fields: SCRIPT });
    await program.put('ada', { email: 'a@x' });
    await Promise.all([
      script.put('ada', { note: 'first' }),
      script.replace('ada', { hits: 1n }),
      script.increment('ada', { hits: 1 }),
      script.update('ada', { note: 'last' }),
    ]);
    expect(await program.get('ada')).toEqual({ email: 'a@x', note: 'last', hits: 2n });
  },
);

test("a put still renews the deadline of expiry: 'record'", async () => {
  const machine = new TestMachine();
  await using db = await machine.open();
  const sessions = { name: 'sessions', ttl: '10s', expiry: 'record' } as const;
  const program = await declareTable(db, { ...sessions, fields: PROGRAM });
  const script = await declareTable(db, { ...sessions, fields: SCRIPT });
  await program.put('ada', { email: 'a@x' });
  machine.clock.advance(6000);
  await script.put('ada', { note: 'n' });
  machine.clock.advance(6000);
  expect(await program.get('ada')).toEqual({ email: 'a@x', note: 'n' });
});

test('a field that was made optional may be left out', async () => {
  const db = await reach('open');
  await declareTable(db, { name: 'users', fields: PROGRAM });
  await declareTable(db, { name: 'users', fields: { ...PROGRAM, email: text } });
  const next = await declareTable(db, { name: 'users', fields: SCRIPT });
  await next.put('bo', { note: 'n' });
  expect(await next.count()).toBe(1);
});
