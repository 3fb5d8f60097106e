/** A disk without a free block: the store opens, reads, exports and drops. */
import { expect } from 'vitest';
import type { Env } from '../../../src/io/index.ts';
import { createFilled, openOn, rowsOf } from '../../support/machine.ts';

/** `fill` takes all free space of the disk that holds `dir`; `out` has space after `unfill`. */
export async function exerciseFullDisk(
  env: Env,
  dir: string,
  out: string,
  fill: () => void,
  unfill: () => void = () => undefined,
) {
  // Segments of the default size, which no reserve could hold.
  const start = () => openOn(env, { logSegmentBytes: 16 << 20 }, dir);
  {
    await using db = await start();
    for (const name of ['t', 'big']) await createFilled(db, name);
    await db.table('big').put('r', { 'f:q': Buffer.alloc(700_000, 1) });
    await db.admin.flush();
    await db.table('t').put('s', { 'f:q': 'logged' });
  }
  fill();
  await (await start()).close();
  fill();
  await using db = await start();
  expect(await rowsOf(db)).toEqual(['r=t', 's=logged']);
  const put = () => db.table('t').put('u', { 'f:q': 'x'.repeat(400_000) });
  await expect(put()).rejects.toMatchObject({ code: 'DiskFullException', retryable: true });
  unfill();
  expect((await db.backups.export(['t'], out)).tables[0]!.rows).toBe(2);
  fill();
  await db.admin.disableTable('big');
  fill();
  await db.admin.dropTable('big');
  expect(db.status().history.droppedBytes).toBe(0);
  // The files go in the background; the close waits for that.
  await db.close();
  await using again = await start();
  await again.table('t').put('u', { 'f:q': 'x'.repeat(100_000) });
}
