/** A region's name has its start key in it, and is a row of hbase:meta. */
import { expect, test } from 'vitest';
import { ROW_LENGTH_MAX } from '../../../../../src/base/cell/index.ts';
import { openEmbedded } from '../../../../../src/embedded/index.ts';

const long = (start: string): string => start.padEnd(ROW_LENGTH_MAX, 'x');

test('a split key that leaves no room for the rest of the name is refused', async () => {
  await using store = await openEmbedded();
  const spec = { name: 't', families: ['f'] };
  const made = store.admin.createTable({ ...spec, SPLITS: [long('b')] });
  await expect(made).rejects.toThrow(/Split key of 32767 bytes/);
  await store.admin.createTable(spec);
  await expect(store.admin.split('t', long('b'))).rejects.toThrow(/Split key of 32767 bytes/);
});

test('a region of long rows is split at the start of one', async () => {
  await using store = await openEmbedded();
  const [namespace, qualifier] = ['n'.repeat(255), 't'.repeat(255)];
  const name = `${namespace}:${qualifier}`;
  await store.admin.createNamespace(namespace);
  await store.admin.createTable({ name, families: ['f'] });
  for (const start of 'abc') await store.table(name).put(long(start), { 'f:q': 'v' });
  await store.admin.split(name);
  const regions = await store.regions(name);
  expect(regions.map((region) => region.name.length <= ROW_LENGTH_MAX)).toEqual([true, true]);
  expect(await store.table(name).count()).toBe(3);
});
