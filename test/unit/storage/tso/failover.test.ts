/** The lease protocol, with clocks that the test sets and a table that loses and delays writes. */
import { afterEach, expect, test } from 'vitest';
import { OutcomeUnknownException } from '../../../../src/client/index.ts';
import { open } from '../../../../src/index.ts';
import type { PortableTable } from '../../../../src/index.ts';
import { SeededRandom, memoryEnv } from '../../../../src/io/index.ts';
import { FailoverOracle, physicalMsOf, tsoFrom } from '../../../../src/storage/tso/index.ts';
import { orderViolations } from './order.ts';
import type { Grant } from './order.ts';

const LEASE_MS = 1000;
const T0 = 1_786_851_294_000;
/** `late` is applied when the test calls `land`. All three leave the outcome unknown. */
type Fault = 'applied' | 'dropped' | 'late';

const stores: { close(): Promise<void> }[] = [];
afterEach(() => Promise.all(stores.splice(0).map((store) => store.close())));
const nextIteration = () => new Promise((resolve) => setImmediate(resolve));

async function cluster() {
  const store = await open();
  stores.push(store);
  await store.admin.createTable({ name: 'tso', families: ['s'] });
  const table = store.table('tso');
  const late: (() => Promise<unknown>)[] = [];
  let ids = 0;

  /** Its timers run only in `pass`, so in between the process is paused. */
  async function start(clockMs = T0, options: { floor?: bigint; faults?: Fault[] } = {}) {
    const { faults = [], floor = 0n } = options;
    const state = { monotonicMs: 0, writes: 0, running: 0 };
    const tasks = new Set<() => void>();
    const tracked = <T>(call: Promise<T>) => {
      state.running++;
      return call.finally(() => state.running--);
    };
    const flaky: Pick<PortableTable, 'name' | 'get' | 'checkAndMutate'> = {
      name: 'tso',
      get: (...args) => tracked(table.get(...args)),
      async checkAndMutate(...args) {
        state.writes++;
        const write = () => tracked(table.checkAndMutate(...args));
        const fault = faults.shift();
        if (fault === undefined) return write();
        if (fault === 'applied') await write();
        if (fault === 'late') late.push(write);
        throw new OutcomeUnknownException('no answer');
      },
    };
    const id = `p${ids++}`;
    const oracle = new FailoverOracle({
      table: flaky as PortableTable,
      self: { id, url: `http://${id}`, leaseMs: LEASE_MS },
      floor,
      env: {
        ...memoryEnv(),
        clock: { nowMs: () => clockMs + state.monotonicMs, monotonicMs: () => state.monotonicMs },
        timers: {
          after: (_ms, task) => (tasks.add(task), { cancel: () => void tasks.delete(task) }),
          soon: (task) => void setImmediate(task),
          sleep: async () => void (await nextIteration()),
        },
      },
    });
    await oracle.start();
    return {
      oracle,
      faults,
      state,
      role: () => oracle.membership().role,
      next: async () => (await oracle.allocate(1)).first,
      async pass(ms: number) {
        state.monotonicMs += ms;
        for (const task of [...tasks]) if (tasks.delete(task)) task();
        do await nextIteration();
        while (state.running > 0);
      },
    };
  }
  return { table, start, land: () => Promise.all(late.splice(0).map((write) => write())) };
}

test('a follower waits while the lease is renewed, then starts above the stored window', async () => {
  const { start } = await cluster();
  const a = await start();
  const b = await start(T0 - 60_000);
  await a.next();
  for (let i = 0; i < 5; i++) await a.pass(100).then(() => b.pass(LEASE_MS));
  expect(b.oracle.remoteMaster()).toMatchObject({ url: 'http://p0' });
  await expect(b.next()).rejects.toMatchObject({ code: 'TsoNotCalibrated' });
  const { windowEndPhysicalTime: windowEnd } = a.oracle.localSnapshot();
  expect(b.oracle.localSnapshot()).toMatchObject({
    windowEndPhysicalTime: windowEnd,
    reason: 'NOT_MASTER',
  });
  await b.pass(LEASE_MS - 1);
  expect(b.role()).toBe('follower');
  await b.pass(1);
  expect(physicalMsOf(await b.next())).toBe(windowEnd + 1);
});

