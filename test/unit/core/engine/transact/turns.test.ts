/** Transactions that lose a conflict get turns, on a simulated clock. */
import { expect, test } from 'vitest';
import { outsideWork } from '../../../../../src/base/calls/index.ts';
import { Caller } from '../../../../../src/core/engine/index.ts';
import { TURN_LEASE_MS_MIN } from '../../../../../src/core/engine/commit/turns.ts';
import { toTransact } from '../../../../../src/base/calls/index.ts';
import { onStore } from '../../../../support/transactions.ts';

const ONE = { 'f:n': 1 };
const add = (tx) => tx.table('t').increment('hot', ONE);

test('the transactions of a hot row commit oldest first, and share syncs', async () => {
  await onStore(1, async (db, env) => {
    const times = new Set();
    // Work that waits overlaps, and so conflicts.
    const pause = env.timers.sleep(1);
    const work = (tx) => pause.then(() => add(tx));
    const run = () => db.transact(work).finally(() => times.add(env.clock.monotonicMs()));
    const all = await Promise.all(Array.from({ length: 200 }, run));
    expect(all.map(({ value }) => Number(value['f:n']))).toEqual(all.map((_, i) => i + 1));
    expect(all.map(({ attempts }) => attempts)).toEqual(all.map((_, i) => (i === 0 ? 1 : 2)));
    expect(times.size).toBeLessThan(5);
  });
});

const READS = { row: (t) => t.get('hot'), range: (t) => t.scan({ prefix: 'h' }) };

test.each([
  ['row', 'transactions', 2],
  ['range', 'transactions', 2],
  ['row', 'plain writes', 3],
  ['range', 'plain writes', 3],
])('a slow reader of a %s beside %s commits at attempt %i', async (read, writers, attempts) => {
  await onStore(2, async (db, { timers }) => {
    const sums = [];
    let isOver = false;
    const write = () =>
      writers === 'transactions'
        ? db.transact(add).then(({ value }) => value['f:n'])
        : db
            .table('t')
            .increment('hot', ONE)
            .then(({ result }) => result.int64('f:n'));
    const slow = db.transact(async (tx) => {
      await READS[read](tx.table('t'));
      await timers.sleep(3 * TURN_LEASE_MS_MIN);
      tx.table('t').put('report', { 'f:q': '1' });
    });
    void slow.finally(() => (isOver = true));
    for (; !isOver; await timers.sleep(100)) sums.push(write());
    expect((await slow).attempts).toBe(attempts);
    expect(await Promise.all(sums)).toEqual(sums.map((_, i) => BigInt(i + 1)));
  });
});

test('a stalled client costs the others one lease, however many turns it waits for', async () => {
  await onStore(3, async (db, { clock, timers }) => {
    const session = {};
    const stall = timers.sleep(60_000);
    const stalled = Array.from({ length: 20 }, (_, i) => {
      let runs = 0;
      const work = async (tx) => void (await Promise.all([add(tx), ++runs > 1 && stall]));
      return new Caller(db, 0).transact(toTransact(work), { id: `${i}`, session }, work);
    });
    await stalled[0];
    const startMs = clock.monotonicMs();
    const { attempts } = await db.transact(add, { attemptsMax: 1 });
    expect([attempts, Math.round((clock.monotonicMs() - startMs) / TURN_LEASE_MS_MIN)]).toEqual([
      1, 1,
    ]);
    await Promise.all(stalled);
    expect((await db.table('t').get('hot')).int64('f:n')).toBe(21n);
  });
});

test("calls from a transaction's work do not wait for its turn", async () => {
  await onStore(4, async (db, { clock }) => {
    const startMs = clock.monotonicMs();
    const work = async (tx) => {
      await add(tx);
      tx.table('t').put('log', { 'f:last': 'outer' });
      await outsideWork(() => db.transact((inner) => inner.table('t').increment('log', ONE)));
    };
    const all = await Promise.all([1, 2, 3].map(() => db.transact(work)));
    const runs = all.reduce((sum, { attempts }) => sum + attempts, 0);
    const rows = await db.table('t').getMany(['hot', 'log']);
    expect(rows.map((row) => row.int64('f:n'))).toEqual([3n, BigInt(runs)]);
    expect(clock.monotonicMs() - startMs).toBeLessThan(TURN_LEASE_MS_MIN);
  });
});
