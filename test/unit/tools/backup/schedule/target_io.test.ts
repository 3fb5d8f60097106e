import { expect, test } from 'vitest';
import { TargetIo } from '../../../../../src/tools/backup/schedule/target_io.ts';
import { overriding, simEnv } from '../../../../../src/io/index.ts';

test('calls that hang time out, take two threads at most, and release their late locks', async () => {
  const sim = simEnv({ seed: 1 });
  await sim.drive(Promise.all(['/b', '/data'].map((dir) => sim.fs.ensureFolder(dir))));
  let calls = 0;
  const fs = overriding(sim.fs, {
    lockFolder: async (path, note) => {
      await sim.timers.sleep(++calls * 3_600_000);
      return sim.fs.lockFolder(path, note);
    },
  });
  const io = new TargetIo({ ...sim, fs }, '/data', '/b');
  for (let i = 0; i < 4; i++) {
    const { env } = io.access();
    await expect(sim.drive(env.fs.lockFolder('/b', { address: null }))).rejects.toThrow(
      'does not respond',
    );
    expect(await sim.drive(env.fs.list('/data'))).toEqual([]);
  }
  await sim.timers.runFor(3 * 3_600_000);
  expect(calls).toBe(2);
  expect(await sim.drive(io.access().env.fs.lockHolder('/b'))).toBeNull();
});
