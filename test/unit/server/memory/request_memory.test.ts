import { expect, test, vi } from 'vitest';
import {
  LeaseTable,
  RequestMemory,
  SMALL_REQUEST_BYTES,
} from '../../../../src/server/memory/index.ts';
import type { Hold, LeasedResource, Pool } from '../../../../src/server/memory/index.ts';
import { simEnv } from '../../../../src/io/index.ts';
import { createRequestMemory } from '../../../../src/server/index.ts';

const MIB = 1024 * 1024;
/** With this ceiling each of the ten reserves has 1 MiB, and 22 MiB are shared. */
const CEILING = 32 * MIB;

function holding(pool: Pool, bytes: number): Hold {
  const hold = pool.hold();
  hold.set(bytes);
  return hold;
}

test('a pool that exceeds the ceiling leaves the others their reserves and small requests', () => {
  const memory = new RequestMemory(CEILING);
  const [loads, rest] = [memory.pool('loads'), memory.pool('rest')];
  expect(loads.freeBytes).toBe(23 * MIB);
  expect(holding(loads, 100 * MIB).mayGrow()).toBe(true);
  expect(holding(rest, MIB).mayGrow()).toBe(true);
  expect(holding(rest, SMALL_REQUEST_BYTES + 1).mayGrow()).toBe(false);
  expect(holding(loads, SMALL_REQUEST_BYTES).mayGrow()).toBe(true);
});

test('one request at a time exceeds the ceiling, and the next resumes when it has ended', () => {
  const memory = new RequestMemory(CEILING);
  const first = holding(memory.pool('loads'), 40 * MIB);
  expect(first.mayGrow()).toBe(true);
  const [second, third] = [1, 2].map(() => holding(memory.pool('thrift'), 30 * MIB));
  const resumed: string[] = [];
  expect(second!.mayGrow(() => resumed.push('second'))).toBe(false);
  expect(third!.mayGrow(() => resumed.push('third'))).toBe(false);
  first.set(0);
  expect(resumed).toEqual(['second']);
  second!.set(0);
  expect(resumed).toEqual(['second', 'third']);
});

test("a pool's own limit holds below the ceiling, but not for its oldest request", () => {
  const pool = new RequestMemory(CEILING).pool('thrift', 2 * MIB);
  const [oldest, younger] = [holding(pool, 3 * MIB), holding(pool, MIB)];
  const resume = vi.fn();
  expect([oldest.mayGrow(), younger.mayGrow(resume)]).toEqual([true, false]);
  oldest.set(MIB);
  expect(resume).toHaveBeenCalledOnce();
});

test.each([1, 2, 3, 4, 5])(
  'requests that wait for memory all end, within the bound (%i)',
  (seed) => {
    const { random } = simEnv({ seed });
    const [chunk, largest] = [256 * 1024, 48 * MIB];
    const memory = new RequestMemory(CEILING);
    const pools = [memory.pool('thrift', 8 * MIB), memory.pool('thrift2'), memory.pool('rest')];
    const ready = Array.from({ length: 30 }, () => ({
      hold: pools[random.int(pools.length)]!.hold(),
      size: random.int(largest),
    }));
    // Each request may have read one chunk before it asks.
    const bound = CEILING + largest + (ready.length + 1) * chunk;
    let [ended, peak] = [0, 0];
    while (ready.length > 0) {
      const request = ready.splice(random.int(ready.length), 1)[0]!;
      const { hold, size } = request;
      hold.set(hold.bytes + chunk);
      peak = Math.max(peak, memory.bytes);
      if (hold.bytes >= size) {
        ended++;
        hold.set(0);
      } else if (hold.mayGrow(() => ready.push(request))) ready.push(request);
    }
    expect([ended, memory.bytes]).toEqual([30, 0]);
    expect(peak).toBeLessThanOrEqual(bound);
  },
);

test.each([256, 1.5 * MIB + 0.5, NaN, '512m', null])('a ceiling of %j is refused', (bytes) => {
  expect(() => new RequestMemory(bytes as number)).toThrow('1 MiB or more');
});

test("the default ceiling leaves room for a protocol's raised limit; a given one does not", () => {
  const rest = { limits: { pendingBytesMax: 1024 * MIB } };
  const rpc = { limits: { callBytesMax: Infinity } };
  const free = (options: object) => createRequestMemory(options).pool('rest').freeBytes;
  expect(free({ rpc: false, thrift: false })).toBe(368 * MIB);
  expect(free({ rest })).toBeGreaterThan(1024 * MIB);
  expect(free({ rpc })).toBeGreaterThan(2 ** 50);
  expect(free({ rest, requestMemoryBytes: CEILING })).toBe(23 * MIB);
});

const lease = (id: number, requestBytes: number) => ({
  id,
  requestBytes,
  isBusy: false,
  renewedMs: 0,
});

test('the scans of all tables of leases share the ceiling, which refuses no small one', () => {
  const memory = new RequestMemory(CEILING);
  const [one, other] = [1, 2].map(
    () => new LeaseTable(simEnv({ seed: 1 }), memory, { countMax: 10 }),
  );
  const huge = lease(1, 40 * MIB);
  expect(one!.findRefusal(huge.requestBytes)).toBeNull();
  one!.add(huge);
  expect(other!.findRefusal(MIB)).toContain('no room');
  expect([one!.findRefusal(100), other!.findRefusal(100)]).toEqual([null, null]);
  expect([one!.delete(huge), one!.delete(huge), memory.bytes]).toEqual([true, false, 0]);
  expect(other!.findRefusal(MIB)).toBeNull();
});

test('a lease expires unless it is renewed or busy', async () => {
  const env = simEnv({ seed: 1 });
  const table: LeaseTable<LeasedResource> = new LeaseTable(env, new RequestMemory(), {
    countMax: 10,
    expiry: { leaseMs: 2000, expire: (expired) => table.delete(expired) },
  });
  const renewed = lease(2, 10);
  for (const each of [lease(1, 10), renewed, { ...lease(3, 10), isBusy: true }]) table.add(each);
  await env.drive(env.timers.sleep(1500));
  table.renew(renewed);
  await env.drive(env.timers.sleep(1500));
  expect([...table.values()].map(({ id }) => id)).toEqual([2, 3]);
  table.stop();
});
