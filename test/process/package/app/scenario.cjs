// What an application does with the installed package. Every runner in this folder goes through it.
'use strict';
const { mkdtempSync, rmSync } = require('node:fs');
const { get } = require('node:http');
const { connect } = require('node:net');
const { tmpdir } = require('node:os');
const path = require('node:path');

const TABLE = { name: 't', families: [{ name: 'f', COMPRESSION: 'SNAPPY' }] };

async function inFolder(work) {
  const dir = mkdtempSync(path.join(tmpdir(), 'cellar-app-'));
  try {
    return await work(dir);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Registers the cases with a runner. `timers` has its `fake` and `restore`. */
function register({ test, expect, timers, cellar, level, testing }) {
  const lifeOfAStore = (dir) => runStore(cellar, dir);

  test('a folder', async () => expect(await inFolder(lifeOfAStore)).toEqual(['a=1', 'b=2']));

  test('fake timers', async () => {
    timers.fake();
    try {
      expect(await inFolder(lifeOfAStore)).toEqual(['a=1', 'b=2']);
    } finally {
      timers.restore();
    }
  });

  test('deep equality of results', async () => {
    const db = await cellar.open();
    await db.admin.createTable(TABLE);
    const table = db.table('t');
    await table.put('a', { 'f:q': 'tea' }, { ts: 1 });
    await table.put('b', { 'f:q': 'tea' }, { ts: 1 });
    const [a, again, b] = await table.getMany(['a', 'a', 'b']);
    await table.put('a', { 'f:q': 'rum' }, { ts: 1 });
    const changed = await table.get('a');
    await db.close();
    expect(a).toEqual(again);
    expect(a).toStrictEqual(again);
    expect(a).not.toEqual(b);
    expect(a).not.toEqual(changed);
    expect([a]).not.toStrictEqual([changed]);
  });

  test('the sub-paths share the classes of the library', async () => {
    const machine = new testing.TestMachine();
    const db = new level.CellarLevel('/data', { store: { env: machine.env } });
    await db.put('k', 'v', { sync: true });
    expect(db.connection instanceof cellar.StoreConnection).toEqual(true);
    await machine.crash();
    await db.close().catch(() => undefined);
    const store = await machine.open('/data');
    expect((await store.table('level').get('k')) instanceof cellar.Result).toEqual(true);
    await store.close();
  });

  test('every codec', async () => {
    expect(await inFolder((dir) => runCodecs(cellar, dir))).toEqual(['x', 'x', 'x']);
  });

  test('a server and its clients', async () => {
    expect(await runServer(cellar)).toEqual(['1', 200]);
    expect(await runThrift(cellar)).toEqual('orders');
  });
}

/** Registers cases that use a `storeFixture`. `hooks` are the runner's. */
function registerFixture({ test, expect, hooks, cellar, testing }) {
  const clock = new testing.TestClock();
  const store = testing.storeFixture(hooks, {
    clock,
    async setUp(db) {
      const fields = { name: cellar.codecs.text, tags: cellar.codecs.json() };
      const indexes = { byName: { on: ['name'], unique: true } };
      const users = await cellar.declareTable(db, {
        name: 'u',
        fields,
        indexes,
        ttl: '1m',
        expiry: 'value',
      });
      await users.put('u1', { name: 'Åsa', tags: ['a'] });
      return users;
    },
  });
  for (const change of ['a write', 'a flush', 'nothing']) {
    test(`a fixture before ${change}`, async () => {
      const users = store.value;
      const found = await users.index('byName').scan().toArray();
      // The strict comparison fails for arrays and objects of another realm.
      expect(found.map(({ row, values }) => [row, values])).toStrictEqual([
        ['u1', { name: 'Åsa', tags: ['a'] }],
      ]);
      await expect(users.put('u2', { name: 'Åsa' })).rejects.toBeInstanceOf(Error);
      await users.put('u2', { name: 'Bo' });
      clock.advance(61_000);
      if (change === 'a flush') await store.db.admin.flush();
      expect(await users.count()).toEqual(0);
    });
  }
}

/** Writes, flushes, compacts, backs up and reopens. Returns the rows. */
async function runStore(cellar, dir) {
  let db = await cellar.open(`${dir}/store`);
  await db.admin.createTable(TABLE);
  await db.table('t').put(new Uint8Array([97]), { 'f:q': '1' }, { ts: new Date(5) });
  await db.admin.flush();
  await db.transact((tx) => Promise.resolve(tx.table('t').put(Buffer.from('b'), { 'f:q': '2' })));
  await db.admin.flush();
  await db.admin.compact('t', { major: true });
  await db.backups.export(null, `${dir}/export`);
  await db.close();
  db = await cellar.open(`${dir}/store`);
  const rows = await db
    .table('t')
    .scan({ asOf: await db.tso() })
    .toArray();
  await db.close();
  return rows.map((row) => `${row.rowText}=${row.text('f:q')}`);
}

async function runCodecs(cellar, dir) {
  const names = ['LZ4', 'ZSTD', 'GZ'];
  const db = await cellar.open(dir);
  const families = names.map((name) => ({ name, COMPRESSION: name }));
  await db.admin.createTable({ name: 't', families });
  await db.table('t').put('a', Object.fromEntries(names.map((name) => [`${name}:q`, 'x'])));
  await db.admin.flush();
  const row = await db.table('t').get('a');
  await db.close();
  return names.map((name) => row.text(`${name}:q`));
}

async function runServer(cellar) {
  const server = await cellar.startServer();
  try {
    const client = await cellar.connect(`hbase+rpc://${server.addresses.rpc}`);
    await client.admin.createTable(TABLE);
    await client.table('t').put('a', { 'f:q': '1' });
    const row = await client.table('t').get('a');
    await client.close();
    // A page's globals have no `fetch`.
    const health = await new Promise((resolve, reject) => {
      get(`${server.addresses.http}/health`, { agent: false }, resolve).on('error', reject);
    });
    return [row.text('f:q'), health.resume().statusCode];
  } finally {
    await server.close();
  }
}

/** Calls Thrift 1's `getTableNames` in the binary protocol. Returns the last name in the response. */
async function runThrift(cellar) {
  const server = await cellar.startServer({ thrift: { port: 0 } });
  try {
    await server.connection.admin.createTable({ ...TABLE, name: 'orders' });
    const socket = connect(Number(server.addresses.thrift.split(':')[1]), '127.0.0.1');
    socket.write('\x80\x01\0\x01\0\0\0\x0dgetTableNames\0\0\0\0\0', 'latin1');
    for await (const response of socket) return response.toString('latin1').slice(-7, -1);
    return null;
  } finally {
    await server.close();
  }
}

module.exports = { inFolder, register, registerFixture, runCodecs, runServer, runStore };
