/** Rows that wait for the clock, on a simulated one: they keep their order and delay no other row. */
import { expect, test, vi } from 'vitest';
import { RowIntents } from '../../../../src/core/engine/index.ts';
import { ParkedWrites } from '../../../../src/core/engine/write/parked_writes.ts';
import { StoreMatcher } from '../../../../src/storage/region/scan/store_matcher.ts';
import { onStore } from '../../../support/transactions.ts';

const COUNT = 400;
const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const ONE = { 'f:n': 1 };

async function versioned(db) {
  await db.admin.createTable({ name: 'v', families: [{ name: 'f', VERSIONS: 1000 }] });
  return db.table('v');
}

const BURSTS = {
  increments: (_db, t) => times(COUNT, () => t.increment('hot', ONE)),
  replaces: (_db, t) => times(COUNT, (i) => t.replace('hot', { 'f:q': `${i}` })),
  'deletes and puts': (_db, t) =>
    times(2 * COUNT, (i) => (i % 2 === 0 ? t.delete('hot') : t.put('hot', { 'f:q': 'x' }))),
  'a batch': (_db, t) => [t.batch(times(COUNT, () => ({ increment: 'hot', amounts: ONE })))],
  transactions: (db) =>
    times(COUNT, () => db.transact((tx) => tx.table('v').increment('hot', ONE))),
  '130 rows': (_db, t) => times(130 * 80, (i) => t.increment(`hot${i % 130}`, ONE)),
};

test.each(Object.keys(BURSTS))('a hot row delays no other: %s', (kind) =>
  onStore(
    1,
    async (db, { clock }) => {
      const table = await versioned(db);
      const startMs = clock.monotonicMs();
      const burst = Promise.all(BURSTS[kind](db, table));
      await table.put('cold', { 'f:q': 'x' });
      await db.transact(async (tx) => tx.table('v').put('cold', { 'f:q': 'y' }));
      const coldMs = clock.monotonicMs() - startMs;
      await burst;
      expect(coldMs).toBeLessThan((clock.monotonicMs() - startMs) / 2);
      expect(db.engine.rows.parked).toMatchObject({ count: 0, bytes: 0 });
    },
    { logSegmentBytes: 4 * 1024 * 1024 },
  ),
);

test('parked writes keep their versions and order, across a split and with other rows', () =>
  onStore(2, async (db) => {
    const table = await versioned(db);
    const writes = times(COUNT, (i) => [
      table.append('hot', { 'f:q': `${i},` }),
      i % 150 === 0 &&
        table.mutateRows([{ put: 'hot', values: { 'f:x': '' } }, { delete: 'near' }]),
      table.append('near', { 'f:q': `${i},` }),
    ]);
    await db.admin.split('v', 'x');
    await Promise.all(writes.flat());
    const hot = await table.get('hot', { columns: ['f:q'], versions: 1000 });
    expect(hot.cells).toHaveLength(COUNT);
    expect(hot.text('f:q')).toBe(times(COUNT, (i) => `${i},`).join(''));
    const near = times(COUNT, (i) => `${i},`).slice(300);
    expect((await table.get('near')).text('f:q')).toBe(near.join(''));
  }));

test('queued writes keep their order when they meet a write intent and a barrier together', () =>
  onStore(7, async (db, { timers }) => {
    const state = db.engine.catalog.get('t');
    const row = Buffer.from('r');
    const openFirst = state.closeGate();
    const writes = times(5, (i) => db.table('t').append(row, { 'f:q': `${i}` }));
    state.intents = new RowIntents(state, { timers, waitMs: () => 1000 });
    state.intents.put(row, { label: 'prepared', txnId: 1n });
    openFirst();
    const openSecond = state.closeGate();
    await timers.sleep(1);
    openSecond();
    await timers.sleep(1);
    state.intents.remove(row, 1n);
    await Promise.all(writes);
    expect((await db.table('t').get(row)).text('f:q')).toBe('01234');
  }));

test('close waits for parked writes', () =>
  onStore(3, async (db) => {
    const table = await versioned(db);
    const writes = Promise.all(times(COUNT, () => table.increment('hot', ONE)));
    await db.close();
    expect((await writes).at(-1).result.int64('f:n')).toBe(BigInt(COUNT));
  }));

test('a transaction that waits for a hot row leaves its other rows free', () =>
  onStore(4, async (db, { timers }) => {
    const table = await versioned(db);
    const burst = Promise.all(BURSTS.increments(db, table));
    const both = db.transact(async (tx) => {
      for (const row of ['hot', 'cold']) tx.table('v').put(row, { 'f:q': 'last' });
    });
    await timers.sleep(5);
    const coldTso = await table.put('cold', { 'f:q': 'first' });
    const lastTso = (await burst).at(-1).tso;
    expect(coldTso).toBeLessThan(lastTso);
    expect((await both).tso).toBeGreaterThan(lastTso);
  }));

const NEW_VERSIONS = { name: 'f', NEW_VERSION_BEHAVIOR: true };
const same = () => ({ 'f:a': 'x', 'f:b': 'y' });
const fresh = (i) => ({ [`f:token${i}`]: 'x' });

