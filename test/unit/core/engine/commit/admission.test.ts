/** Every kind of write is throttled when memory is short, and a transaction loses nothing by it. */
import { expect, test } from 'vitest';
import type { StoreConnection } from '../../../../../src/embedded/index.ts';
import { contentOf, onStore } from '../../../../support/transactions.ts';

const LIMIT = 4 << 20;
const values = { 'f:q': 'v' };

const slowedOf = (store: StoreConnection): number => store.status().counters['commits_slowed']!;

/** Runs `work` while memory that no flush can free fills 85 % of the limit. */
function underPressure(work: (store: StoreConnection) => Promise<void>): Promise<void> {
  const run = async (store: StoreConnection): Promise<void> => {
    const { memory } = store.engine.queue;
    const bytes = Math.floor(0.85 * LIMIT) - memory.heapBytes;
    memory.grew(bytes);
    await work(store);
    memory.released(bytes);
  };
  return onStore(1, run, { memstoreBytes: LIMIT });
}

const WRITES: Record<string, (store: StoreConnection) => Promise<unknown>> = {
  'a put': (store) => store.table('t').put('r', values),
  mutateRows: (store) => store.table('t').mutateRows([{ delete: 'other' }, { put: 'r', values }]),
  'a batch': (store) => store.table('t').batch([{ put: 'r', values }]),
  'a transaction in a region': (store) =>
    store.table('t').transact('r', async (tx) => tx.put('r', values)),
  'a transaction over tables': (store) =>
    store.transact(async (tx) => tx.table('t').put('r', values)),
  'a labelled transaction': async ({ transactions }) => {
    await transactions.begin({ label: 'l' });
    await transactions.load({ label: 'l' }, 0, [{ put: 'r', values }], { table: 't' });
    await transactions.commit({ label: 'l' }, { onePhase: true });
  },
};

test.each(Object.keys(WRITES))('%s is throttled once when memory is short', (name) =>
  underPressure(async (store) => {
    await WRITES[name]!(store);
    expect(slowedOf(store)).toBe(1);
    expect(await contentOf(store)).toEqual(['r f:q=v']);
  }),
);

test.each(Object.keys(WRITES))('%s is not throttled otherwise', (name) =>
  onStore(1, async (store) => {
    await WRITES[name]!(store);
    expect(slowedOf(store)).toBe(0);
  }),
);

test('a throttled put is committed within its call, and resolves after the wait', () =>
  underPressure(async (store) => {
    const { queue, env } = store.engine;
    await store.table('t').put('first', values);
    const [commits, startMs] = [queue.commits, env.clock.monotonicMs()];
    const put = store.table('t').put('r', values, { durability: 'SKIP_WAL' });
    expect(queue.commits).toBe(commits + 1);
    await put;
    expect(env.clock.monotonicMs() - startMs).toBeGreaterThanOrEqual(2);
  }));

test('a flush is never throttled', () =>
  underPressure(async (store) => {
    await store.table('t').put('r', values);
    await store.admin.flush('t');
    expect(slowedOf(store)).toBe(1);
  }));

test('throttling starves none of the transactions on a hot row', () =>
  underPressure(async (store) => {
    const table = store.table('t');
    const client = async (): Promise<void> => {
      for (let i = 0; i < 60; i++) {
        await table.transact('r', async (tx) => {
          const count = Number((await tx.get('r'))?.text('f:q') ?? 0);
          tx.put('r', { 'f:q': String(count + 1) });
        });
      }
    };
    await Promise.all([client(), client(), client()]);
    expect(await contentOf(store)).toEqual(['r f:q=180']);
  }));
