/** Indexes that are not unique behave alike on every backend, Apache HBase included. */
import { BackendTable } from '../../../src/base/calls/index.ts';
import { once } from 'node:events';
import net from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { maintaining, verifyIndex } from '../../../src/records/index.ts';
import { codecs, connect, declareTable, required, startServer } from '../../../src/index.ts';
import { overriding, seeded } from '../../../src/io/index.ts';
import { cancelPush, pullTables, pushStore } from '../../../src/tools/migration/index.ts';
import { BACKENDS, HBASE_URL, dropAll, uniqueName } from '../../support/backends.ts';
import { TIMEOUT, sides } from '../../support/migration.ts';

const { int, long, text } = codecs;
const fields = { owner: required(text), n: int, hits: long, note: text };
const indexes = { byOwner: { on: ['owner', 'n desc'] }, byHits: { on: ['hits'] } };
const rowsOf = async (scan) => (await scan.toArray()).map(({ row }) => row);

/** Compares both indexes with a scan of the table, which is sorted here. */
async function expectAgreement(table) {
  const all = await table.scan().toArray();
  // An absent n comes last.
  const rankOf = ({ n = -(2 ** 32) }) => n;
  const byOwner = all.toSorted(
    ({ values: a }, { values: b }) => a.owner.localeCompare(b.owner) || rankOf(b) - rankOf(a),
  );
  const byHits = all
    .filter(({ values }) => values.hits !== undefined)
    .sort((a, b) => Number(a.values.hits - b.values.hits));
  expect(await table.index('byOwner').scan().toArray()).toEqual(byOwner);
  expect(await table.index('byHits').scan().toArray()).toEqual(byHits);
}

/** Returns a connection whose process dies at a random call: that call and all later ones fail. */
function mortal(db, random) {
  let callsLeft = 1 + random.int(12);
  const live = () => {
    if (--callsLeft < 0) throw new Error('killed');
  };
  const table = (name) => {
    const { backend, mistakes } = BackendTable.own(db.table(name));
    const dying = overriding(backend, {
      write: async (...args) => (live(), backend.write(...args)),
      batch: async (...args) => (live(), backend.batch(...args)),
      transact: (request, work) =>
        backend.transact(request, (tx) => work(tx).then((value) => (live(), value))),
    });
    return new BackendTable(dying, mistakes);
  };
  return { kind: db.kind, admin: db.admin, table };
}

function write(table, random) {
  const [row, n] = [`r${random.int(3)}`, random.int(2)];
  const values = { owner: `o${random.int(2)}`, n };
  const writes = [
    () => table.put(row, values),
    () => table.put(row, values),
    () => table.update(row, { n }),
    () => table.update(row, { note: 'x' }, { remove: ['n'] }),
    () => table.replace(row, values),
    () => table.increment(row, { hits: n === 0 ? 1 : -1 }),
    () => table.delete(row),
  ];
  return writes[random.int(writes.length)]().catch((error) => {
    if (!/RecordNotFound|TransactionConflict/.test(error.code)) throw error;
  });
}

