/** Writers are slowed step by step before memory stops them, told so, and let on; nobody is passed over. */
import { describe, expect, test } from 'vitest';
import { openEngine } from '../../../../src/core/engine/index.ts';
import { WritePacer } from '../../../../src/core/engine/commit/write_pacer.ts';
import { simEnv } from '../../../../src/io/index.ts';

describe('the pacer', () => {
  test('waits longer the fuller memory is, and not at all below four fifths', async () => {
    const waits: number[] = [];
    for (const share of [0.8, 0.9, 0.95, 1]) {
      const env = simEnv({ seed: 1 });
      const pacer = new WritePacer(env.timers, () => undefined);
      expect(pacer.mayGo(0.79)).toBe(true);
      expect(pacer.mayGo(share)).toBe(false);
      const startMs = env.clock.monotonicMs();
      await env.drive(pacer.wait(share));
      waits.push(env.clock.monotonicMs() - startMs);
    }
    // 1 + 19 x ((share - 0.8) / 0.2)^2 milliseconds.
    expect(waits[0]).toBeCloseTo(1, 5);
    expect(waits[1]).toBeCloseTo(1 + 19 / 4, 5);
    expect(waits[2]).toBeCloseTo(1 + (19 * 9) / 16, 5);
    expect(waits[3]).toBeCloseTo(20, 5);
  });

  test('a tick gives one grant to each waiting writer, and the slowdown is reported once', async () => {
    const env = simEnv({ seed: 1 });
    let told = 0;
    const pacer = new WritePacer(env.timers, () => told++);
    await env.drive(Promise.all([pacer.wait(0.9), pacer.wait(0.9), pacer.wait(0.9)]));
    expect([pacer.takeGrant(), pacer.takeGrant(), pacer.takeGrant()]).toEqual([true, true, true]);
    expect(pacer.takeGrant()).toBe(false);
    expect(pacer.slowed).toBe(3);
    expect(told).toBe(1);
    // Told again only after memory was free in between.
    await env.drive(pacer.wait(0.9));
    expect(told).toBe(1);
    pacer.mayGo(0.1);
    await env.drive(pacer.wait(0.9));
    expect(told).toBe(2);
  });
});

test('a store that fills faster than it flushes slows its writers and says so', async () => {
  const env = simEnv({ seed: 5 });
  const lines: string[] = [];
  const keep = (_: unknown, text: string): void => void lines.push(text);
  const logger = { info: keep, warn: keep, error: keep, debug: keep };
  const options = { env, blockingSync: false, memstoreBytes: 32 << 20, logger };
  const store = await env.drive(openEngine('/data', options));
  await env.drive(store.admin.createTable({ name: 't', families: ['f'] }));
  const table = store.table('t');
  const work = Array.from({ length: 1200 }, (_, i) =>
    i % 10 === 0
      ? table.increment(`n${i}`, { 'f:n': 1 }).then(() => undefined)
      : table.put(`row${i}`, { 'f:a': Buffer.alloc(40_000) }).then(() => undefined),
  );
  await env.drive(Promise.all(work));
  expect(store.status().counters['commits_slowed']).toBeGreaterThan(0);
  expect(lines.some((line) => line.startsWith('writers are slowed'))).toBe(true);
  expect(await env.drive(table.count())).toBe(1200);
  await env.drive(store.close());
});

test('a batch that comes when memory is short waits once, not for each of its puts', async () => {
  const env = simEnv({ seed: 5 });
  const store = await env.drive(
    openEngine('/data', {
      env,
      blockingSync: false,
      durability: 'SKIP_WAL',
      memstoreBytes: 4 << 20,
    }),
  );
  await env.drive(store.admin.createTable({ name: 't', families: ['f'] }));
  const table = store.table('t');
  const values = { 'f:a': Buffer.alloc(1000) };
  await env.drive(
    table.batch(Array.from({ length: 3200 }, (_, i) => ({ put: `row${i}`, values }))),
  );
  expect(store.status().counters['commits_slowed']).toBe(1);
  expect(await env.drive(table.count())).toBe(3200);
  await env.drive(store.close());
});
