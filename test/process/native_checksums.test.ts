/** The environment decides how store files are checksummed, not whether the caller passed one. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { crc32c } from '../../src/cell/index.ts';
import { open } from '../../src/index.ts';
import type { Connection } from '../../src/index.ts';
import { realEnv } from '../../src/io/index.ts';

const native = vi.hoisted(() => ({ crc32c: vi.fn<(bytes: Uint8Array) => number>() }));
vi.mock('@node-rs/crc32', () => native);
native.crc32c.mockImplementation((bytes) => crc32c(bytes, 0, bytes.length));

/** Returns whether `work` computes a native checksum. */
async function usesNative(work: () => Promise<unknown>) {
  native.crc32c.mockClear();
  await work();
  return native.crc32c.mock.calls.length > 0;
}

async function flushRow(db: Connection) {
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.table('t').put('r', { 'f:q': 'v'.repeat(1000) });
  await db.admin.flush('t');
}

test('a store on a given real environment writes and reads with native checksums', async () => {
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
  await using db = await open();
  expect(await usesNative(() => flushRow(db).then(() => db.table('t').get('r')))).toBe(false);
});
