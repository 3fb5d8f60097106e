import { expect, onTestFinished, test, vi } from 'vitest';
import { openShared } from '../../../src/index.ts';
import { DiskFullException, RealFs } from '../../../src/io/index.ts';
import { scratchFolder } from '../../support/processes.ts';

/** Lets every write of a WAL lack space, as on btrfs. Returns a count of those writes. */
async function starveLogs(folder) {
  const handle = await new RealFs().open(`${folder}/probe`, 'create');
  await handle.close();
  const prototype = Object.getPrototypeOf(handle);
  const failed = { count: 0 };
  for (const name of ['write', 'writeSync']) {
    const write = prototype[name];
    const spy = vi.spyOn(prototype, name).mockImplementation(function (
      this: { path: string },
      ...args
    ) {
      if (!this.path.endsWith('.wal')) return write.apply(this, args);
      failed.count++;
      throw new DiskFullException('no space left', this.path);
    });
    onTestFinished(() => spy.mockRestore());
  }
  return failed;
}

test("a holder's close ends its own write that waits for space", async () => {
  const folder = scratchFolder();
  const db = await openShared(`${folder}/db`);
  await db.admin.createTable({ name: 't', families: ['f'] });
  const failed = await starveLogs(folder);
  const put = db
    .table('t')
    .put('r', { 'f:q': '1' })
    .catch((error: unknown) => error);
  await vi.waitUntil(() => failed.count > 2, 10_000);
  await expect(db.close()).rejects.toMatchObject({ code: 'LogFailedException' });
  expect(await put).toMatchObject({ code: 'LogFailedException' });
});
