/** Schemas that HBase's TableDescriptorChecker refuses, and attributes that steer the server. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../../src/io/index.ts';
import { parseTable } from '../../../../../src/base/model/index.ts';
import { FIFO, SCHEMA_CASES } from '../../../../support/schema_cases.ts';

const start = () => openEmbedded('/data', { env: memoryEnv(), logSegmentBytes: 65_536 });

test('creates and alters are refused as in HBase', async () => {
  await using store = await openEmbedded();
  for (const [index, [spec, refusal]] of SCHEMA_CASES.entries()) {
    const [created, altered] = [`created${index}`, `altered${index}`];
    await store.admin.createTable({ name: altered, families: ['f'] });
    for (const change of [
      () => store.admin.createTable({ families: ['f'], ...spec, name: created }),
      () => store.admin.alterTable({ ...spec, name: altered }),
    ]) {
      const outcome = await change().then(() => 'accepted', String);
      expect(outcome, JSON.stringify(spec)).toMatch(refusal ?? /^accepted$/);
    }
  }
});

test('a stored table that fails the checks can be altered, exported and imported', async () => {
  await using store = await start();
  const { schema } = store.engine;
  const old = parseTable({ name: 't', families: ['f'], SPLIT_POLICY: 'a.B', CONFIGURATION: FIFO });
  const place = { schema: old, startKeys: [new Uint8Array(0)], enabled: true, replaces: null };
  await schema.inOrder(() => schema.placeTables({ kind: 'createTable', table: 't' }, [place]));
  await store.table('t').put('r', { 'f:q': 'v' });
  await store.admin.modifyFamily('t', { name: 'f', VERSIONS: 2 });
  await expect(store.admin.addFamily('t', 'g')).rejects.toThrow(/Default TTL .* family g/);

  await store.backups.export(['t'], '/out');
  await store.admin.disableTable('t');
  await store.admin.dropTable('t');
  await store.backups.import('/out', { create: true });
  expect(await store.table('t').exists('r')).toBe(true);
});

test('COMPACTION_ENABLED false stops automatic and requested compactions', async () => {
  await using store = await start();
  const { admin } = store;
  await admin.createTable({ name: 't', families: ['f'], COMPACTION_ENABLED: false });
  for (let i = 0; i < 5; i++) {
    await store.table('t').put(`r${i}`, { 'f:q': 'v' });
    await admin.flush('t');
  }
  await admin.compact('t', { major: true });
  expect(await store.files('t')).toHaveLength(5);
  await admin.alterTable({ name: 't', COMPACTION_ENABLED: true });
  await admin.compact('t', { major: true });
  expect(await store.files('t')).toHaveLength(1);
});

test.each([
  ['20 GB', '21474836480'],
  [-1, '3000000'],
])("a snapshot's MAX_FILESIZE of %s gives its clone %s", async (MAX_FILESIZE, wanted) => {
  await using store = await start();
  const { admin } = store;
  await admin.createTable({ name: 't', families: ['f'], MAX_FILESIZE: 3_000_000 });
  await admin.snapshot('s', 't', { MAX_FILESIZE });
  await admin.cloneSnapshot('s', 'clone');
  const sizeOf = async (name: string) =>
    (await admin.describeTable(name)).attributes['MAX_FILESIZE'];
  expect([await sizeOf('t'), await sizeOf('clone')]).toEqual(['3000000', wanted]);
});
