/** Unique indexes through a pull, a push, an import, and the schemas that HBase's clients send. */
import { once } from 'node:events';
import net from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { codecs, connect, declareTable, mapOf, open, startServer } from '../../../src/index.ts';
import { dropIndex } from '../../../src/records/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { pullTables, pushStore } from '../../../src/tools/migration/index.ts';
import { changeOf } from '../../../src/base/model/descriptors/changes.ts';
import { readIndexes, withoutEntries } from '../../../src/base/model/index.ts';

const fields = { email: codecs.text };
const indexes = { one: { on: ['email'], unique: true }, any: { on: ['email desc'] } };
const declaration = { name: 't', fields, indexes };
const savedIn = async (db) => readIndexes(await db.admin.describeTable('t'));
const statesIn = async (db) => (await savedIn(db)).map(({ state }) => state);

async function serve() {
  const db = await open('store', { env: memoryEnv() });
  const server = await startServer({ connection: db, port: 0, http: { port: 0 } });
  onTestFinished(() => server.close().finally(() => db.close()));
  const health = async () => (await (await fetch(`${server.addresses.http}/health`)).json()).status;
  return { db, url: `hbase+rpc://${server.addresses.rpc}`, health };
}

test.each([
  ['pull', (from, to) => pullTables(to.db, from.url, { replace: true })],
  ['push', (from, to) => pushStore(from.db, to.url)],
])('a %s names the duplicates, and keeps the records and the index', async (_, copy) => {
  const [from, to] = [await serve(), await serve()];
  const source = await declareTable(from.db, declaration);
  await from.db.admin.dropFamily('t', (await savedIn(from.db))[0].family);
  for (const [row, email] of ['ax', 'bx', 'cy', 'dy', 'ez']) await source.put(row, { email });
  const named = /'b' has the same values as record 'a'.*'d' and 'c'/;
  await expect(copy(from, to)).rejects.toThrow(named);
  await expect(declareTable(to.db, declaration)).rejects.toThrow(/Further duplicates/);
  expect([await statesIn(to.db), await to.health()]).toEqual([['building', 'ready'], 'degraded']);
  const table = await declareTable(to.db, { name: 't', fields });
  await expect(table.put('f', { email: 'z' })).rejects.toThrow("as record 'e'");
  await table.put('a', { email: 'w' });
  await table.delete('d');
  expect(await (await declareTable(to.db, declaration)).index('one').count()).toBe(4);
  expect(await to.health()).toBe('ok');
});

test('a pull of timestamps ahead of the clock succeeds, and reports its indexes', async () => {
  const [from, to] = [await serve(), await serve()];
  const source = await declareTable(from.db, declaration);
  for (const { family } of await savedIn(from.db)) await from.db.admin.dropFamily('t', family);
  await source.raw.put('a', { 'd:email': 'x' }, { ts: Date.now() + 3_600_000 });
  const { tables } = await pullTables(to.db, from.url, {});
  expect(tables).toEqual([{ table: 't', cells: 1, unbuiltIndexes: ['one', 'any'] }]);
  expect(await to.health()).toBe('degraded');
});

test.each([
  ['types and families', (old) => ({ ...withoutEntries(old), attributes: {} })],
  ['families', withoutEntries],
  ['types', (old) => ({ ...old, attributes: {} })],
  ['definitions', (_, earlier) => earlier],
])("a schema without the indexes' %s leaves them alone", async (_, sent) => {
  await using db = await open();
  await declareTable(db, { name: 't', fields });
  const earlier = await db.admin.describeTable('t');
  await declareTable(db, declaration);
  const old = await db.admin.describeTable('t');
  await db.admin.alterTable(changeOf(old, sent(old, earlier)));
  expect(await db.admin.describeTable('t')).toEqual(old);
});

