/** A segment of busy writers grows in their thread, when a commit needs it. */
import { expect, test } from 'vitest';
import { DiskFullException, type SimEnv } from '../../../../src/io/index.ts';
import { SYNC_WAL } from '../../../../src/base/mutation/index.ts';
import { lineOf, machine, openLog, recordsOf, sizeOf, type Log } from './harness.ts';

const MIB = 1024 * 1024;
const COMMIT = { value: 'v'.repeat(5000) };

const start = async (env: SimEnv, options = {}): Promise<Log> => {
  const log = await env.drive(openLog(env, { blockingSync: true, ...options }));
  await env.drive(log.commit(COMMIT));
  return log;
};

/** Appends up to `count` commits without a wait, and returns how many had room. */
function burst(log: Log, count: number, commit: object = COMMIT): number {
  let done = 0;
  for (; done < count && log.writer.roomFor(sizeOf(commit)); done++) log.put(commit);
  return done;
}

async function expectAllAfterPowerCut(env: SimEnv, log: Log): Promise<void> {
  await env.drive(log.writer.sync());
  const records = await recordsOf(env.crash({ keepUnsynced: 0 }));
  expect(records.length).toBe(log.tso);
  expect(records.every((line, i) => line === lineOf(i + 1, COMMIT.value))).toBe(true);
}

/** Calls `note` at each blocking write of zeros to a file that is opened from now on. */
function watchZeros({ fs }: SimEnv, note: () => void): void {
  const open = fs.open.bind(fs);
  fs.open = async (path, mode) => {
    const handle = await open(path, mode);
    const write = handle.writeSync.bind(handle);
    handle.writeSync = (data, at) => {
      if (data[0] === 0) note();
      write(data, at);
    };
    return handle;
  };
}

test('a burst of commits does not wait for space', async () => {
  const env = machine();
  const log = await start(env);
  expect(burst(log, 500)).toBe(500);
  await expectAllAfterPowerCut(env, log);
});

test.each([
  ['on a disk that may be found full only at the sync', { blockingSync: true }, false],
  ['without blockingSync', { blockingSync: false }, true],
])('it waits for synced zeros %s', async (_, options, reserves) => {
  const env = machine();
  env.fs.reservesAtWrite = () => reserves;
  const log = await start(env, options);
  expect(burst(log, 500)).toBeLessThan(13);
});

test('a writer that pauses between its commits writes no zeros in its thread', async () => {
  const env = machine();
  let writes = 0;
  watchZeros(env, () => writes++);
  const log = await start(env);
  for (let i = 0; i < 200; i++) {
    await env.timers.runFor(5);
    await env.drive(log.commit(COMMIT));
  }
  expect(writes).toBe(0);
  burst(log, 500);
  expect(writes).toBeGreaterThan(0);
});

test('a slow write of zeros is not repeated', async () => {
  const env = machine();
  const monotonicMs = env.clock.monotonicMs.bind(env.clock);
  let writes = 0;
  env.clock.monotonicMs = () => monotonicMs() + 100 * writes;
  watchZeros(env, () => writes++);
  const log = await start(env);
  expect(burst(log, 500)).toBeLessThan(500);
  expect(writes).toBe(1);
});

test('no record goes where a growth in the background is about to write zeros', async () => {
  const env = machine();
  const log = await start(env);
  const growth = log.writer.makeRoom(100_000);
  expect(burst(log, 500)).toBeLessThan(13);
  await env.drive(growth);
  expect(burst(log, 500)).toBe(500);
  await expectAllAfterPowerCut(env, log);
});

test.each([5000, 300_000])(
  'segments are filled and recycled; commits of %i bytes',
  async (size) => {
    const env = machine();
    const log = await start(env, { segmentBytes: MIB });
    const commit = { value: 'v'.repeat(size), durability: SYNC_WAL };
    while (log.writer.segments.length < 4) {
      await env.drive(log.commit(commit));
    }
    const sizes = log.writer.segments.map(({ sizeBytes }) => sizeBytes);
    expect(sizes.slice(0, 3)).toEqual([MIB, MIB, MIB]);
    expect(sizes[3]).toBeLessThan(MIB);
    await env.drive(log.writer.sync());
    await env.drive(log.writer.releaseBelow(0, log.tso, { archive: false }));
    expect(log.writer.spareBytes).toBe(2 * MIB);
  },
);

test('a full disk refuses the commit, takes its zeros back, and leaves the log usable', async () => {
  const env = machine();
  const log = await start(env);
  env.fs.capacityBytes = MIB;
  burst(log, 500);
  const fill = async (): Promise<void> => {
    for (;;) await log.append(COMMIT);
  };
  await expect(env.drive(fill())).rejects.toThrow(DiskFullException);
  expect(log.writer.metrics.bytes).toBeGreaterThan(MIB - 20_000);
  const [{ path, sizeBytes }] = log.writer.segments;
  expect(env.fs.peek(path)).toHaveLength(sizeBytes);
  env.fs.capacityBytes = Infinity;
  await env.timers.runFor(1000);
  await env.drive(log.append(COMMIT));
  burst(log, 500);
  await env.timers.runFor(1000);
  expect(burst(log, 500)).toBe(500);
  await expectAllAfterPowerCut(env, log);
});
