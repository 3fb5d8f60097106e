// As with `fakeTimers: { enableGlobally: true }`: the timers are fake before the library loads.
'use strict';
const { expect, jest: runner, test } = require('@jest/globals');
const { inFolder, runStore } = require('./scenario.cjs');

runner.useFakeTimers();

test('timers faked before the import', async () => {
  expect(await inFolder((dir) => runStore(require('cellardb'), dir))).toEqual(['a=1', 'b=2']);
});

test('a server and its client under fake timers', async () => {
  const { connect, startServer } = require('cellardb');
  const server = await startServer();
  const client = await connect(`hbase+rpc://${server.addresses.rpc}`);
  await client.admin.createTable({ name: 't', families: ['f'] });
  await client.table('t').put('a', { 'f:q': '1' });
  expect(await client.table('t').count()).toBe(1);
  await client.close();
  await server.close();
});
