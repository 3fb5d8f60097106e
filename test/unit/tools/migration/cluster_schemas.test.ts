/** A cluster judges its own schemas. test/interop/hbase-cluster has a cluster that encrypts. */
import { expect, test } from 'vitest';
import { connect, open, startServer } from '../../../../src/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { pushStore } from '../../../../src/tools/migration/index.ts';
import { TIMEOUT, dump, fill, sides } from '../../../support/migration.ts';

const LENIENT = { tableDefaults: { 'hbase.table.sanity.checks': 'false' } };
const tiny = (name) => ({ name, BLOCKSIZE: 100 });

test('the client sends a schema that only its server takes', async () => {
  await using connection = await open(undefined, { ...LENIENT, inMemory: true });
  await using server = await startServer({ connection });
  await using db = await connect(`hbase+rpc://${server.addresses.rpc}`, { native: true });
  await db.admin.createTable({ name: 't', families: [tiny('f')] });
  await db.admin.addFamily('t', 'g');
  await db.admin.modifyFamily('t', tiny('g'));
  await db.admin.alterTable({ name: 't', families: [tiny('h')] });
  const { families } = await connection.admin.describeTable('t');
  expect(families.map(({ attributes }) => attributes.BLOCKSIZE)).toEqual(['100', '100', '100']);
});

test('a schema that the cluster refuses leaves its table whole', TIMEOUT, async () => {
  await using s = await sides();
  const { name, cluster } = s;
  await cluster.admin.createTable({ name, families: ['f'] });
  await fill(cluster.table(name), 3);
  await using store = await open('store', { env: memoryEnv(), ...LENIENT });
  await store.admin.createTable({ name, families: [tiny('f')] });
  await fill(store.table(name), 1);
  await expect(pushStore(store, s.url, { replace: true })).rejects.toThrow(
    new RegExp(`Block size[^]* snapshot ${name}-replaced-1$`),
  );
  expect(await cluster.table(name).count()).toBe(3);

  await store.admin.modifyFamily(name, { name: 'f', BLOCKSIZE: 4096 });
  await expect(pushStore(store, s.url)).rejects.toThrow('it is in use');
  await pushStore(store, s.url, { replace: true });
  expect(await dump(cluster.table(name))).toEqual(await dump(store.table(name)));
});
