/** Raw cells between stores: what copying and replication build on. */
import { expect, test } from 'vitest';
import { connect, encodeCellBlock } from '../../../src/client/index.ts';
import { startServer } from '../../../src/index.ts';
import type { PortableTable } from '../../../src/index.ts';
import { MessageWriter } from '../../../src/protocol/hbase/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { exportTables, importTables } from '../../../src/tools/export/index.ts';
import { HBASE_URL, dropAll, uniqueName } from '../../support/backends.ts';

const rawCells = async (table: PortableTable) =>
  (await table.scan({ raw: true, versions: Infinity }).nextBatch()).flatMap((row) => row.cells);
const shown = async (table: PortableTable) =>
  (await rawCells(table)).map(({ row, qualifier, ts, type, value, tags }) => [
    ts,
    type,
    [row, qualifier, value, tags].join('/'),
  ]);

test('cells are copied with their types, timestamps and tags', async () => {
  await using server = await startServer();
  await using db = await connect(HBASE_URL ?? `hbase+rpc://${server.addresses.rpc}`, {
    native: true,
  });
  const name = uniqueName();
  const families = [{ name: 'f', VERSIONS: 5, KEEP_DELETED_CELLS: 'TRUE' }];
  await server.connection.admin.createTable({ name: 'source', families });
  const source = server.connection.table('source');
  await source.put('a', { 'f:a': '1' }, { ts: 10, ttl: 2 ** 50 });
  await source.delete('a', { columns: ['f:a'], families: ['f'], ts: 5 });
  await source.delete('z', { versions: ['f:a'], familyVersions: ['f'], ts: 7 });
  const cells = await rawCells(source);
  await db.admin.createTable({ name, families, SPLITS: ['m'] });
  try {
    await db.table(name).writeCells(cells);
    expect(await shown(db.table(name))).toEqual(await shown(source));
    if (HBASE_URL === undefined) return;
    const key = new MessageWriter().text(1, 'region').text(2, name).int(3, 0).int(4, 0).finish();
    await db.callServer({
      table: name,
      service: 'AdminService',
      method: 'ReplicateWALEntry',
      message: new MessageWriter()
        .bytes(1, new MessageWriter().bytes(1, key).int(3, 1).finish())
        .finish(),
      cells: encodeCellBlock([
        { ...cells.find(({ type }) => type === 'Put')!, row: Buffer.from('r') },
      ]),
      isRepeatable: true,
    });
    expect((await db.table(name).get('r'))?.cells[0]?.ts).toBe(10n);
  } finally {
    await dropAll(db, name);
  }
});

test('a connection to Apache HBase exports its tables, although it has no `backups`', async () => {
  await using server = await startServer();
  await using db = await connect(HBASE_URL ?? `hbase+rpc://${server.addresses.rpc}`, {
    native: true,
  });
  const name = uniqueName();
  await db.admin.createTable({ name, families: ['f'] });
  try {
    await db.table(name).put('a', { 'f:a': '1' }, { ts: 10 });
    const env = memoryEnv();
    await exportTables(db, env, [name], '/out', { endTime: 20 });
    await importTables(server.connection, env, '/out', {
      rename: { [name]: 'copy' },
      create: true,
    });
    expect(await shown(server.connection.table('copy'))).toEqual([[10n, 'Put', 'a/a/1/']]);
  } finally {
    await dropAll(db, name);
  }
});
