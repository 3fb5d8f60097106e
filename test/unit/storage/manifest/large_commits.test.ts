/** No commit, and no company of commits, outgrows a record of the manifest. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { Manifest, put } from '../../../../src/storage/manifest/index.ts';
import { SHARED_BYTES_MAX } from '../../../../src/storage/manifest/journal.ts';
import { Packer, encodedSizeMax } from '../../../../src/storage/manifest/pack.ts';
import { findCurrent } from '../../../../src/storage/manifest/record_file.ts';
import { packEdit } from '../../../../src/storage/manifest/state.ts';
import { oneOfEach } from './fixtures.ts';

const MIB = 1024 * 1024;

test('no value is longer than is reckoned', () => {
  const odd = [2 ** 53, -1, 'é€😀'.repeat(9000), Buffer.alloc(70_000), [[], [null, true]]];
  for (const value of [...oneOfEach.map(packEdit), ...odd]) {
    expect(encodedSizeMax(value)).toBeGreaterThanOrEqual(new Packer().encode(value).length);
  }
});

test('a table that is too large to describe is refused, and writes go on', async () => {
  const options = { env: memoryEnv(), logSegmentBytes: 65_536 };
  const store = await openEmbedded('/data', options);
  const text = 'x'.repeat(MIB);
  const METADATA = Object.fromEntries(Array.from({ length: 256 }, (_, i) => [`a${i}`, text]));
  await expect(
    store.admin.createTable({ name: 'large', families: ['f'], METADATA }),
  ).rejects.toMatchObject({
    code: 'DoNotRetryIOException',
    message: expect.stringContaining('too large') as string,
  });
  await store.admin.createTable({ name: 't', families: ['f'] });
  await store.table('t').put('r', { 'f:q': 'v' });
  await store.close();
  await using again = await openEmbedded('/data', options);
  expect(await again.admin.listTables()).toEqual(['t']);
  expect((await again.table('t').get('r'))?.text('f:q')).toBe('v');
});

test('large edits do not share a record, as commits or in a checkpoint', async () => {
  const env = memoryEnv();
  const body = Buffer.alloc(SHARED_BYTES_MAX / 2, 7);
  const manifest = await Manifest.open(env, '/s', { checkpointAfterBytes: Infinity });
  const largeRecords = async (): Promise<number> => {
    const { records } = (await findCurrent(env.fs, '/s/manifest'))!;
    return records.filter(({ payloadLength }) => payloadLength > body.length).length;
  };
  await Promise.all([1n, 2n].map((asOfTso) => manifest.commit([put('nonces', { asOfTso, body })])));
  expect(await largeRecords()).toBe(2);
  await manifest.checkpoint();
  expect(await largeRecords()).toBe(2);
  await manifest.close();
  await using again = await Manifest.open(env, '/s');
  expect([...again.all('nonces')].map(({ asOfTso }) => asOfTso)).toEqual([1n, 2n]);
});
