/** Bulk loads of files that must not be taken. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../../src/io/index.ts';

test("a load does not move the store's own files away; it may copy them", async () => {
  await using store = await openEmbedded('/data', { env: memoryEnv() });
  for (const name of ['t', 'u']) await store.admin.createTable({ name, families: ['f'] });
  await store.table('t').put('r', { 'f:q': 'v' });
  await store.admin.flush('t');
  const { layout, catalog, env } = store.engine;
  const folder = layout.region('t', catalog.get('t').regions[0]!.encodedName);
  const moved = store.admin.bulkLoad('u', folder, { move: true });
  await expect(moved).rejects.toThrow(/belongs to the store/);
  expect(await env.fs.list(`${folder}/f`)).toHaveLength(1);
  expect(await store.admin.bulkLoad('u', folder)).toMatchObject({ cells: 1 });
});
