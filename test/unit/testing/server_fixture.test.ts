/** The ready-made fixture, used as docs/node-tests.md describes it. */
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import {
  afterAll,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from 'vitest';
import { codecs, connect, declareTable, open, realEnv } from '../../../src/index.ts';
import { serverFixture } from '../../../src/testing/index.ts';
import { TestClock, TestMachine, openTestStore, storeFixture } from '../../../src/testing/index.ts';
import { manualHooks } from '../../support/hooks.ts';
import { expectMistakes } from '../../support/mistakes.ts';

const cellar = serverFixture(
  { beforeAll, beforeEach, afterAll },
  { setUp: (db) => db.admin.createTable({ name: 'orders', families: ['d'] }) },
);

test.each(['one', 'another'])('%s test begins with what was set up', async (row) => {
  const orders = cellar.server.connection.table('orders');
  await orders.put(row, { 'd:item': 'tea' });
  expect(await orders.count()).toBe(1);
});

test('reading the server before it has started throws', () => {
  const never = (): void => undefined;
  const early = serverFixture({ beforeAll: never, beforeEach: never, afterAll: never });
  expect(() => early.server).toThrow('not started yet');
});

const V = { 'f:q': 'v' };
const rowsOf = async (db) => (await db.table('t').scan().toArray()).map((row) => row.rowText);

async function start(options = {}) {
  const hooks = manualHooks();
  const setUp = async (db) => {
    await db.admin.createTable({ name: 't', families: ['f'] });
    await db.table('t').put('seed', V);
  };
  const fixture = serverFixture(hooks, { strict: true, setUp, ...options });
  await hooks.start();
  onTestFinished(hooks.end);
  return { ...hooks, fixture, server: fixture.server, db: fixture.server.connection };
}

const IN_MEMORY = {
  'its own store': async () => ({}),
  'a TestClock': async () => ({ env: { ...realEnv(), clock: new TestClock() } }),
  'a test store': async () => ({ connection: await openTestStore() }),
};

test.each(Object.entries(IN_MEMORY))(
  'no label, pin or setting remains, with %s',
  async (_, options) => {
    const { db, reset } = await start(await options());
    const knobs = db.knobs();
    for (let i = 0; i < 3; i++) {
      await reset();
      expect([await rowsOf(db), await db.listPins(), db.knobs()]).toEqual([['seed'], [], knobs]);
      const txn = db.transaction({ label: 'job' });
      await txn.begin();
      await txn.load([{ table: 't', put: 'loaded', values: V }]);
      await txn.prepare();
      await txn.commit();
      await db.snapshot({ name: 'pin' });
      await db.setKnob('label_num_threshold', 77);
    }
  },
);

test.each(
  Object.entries({
    ...IN_MEMORY,
    'a given store': async () => ({ connection: await open() }),
    'a simulated disk': async () => ({ env: new TestMachine().env }),
  }),
)('named fixtures outlast the resets, with %s', async (_, options) => {
  const { server, db, reset } = await start(await options());
  await db.table('t').put('early', V);
  await db.admin.flush();
  await server.keepFixture('early');
  await reset();
  await db.table('t').put('late', V);
  await server.keepFixture('late');
  for (const name of ['early', 'late', 'early']) {
    await reset();
    expect(await rowsOf(db)).toEqual(['seed']);
    await server.reset(name);
    expect(await rowsOf(db)).toEqual([name, 'seed']);
  }
  await server.reset('setUp');
  expect(await rowsOf(db)).toEqual(['seed']);
  await server.reset();
  expect(await db.admin.listTables()).toEqual([]);
  await expect(server.reset('late')).rejects.toThrow("there is no fixture 'late'");
});

test('a pin of a beforeAll stays with a setting, and one of a nested beforeAll warns', async () => {
  expectMistakes('CELLAR_DROPPED_SEED');
  const { db, reset, endTest } = await start();
  await db.setKnob('label_num_threshold', 77);
  await db.snapshot({ name: 'early' });
  for (let i = 0; i < 2; i++) {
    await reset();
    expect(db.engine.pins.list().map(({ name }) => name)).toEqual(['early']);
    await db.snapshot({ name: 'own' });
    await endTest();
  }
  await db.snapshot({ name: 'nested' });
  const warn = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => warn.mockRestore());
  await reset();
  // A test's own pin is no mistake.
  await db.snapshot({ name: 'own' });
  await endTest();
  await reset();
  expect(warn.mock.calls.map(([text]) => /the snapshot \w+/.exec(String(text))?.[0])).toEqual([
    'the snapshot nested',
  ]);
});

