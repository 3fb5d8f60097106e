/** The environment decides how store files are checksummed, not whether the caller passed one. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { loadChecksums } from '../../src/storage/hfile/index.ts';
import { open } from '../../src/index.ts';
import type { Connection } from '../../src/index.ts';
import { realEnv } from '../../src/io/index.ts';

/**
 * Watches the native checksums. A store copies the function, so call this before `open`. A mock of
 * the package would come too late if an earlier test file has loaded it, and would outlive this one.
 */
async function watchNative() {
  const checksums = await loadChecksums();
  expect(checksums.source).toBe('native');
  const spy = vi.spyOn(checksums, 'crc32c');
  onTestFinished(() => spy.mockRestore());
  return async (work: () => Promise<unknown>) => {
    spy.mockClear();
    await work();
    return spy.mock.calls.length > 0;
  };
}

async function flushRow(db: Connection) {
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.table('t').put('r', { 'f:q': 'v'.repeat(1000) });
  await db.admin.flush('t');
}

test('a store on a given real environment writes and reads with native checksums', async () => {
  const usesNative = await watchNative();
  const dir = await mkdtemp(join(tmpdir(), 'cellar-checksums-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const env = realEnv({ workersMax: 0 });
  {
    await using db = await open(dir, { env });
    expect(await usesNative(() => flushRow(db))).toBe(true);
    expect(await usesNative(() => db.table('t').get('r'))).toBe(true);
  }
  await using reopened = await open(dir, { env });
  expect(await usesNative(() => reopened.table('t').get('r'))).toBe(true);
});

test('a store in memory computes no native checksums', async () => {
  const usesNative = await watchNative();
  await using db = await open();
  expect(await usesNative(() => flushRow(db).then(() => db.table('t').get('r')))).toBe(false);
});