const backends = BACKENDS.filter(({ name }) => name !== 'Cellar server, native');
describe.each(backends)('$name', TIMEOUT, ({ open, isNative }) => {
  const prefix = uniqueName();
  let db, close;
  let tables = 0;
  const nextName = () => `${prefix}_${tables++}`;
  beforeAll(async () => void ({ db, close } = await open()));
  afterAll(() => dropAll(db, prefix).then(close), 120_000);

  test('an index is built, follows every write in the order of the calls, and is dropped', async () => {
    const name = nextName();
    const plain = await declareTable(db, { name, fields });
    const puts = Array.from({ length: 1200 }, (_, n) => ({
      put: `k${n}`,
      values: { owner: 'zoe', n },
    }));
    await plain.batch(puts, { throwOnError: true });
    const table = await declareTable(db, { name, fields, indexes, expiry: 'value' });
    const byOwner = table.index('byOwner');
    expect(await byOwner.count({ prefix: ['zoe'], start: ['zoe', 99] })).toBe(100);
    await Promise.all([
      table.put('a', { owner: 'ada', n: 1 }),
      table.update('a', { n: 2 }),
      table.update('a', { note: 'x' }),
      table.put('k7', { owner: 'ada' }),
      table.batch([{ delete: 'k8' }, { replace: 'k9', values: { owner: 'ada', n: 0 } }]),
    ]);
    expect(await table.increment('a', { hits: 3 })).toEqual({ hits: 3n });
    await expect(table.update('none', { n: 1 })).rejects.toMatchObject({
      code: 'RecordNotFoundException',
    });
    expect(await table.deleteRange({ prefix: 'k11' })).toBe(111);
    const first = await byOwner.page({ prefix: ['ada'], limit: 2, select: ['note'] });
    expect(first.records.map(({ row, values }) => [row, values])).toEqual([
      ['k7', {}],
      ['a', { note: 'x' }],
    ]);
    expect((await byOwner.page({ prefix: ['ada'], cursor: first.next })).records).toHaveLength(1);
    expect(await rowsOf(byOwner.scan({ where: { note: 'x' }, reversed: true }))).toEqual(['a']);
    expect((await table.index('byHits').get([3n])).row).toBe('a');
    await expectAgreement(table);
    expect(await verifyIndex(db, name, 'byOwner')).toEqual({ records: 1089, missing: 0, stale: 0 });

    await table.put('a', { owner: 'brief', n: 5 }, { ttl: 300 });
    await expect.poll(() => table.get('a'), { timeout: 10_000 }).toBeNull();
    await expectAgreement(table);

    expect(await plain.dropIndex('byHits')).toBe(true);
    await table.put('b', { owner: 'bo', n: 1, hits: 1n });
    await expect(table.index('byHits').count()).rejects.toThrow('it was dropped');
    expect(await rowsOf(byOwner.scan({ prefix: ['bo'] }))).toEqual(['b']);
  });

  test('concurrent writers of the same records leave no entry missing, even if some die', async () => {
    const name = nextName();
    const table = await declareTable(db, { name, fields, indexes });
    let deaths = 0;
    for (let round = 0; round < 15; round++) {
      const writer = async (seed) => {
        const random = seeded(100 * round + seed);
        // Another connection's view has its own order of writes, as another process has.
        const own =
          isNative && seed % 2 === 0
            ? table.within(mortal(db, random))
            : table.within(isNative ? db.withOptions({}) : db);
        try {
          for (let i = 0; i < 6; i++) await write(own, random);
        } catch (error) {
          if (error.message !== 'killed') throw error;
          deaths++;
        }
      };
      await Promise.all([0, 1, 2, 3, 4].map(writer));
      await expectAgreement(table);
    }
    expect(deaths > 0).toBe(isNative);
  });

  test('a declaration without a required field moves entries, and creates no record', async () => {
    const name = nextName();
    const table = await declareTable(db, { name, fields, indexes });
    const script = await declareTable(db, { name, fields: { n: int, hits: long, note: text } });
    const writes = [
      [(row) => script.put(row, { n: 2 }), { n: 2, hits: 1n }],
      [(row) => script.put(row, { n: 3 }, { ttl: '1h' }), { n: 3, hits: 1n }],
      [(row) => script.update(row, { note: 'x' }, { remove: ['n'] }), { note: 'x', hits: 1n }],
      [(row) => script.replace(row, { n: 4 }), { n: 4 }],
      [(row) => script.increment(row, { hits: 1 }), { n: 1, hits: 2n }],
      [(put) => script.batch([{ put, values: { n: 5 } }]), { n: 5, hits: 1n }],
      [(replace) => script.batch([{ replace, values: { hits: 7n } }]), { hits: 7n }],
      [(increment) => script.batch([{ increment, amounts: { hits: 2 } }]), { n: 1, hits: 3n }],
    ];
    for (const [i, [change, record]] of writes.entries()) {
      await expect(change('absent'), `write ${i}`).rejects.toMatchObject({
        code: 'RecordNotFoundException',
      });
      await table.put(`r${i}`, { owner: 'ada', n: 1, hits: 1n });
      await change(`r${i}`);
      expect(await table.get(`r${i}`), `write ${i}`).toEqual({ owner: 'ada', ...record });
    }
    expect(await table.raw.exists('absent')).toBe(false);
    await expectAgreement(table);
    expect(await verifyIndex(db, name, 'byOwner')).toMatchObject({ records: 8, missing: 0 });
  });

  test('a delete of the newest version removes a field, unless versions are kept', async () => {
    for (const versions of [1, 2]) {
      const name = nextName();
      const table = await declareTable(db, { name, fields, indexes, versions });
      const asInShell = maintaining(db, name, await db.admin.describeTable(name));
      for (const n of [1, 2]) await table.put('a', { owner: 'ada', n });
      const [{ ok }] = await asInShell.batch([{ delete: 'a', spec: { versions: ['d:n'] } }], {
        throwOnError: false,
      });
      expect([ok, (await table.get('a')).n]).toEqual(versions > 1 ? [false, 2] : [true, undefined]);
      await expectAgreement(table);
    }
  });

  test.runIf(isNative)('refuses unique indexes, and the writes that it cannot follow', async () => {
    const name = nextName();
    const unique = { one: { on: ['owner'], unique: true } };
    await expect(declareTable(db, { name, fields, indexes: unique })).rejects.toThrow('no unique');
    const table = await declareTable(db, { name, fields, indexes });
    await table.put('a', { owner: 'ada', n: 1 });
    await table.transact('a', (tx) => tx.update('a', { note: 'x' }));
    await expect(table.transact('a', (tx) => tx.update('a', { n: 2 }))).rejects.toThrow('bypass');
    await expect(table.put('a', { owner: 'bo' }, { ts: 5 })).rejects.toThrow('bypass');
    await table.raw.put('b', { 'd:owner': 'bo', 'd:n': codecs.int.encode(1) });
    expect(await verifyIndex(db, name, 'byOwner')).toEqual({ records: 2, missing: 1, stale: 0 });
  });
});

