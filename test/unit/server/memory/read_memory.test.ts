import { expect, test } from 'vitest';
import { simEnv } from '../../../../src/io/index.ts';
import { ReadMemory, RequestMemory } from '../../../../src/server/memory/index.ts';

const MIB = 1024 * 1024;

/** Runs `work` on a line with a ceiling of 32 MiB, and checks that nothing stays counted. */
async function onLine(work, options = {}) {
  const env = simEnv({ seed: 1 });
  const memory = new RequestMemory(32 * MIB);
  const reads = new ReadMemory(memory.pool('responses'), env.timers, options);
  const sleep = (ms) => env.timers.sleep(ms);
  await env.drive(work({ memory, reads, sleep, now: () => env.clock.monotonicMs() }), 10_000_000);
  expect([memory.bytes, reads.bytes]).toEqual([0, 0]);
}

test('a thousand reads all pass, and only a single one exceeds the ceiling', () =>
  onLine(async ({ memory, reads, sleep }) => {
    let running = 0;
    const held = new Map();
    const serve = async (_, i) => {
      const bytes = i % 100 === 7 ? 50 * MIB : (1 + (i % 9)) * MIB;
      const claim = reads.claim();
      const read = async () => {
        expect(++running).toBeLessThanOrEqual(16);
        await sleep(5);
        running--;
        return i;
      };
      expect(await claim.read(read, () => bytes)).toEqual({ value: i });
      held.set(i, bytes);
      const sizes = [...held.values()];
      const total = sizes.reduce((sum, size) => sum + size);
      expect(memory.bytes).toBeGreaterThanOrEqual(total);
      expect(total - Math.max(...sizes)).toBeLessThanOrEqual(32 * MIB);
      await sleep(500);
      held.delete(i);
      claim.release();
    };
    await Promise.all(Array.from({ length: 1000 }, serve));
  }));

test('reads that grow together do not block each other', () =>
  onLine(async ({ reads, sleep }) => {
    const grow = async () => {
      const claim = reads.claim();
      for (let size = 1; size <= 40; size++, await sleep(1))
        expect(await claim.reserve(size * MIB)).toBe(true);
      claim.release();
    };
    await Promise.all(Array.from({ length: 10 }, grow));
  }));

test('a wait outlasts a slow client, and ends at a stalled one, a timeout or a release', () =>
  onLine(async ({ reads, sleep }) => {
    const [slow, ...others] = Array.from({ length: 4 }, () => reads.claim());
    slow.set(30 * MIB);
    const ended = [];
    for (const [i, claim] of others.entries())
      void claim.reserve(MIB, i === 1 ? 7000 : Infinity).then((fits) => ended.push([i, fits]));
    others[2].release();
    for (let second = 0; second < 60; second++, await sleep(1000)) slow.markProgress();
    expect(ended.join(' ')).toBe('2,false 1,false');
    await sleep(10_000);
    expect(ended.at(-1)).toEqual([0, false]);
    for (const claim of [slow, ...others]) claim.release();
  }));

test('a long stream does not hold back a read that is larger than the ceiling', () =>
  onLine(async ({ reads }) => {
    const [stream, huge] = [reads.claim(), reads.claim()];
    stream.set(MIB / 4);
    expect(huge.reserve(50 * MIB)).toBe(true);
    for (const claim of [stream, huge]) claim.release();
  }));

test('slow reads do not keep a quick one waiting', () =>
  onLine(async ({ reads, sleep, now }) => {
    const read = (ms) =>
      reads.claim().read(
        () => sleep(ms),
        () => 10,
      );
    const startMs = now();
    const slow = Array.from({ length: 40 }, () => read(60_000));
    await read(1);
    expect(now() - startMs).toBeLessThan(1000);
    await Promise.all(slow);
  }));

test('a read that fits passes one that waits behind a slow client', () =>
  onLine(async ({ reads }) => {
    const [slow, huge, short] = [reads.claim(), reads.claim(), reads.claim()];
    slow.set(10 * MIB);
    const turn = huge.reserve(20 * MIB);
    expect(short.reserve(5 * MIB)).toBe(true);
    // The later read may be slow too, and must not starve the one that it passed.
    slow.release();
    expect(await turn).toBe(true);
    for (const claim of [huge, short]) claim.release();
  }));

test('a stalled client makes reads wait once, whatever later reads do', () =>
  onLine(async ({ reads, sleep, now }) => {
    const [stalled, first, busy, second] = Array.from({ length: 4 }, () => reads.claim());
    stalled.set(20 * MIB);
    let fits;
    void first.reserve(10 * MIB).then((value) => (fits = value));
    for (let i = 0; i < 7; i++, await sleep(1000)) busy.set(MIB);
    expect(fits).toBe(false);
    for (const claim of [first, busy]) claim.release();
    const startMs = now();
    expect([await second.reserve(10 * MIB), now()]).toEqual([false, startMs]);
    for (const claim of [stalled, second]) claim.release();
  }));

test('an unread response above the share keeps no read from free memory', () =>
  onLine(
    async ({ memory, reads, now }) => {
      const [unread, next] = [reads.claim(), reads.claim()];
      unread.set(10 * MIB);
      const [turn, startMs] = [next.reserve(10 * MIB), now()];
      unread.handOver();
      memory.pool('responses').add(10 * MIB);
      expect(await turn).toBe(true);
      expect(now() - startMs).toBeLessThan(100);
      expect(next.reserve(20 * MIB)).not.toBe(true);
      memory.pool('responses').add(-10 * MIB);
      for (const claim of [unread, next]) claim.release();
    },
    { share: 1 / 4 },
  ));
