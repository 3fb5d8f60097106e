/** Writes of one cell that follow each other within a millisecond. */
import { afterEach, expect, test, vi } from 'vitest';
import { openEngine } from '../../../../../src/core/engine/index.ts';
import type { EmbeddedConnection } from '../../../../../src/core/engine/index.ts';
import { memoryEnv, simEnv } from '../../../../../src/io/index.ts';
import type { Env, SimEnv } from '../../../../../src/io/index.ts';
import type { Table } from '../../../../../src/base/model/index.ts';
import { TestClock } from '../../../../../src/testing/index.ts';

const SPEC = { name: 't', families: [{ name: 'f', VERSIONS: 5 }, 'one'] };

interface Subject {
  readonly store: EmbeddedConnection;
  readonly table: Table;
  /** Returns how often a write has slept. */
  readonly sleeps: () => number;
}

async function withTable(env: Env, work: (subject: Subject) => Promise<void>): Promise<void> {
  await using store = await openEngine('/data', {
    env,
    logSegmentBytes: 65_536,
    durability: 'SKIP_WAL',
  });
  if (!(await store.admin.tableExists('t'))) await store.admin.createTable(SPEC);
  const sleep = vi.spyOn(env.timers, 'sleep');
  await work({ store, table: store.table('t'), sleeps: () => sleep.mock.calls.length });
}

/** Runs under a clock that moves only by the sleeps of the store. */
function withSlowClock(work: (subject: Subject) => Promise<void>): Promise<void> {
  const env = memoryEnv();
  const clock = new TestClock();
  const timers = {
    after: env.timers.after.bind(env.timers),
    soon: env.timers.soon.bind(env.timers),
    sleep: (ms: number) => env.timers.sleep(0).then(() => clock.advance(ms)),
  };
  return withTable({ ...env, clock, timers }, work);
}

const versionsOf = async (table: Table, row = 'r'): Promise<string[]> =>
  (await table.get(row, { versions: 5 }))?.cells.map(({ value }) => String(Buffer.from(value))) ??
  [];

afterEach(() => void vi.useRealTimers());

const WRITES: Record<string, (table: Table, value: string) => Promise<unknown>> = {
  put: (table, value) => table.put('r', { 'f:q': value }),
  batch: (table, value) => table.batch([{ put: 'r', values: { 'f:q': value } }]),
  mutateRow: (table, value) => table.mutateRow('r', [{ put: 'r', values: { 'f:q': value } }]),
  mutateRows: (table, value) => table.mutateRows([{ put: 'r', values: { 'f:q': value } }]),
  checkAndMutate: (table, value) =>
    table.checkAndMutate(
      'r',
      { column: 'one:q', value: null },
      { put: 'r', values: { 'f:q': value } },
    ),
  transact: (table, value) => table.transact('r', async (tx) => tx.put('r', { 'f:q': value })),
};

test.each(Object.entries(WRITES))('awaited calls of %s keep their versions', (_, write) =>
  withSlowClock(async ({ table, sleeps }) => {
    for (const value of ['a', 'b', 'c']) await write(table, value);
    expect([await versionsOf(table), sleeps()]).toEqual([['c', 'b', 'a'], 2]);
  }),
);

test('awaited puts keep their versions in a row that is ahead of the clock', () =>
  withSlowClock(async ({ table }) => {
    for (let i = 0; i < 9; i++) await Promise.all([table.delete('r'), WRITES.put(table, 'a')]);
    for (const value of ['b', 'c']) await WRITES.put(table, value);
    expect(await versionsOf(table)).toEqual(['c', 'b', 'a']);
  }));

test('a put follows awaited appends', () =>
  withSlowClock(async ({ table }) => {
    for (const value of ['a', 'b', 'c']) await table.append('r', { 'f:q': value });
    await table.put('r', { 'f:q': 'd' });
    expect(await versionsOf(table)).toEqual(['d', 'abc', 'ab', 'a']);
  }));

test('other cells, other families, own timestamps and concurrent puts do not wait', () =>
  withSlowClock(async ({ table, sleeps }) => {
    await table.put('r', { 'f:q': 'a', 'one:q': 'a' });
    await table.put('r', { 'one:q': 'b', 'f:other': 'b' });
    await table.put('r', { 'f:q': 'b' }, { ts: 1 });
    await table.put('s', { 'f:q': 'b' });
    await Promise.all(['a', 'b'].map((value) => table.put('u', { 'f:q': value })));
    await table.batch(['a', 'b'].map((value) => ({ put: 'v', values: { 'f:q': value } })));
    expect([await versionsOf(table, 'v'), sleeps()]).toEqual([['b'], 0]);
  }));

test('writes behind a waiting put keep their order and share its wait', () =>
  withSlowClock(async ({ table, sleeps }) => {
    await table.put('r', { 'f:q': 'a' });
    await Promise.all(['b', 'c', 'd'].map((value) => table.put('r', { 'f:q': value })));
    expect([await versionsOf(table), sleeps()]).toEqual([['d', 'a'], 1]);
    await Promise.all([table.put('r', { 'f:q': 'e' }), table.delete('r')]);
    expect(await versionsOf(table)).toEqual([]);
  }));

test('a put that waits for the clock is committed before a close', () =>
  withSlowClock(async ({ store, table }) => {
    const first = await table.put('r', { 'f:q': 'a' });
    const [second] = await Promise.all([table.put('r', { 'f:q': 'b' }), store.close()]);
    expect(second >> 18n).toBe((first >> 18n) + 1n);
  }));

test.each([{ delete: 'r' }, { delete: 'r', spec: { columns: ['f:q'] } }])(
  'the delete %j hides only the puts before it in its batch',
  (marker) =>
    withSlowClock(async ({ table }) => {
      const put = { put: 'r', values: { 'f:q': 'b' } };
      for (const batch of [
        [marker, put],
        [put, marker],
      ]) {
        await table.put('r', { 'f:q': 'a' });
        await table.batch(batch);
        expect(await versionsOf(table)).toEqual(batch[1] === put ? ['b'] : []);
      }
    }),
);

test.each(['TestClock', 'fake Date'])(
  'under a %s, one put waits and the last one stays',
  (kind) => {
    if (kind === 'fake Date') vi.useFakeTimers({ toFake: ['Date', 'performance'] });
    const env = kind === 'fake Date' ? memoryEnv() : { ...memoryEnv(), clock: new TestClock() };
    return withTable(env, async ({ table, sleeps }) => {
      for (const value of ['a', 'b', 'c', 'd']) await table.put('r', { 'f:q': value });
      expect([await versionsOf(table), sleeps()]).toEqual([['d'], 2]);
      expect(Number((await table.get('r'))!.cells[0]!.ts)).toBe(env.clock.nowMs());
    });
  },
);

test('no put waits while the oracle leads the clock after a crash', async () => {
  const env = simEnv({ seed: 1 });
  let crashed!: SimEnv;
  await env.drive(
    withTable(env, async ({ store }) => {
      await store.tso();
      crashed = env.crash({ keepUnsynced: 0 });
    }),
  );
  await crashed.drive(
    withTable(crashed, async ({ store, table, sleeps }) => {
      for (const value of ['a', 'b', 'c']) await table.put('r', { 'f:q': value });
      expect(store.engine.oracle.physicalMs).toBeGreaterThan(crashed.clock.nowMs());
      expect([(await versionsOf(table))[0], sleeps()]).toEqual(['c', 0]);
    }),
  );
});