test('a duplicate whose refusal was lost is not repeated over a later write of its row', async () => {
  await using server = await startServer();
  const [url, port] = [`hbase+rpc://${server.addresses.rpc}`, server.addresses.rpc.split(':')[1]];
  const sockets = [];
  const dial = async () => {
    sockets.push(net.connect(Number(port), '127.0.0.1'));
    await once(sockets.at(-1), 'connect');
    return sockets.at(-1);
  };
  await using db = await connect(url, { retryWrites: true, dial });
  await using other = await connect(url);
  const table = await declareTable(db, {
    name: 't',
    fields,
    indexes: { one: { on: ['owner'], unique: true } },
  });
  await table.put('b', { owner: 'taken' });
  for (const socket of sockets) socket.pause();
  const outcomes = Promise.allSettled([
    table.put('a', { owner: 'taken' }),
    table.put('a', { owner: 'last' }),
    table.delete('b'),
  ]);
  await expect.poll(() => table.within(other).get('b')).toBeNull();
  for (const socket of sockets.splice(0)) socket.destroy();
  expect((await outcomes).map(({ status }) => status)).toEqual([
    'rejected',
    'fulfilled',
    'fulfilled',
  ]);
  expect(await table.get('a')).toEqual({ owner: 'last' });
});

test("HBase's protocol maintains the indexes of a Cellar server, also within one batch", async () => {
  await using server = await startServer();
  await using db = await connect(`hbase+rpc://${server.addresses.rpc}`);
  const one = { one: { on: ['note'], unique: true } };
  const table = await declareTable(db, { name: 't', fields, indexes: { ...indexes, ...one } });
  const native = table.within(db.native);
  await native.batch(
    [0, 1, 0, 1, 0].map((n) => ({ put: 'a', values: { owner: 'ada', n, note: 'x' } })),
  );
  await native.increment('a', { hits: 1 });
  await expect(native.put('b', { owner: 'bo', note: 'x' })).rejects.toThrow('unique index one');
  await expectAgreement(table);
  expect(await table.index('byOwner').count()).toBe(1);
  await expect(declareTable(db.native, { name: 'u', fields, indexes })).rejects.toThrow('native');
});

test(
  `a push and a pull carry the definitions${HBASE_URL ? ', on Apache HBase' : ''}`,
  TIMEOUT,
  async () => {
    await using s = await sides();
    await using cluster = await connect(s.url);
    const declaration = { name: s.name, fields, indexes };
    const tables = [s.name];
    const local = await declareTable(s.store, declaration);
    await local.put('a', { owner: 'ada', n: 1, hits: 1n });
    await pushStore(s.store, s.url, { tables, cutover: false });
    await local.put('b', { owner: 'bo', n: 2 });
    await local.delete('a');
    await pushStore(s.store, s.url, { tables });
    const count = local.within(cluster).index('byOwner').count();
    if (HBASE_URL) await expect(count).rejects.toThrow('not built');
    else expect(await count).toBe(1);
    const pushed = await declareTable(cluster, declaration);
    await pushed.put('c', { owner: 'cy', n: 3, hits: 2n });
    expect(await rowsOf(pushed.index('byOwner').scan())).toEqual(['b', 'c']);
    await cancelPush(s.store);
    const report = await pullTables(s.store, s.url, { tables, replace: true });
    expect(report.tables[0]!.builtIndexes).toEqual(['byOwner', 'byHits']);
    const pulled = await declareTable(s.store, declaration);
    expect(await rowsOf(pulled.index('byOwner').scan())).toEqual(['b', 'c']);
    expect(await pulled.raw.count()).toBe(2);
  },
);
