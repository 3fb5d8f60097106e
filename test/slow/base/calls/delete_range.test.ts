/** The commits of `deleteRange`, as the change feed shows them. */
import { expect, test } from 'vitest';
import { connect, startServer } from '../../../../src/index.ts';
import { TestMachine } from '../../../../src/testing/index.ts';

const key = (i) => `r${String(i).padStart(4, '0')}`;

test.each([
  ['embedded', false, [300, 1000, 100, 900]],
  ['embedded', true, [900, 1000, 100, 300]],
  ['connected', false, [300, 1000, 100, 900]],
  ['native', true, [900, 1000, 100, 300]],
])('%s, reversed %s: a commit has up to 1,000 rows of a region', async (way, reversed, sizes) => {
  await using db = await new TestMachine().open();
  await using server = await startServer({ connection: db });
  await using client = await connect(`hbase+rpc://${server.addresses.rpc}`, {
    native: way === 'native',
  });
  await db.admin.createTable({ name: 't', families: ['f'], SPLITS: [key(300), key(1400)] });
  await db
    .table('t')
    .batch(Array.from({ length: 2300 }, (_, i) => ({ put: key(i), values: { 'f:q': 'v' } })));
  const from = await db.tso();
  const table = (way === 'embedded' ? db : client).table('t');
  expect(await table.deleteRange({ prefix: 'r', reversed })).toBe(2300);
  const commits = [];
  for await (const { kind, cells } of db.changes({ from }))
    if (kind === 'commit') commits.push(cells.length);
  expect([commits, await table.count()]).toEqual([sizes, 0]);
});

test('rows that exceed the size of one commit are deleted in several', async () => {
  await using db = await new TestMachine().open('/data', { regionMemstoreBytes: 1 << 20 });
  await db.admin.createTable({ name: 't', families: ['f', 'g', 'h'] });
  const table = db.table('t');
  const rows = Array.from({ length: 30 }, (_, i) => key(i).padEnd(30_000));
  for (const row of rows) await table.put(row, { 'f:q': 'v' });
  await expect(table.mutateRows(rows.map((row) => ({ delete: row })))).rejects.toThrow(
    'Split the write',
  );
  expect([await table.deleteRange({ prefix: 'r' }), await table.count()]).toEqual([30, 0]);
});
