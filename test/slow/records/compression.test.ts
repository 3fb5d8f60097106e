/** The store files of a table that is declared with `compression`. */
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from 'vitest';
import { codecs, declareTable, open, orderedKey, required } from '../../../src/index.ts';
import { readIndexes } from '../../../src/base/model/index.ts';
import { resumeOrRebuild } from '../../../src/records/indexes/index_admin.ts';

const [DEVICES, MINUTES] = [200, 100];
const { double, int } = codecs;
const declaration = {
  name: 'readings',
  key: orderedKey('text', 'text', 'date desc'),
  fields: { temp: required(double), humidity: required(double), battery: required(int) },
  ttl: '7d',
  expiry: 'value',
};

const readingsOf = (minute) =>
  Array.from({ length: DEVICES }, (_, i) => ({
    put: [`tenant-${i % 4}`, `dev-${10_000 + i}`, new Date(1.8e12 + minute * 60_000 + i)],
    values: {
      temp: (150 + ((minute * 7 + i * 13) % 101)) / 10,
      humidity: (400 + ((minute * 31 + i) % 199)) / 10,
      battery: 100 - (minute >> 5),
    },
  }));
const BATCHES = Array.from({ length: MINUTES }, (_, minute) => readingsOf(minute));

function bytesInSqlite() {
  using sql = new DatabaseSync(':memory:');
  sql.exec(`CREATE TABLE readings (tenant, device, at, temp, humidity, battery,
    PRIMARY KEY (tenant, device, at)) WITHOUT ROWID`);
  const insert = sql.prepare('INSERT INTO readings VALUES (?, ?, ?, ?, ?, ?)');
  for (const { put, values } of BATCHES.flat()) {
    const { temp, humidity, battery } = values;
    insert.run(put[0], put[1], BigInt(+put[2]), temp, humidity, BigInt(battery));
  }
  sql.exec('VACUUM');
  return sql
    .prepare('SELECT page_count * page_size n FROM pragma_page_count, pragma_page_size')
    .get().n;
}

async function fill(db, compression) {
  const table = await declareTable(db, { ...declaration, compression });
  for (const batch of BATCHES) await table.batch(batch);
  await db.admin.flush('readings');
  return table;
}

const bytesOf = async (db) =>
  (await db.regions('readings')).reduce((sum, region) => sum + region.storeFileBytes, 0);

test.each(['ZSTD', 'SNAPPY', 'LZ4', 'GZ'])(
  'with %s, small readings take less disk than in SQLite, without a compaction',
  async (compression) => {
    await using db = await open();
    const table = await fill(db, compression);
    expect(await bytesOf(db)).toBeLessThan(bytesInSqlite());
    const last = BATCHES.at(-1);
    expect(await table.getMany(last.map(({ put }) => put))).toEqual(last.map((one) => one.values));
  },
);

test('existing files are compressed by their next compaction, and a repeat alters nothing', async () => {
  await using db = await open();
  const table = await fill(db, undefined);
  const [records, plainBytes] = [await table.scan().toArray(), await bytesOf(db)];
  await declareTable(db, { ...declaration, compression: 'ZSTD' });
  const { readPoint } = db.status();
  await declareTable(db, { ...declaration, compression: 'zstd' });
  await declareTable(db, declaration);
  expect([db.status().readPoint, await bytesOf(db)]).toEqual([readPoint, plainBytes]);
  await db.admin.compact('readings', { major: true });
  expect(await bytesOf(db)).toBeLessThan(plainBytes / 3);
  expect(await table.scan().toArray()).toEqual(records);
});

test('a declaration that loses the race to create its table still sets its codec', async () => {
  await using db = await open();
  await Promise.all(
    [undefined, 'ZSTD'].map((compression) => declareTable(db, { ...declaration, compression })),
  );
  const { families } = await db.admin.describeTable('readings');
  expect(families[0].attributes['COMPRESSION']).toBe('ZSTD');
});

test('an index that a command builds has the codec of its records', async () => {
  await using db = await open();
  const indexes = { byTemp: { on: ['temp'] } };
  await declareTable(db, { ...declaration, indexes, compression: 'ZSTD' });
  // As after an import, the copy has the index, but not its family.
  const {
    attributes,
    families: [records],
  } = await db.admin.describeTable('readings');
  await db.admin.createTable({
    name: 'copy',
    METADATA: attributes,
    families: [{ name: 'd', METADATA: records.attributes }],
  });
  await resumeOrRebuild(db, 'copy', readIndexes(await db.admin.describeTable('copy')));
  const copy = await db.admin.describeTable('copy');
  expect(copy.families.map((one) => one.attributes['COMPRESSION'])).toEqual(['ZSTD', 'ZSTD']);
});
