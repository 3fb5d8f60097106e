/** The store's settings for all tables. As in HBase, a table's own win, and none is stored. */
import { expect, test } from 'vitest';
import { openEmbedded, parseOptions } from '../../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../../src/io/index.ts';

const CELL = 'hbase.server.keyvalue.maxsize';
const SANITY = 'hbase.table.sanity.checks';
const large = { 'f:q': Buffer.alloc(2000) };

test('a limit holds for old, altered and truncated tables, and only while it is given', async () => {
  const options = { env: memoryEnv(), logSegmentBytes: 65_536 };
  let db = await openEmbedded('/d', options);
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.close();
  db = await openEmbedded('/d', { ...options, tableDefaults: { [CELL]: '1000' } });
  await expect(db.table('t').put('r', large)).rejects.toThrow('limit of 1000 bytes');
  await db.admin.addFamily('t', 'g');
  await expect(db.table('t').put('r', large)).rejects.toThrow('limit of 1000 bytes');
  await db.admin.truncateTable('t');
  await expect(db.table('t').put('r', large)).rejects.toThrow('limit of 1000 bytes');
  await db.admin.createTable({ name: 'own', families: ['f'], CONFIGURATION: { [CELL]: '3000' } });
  await db.table('own').put('r', large);
  await db.close();
  db = await openEmbedded('/d', options);
  await db.table('t').put('r', large);
  expect(await db.table('t').count()).toBe(1);
  await db.close();
});

test("a small limit does not bind the store's own tables", async () => {
  await using db = await openEmbedded(undefined, {
    inMemory: true,
    tableDefaults: { [CELL]: '50' },
  });
  await db.admin.createTable({ name: 't', families: ['f'] });
  const txn = db.transaction({ label: 'x'.repeat(100) });
  await txn.begin();
  await txn.load([{ table: 't', put: 'r', values: { 'f:q': 'v' } }]);
  await txn.prepare();
  await txn.commit();
  expect(await db.table('t').count()).toBe(1);
});

test('sanity checks are off for every change, unless the table turns them on', async () => {
  await using db = await openEmbedded(undefined, {
    inMemory: true,
    tableDefaults: { [SANITY]: 'false' },
  });
  const small = { name: 't', families: ['f'], MEMSTORE_FLUSHSIZE: 4096 };
  await db.admin.createTable(small);
  await db.admin.addFamily('t', { name: 'g', BLOCKSIZE: 10 });
  await db.admin.modifyFamily('t', { name: 'f', BLOCKSIZE: 10 });
  await db.admin.alterTable({ name: 't', MAX_FILESIZE: 10, families: ['h'] });
  const checked = { ...small, name: 'u', CONFIGURATION: { [SANITY]: 'true' } };
  await expect(db.admin.createTable(checked)).rejects.toThrow('too small');
});

test('the split policy and the region size decide on splits', async () => {
  const tableDefaults = {
    'hbase.regionserver.region.split.policy': 'DisabledRegionSplitPolicy',
    'hbase.hregion.max.filesize': '10000',
  };
  await using db = await openEmbedded(undefined, { inMemory: true, tableDefaults });
  const families = [{ name: 'f', BLOCKSIZE: 1024 }];
  await db.admin.createTable({ name: 'whole', families });
  await db.admin.createTable({
    name: 'cut',
    families,
    SPLIT_POLICY: 'ConstantSizeRegionSplitPolicy',
  });
  for (const name of ['whole', 'cut']) {
    for (let i = 0; i < 9; i++) await db.table(name).put(`r${i}`, large);
    await db.admin.flush(name);
  }
  await expect
    .poll(async () => (await db.regions('cut')).length, { timeout: 30_000 })
    .toBeGreaterThan(1);
  expect(await db.regions('whole')).toHaveLength(1);
});

test.each([
  ['hbase.table.sanity.check=false', 'unknown table default'],
  [`${SANITY}=no`, 'true or false'],
  [`${CELL}=1m`, 'an integer'],
  ['hbase.regionserver.region.split.policy=org.example.Mine', 'split policies'],
  [`${CELL}=1,${SANITY}`, 'NAME=VALUE'],
])('table_defaults = %s is refused', (text, message) => {
  expect(() => parseOptions([['table_defaults', text]])).toThrow(message);
});

test.each(['org.example.Observer', 'hdfs:///a.jar|org.example.Observer|1001|a=1'])(
  'the coprocessor %s can be refused',
  async (coprocessor) => {
    await using db = await openEmbedded(undefined, { inMemory: true, acceptCoprocessors: false });
    const table = { name: 't', families: ['f'], METADATA: { COPROCESSOR$1: coprocessor } };
    const refusal = 'the coprocessor org.example.Observer, which';
    await expect(db.admin.createTable(table)).rejects.toThrow(refusal);
    const stock = '|org.apache.hadoop.hbase.coprocessor.MultiRowMutationEndpoint|1|';
    await db.admin.createTable({ ...table, METADATA: { coprocessor$2: stock } });
    await expect(db.admin.alterTable(table)).rejects.toThrow(refusal);
  },
);
