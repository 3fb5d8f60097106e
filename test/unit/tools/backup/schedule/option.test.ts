import { expect, onTestFinished, test, vi } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import { TestMachine } from '../../../../../src/testing/test_machine.ts';

test.each([
  ['/b', 'Options of backup'],
  [null, 'Options of backup'],
  [{}, 'backup.to must be the path'],
  [{ to: 'gs://bucket/b' }, 'backup.to must be the path'],
  [{ to: '/b', evry: '1s' }, "did you mean 'every'"],
  [{ to: '/b', every: 60 }, 'at least 100 ms'],
  [{ to: '/b', every: NaN }, 'at least 100 ms'],
  [{ to: '/b', keep: '7ms' }, 'at least 1000 ms'],
  [{ to: '/b', keep: 100 * 86_400 }, 'backup.keep needs its unit'],
  [{ to: '/b', keep: '3600' }, 'a duration such as'],
  [{ to: '/b', keep: '6m' }, 'write 180d for months, or 360s'],
  [{ to: '/b', keep: '1M' }, 'a duration such as'],
  [{ to: '/b', logBytesMax: '1k' }, 'at least 1048576 bytes'],
  [{ to: '/data/b' }, 'must be outside it'],
  [{ to: '/file' }, 'is a file'],
  [{ to: '/other' }, 'holds a store'],
])('backup: %o is refused', async (backup, message) => {
  const machine = new TestMachine();
  await (await machine.env.fs.open('/file', 'create')).close();
  await (await machine.open('/other')).close();
  await expect(machine.open('/data', { backup: backup as never })).rejects.toThrow(message);
  await (await machine.open('/data')).close();
});

test('a store in memory refuses the option', async () => {
  await expect(openEmbedded(undefined, { inMemory: true, backup: { to: '/b' } })).rejects.toThrow(
    'in memory',
  );
});

test('a store opens although its target fails, and warns without a logger', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const machine = new TestMachine();
  machine.disk.failWhen = ({ path }) => (path.startsWith('/b') ? 'io' : null);
  await using db = await machine.open('/data', { backup: { to: '/b' } });
  await db.backupSchedule!.runDue();
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('device error'), 'CellarBackupWarning'],
  ]);
  expect(db.status().backup).toMatchObject({
    everyMs: 60_000,
    keepMs: 7 * 86_400_000,
    restorableUntilMs: null,
    warnings: [expect.stringContaining('device error')],
  });
});
