/** The typed operations of a transaction give what the same untyped ones would, on every connection. */
import { expect, test, vi } from 'vitest';
import { codecs, declareTable, required } from '../../../../src/index.ts';
import { outcomeOf, reach, transactRegion } from '../../../support/ways.ts';

const NOT_FOUND = 'RecordNotFoundException';
const FIELDS = { name: required(codecs.text), note: codecs.text, hits: codecs.long };
const declare = (db, more = {}) => declareTable(db, { name: 'users', fields: FIELDS, ...more });

test.each(['open', 'connect'])('an update needs its record at its turn, on %s', async (way) => {
  const db = await reach(way);
  const users = await declare(db);
  await users.put('ada', { name: 'Ada' });
  await users.raw.put('leftover', { 'd:note': 'x' });
  const removals = [
    (own) => own.delete('ada'),
    (own, tx) => tx.table('users').replace('ada', {}),
    (own, tx) => tx.table('users').delete('ada', { columns: ['d:name'] }),
  ];
  for (const remove of removals) {
    for (const isAwaited of [true, false]) {
      const running = db.transact(async (tx) => {
        const own = users.within(tx);
        const read = own.getMany(['ada']);
        if (isAwaited) await read;
        remove(own, tx);
        await own.update('ada', { note: 'lost' });
      });
      expect(await outcomeOf(running), String(remove)).toBe(NOT_FOUND);
    }
  }
  const update = (row) =>
    users.transact(row, (tx) => tx.get(row).then(() => tx.update(row, { note: 'new' })));
  expect(await outcomeOf(update('leftover'))).toBe(NOT_FOUND);
  await update('ada');
  expect(await users.get('ada')).toEqual({ name: 'Ada', note: 'new' });
});

test('a put that the table cannot take throws at its call', async () => {
  const db = await reach('open');
  const users = await declare(db);
  await db.admin.split('users', 'm');
  await transactRegion(users, async (tx) => {
    expect(() => tx.put('z', { name: 'Zoe' })).toThrow('out of range');
    expect(() => tx.put('a', { name: 'é'.repeat(6_000_000) })).toThrow('exceeds limit');
    const row = Buffer.from('b');
    tx.put(row, { name: 'Bob' });
    row.write('c');
  });
  expect((await users.scan().toArray()).map(({ row }) => row)).toEqual(['b']);
});

test("a spy on the transaction's table sees the program's own calls, and no typed ones", async () => {
  const db = await reach('open');
  const users = await declare(db);
  await db.transact(async (tx) => {
    const raw = tx.table('users');
    const spies = [vi.spyOn(raw, 'put'), vi.spyOn(raw, 'get')];
    const own = { ...users.within(raw) };
    own.put('ada', { name: 'Ada' });
    expect(await own.get('ada')).toEqual({ name: 'Ada' });
    await own.raw.get('ada');
    expect(spies.map(({ mock }) => mock.calls.length)).toEqual([0, 1]);
  });
});

test('a write wins over a cell of a file that is ahead of the clock, if it has read that', async () => {
  const db = await reach('open');
  const users = await declare(db);
  const ts = Date.now() + 3_600_000;
  await users.raw.put('ada', { 'd:name': 'Ada', 'd:hits': 1n }, { ts });
  await users.raw.put('bob', { 'd:name': 'Bob', 'd:hits': 1n }, { ts });
  await db.admin.flush('users');
  await transactRegion(users, async (tx) => {
    await tx.get('ada');
    await tx.update('ada', { name: 'Ada L.' });
    await tx.increment('bob', { hits: 2 });
  });
  expect(await users.getMany(['ada', 'bob'])).toEqual([
    { name: 'Ada L.', hits: 1n },
    { name: 'Bob', hits: 3n },
  ]);
});