test.each([
  ['cellardb', ['any']],
  ['anyother', ['one', 'any']],
])('the RPC client %s omits index one from a schema, which leaves %j', async (client, left) => {
  const { db, url } = await serve();
  await declareTable(db, declaration);
  const dial = async () => {
    const socket = net.connect(Number(new URL(url).port), '127.0.0.1');
    await once(socket, 'connect');
    const write = socket.write.bind(socket);
    socket.write = (bytes, ...rest) => {
      const text = Buffer.from(bytes).toString('latin1').replace('cellardb', client);
      return write(Buffer.from(text, 'latin1'), ...rest);
    };
    return socket;
  };
  await using native = await connect(url, { native: true, dial });
  await dropIndex(native, 't', 'one');
  expect(await savedIn(db)).toMatchObject(left.map((name) => ({ name, state: 'ready' })));
});

test('a long remote batch hands a value from each record to the next', async () => {
  await using db = await connect((await serve()).url);
  const table = await declareTable(db, declaration);
  // These writes never take a fast path.
  await db.admin.alterTable({ name: 't', CHANGE_BEFORE: true });
  const operations = Array.from({ length: 1500 }, (_, i) => [
    { put: `r${i % 7}`, values: { email: 'desk' } },
    { replace: `r${i % 7}`, values: { email: `own${i}` } },
  ]);
  expect((await table.batch(operations.flat())).filter(({ ok }) => !ok)).toEqual([]);
});

describe('an import', () => {
  test('of an incremental export removes what a replace has removed', async () => {
    const env = memoryEnv();
    let nowMs = Date.now();
    const clock = { nowMs: () => nowMs, monotonicMs: () => env.clock.monotonicMs() };
    await using db = await open('store', { env: { ...env, clock } });
    const table = await declareTable(db, {
      ...declaration,
      fields: { ...fields, wide: mapOf(codecs.int) },
    });
    const wide = Object.fromEntries(Array.from({ length: 25_000 }, (_, i) => [`k${i}`, i]));
    await table.put('z', { email: 'desk', wide });
    await table.put('same', { email: 'own' });
    const startTime = BigInt((nowMs += 1000));
    await db.backups.export(['t'], '/full', { raw: true, endTime: startTime });
    await table.replace('z', {});
    await table.put('a', { email: 'desk' });
    await db.admin.flush('t');
    nowMs += 1000;
    const { tables } = await db.backups.export(['t'], '/next', { raw: true, startTime });
    expect(tables).toMatchObject([{ rows: 2, puts: 1 }]);
    for (const dir of ['/full', '/next'])
      await db.backups.import(dir, { create: true, rename: { t: 'copy' } });
    const rows = await db.table('copy').scan().toArray();
    expect(rows.map(({ rowText }) => rowText)).toEqual(['a', 'same']);
  });

  const COUNT = 3000;
  test.each([
    ['a chain', (i) => [i + 1, i]],
    ['pairs', (i) => [i ^ 1, i]],
    ['one cycle', (i) => [(i + 7) % COUNT, i]],
    ['two indexes', (i) => [i ^ 1, (i + 1500) % COUNT]],
  ])('moves unique values in %s', async (_, moved) => {
    await using db = await open('store', { env: memoryEnv() });
    const both = { bySerial: { on: ['serial'], unique: true }, byN: { on: ['n'], unique: true } };
    const fill = async (name, ts, valuesOf) => {
      const table = await declareTable(db, {
        name,
        fields: { serial: codecs.text, n: codecs.int },
        indexes: both,
      });
      const puts = Array.from({ length: COUNT }, (__, i) => {
        const [serial, n] = valuesOf(i);
        return { put: `r${1e4 + i}`, values: { serial: `s${serial}`, n }, options: { ts } };
      });
      await table.batch(puts, { throwOnError: true });
      return () => table.index('bySerial').scan().toArray();
    };
    const [copy, source] = [await fill('copy', 1, (i) => [i, i]), await fill('t', 2, moved)];
    await db.backups.export(['t'], '/out');
    await db.backups.import('/out', { rename: { t: 'copy' } });
    expect(JSON.stringify(await copy())).toBe(JSON.stringify(await source()));
  });
});
