/** The target `{ prefix }` and its probable mistakes on Apache HBase. */
import { expect, onTestFinished, test } from 'vitest';
import { codecs, connect, declareTable, orderedKey, required } from '../../../src/index.ts';
import { HBASE_URL, dropAll, uniqueName } from '../../support/backends.ts';

const REFUSED = 'WrongRegionException';

const codeOf = (running: Promise<unknown>) =>
  running.then(
    () => 'done',
    (error) => error.mistake ?? error.code,
  );

async function connected() {
  const [db, name] = [await connect(HBASE_URL!, { strict: true }), uniqueName()];
  onTestFinished(() => dropAll(db, name).finally(() => db.close()));
  return { db, name };
}

test.each(['text', 'text desc'] as const)('a declared prefix of the type %s', async (type) => {
  const { db, name } = await connected();
  const fields = { balance: required(codecs.long) };
  const accounts = await declareTable(db, { name, key: orderedKey(type, 'int'), fields });
  const owners = ['bolt', 'bolton', 'core'];
  for (const owner of owners)
    for (const id of [1, 2]) await accounts.put([owner, id], { balance: 50n });
  const pay = (target, to: string) =>
    codeOf(
      accounts.transact(target, async (tx) => {
        await tx.increment(['bolt', 1], { balance: -1 });
        await tx.increment([to, 2], { balance: 1 });
      }),
    );
  const bolt = { prefix: ['bolt'] } as const;
  expect(await Promise.all(owners.map((to) => pay(bolt, to)))).toEqual(['done', REFUSED, REFUSED]);
  expect(await pay(['bolt'], 'core')).toBe(REFUSED);
  expect(await codeOf(accounts.transact(bolt, (tx) => tx.count()))).toBe(
    'UnsupportedOperationException',
  );
  const all = await accounts.getMany([['bolt', 1], ...owners.map((one) => [one, 2] as const)]);
  expect(all.map((one) => one!.balance)).toEqual([49n, 51n, 50n, 50n]);
});

test('a prefix that the policy may cut is a mistake until the table has another', async () => {
  const { db, name } = await connected();
  const coprocessor$1 = '|org.apache.hadoop.hbase.coprocessor.MultiRowMutationEndpoint|1073741823|';
  await db.admin.createTable({ name, families: ['f'], METADATA: { coprocessor$1 } });
  const table = db.table(name);
  const put = () =>
    codeOf(table.transact({ prefix: 'a/' }, async (tx) => tx.put('a/1', { 'f:q': 'x' })));
  expect([await put(), await table.exists('a/1')]).toEqual(['CELLAR_SPLITTABLE_PREFIX', false]);
  await db.admin.alterTable({
    name,
    SPLIT_POLICY: 'org.apache.hadoop.hbase.regionserver.DelimitedKeyPrefixRegionSplitPolicy',
    METADATA: { 'DelimitedKeyPrefixRegionSplitPolicy.delimiter': '/' },
  });
  expect([await put(), await table.exists('a/1')]).toEqual(['done', true]);
});
