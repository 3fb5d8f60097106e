/** Visibility labels, authorizations and cell ACLs. The field ids are those of HBase's IDL files. */
import { expect, test, vi } from 'vitest';
import { RequestMemory } from '../../../../../src/server/memory/index.ts';
import { connect } from '../../../../../src/client/index.ts';
import { realEnv } from '../../../../../src/io/index.ts';
import { startGateways } from '../../../../../src/server/index.ts';
import { ThriftClient } from './client.ts';
import { put, served } from './support.ts';

const CELL = { 1: 'r', 2: [{ 1: 'f', 2: 'q', 3: 'v' }] };
const [LABEL, AUTHORIZED] = [{ 1: 'staff' }, { 1: ['staff'] }];
const attribute = (name) => new Map([[name, 'staff']]);

const gatewayOf = (connection) =>
  startGateways({
    connection,
    env: realEnv(),
    memory: new RequestMemory(),
    host: '127.0.0.1',
    gateways: { thrift: { port: 0 }, thrift2: { port: 0 } },
  });

test.each([
  ['two', 'put', [{ ...CELL, 7: LABEL }]],
  ['two', 'put', [{ ...CELL, 5: attribute('acl') }]],
  ['two', 'putMultiple', [[CELL, { ...CELL, 7: LABEL }]]],
  ['two', 'mutateRow', [{ 1: 'r', 2: [{ 1: { ...CELL, 7: LABEL } }] }]],
  ['two', 'append', [{ ...CELL, 5: LABEL }]],
  ['two', 'increment', [{ 1: 'r', 2: [{ 1: 'f', 2: 'n' }], 6: LABEL }]],
  ['two', 'deleteSingle', [{ 1: 'r', 6: attribute('VISIBILITY') }]],
  ['one', 'mutateRow', ['r', [put('f:q', 'v')], attribute('VISIBILITY')]],
])('%s %s is refused only in front of a cluster', async (service, method, args) => {
  await using s = await served({}, { port: 0 });
  await using connection = await connect(`hbase+rpc://${s.server.addresses.rpc}`, { native: true });
  await using front = await gatewayOf(connection);
  using one = new ThriftClient(front.addresses.thrift);
  using two = new ThriftClient(front.addresses.thrift2);
  await expect({ one, two }[service].call(method, 't', ...args)).rejects.toThrow(
    /DoNotRetryIOException.* cannot pass visibility labels/,
  );
  expect(await s.table.count({ raw: true })).toBe(0);
  await s[service].call(method, 't', ...args);
  await two.call('put', 't', { ...CELL, 7: {} });
  expect(await two.call('exists', 't', { 1: 'r', 8: {} })).toBe(true);
});

test.each([
  ['two', 'get', [{ 1: 'r', 8: AUTHORIZED }]],
  ['two', 'openScanner', [{ 10: AUTHORIZED }]],
  ['two', 'exists', [{ 1: 'r', 8: AUTHORIZED }]],
  ['one', 'scannerOpen', ['r', ['f'], attribute('VISIBILITY')]],
])('%s %s is refused only if the cluster has labels', async (service, method, args) => {
  await using s = await served({}, { port: 0 });
  await using connection = await connect(`hbase+rpc://${s.server.addresses.rpc}`);
  await using front = await gatewayOf(connection);
  using client = new ThriftClient(front.addresses[service === 'one' ? 'thrift' : 'thrift2']);
  await expect(client.call(method, 't', ...args)).resolves.toBeDefined();
  vi.spyOn(connection.admin, 'tableExists').mockImplementation(
    async (name) => name === 'hbase:labels',
  );
  await expect(client.call(method, 't', ...args)).rejects.toThrow('cannot pass visibility labels');
});
