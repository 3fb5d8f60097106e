/** The methods that only a Cellar server has, through `connect()`. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import type { ConnectOptions } from '../../../src/client/index.ts';
import { TransactionException, startServer } from '../../../src/index.ts';
import { proxiedServer } from '../../support/proxy.ts';
import { transactRegion } from '../../support/ways.ts';

async function connectToCellar(url: string, options?: ConnectOptions) {
  const db = await connect(url, options);
  if (db.kind !== 'cellar') throw new Error('the server did not announce its extension');
  return db;
}

test('commit TSOs, asOf, pins and hidden puts', async () => {
  await using proxy = await proxiedServer();
  await using db = await connectToCellar(proxy.url);
  const table = db.table('t');
  const first = await table.put('a', { 'f:a': '1' });
  const pin = await db.snapshot();
  await table.delete('a');
  expect((await table.get('a', { asOf: first }))?.cells[0]?.tso).toBe(first);
  expect(await pin.table('t').count()).toBe(1);
  await pin.release();
  await expect(pin.table('t').count()).rejects.toThrow(/released/);
  const hidden: string[] = [];
  await table.put(
    'a',
    { 'f:a': '2' },
    { ts: 1, onHidden: ({ marker }) => hidden.push(marker.type) },
  );
  expect(hidden).toEqual(['DeleteFamily']);
});

test('transactions over tables and in two phases, and the feed', async () => {
  await using proxy = await proxiedServer();
  await using db = await connectToCellar(proxy.url);
  const { tso } = await db.transact(async (tx) => {
    tx.table('t').put('a', { 'f:a': '1' });
    tx.table('t').put('z', { 'f:a': String((await tx.table('t').scan()).length) });
  });
  expect((await db.table('t').get('z'))?.cells).toMatchObject([{ tso, value: Buffer.from('1') }]);
  const txn = db.transaction({ label: 'x', isolation: 'snapshot' });
  await txn.begin();
  await txn.load([{ table: 't', put: 'b', values: { 'f:a': '2' } }]);
  expect((await txn.get('t', 'b'))?.text('f:a')).toBe('2');
  await txn.prepare();
  const committed = await txn.commit();
  const refusal = await txn.rollback().catch((error) => error);
  expect(refusal).toBeInstanceOf(TransactionException);
  expect(refusal).toMatchObject({
    code: 'TXN_COMMITTED',
    facts: { status: { tso: committed.tso } },
  });
  const commits = [];
  for await (const change of db.changes()) if (change.kind === 'commit') commits.push(change.tso);
  const wanted = [];
  for await (const change of proxy.store.changes())
    if (change.kind === 'commit') wanted.push(change.tso);
  expect(commits).toEqual(wanted);
  expect(commits).toContain(tso);
});

test('a transaction commits nothing after a bad write or a lost connection', async () => {
  await using proxy = await proxiedServer();
  await using db = await connectToCellar(proxy.url);
  const table = db.table('t');
  const bad = transactRegion(table, async (tx) => {
    tx.put('a', { 'f:a': '1' });
    tx.put('b', { 'nope:a': '1' });
  });
  await expect(bad).rejects.toMatchObject({ code: 'NoSuchColumnFamilyException' });
  const lost = transactRegion(table, async (tx) => {
    tx.put('a', { 'f:a': '1' });
    // The first read travels with the begin, which is repeated.
    await tx.get('b');
    proxy.loseNextResponse();
    await tx.get('a');
  });
  await expect(lost).rejects.toMatchObject({ code: 'ConnectionException' });
  expect(await table.count()).toBe(0);
});

test('every method of an embedded store but getSync is there', async () => {
  await using proxy = await proxiedServer();
  await using db = await connectToCellar(proxy.url);
  const methodsOf = (object: object | null): string[] =>
    object === null || object === Object.prototype
      ? []
      : [...Object.getOwnPropertyNames(object), ...methodsOf(Object.getPrototypeOf(object))];
  const missing = (local: object, remote: object) =>
    methodsOf(local).filter((name) => !(name in remote));
  const { store } = proxy;
  // These expose the engine, which only its own process has.
  expect(missing(store, db)).toEqual([
    'engine',
    'service',
    'leasedPins',
    'backupSchedule',
    'followLinks',
    'commitOf',
    'followRows',
    'recovery',
    'setAddress',
  ]);
  expect(missing(store.admin, db.admin)).toEqual([]);
  expect(missing(store.backups, db.backups)).toEqual([]);
  expect(missing(store.xa, db.xa)).toEqual([]);
  expect(missing(store.table('t'), db.table('t'))).toEqual(['getSync']);
});

test('on a trusted network, users guard the oracle, settings, backups and two-phase transactions', async () => {
  const auth = {
    users: [{ name: 'u', password: 'p' }],
    tokens: [{ name: 'a', token: 's', admin: true }],
  };
  await using server = await startServer({ port: 0, trustNetwork: true, http: { api: { auth } } });
  const allowed = async (credentials: object) => {
    await using db = await connectToCellar(`hbase+rpc://${server.addresses.rpc}`, { credentials });
    const calls = [
      db.admin.listTables(),
      db.transactions.list(),
      db.tso(),
      db.knobs(),
      db.backups.import('relative'),
    ];
    return await Promise.all(
      calls.map((call) =>
        call.then(
          () => true,
          (error) => error.code,
        ),
      ),
    );
  };
  const refused = 'AuthenticationException';
  expect(await allowed({})).toEqual([true, refused, refused, refused, refused]);
  expect(await allowed({ user: 'u', password: 'p' })).toEqual([
    true,
    true,
    refused,
    refused,
    refused,
  ]);
  expect(await allowed({ token: 's' })).toEqual([
    true,
    true,
    true,
    true,
    'IllegalArgumentException',
  ]);
});
