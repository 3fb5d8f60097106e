/** A split changes no reported size, and one that cannot be made harms nothing else. */
import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';

async function createWith3Megabytes(db, spec) {
  await db.admin.createTable({ families: ['f'], ...spec });
  for (let i = 100; i < 400; i++) {
    await db.table(spec.name).put(`r${i}`, { 'f:q': randomBytes(10_000) });
  }
  await db.admin.flush(spec.name);
}

test('a file that two regions, a snapshot and a clone share counts once, and whole', async () => {
  await using db = await openEmbedded(undefined, { inMemory: true, autoCompact: false });
  await createWith3Megabytes(db, { name: 't' });
  await db.admin.split('t', 'r250');
  await db.admin.snapshot('s', 't');
  await db.admin.cloneSnapshot('s', 'u');
  const sizes = [
    db.status().disk.reduce((sum, { bytes }) => sum + bytes, 0),
    (await db.admin.listSnapshots())[0].sizeBytes,
    await db.engine.measureRange('t', Buffer.from('a'), Buffer.from('z')),
  ];
  expect(sizes.map((bytes) => (bytes / 1e6).toFixed(1))).toEqual(['3.0', '3.0', '3.0']);
});

test.each(['KeyPrefixRegionSplitPolicy', 'DelimitedKeyPrefixRegionSplitPolicy'])(
  '%s without its setting fails neither a flush nor the split of another table',
  async (SPLIT_POLICY) => {
    await using db = await openEmbedded(undefined, { inMemory: true, autoCompact: false });
    const MAX_FILESIZE = '2097152';
    await createWith3Megabytes(db, { name: 'odd', MAX_FILESIZE, SPLIT_POLICY });
    const plain = { name: 'plain', MAX_FILESIZE, SPLIT_POLICY: 'ConstantSizeRegionSplitPolicy' };
    await createWith3Megabytes(db, plain);
    await expect.poll(() => db.regions('plain'), { timeout: 20_000 }).toHaveLength(2);
    expect(await db.regions('odd')).toHaveLength(1);
  },
);