describe.each([
  ['label_num_threshold', 77, 88],
  ['tso_max_get_retry_count', 70, 80],
])('the setting %s', (name, one, another) => {
  const valueIn = (db) => db.knobs().find((knob) => knob.name === name).value;

  test('stays if it is changed outside the tests, and is reset if a test changes it', async () => {
    const { db, reset, endTest } = await start();
    const standard = valueIn(db);
    const expectInTests = async (value) => {
      for (let i = 0; i < 3; i++) {
        await reset();
        expect([valueIn(db), await rowsOf(db)]).toEqual([value, ['seed']]);
        await db.table('t').put('own', V);
        await db.setKnob(name, another);
        await endTest();
      }
    };
    // A file's `beforeAll`, a nested one with the last test's value, and an `afterAll`.
    for (const value of [one, another, standard]) {
      await db.setKnob(name, value);
      await expectInTests(value);
    }
  });

  test('is set back by an afterAll that precedes the end of an inner fixture', async () => {
    const { db, fixture, reset, endTest } = await start();
    const standard = valueIn(db);
    await reset();
    await endTest();
    await db.setKnob(name, one);
    const inner = manualHooks();
    storeFixture(inner, { on: fixture });
    await inner.start();
    await reset();
    expect(valueIn(db)).toBe(one);
    await endTest();
    await db.setKnob(name, standard);
    await inner.end();
    await reset();
    expect(valueIn(db)).toBe(standard);
  });

  test("stays with Jest's three global hooks, which do not report a test's end", async () => {
    const tasks = {};
    const hooks = {};
    onTestFinished(() => void vi.unstubAllGlobals());
    for (const hook of ['beforeAll', 'beforeEach', 'afterEach', 'afterAll']) {
      hooks[hook] = (task) => (tasks[hook] = task);
      vi.stubGlobal(hook, hooks[hook]);
    }
    const fixture = serverFixture({ ...hooks, afterEach: undefined });
    await tasks.beforeAll();
    onTestFinished(tasks.afterAll);
    const db = fixture.server.connection;
    await tasks.beforeEach();
    await db.setKnob(name, another);
    await tasks.afterEach?.();
    await db.setKnob(name, one);
    await tasks.beforeEach();
    expect(valueIn(db)).toBe(one);
  });
});

describe('a client', () => {
  const urlOf = ({ addresses }) => `hbase+rpc://${addresses.rpc}`;

  test('keeps working, with its declared table and its watch', async () => {
    const fields = { name: codecs.text };
    const users = { name: 'users', fields, indexes: { byName: { on: ['name'], unique: true } } };
    const { server, reset } = await start({ setUp: (db) => declareTable(db, users) });
    await using client = await connect(urlOf(server));
    const table = await declareTable(client, users);
    const watch = table.watch()[Symbol.asyncIterator]();
    const until = async (isWanted) => {
      while (!isWanted((await watch.next()).value));
    };
    await until(({ kind }) => kind === 'ready');
    for (const id of ['a', 'b', 'c']) {
      await reset();
      await table.put(id, { name: 'ada' });
      await until(({ row }) => row === id);
      await client.admin.createTable({ name: id, families: [id] });
      await client.transact(async (tx) => tx.table(id).put('r', { [`${id}:q`]: 'v' }));
      expect(await client.admin.listTables()).toEqual([id, 'users']);
    }
    await watch.return();
  });

  test('does not keep the stores of earlier tests in memory', async () => {
    const warn = vi.spyOn(process, 'emitWarning');
    onTestFinished(() => warn.mockRestore());
    const { server, db, reset } = await start();
    await using client = await connect(urlOf(server));
    const catalogs = [];
    for (let i = 0; i < 12; i++) {
      await reset();
      catalogs.push(new WeakRef(db.engine.catalog));
      await client.admin.createTable({ name: 'own', families: [`f${i}`] });
      await client.table('own').put('a', { [`f${i}:q`]: 'v' });
      await client.transact(async (tx) => tx.table('own').put('b', { [`f${i}:q`]: 'v' }));
    }
    setFlagsFromString('--expose-gc');
    runInNewContext('gc')();
    expect(catalogs.filter((catalog) => catalog.deref()).length).toBeLessThan(5);
    expect(warn.mock.calls).toEqual([]);
  });

  test("cannot commit the last test's transaction into the next test's store", async () => {
    const { server, reset } = await start();
    await using client = await connect(urlOf(server));
    await reset();
    let ended;
    const resume = await new Promise((begun) => {
      ended = client.transact(async (tx) => {
        await tx.table('t').get('seed');
        await new Promise(begun);
        tx.table('t').put('late', V);
      });
    });
    await reset();
    resume();
    await ended.catch(() => undefined);
    expect(await rowsOf(client)).toEqual(['seed']);
  });

  test('sees the seed of an inner fixture until that ends', async () => {
    const { fixture, server, reset } = await start();
    await using client = await connect(urlOf(server));
    const inner = manualHooks();
    storeFixture(inner, { on: fixture, setUp: (db) => db.table('t').put('inner', V) });
    await inner.start();
    for (let i = 0; i < 2; i++) {
      await reset();
      await inner.reset();
      expect(await rowsOf(client)).toEqual(['inner', 'seed']);
      await client.table('t').delete('inner');
    }
    await inner.end();
    await reset();
    expect(await rowsOf(client)).toEqual(['seed']);
  });

  test.each([{}, { env: new TestMachine().env }])(
    'does not hold up the end with an abandoned transaction: %#',
    async (options) => {
      const { server, db, reset, end } = await start(options);
      const client = await connect(urlOf(server));
      await reset();
      for (const store of [client, db]) {
        await new Promise((begun) => {
          void store.transact(async (tx) => {
            begun(await tx.table('t').get('seed'));
            await new Promise(() => {});
          });
        });
      }
      await end();
      await expect.poll(() => db.engine.isClosed).toBe(true);
    },
  );
});

test('a connection of HTTP stays open, also through a reset that it asks for', async () => {
  const { server, db, reset } = await start();
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  const sockets = new Set();
  const post = async (route) => {
    const url = `${server.addresses.http}/api/admin/${route}?fixture=one`;
    const [response] = await once(request(url, { method: 'POST', agent }).end(), 'response');
    sockets.add(response.socket);
    await once(response.resume(), 'end');
    expect(response.statusCode).toBe(200);
  };
  await db.table('t').put('one', V);
  await post('fixture');
  await reset();
  await post('reset');
  expect([await rowsOf(db), sockets.size]).toEqual([['one', 'seed'], 1]);
});
