/** An alter or a disable flushes the table under its old settings. Expected counts: HBase 2.6.3. */
import { expect, test, vi } from 'vitest';
import type { StoreConnection } from '../../../../../src/embedded/index.ts';
import { DiskFullException } from '../../../../../src/io/index.ts';
import type { Admin, FamilySpec } from '../../../../../src/base/model/index.ts';
import { onStore } from '../../../../support/transactions.ts';

const versions = (admin: Admin, name: string, VERSIONS: number): Promise<void> =>
  admin.modifyFamily('u', { name, VERSIONS, TTL: 'FOREVER' });

async function writeThreeVersions(store: StoreConnection, family: FamilySpec): Promise<void> {
  await store.admin.createTable({ name: 'u', families: [family, 'g'] });
  for (const ts of [1, 2, 3]) await store.table('u').put('r', { 'f:q': `v${ts}` }, { ts });
}

async function countCells(store: StoreConnection, raw: boolean): Promise<number> {
  let count = 0;
  for await (const row of store.table('u').scan({ raw, versions: 100 })) count += row.cells.length;
  return count;
}

test.each<[string, object, (admin: Admin) => Promise<void>, number]>([
  ['raising VERSIONS', {}, (admin) => versions(admin, 'f', 3), 1],
  ['removing a TTL', { TTL: 60 }, (admin) => versions(admin, 'f', 3), 0],
  ['modifying another family', {}, (admin) => versions(admin, 'g', 3), 1],
  ['adding a family', {}, (admin) => admin.addFamily('u', 'h'), 1],
  ['a table attribute', {}, (admin) => admin.alterTable({ name: 'u', METADATA: { x: 'y' } }), 1],
  ['a disable', {}, (admin) => admin.disableTable('u').then(() => admin.enableTable('u')), 1],
  [
    'lowering VERSIONS and raising it again',
    { VERSIONS: 3 },
    (admin) => versions(admin, 'f', 1).then(() => versions(admin, 'f', 3)),
    3,
  ],
])('%s', (_, settings, change, cells) =>
  onStore(1, async (store) => {
    await writeThreeVersions(store, { name: 'f', ...settings });
    await change(store.admin);
    expect([await countCells(store, false), await countCells(store, true)]).toEqual([cells, cells]);
  }),
);

test('an alter goes ahead and loses nothing if its flush fails', () =>
  onStore(1, async (store, env) => {
    await writeThreeVersions(store, { name: 'f' });
    vi.spyOn(env.executor, 'run').mockRejectedValueOnce(new DiskFullException('no space', '/data'));
    await versions(store.admin, 'f', 3);
    await store.admin.flush('u');
    expect(await countCells(store, false)).toBe(3);
  }));
