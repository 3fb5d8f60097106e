/** A declaration's `compression` behaves alike on every backend. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { codecs, declareTable, mapOf } from '../../../src/index.ts';
import { readIndexes } from '../../../src/base/model/index.ts';
import { resumeOrRebuild } from '../../../src/records/indexes/index_admin.ts';
import { BACKENDS, dropAll, uniqueName } from '../../support/backends.ts';

const { int, text } = codecs;
const fields = { city: text, visits: mapOf(int) };
const RECORD = { city: 'Oslo', visits: { may: 2 } };

// GZ is the codec that every cluster has.
describe.each(BACKENDS)('$name', { timeout: 120_000 }, ({ name: backend, open }) => {
  const prefix = uniqueName();
  // Cellar refuses indexes over HBase's protocol.
  const hasIndexes = backend !== 'Cellar server, native';
  const indexed = (name, field) => hasIndexes && { indexes: { [name]: { on: [field] } } };
  let db, close;
  beforeAll(async () => void ({ db, close } = await open()));
  afterAll(() => dropAll(db, prefix).then(close));

  /** Returns the codec of each family, and that of an index's family by the index's name. */
  async function codecsOf(name) {
    const table = await db.admin.describeTable(name);
    const nameOf = (family) => readIndexes(table).find((one) => one.family === family)?.name;
    return Object.fromEntries(
      table.families.map((one) => [
        nameOf(one.name) ?? one.name,
        one.attributes['COMPRESSION'] ?? 'NONE',
      ]),
    );
  }
  const all = (codec, ...names) =>
    Object.fromEntries(
      names.filter((one) => hasIndexes || !one.startsWith('by')).map((one) => [one, codec]),
    );

  test('a table keeps its codec unless one is given, also for new maps and indexes', async () => {
    const name = `${prefix}_kept`;
    const first = { name, fields, ...indexed('byCity', 'city') };
    await (await declareTable(db, { ...first, compression: 'GZ' })).put('ada', RECORD);
    expect(await codecsOf(name)).toEqual(all('GZ', 'd', 'visits', 'byCity'));
    const more = { age: int, tags: mapOf(text) };
    await declareTable(db, { name, fields: more, ...indexed('byAge', 'age') });
    const names = ['d', 'visits', 'byCity', 'tags', 'byAge'];
    expect(await codecsOf(name)).toEqual(all('GZ', ...names));
    await resumeOrRebuild(db, name, readIndexes(await db.admin.describeTable(name)));
    expect(await codecsOf(name)).toEqual(all('GZ', ...names));
    await db.admin.flush(name);

    const inBuild = [];
    const onProgress = () => void inBuild.push(codecsOf(name));
    const plain = { name, fields, compression: 'NONE', onProgress, ...indexed('byTown', 'city') };
    await declareTable(db, plain);
    if (hasIndexes) expect((await Promise.all(inBuild))[0].byTown).toBe('NONE');
    const table = await declareTable(db, first);
    expect(await codecsOf(name)).toEqual(all('NONE', ...names, 'byTown'));
    expect(await table.get('ada')).toEqual(RECORD);
    if (hasIndexes) expect(await table.index('byCity').count({ prefix: ['Oslo'] })).toBe(1);
  });

  test('it changes together with the ttl, and leaves other families alone', async () => {
    const name = `${prefix}_changed`;
    const declaration = { name, fields, expiry: 'value', ...indexed('byCity', 'city') };
    await (await declareTable(db, { ...declaration, ttl: '1d' })).put('ada', RECORD);
    expect(await codecsOf(name)).toEqual(all('NONE', 'd', 'visits', 'byCity'));
    await db.admin.alterTable({ name, families: ['other', { name: 'd', COMPRESSION: 'GZ' }] });
    await declareTable(db, { name, family: 'other', fields: { n: int }, ...indexed('byN', 'n') });
    const table = await declareTable(db, { ...declaration, ttl: '2d', compression: 'gz' });
    expect(await codecsOf(name)).toEqual({
      ...all('GZ', 'd', 'visits', 'byCity'),
      ...all('NONE', 'other', 'byN'),
    });
    const { families } = await db.admin.describeTable(name);
    const lasting = families.filter(({ attributes }) => Number(attributes['TTL']) < 2 * 86_400);
    expect(lasting).toEqual([]);
    if (hasIndexes) expect(await table.index('byCity').count({ prefix: ['Oslo'] })).toBe(1);
  });

  test.each([true, null, '', 'gzip', 'LZO', 6, ['GZ']])('%j creates no table', async (given) => {
    const name = `${prefix}_refused`;
    await expect(declareTable(db, { name, fields, compression: given })).rejects.toThrow(
      `Cannot declare table ${name}: compression must be 'ZSTD', 'SNAPPY', 'LZ4', 'GZ' or 'NONE'`,
    );
    expect(await db.admin.tableExists(name)).toBe(false);
  });
});
