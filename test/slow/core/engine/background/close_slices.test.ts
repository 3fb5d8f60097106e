/** A close flushes on its own thread only if it can do so in short slices. */
import { expect, test, vi } from 'vitest';
import type { EmbeddedConnection } from '../../../../../src/core/engine/index.ts';
import { simEnv } from '../../../../../src/io/index.ts';
import type { SimEnv } from '../../../../../src/io/index.ts';
import { contentOf, crashesOf, start } from '../../../../support/store.ts';

const MIB = 1024 * 1024;

async function filled(env: SimEnv, rows: number, valueBytes: number, family = {}) {
  const connection = await start(env, { logSegmentBytes: 8 * MIB, memstoreBytes: 256 * MIB });
  await connection.admin.createTable({ name: 't', families: [{ name: 'f', ...family }] });
  const values = { 'f:q': 'v'.repeat(valueBytes) };
  await connection
    .table('t')
    .mutateRows(Array.from({ length: rows }, (_, i) => ({ put: `r${i}`, values })));
  return connection;
}

/** Closes the store, and returns for each of its jobs whether it was offered to the calling thread. */
async function closeBriefly(env: SimEnv, connection: EmbeddedConnection): Promise<unknown[]> {
  const run = vi.spyOn(env.executor, 'run');
  await connection.close();
  return run.mock.calls.map(([job]) => job.isBrief);
}

/** Makes each reading of the clock take `ms`, and returns the mock of `soon`. */
function tickAtEachReading(env: SimEnv, ms: number) {
  const now = env.clock.monotonicMs.bind(env.clock);
  let addedMs = 0;
  vi.spyOn(env.clock, 'monotonicMs').mockImplementation(() => now() + (addedMs += ms));
  return vi.spyOn(env.timers, 'soon');
}

test.each([
  { rows: 600, valueBytes: 10_000, family: {}, isBrief: true },
  { rows: 600, valueBytes: 10_000, family: { COMPRESSION: 'SNAPPY' }, isBrief: true },
  { rows: 600, valueBytes: 10_000, family: { COMPRESSION: 'GZ' }, isBrief: false },
  { rows: 600, valueBytes: 10_000, family: { DATA_BLOCK_ENCODING: 'PREFIX' }, isBrief: false },
  { rows: 60, valueBytes: 100_000, family: {}, isBrief: false },
  { rows: 6, valueBytes: 100_000, family: {}, isBrief: true },
  { rows: 3400, valueBytes: 10_000, family: {}, isBrief: false },
])('chooses the thread: %o', async ({ rows, valueBytes, family, isBrief }) => {
  const env = simEnv({ seed: 1 });
  const connection = await env.drive(filled(env, rows, valueBytes, family));
  expect(await env.drive(closeBriefly(env, connection))).toEqual([isBrief]);
});

test('of two stores that close together, one uses a worker', async () => {
  const envs = [simEnv({ seed: 1 }), simEnv({ seed: 2 })] as const;
  const first = await envs[0].drive(filled(envs[0], 600, 10_000));
  const second = await envs[1].drive(filled(envs[1], 600, 10_000));
  const run = envs[0].executor.run.bind(envs[0].executor);
  const [begun, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  vi.spyOn(envs[0].executor, 'run').mockImplementation(async (job) => {
    begun.resolve();
    await released.promise;
    return run(job);
  });
  const closed = first.close();
  await envs[0].drive(begun.promise);
  expect(await envs[1].drive(closeBriefly(envs[1], second))).toEqual([false]);
  released.resolve();
  await envs[0].drive(closed);
});

test.each([
  { rows: 20_000, valueBytes: 0, yieldsMin: 20_000 / 64 + 20_000 / 512 },
  { rows: 600, valueBytes: 10_000, yieldsMin: 590 },
])('yields between rows and between blocks: %o', async ({ rows, valueBytes, yieldsMin }) => {
  const env = simEnv({ seed: 1 });
  const connection = await env.drive(filled(env, rows, valueBytes));
  const content = await env.drive(contentOf(connection, 't'));
  const soon = tickAtEachReading(env, 1);
  await env.drive(connection.close());
  expect(soon.mock.calls.length).toBeGreaterThan(yieldsMin);
  vi.restoreAllMocks();
  const reopened = await env.drive(start(env));
  expect(reopened.recovery.cells).toBe(0);
  expect(await env.drive(contentOf(reopened, 't'))).toEqual(content);
});

test('loses nothing if it is killed between slices', async () => {
  const env = simEnv({ seed: 1 });
  const connection = await env.drive(filled(env, 600, 500));
  tickAtEachReading(env, 1);
  for (const machine of await env.drive(crashesOf(env, () => connection.close()))) {
    const reopened = await machine.drive(start(machine));
    expect(await machine.drive(reopened.table('t').count())).toBe(600);
  }
});
