/** The generators, the driver's checks and the timing of `cellar bench`, on stores that a test controls. */
import { describe, expect, test } from 'vitest';
import { Driver, WrongResultException } from '../../../../src/cli/bench/driver.ts';
import type { Store } from '../../../../src/cli/bench/driver.ts';
import { measure } from '../../../../src/cli/bench/measure.ts';
import { repeat } from '../../../../src/cli/bench/repeat.ts';
import { Random, Zipf, ascendingKey, hashedKey, rowOfKey } from '../../../../src/cli/bench/rows.ts';
import { MIXES } from '../../../../src/cli/bench/workloads.ts';
import { simEnv } from '../../../../src/io/index.ts';

const text = (key: Uint8Array): string => Buffer.from(key).toString();

describe('keys', () => {
  test('hashed keys are distinct and unordered; ascending keys are ordered', () => {
    const hashed = Array.from({ length: 5000 }, (_, n) => text(hashedKey(n)));
    expect(new Set(hashed).size).toBe(5000);
    expect(hashed).not.toEqual(hashed.toSorted());
    const ascending = Array.from({ length: 5000 }, (_, n) => text(ascendingKey(n)));
    expect(ascending).toEqual(ascending.toSorted());
  });

  test('a hashed key gives its row back', () => {
    const rows = [0, 1, 2, 99_999, 2 ** 30, 2 ** 31 - 1];
    expect(rows.map((row) => rowOfKey(hashedKey(row)))).toEqual(rows);
  });

  test('ranks are drawn as often as Zipf says', () => {
    const weights = Array.from({ length: 1000 }, (_, i) => (i + 1) ** -0.99);
    const sum = (count: number): number => weights.slice(0, count).reduce((a, b) => a + b);
    const [zipf, random] = [new Zipf(1000), new Random(1)];
    const ranks = Array.from({ length: 20_000 }, () => zipf.rank(random.fraction()));
    for (const top of [1, 10, 100]) {
      const share = ranks.filter((rank) => rank < top).length / ranks.length;
      expect(Math.abs(share - sum(top) / sum(1000))).toBeLessThan(0.03);
    }
  });
});

const SHAPE = { rows: 200, columns: 2, valueLength: 8 };
const halves = (record: Uint8Array) => [record.subarray(0, 8), record.subarray(8)];

/** A loaded map whose calls take effect at a random moment between their start and their end. */
async function loaded(faults: (store: Store) => Partial<Store> = () => ({})) {
  const env = simEnv({ seed: 1 });
  const rows = new Map<string, Uint8Array>();
  const slowly = async (effect: () => unknown) => {
    await env.timers.sleep(1 + env.random.int(5));
    effect();
    await env.timers.sleep(env.random.int(5));
  };
  const store: Store = {
    put: (key, record) => slowly(() => rows.set(text(key), record)),
    putBatch: (keys, records) => keys.forEach((key, i) => rows.set(text(key), records[i])),
    read: (key, found) =>
      slowly(() => rows.has(text(key)) && found.push(...halves(rows.get(text(key))))),
    scan: (start, limit, found) =>
      slowly(() => {
        const keys = [...rows.keys()].filter((key) => key >= text(start)).sort();
        for (const key of keys.slice(0, limit))
          found.push(Buffer.from(key), ...halves(rows.get(key)));
      }),
    increment: () => undefined,
  };
  const driver = new Driver({ ...store, ...faults(store) }, SHAPE, 1);
  await driver.load(0, SHAPE.rows);
  const run = (name: string) =>
    env.drive(repeat(env.clock, { callers: 16, ms: 300 }, driver.operation(MIXES[name])));
  return { env, driver, rows, run };
}

