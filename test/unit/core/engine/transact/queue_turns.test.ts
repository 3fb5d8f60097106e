/** The turns of workers that take the head of a queue, on a simulated clock. */
import { expect, test } from 'vitest';
import { codecs, declareTable, orderedKey, required } from '../../../../../src/index.ts';
import { onStore } from '../../../../support/transactions.ts';

const SLOW_MS = 20;

/** Runs `use` on a table with the queues 'a' and 'b', whose heads are found as `by` says. */
const onQueues = (by: 'range' | 'index' | 'where', use) =>
  onStore(1, async (db, { clock, timers }) => {
    const jobs = await declareTable(db, {
      name: 'jobs',
      key: orderedKey('text', 'int'),
      fields: { queue: required(codecs.text), due: required(codecs.int), isNew: codecs.boolean },
      ...(by !== 'range' && { indexes: { byDue: { on: ['queue', 'due'] } } }),
    });
    const put = (table, queue, due) => table.put([queue, due], { queue, due, isNew: true });
    for (let due = 0; due < 100; due++) for (const queue of 'ab') await put(jobs, queue, due);
    let scans = 0;
    const take = (queue, ms, lastQueue = queue) =>
      db.transact(async (tx) => {
        const table = jobs.within(tx);
        // Both bounds differ in each scan, as those of a window of time do.
        const range = { gte: [queue, -1e6 + ++scans], lte: [lastQueue, 1e6 + scans], limit: 1 };
        const [job] = await (by === 'range' ? table : table.index('byDue')).scan({
          ...range,
          ...(by === 'where' && { where: { isNew: true } }),
        });
        await timers.sleep(typeof ms === 'function' ? ms() : ms);
        if (by === 'where') await table.update(job.row, { isNew: false });
        else table.delete(job.row);
        return job.values.due;
      });
    const add = (queue, due) => put(jobs, queue, due);
    const addInTx = (queue, due) => db.transact((tx) => put(jobs.within(tx), queue, due));
    /** Repeats `action` until `task` has ended, and returns the longest time that one has taken. */
    const beside = async (task, action) => {
      let [isOver, longestMs] = [false, 0];
      void task.finally(() => (isOver = true)).catch(() => undefined);
      for (let i = 1; !isOver; i++, await timers.sleep(3)) {
        const startMs = clock.monotonicMs();
        await action(i);
        longestMs = Math.max(longestMs, clock.monotonicMs() - startMs);
      }
      return longestMs;
    };
    await use({ take, add, addInTx, beside, remove: (queue, due) => jobs.delete([queue, due]) });
  });

const RIVALS = {
  workers: ({ take }) => take('a', 0),
  'transactions that add at the head': ({ addInTx }, i) => addInTx('a', -i),
  'puts at the head': ({ add }, i) => add('a', -i),
  'deletes at the head': ({ remove }, i) => remove('a', i - 1),
};

test.each([
  ['range', 'workers', 2],
  ['index', 'workers', 2],
  ['where', 'workers', 3],
  ['range', 'transactions that add at the head', 2],
  ['index', 'transactions that add at the head', 2],
  ['range', 'puts at the head', 3],
  ['index', 'puts at the head', 4],
  ['range', 'deletes at the head', 3],
  ['index', 'deletes at the head', 4],
] as const)('a slow worker by %s beside %s commits at attempt %i', (by, rival, attempts) =>
  onQueues(by, async (queues) => {
    const slow = queues.take('a', SLOW_MS);
    await queues.beside(slow, (i) => RIVALS[rival](queues, i));
    expect((await slow).attempts).toBe(attempts);
  }),
);

test.each(['range', 'index'] as const)('slow workers that keep joining by %s take turns', (by) =>
  onQueues(by, async ({ take, beside }) => {
    const all = [];
    const first = take('a', 10 * SLOW_MS);
    await beside(first, (i) => void (i < 90 && all.push(take('a', SLOW_MS + (i % 7)))));
    const results = await Promise.all([first, ...all]);
    expect(Math.max(...results.map(({ attempts }) => attempts))).toBeLessThanOrEqual(3);
    expect(new Set(results.map(({ value }) => value)).size).toBe(results.length);
  }),
);

test.each(['range', 'index'] as const)('a turn by %s delays no producer or other queue', (by) =>
  onQueues(by, async ({ take, add, addInTx, beside }) => {
    const workers = Promise.all([1, 2, 3].map(() => take('a', 5 * SLOW_MS)));
    const longestMs = await beside(workers, (i) =>
      Promise.all([take('b', 0), add('a', 1000 + i), addInTx('a', 2000 + i)]),
    );
    expect((await workers).map(({ attempts }) => attempts)).toEqual([1, 2, 2]);
    expect(longestMs).toBeLessThan(2 * SLOW_MS);
  }),
);

test('a worker of all queues does not yield to the later turns of each', () =>
  onQueues('index', async ({ take, beside }) => {
    const repeat = (task, queue, ms) => beside(task, () => take(queue, ms));
    // Its first run is slow, so that it loses when the others have their turns.
    let runs = 0;
    const quick = take('a', () => (runs++ === 0 ? 5 * SLOW_MS : 1), 'b');
    await Promise.all([...'ab'.repeat(8)].map((queue, i) => repeat(quick, queue, SLOW_MS + i)));
    expect((await quick).attempts).toBe(2);
  }));