test.each([
  ['the same columns', same, 3_600_000, ['f']],
  ['new columns', fresh, 3_600_000, ['f']],
  ['a column that has expired', (i) => ({ [i < 350 ? 'f:a' : 'f:b']: 'x' }), 100, ['f']],
  ['a row that has expired', same, 1, ['f']],
  ['a row of new columns that has expired', fresh, 1, ['f']],
  ['NEW_VERSION_BEHAVIOR', same, 3_600_000, [NEW_VERSIONS]],
  ['an expired row with NEW_VERSION_BEHAVIOR', same, 1, [NEW_VERSIONS, 'g']],
])('a replace does not walk the past of %s', (_name, valuesOf, ttl, families) =>
  onStore(5, async (db, { timers }) => {
    await db.admin.createTable({ name: 's', families });
    const renew = async (from, count) => {
      for (let i = from; i < from + count; i++) {
        const replace = (on) => on.table('s').replace('session', valuesOf(i), { ttl });
        await (i % 2 === 0 ? replace(db) : db.transact(replace));
        await timers.sleep(3);
      }
    };
    await renew(0, 400);
    const match = vi.spyOn(StoreMatcher.prototype, 'match');
    await renew(400, 100);
    const cellsPerReplace = match.mock.calls.length / 100;
    match.mockRestore();
    expect(cellsPerReplace).toBeLessThan(100);
  }),
);

test('a replace deletes what it did not read with NEW_VERSION_BEHAVIOR, and only that', () =>
  onStore(8, async (db, { clock }) => {
    await db.admin.createTable({ name: 's', families: [NEW_VERSIONS, 'g'] });
    const table = db.table('s');
    const columns = async () =>
      (await table.get('r')).cells.map(
        ({ family, qualifier }) => `${family}:${Buffer.from(qualifier).toString()}`,
      );
    const options = { ttl: 60_000 };
    await table.put('r', { 'f:old': 'x', 'g:old': 'x' }, { ts: 1000 });
    await table.put('r', { 'f:now': 'x' });
    await table.put('r', { 'f:ahead': 'x' }, { ts: Math.floor(clock.nowMs()) + 20 });
    await table.replace('r', { 'f:a': 'x' }, options);
    expect(await columns()).toEqual(['f:a']);
    await table.put('r', { 'f:late': 'x', 'g:late': 'x' }, { ts: 2000 });
    await table.replace('r', { 'f:b': 'x' }, { ...options, columns: ['f:a', 'f:b'] });
    expect(await columns()).toEqual(['f:b', 'f:late', 'g:late']);
    const ts = Math.floor(clock.nowMs()) + 3_600_000;
    await table.put('r', { 'f:far': 'x' }, { ts });
    await expect(table.replace('r', { 'f:c': 'x' }, options)).rejects.toThrow(/ahead of the clock/);
    await table.delete('r', { columns: ['f:far'], ts });
    await table.replace('r', { 'f:c': 'x' }, options);
    expect(await columns()).toEqual(['f:c']);
  }));

test('the writes of a hot row stay parked after they have waited for a write intent', () =>
  onStore(9, async (db, { timers }) => {
    const table = await versioned(db);
    const state = db.engine.catalog.get('v');
    const { parked } = db.engine.rows;
    let ended = 0;
    const burst = () => times(COUNT, () => table.increment('hot', ONE).finally(() => ended++));
    const first = burst();
    state.intents = new RowIntents(state, { timers, waitMs: () => 1000 });
    state.intents.put(Buffer.from('hot'), { label: 'prepared', txnId: 1n });
    await timers.sleep(20);
    state.intents.remove(Buffer.from('hot'), 1n);
    await timers.sleep(1);
    const second = burst();
    await timers.sleep(40);
    expect(ended).toBeLessThan(COUNT / 2);
    expect(parked.count).toBeGreaterThan(1.5 * COUNT);
    const counts = (await Promise.all([...first, ...second])).map(({ result }) =>
      result.int64('f:n'),
    );
    expect(counts).toEqual(times(2 * COUNT, (i) => BigInt(i + 1)));
    expect(parked).toMatchObject({ count: 0, bytes: 0 });
  }));

test('a write that was parked before a part of a batch began does not end the wait for it', async () => {
  const parked = new ParkedWrites();
  parked.add(0);
  expect(await parked.unlessParked(Promise.resolve(), parked.total)).toBe(true);
  const waited = parked.unlessParked(new Promise(() => undefined), parked.total);
  parked.add(0);
  expect(await waited).toBe(false);
});

test('a put with a timestamp from the clock wins over the replaces that were acknowledged', () =>
  onStore(6, async (db, { clock }) => {
    const table = db.table('t');
    await Promise.all(times(100, (i) => table.replace('r', { 'f:q': `${i}` }, { ttl: 60_000 })));
    await table.put('r', { 'f:q': 'own' }, { ts: Math.floor(clock.nowMs()) });
    expect((await table.get('r')).text('f:q')).toBe('own');
  }));
