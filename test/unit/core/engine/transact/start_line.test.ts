/** Transactions start one after another, unless their work waits. */
import { expect, test, vi } from 'vitest';
import { outsideWork } from '../../../../../src/base/calls/index.ts';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import { contentOf, onStore } from '../../../../support/transactions.ts';

const add = async (tx, row = 'hot') => {
  const before = (await tx.table('t').get(row))?.int64('f:n') ?? 0n;
  tx.table('t').put(row, { 'f:n': before + 1n });
  return Number(before);
};
const many = (count, run) => Promise.all(Array.from({ length: count }, (_, i) => run(i)));

test('work without I/O does not conflict, commits in call order, and shares syncs', () =>
  onStore(1, async (db, { clock }) => {
    const times = new Set();
    const all = await many(200, () =>
      db.transact(add).finally(() => times.add(clock.monotonicMs())),
    );
    expect(all.map(({ value, attempts }) => [value, attempts])).toEqual(all.map((_, i) => [i, 1]));
    expect(times.size).toBeLessThan(5);
  }));

test('work begins within its call, so the caller may reuse what it reads', () =>
  onStore(5, async (db) => {
    const row = Buffer.alloc(1);
    const values = {};
    await many(5, (i) => {
      row.write(`${i}`);
      values['f:q'] = `v${i}`;
      return db.transact(async (tx) => tx.table('t').put(row, values));
    });
    expect(await contentOf(db)).toEqual([0, 1, 2, 3, 4].map((i) => `${i} f:q=v${i}`));
  }));

test('work that waits in line sees its own writes above the deletes before it', () =>
  onStore(6, async (db) => {
    const all = await many(20, (i) =>
      db.transact(async (tx) => {
        const table = tx.table('t');
        table.put('r', { 'f:q': `${i}` });
        const seen = (await table.get('r'))?.text('f:q');
        if (i % 2 === 1) table.delete('r');
        return seen;
      }),
    );
    expect(all.map(({ value, attempts }) => [value, attempts])).toEqual(
      all.map((_, i) => [`${i}`, 1]),
    );
  }));

test.each([
  ['get', (table) => table.get('hot')],
  ['getSync', (table) => table.getSync('hot')],
  ['scan', async (table) => (await table.scan().toArray())[0]],
  ['a late get', (table) => Promise.resolve().then(() => table.get('hot'))],
  ['a get beside tx', async (table, tx) => (await Promise.all([tx.get('x'), table.get('hot')]))[1]],
])('work that reads outside tx (%s) conflicts with the commits since its call', async (_, read) => {
  await using db = await openEmbedded();
  await db.admin.createTable({ name: 't', families: ['f'] });
  const work = async (tx) => {
    // As a second connection of this process would, whose reads are not refused.
    const before =
      (await outsideWork(() => read(db.table('t'), tx.table('t'))))?.int64('f:n') ?? 0n;
    tx.table('t').put('hot', { 'f:n': before + 1n });
  };
  await many(8, () => db.transact(work, { isolation: 'snapshot' }));
  expect((await db.table('t').get('hot')).int64('f:n')).toBe(8n);
});

test('reads of other callers make no transaction conflict', () =>
  onStore(7, async (db) => {
    const all = await many(20, () => Promise.all([db.transact(add), db.table('t').get('hot')]));
    expect(all.map(([{ attempts }]) => attempts)).toEqual(all.map(() => 1));
  }));

test('work that waits for I/O overlaps', () =>
  onStore(2, async (db, { clock, timers }) => {
    const startMs = clock.monotonicMs();
    await many(50, (i) => db.transact((tx) => timers.sleep(100).then(() => add(tx, `r${i}`))));
    expect(clock.monotonicMs() - startMs).toBeLessThan(200);
  }));

test('work may wait for a transaction that stands behind it', () =>
  onStore(3, async (db) => {
    const first = db.transact(async () => {
      await Promise.resolve();
      return (await second).value;
    });
    const second = db.transact(add);
    expect((await first).value).toBe(0);
  }));

test('nested transactions, and work that throws, leave the line free', () =>
  onStore(4, async (db) => {
    const fail = () => {
      throw new Error('no');
    };
    await many(20, (i) =>
      db.transact(async (tx) => {
        await expect(db.transact(fail)).rejects.toThrow('no');
        await outsideWork(() => db.transact(add));
        await add(tx, `r${i}`);
      }),
    );
    expect((await db.table('t').get('hot')).int64('f:n')).toBe(20n);
    expect(db.engine.turns.starts.isBusy).toBe(false);
  }));

test('the line moves under fake timers, past work that waits for one', async () => {
  await using db = await openEmbedded();
  await db.admin.createTable({ name: 't', families: ['f'] });
  vi.useFakeTimers({ toFake: ['setTimeout', 'setImmediate', 'queueMicrotask'] });
  try {
    const slow = db.transact(() => new Promise((resolve) => setTimeout(resolve, 1000, 'late')));
    await many(100, () => db.transact(add));
    vi.advanceTimersByTime(1000);
    expect((await slow).value).toBe('late');
  } finally {
    vi.useRealTimers();
  }
  expect((await db.table('t').get('hot')).int64('f:n')).toBe(100n);
});