test.each(['next', 'snapshot'])(
  'a replaced master whose clocks stood still refuses %s inside its window',
  async (call) => {
    const { start } = await cluster();
    const a = await start();
    await a.next();
    const b = await start();
    await b.pass(LEASE_MS);
    expect([a.role(), b.role()]).toEqual(['master', 'master']);
    await expect(call === 'next' ? a.next() : a.oracle.snapshot()).rejects.toThrow(/no longer/);
    expect(a.oracle.remoteMaster()).toMatchObject({ url: 'http://p1' });
  },
);

test.each<Fault>(['applied', 'dropped', 'late'])('a write that was %s', async (fault) => {
  const { start, land } = await cluster();
  const a = await start(T0, { faults: [fault] });
  expect(a.role()).toBe('follower');
  await land();
  await a.pass(1);
  const before = await a.next();
  const { term } = a.oracle.membership();
  a.faults.push(fault);
  await expect(a.next()).rejects.toMatchObject({ code: 'TsoNotCalibrated', retryable: true });
  await land();
  expect(await a.next()).toBeGreaterThan(before);
  expect(a.oracle.membership()).toMatchObject({ role: 'master', term });
});

test('concurrent callers share one confirming write', async () => {
  const a = await (await cluster()).start();
  await a.next();
  const { writes } = a.state;
  expect(new Set(await Promise.all(Array.from({ length: 100 }, a.next))).size).toBe(100);
  expect(a.state.writes - writes).toBe(1);
});

test('a master that closes hands over at once, from its cursor', async () => {
  const { start } = await cluster();
  const [a, b] = [await start(), await start(T0 - 5000)];
  const last = await a.next();
  const { deposed } = b.oracle.remoteMaster()!;
  await a.oracle.close();
  await b.pass(0);
  expect(physicalMsOf(await b.next())).toBe(physicalMsOf(last) + 1);
  expect(deposed.aborted).toBe(true);
});

test('a process whose clock is far behind leaves the lease to another', async () => {
  const { start } = await cluster();
  const a = await start();
  const last = await a.next();
  const [behind, b] = [await start(T0 - 3_600_000), await start()];
  await behind.pass(LEASE_MS);
  expect(behind.oracle.localSnapshot().reason).toBe('CLOCK_BACKWARD');
  await expect(behind.next()).rejects.toThrow(/behind the last TSO/);
  await behind.pass(1);
  await b.pass(0);
  expect(await b.next()).toBeGreaterThan(last);
});

test('a lost or foreign cell is never taken for a fresh oracle', async () => {
  const { start, table } = await cluster();
  const [a, b] = [await start(), await start()];
  await table.delete('oracle', { ts: T0 + 10 });
  await expect(a.next()).rejects.toMatchObject({ code: 'TsoStateLost' });
  await b.pass(LEASE_MS);
  expect(b.oracle.membership().problem).toMatch(/was deleted.*--tso-floor/);
  const floor = tsoFrom(T0 + 9000);
  expect(await (await start(T0 + 20, { floor })).next()).toBeGreaterThan(floor);
  await table.put('oracle', { 's:lease': '{"format":2}' }, { ts: T0 + 1000 });
  await expect(start()).rejects.toThrow(/is not a lease of format 1/);
});

test.each([1, 2, 3])('order holds under skew, pauses and lost writes, seed %i', async (seed) => {
  const random = new SeededRandom(seed);
  const { start, land } = await cluster();
  const skewed = () => start(T0 + random.int(600_000));
  const nodes = [await skewed(), await skewed(), await skewed()];
  const grants: Grant[] = [];
  const calls: Promise<unknown>[] = [];
  let time = 0;
  for (let step = 0; step < 600; step++) {
    const at = random.int(nodes.length);
    const node = nodes[at]!;
    const action = random.int(20);
    if (action < 11) {
      const began = time++;
      const call = node.oracle.allocate(1 + random.int(3));
      calls.push(
        call.then(
          (range) => grants.push({ ...range, began, ended: time++ }),
          (error) => expect(error.code).toBe('TsoNotCalibrated'),
        ),
      );
    } else if (action < 16) await node.pass(random.int(2 * LEASE_MS));
    else if (action < 18) node.faults.push((['applied', 'dropped', 'late'] as const)[step % 3]!);
    else if (action < 19) await land();
    else nodes[at] = await skewed();
  }
  await Promise.all(calls);
  expect(orderViolations(grants)).toEqual([]);
  expect(grants.length).toBeGreaterThan(30);
  expect(Math.max(...nodes.map(({ oracle }) => oracle.membership().term))).toBeGreaterThan(10);
});
