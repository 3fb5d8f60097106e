/** Exports of many chunks, which are written while the next ones fill. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { DiskFullException, memoryEnv } from '../../../../src/io/index.ts';
import { contentOf } from '../../../support/store.ts';

test('every length and size of timestamp comes back, behind a slow disk; a write that fails ends the export', async () => {
  const env = memoryEnv();
  const openFile = env.fs.open.bind(env.fs);
  env.fs.open = async (path, mode) => {
    const handle = await openFile(path, mode);
    if (!path.includes('part-m-')) return handle;
    const write = handle.write.bind(handle);
    handle.write = async (data, at) => {
      await env.timers.sleep(20);
      if (at > 0 && path.startsWith('/full')) throw new DiskFullException('write', path);
      return write(data, at);
    };
    return handle;
  };
  const connection = await openEmbedded('/data', { env });
  for (const name of ['t', 'back']) await connection.admin.createTable({ name, families: ['f'] });
  await connection.table('t').batch(
    Array.from({ length: 3200 }, (_, i) => ({
      put: `${i}`.padStart(i % 40, '-'),
      values: { 'f:q': ''.padEnd(i, `${i},`) },
      options: { ts: (1n << BigInt(i % 63)) - BigInt(i % 2) },
    })),
  );
  await connection.backups.export(['t'], '/out');
  await connection.backups.import('/out', { rename: { t: 'back' } });
  const cells = await contentOf(connection, 'back');
  expect(cells).toHaveLength(3200);
  expect(cells).toEqual(await contentOf(connection, 't'));
  await expect(connection.backups.export(['t'], '/full')).rejects.toThrow(DiskFullException);
  await connection.close();
});
