/** The REST gateway over a network connection, by Cellar's protocol and by HBase's. */
import { expect, test } from 'vitest';
import { RequestMemory } from '../../../../../src/server/memory/index.ts';
import { connect } from '../../../../../src/client/index.ts';
import { realEnv } from '../../../../../src/io/index.ts';
import { startGateways } from '../../../../../src/server/index.ts';
import { cellSet, cellsOf, send, startRest } from './support.ts';

test.each([false, true])('native: %s', async (native) => {
  await using direct = await startRest({ rpc: { port: 0 } });
  const { rpc } = direct.server.addresses;
  await using connection = await connect(`hbase+rpc://${rpc}`, { native });
  const gateways = { rest: { port: 0 } };
  await using front = await startGateways({
    connection,
    env: realEnv(),
    memory: new RequestMemory(),
    host: '127.0.0.1',
    gateways,
  });
  const url = front.addresses.rest!;

  await send(url, 'PUT /t/r', cellSet('r', ['f:q', 'v', 1]));
  expect(cellsOf(await send(url, 'GET /t/*'))).toEqual(['r/f:q=v@1']);
  await send(url, 'POST /namespaces/n', { properties: { a: 'b' } });
  await send(url, 'PUT /namespaces/n', { properties: { c: 'd' } });
  expect((await send(url, 'GET /namespaces/n')).text).toBe('{"properties":{"c":"d"}}');
  expect((await send(url, 'GET /version/cluster')).text).toBe('{"Version":"2.6.3"}');
  const [node] = JSON.parse((await send(url, 'GET /status/cluster')).text).LiveNodes;
  expect(node.Region[0]).toMatchObject({ stores: 2, writeRequestsCount: 1 });
  expect((await send(url, 'GET /none/r')).status).toBe(404);
  expect((await direct.send('GET /t/regions')).text).toContain(`"location":"${rpc}"`);
});
