/** The MultiRowMutationEndpoint of HBase 2.4.1 skips the field of the conditions, and would write. */
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/index.ts';
import { startCluster } from './cluster.ts';
import { transactRegion } from '../../support/ways.ts';

test('an HBase that ignores conditions is refused before any write', async () => {
  const cluster = await startCluster(1, [], { HBASE_VERSION: '2.4.1' });
  onTestFinished(() => cluster.close());
  await using db = await connect(`hbase+zk://${cluster.zookeeper}/hbase`);
  await db.admin.createTable({ name: 't', families: ['f'] });
  const table = db.table('t');
  const values = { 'f:q': 'v' };
  const refusal = {
    code: 'UnsupportedOperationException',
    message: expect.stringContaining('ignores the conditions'),
  };
  const conditions = [{ row: 'a', column: 'f:q', value: 'other' }];
  await expect(table.mutateRows([{ put: 'a', values }], { conditions })).rejects.toMatchObject(
    refusal,
  );
  const work = async (tx) => {
    if (!(await tx.exists('a', { columns: ['f:q'] }))) tx.put('b', values);
  };
  await expect(transactRegion(table, work)).rejects.toMatchObject(refusal);
  expect(await table.count()).toBe(0);
  await table.mutateRows(['a', 'b'].map((put) => ({ put, values })));
  expect(await table.count()).toBe(2);
});