describe('the checks of reads', () => {
  test('pass a correct store, in whatever order it applies concurrent calls', async () => {
    const { run, driver, rows } = await loaded();
    for (const name of Object.keys(MIXES)) expect(await run(name)).toBeGreaterThan(300);
    expect(rows.size).toBeGreaterThan(SHAPE.rows);
    expect(driver.rows).toBe(rows.size);
  });

  const changed = (change: (found: Uint8Array[]) => unknown) => (store: Store) => ({
    read: (key, found) => (store.read(key, found) as Promise<void>).then(() => change(found)),
    scan: (start, limit, found) =>
      (store.scan(start, limit, found) as Promise<void>).then(() => change(found)),
  });
  const flipLastBit = changed((found) =>
    found.push(found.pop().map((byte, i) => byte ^ Number(i === 7))),
  );

  test.each([
    ['gets', 'a wrong bit', flipLastBit],
    ['gets', 'swapped columns', changed((found) => found.reverse())],
    ['gets', 'a missing row', changed((found) => found.splice(0))],
    ['gets', 'a short value', changed((found) => found.push(found.pop().subarray(0, 7)))],
    ['gets', 'another row', (store) => ({ read: (_, found) => store.read(hashedKey(0), found) })],
    [
      'missing',
      'a row that was never written',
      changed((found) => found.push(...halves(new Uint8Array(16)))),
    ],
    ['ycsb-a', 'a lost update', (store) => ({ put: (key) => store.read(key, []) })],
    ['ycsb-d', 'a lost insert', (store) => ({ put: (key) => store.read(key, []) })],
    ['scans', 'a wrong bit', flipLastBit],
    ['scans', 'no rows', changed((found) => found.splice(0))],
    ['scans', 'a late start', changed((found) => found.push(...found.splice(0, 3)))],
    ['scans', 'an early end', changed((found) => found.splice(30))],
    ['scans', 'a repeated row', changed((found) => found.length > 6 && found.copyWithin(3, 0, 3))],
    [
      'scans',
      'too many rows',
      (store) => ({ scan: (start, limit, found) => store.scan(start, limit + 1, found) }),
    ],
  ])('%s fails for %s', async (name, _, faults) => {
    await expect((await loaded(faults)).run(name)).rejects.toThrow(WrongResultException);
  });
});

describe('timing', () => {
  /** Each operation takes 2 ms, and none ends during the second after `stallAtMs`. */
  function stalling(timing, stallAtMs = 4000) {
    const env = simEnv({ seed: 1 });
    const fromMs = env.clock.monotonicMs() + stallAtMs;
    const operation = async () => {
      await env.timers.sleep(2);
      const intoMs = env.clock.monotonicMs() - fromMs;
      if (intoMs >= 0 && intoMs < 1000) await env.timers.sleep(1000 - intoMs);
    };
    return env.drive(
      measure(env, { callers: 4, ms: 10_000, isStopped: () => false, ...timing }, operation),
    );
  }

  test('without a fixed rate, a stall delays only the operations under way', async () => {
    const { rate, p99Ms, longestMs, variation } = await stalling({});
    expect(rate / 1800).toBeCloseTo(1, 1);
    expect(p99Ms).toBeCloseTo(2, 1);
    expect(longestMs / 1000).toBeCloseTo(1, 1);
    expect(variation).toBeGreaterThan(0.1);
  });

  // A tenth of the operations fall due during the stall, and the first hundredth wait 0.9 s or more.
  test.each([4000, 9000])(
    'a fixed rate shows a stall at %i ms in the percentiles',
    async (atMs) => {
      const { rate, medianMs, p99Ms, periods } = await stalling({ rate: 100 }, atMs);
      expect(rate / 100).toBeCloseTo(1, 1);
      expect(medianMs).toBeCloseTo(2, 1);
      expect(p99Ms / 900).toBeCloseTo(1, 1);
      expect(Math.max(...periods.map(({ longestMs }) => longestMs)) / 1000).toBeCloseTo(1, 1);
    },
  );

  test('a steady store does not vary, and an overload ends with the rate that was reached', async () => {
    expect((await stalling({}, Infinity)).variation).toBeLessThan(0.01);
    const { rate, seconds, longestMs } = await stalling({ rate: 1e6, ms: 500 }, Infinity);
    expect(rate / 2000).toBeCloseTo(1, 2);
    expect(seconds).toBeCloseTo(1, 2);
    expect(longestMs).toBeGreaterThan(990);
  });

  test('an error stops all callers, and is thrown after the last has ended', async () => {
    const env = simEnv({ seed: 1 });
    let [begun, ended] = [0, 0];
    const operation = async () => {
      if (++begun === 20) throw new Error('refused');
      await env.timers.sleep(5);
      ended++;
    };
    await expect(env.drive(repeat(env.clock, { callers: 8, ms: 1e6 }, operation))).rejects.toThrow(
      'refused',
    );
    expect([begun, ended]).toEqual([20, 19]);
  });
});
