/** Two-phase transactions on indexed tables: what they refuse, and what the model does not observe. */
import { describe, expect, test, vi } from 'vitest';
import {
  codecs,
  declareTable,
  open,
  verifyBackups,
  ExactlyOnceWriter,
} from '../../../../src/index.ts';
import { verifyIndex } from '../../../../src/records/index.ts';
import { readIndexes } from '../../../../src/base/model/index.ts';
import { TestMachine } from '../../../../src/testing/index.ts';

const { int, text } = codecs;
const fields = { serial: text, owner: text, n: int, note: text };
const indexes = {
  bySerial: { on: ['serial'], unique: true },
  byOwner: { on: ['owner', 'n desc'] },
};
const rowsOf = async (scan) => (await scan.toArray()).map(({ row }) => row);
const put = (row, owner, n, options?) => ({
  table: 't',
  put: row,
  values: { 'd:owner': owner, 'd:n': int.encode(n) },
  ...(options && { options }),
});

async function setUp(more = {}, options = {}) {
  const machine = new TestMachine();
  const s = {
    machine,
    db: await machine.open('/data', options),
    declare: (changes = {}) =>
      declareTable(s.db, { name: 't', fields, indexes, ...more, ...changes }),
    async load(label, operations, given = {}) {
      const txn = s.db.transaction({ label, ...given });
      await txn.begin();
      await txn.load(operations);
      return txn;
    },
    verify: (name = 'byOwner') => verifyIndex(s.db, 't', name),
    files: async () =>
      (await listAll(machine.env.fs, '/data')).filter((one) => /staged|run-/.test(one)),
    [Symbol.asyncDispose]: () => s.db.close(),
  };
  const table = await s.declare();
  await table.put('a', { serial: 's1', owner: 'ada', n: 1 });
  await table.put('b', { serial: 's2', owner: 'ada', n: 2 });
  return Object.assign(s, { table });
}

async function listAll(fs, folder) {
  const paths = [];
  for (const name of await fs.list(folder)) {
    const path = `${folder}/${name.name ?? name}`;
    paths.push(...((await fs.stat(path)).isFolder ? await listAll(fs, path) : [path]));
  }
  return paths;
}

describe('a prepare refuses', () => {
  const values = (given) => ({ table: 't', put: 'a', values: given });
  test.each([
    ['a part of an index', values({ 'd:owner': 'bo' }), /'a' into index byOwner: .*all of the/],
    ['a unique value', values({ 'd:serial': 's1' }), /'a' into index bySerial: .*is unique/],
    ['a put with a timestamp', put('a', 'bo', 1, { ts: 5 }), /'a' into index byOwner: .*timestamp/],
    ['a delete with one', { table: 't', delete: 'a', spec: { ts: 5 } }, /'a' into .*timestamp/],
    ['a wrong length', values({ 'd:owner': 'x', 'd:n': '' }), /byOwner: d:n has 0 bytes/],
    ['a long value', put('a', 'x'.repeat(40_000), 1), /'a' into index byOwner: .*too many/],
  ])('%s, and leaves no file', async (_, operation, message) => {
    await using s = await setUp();
    const txn = await s.load('x', [put('0', 'cy', 1), operation]);
    const refusal = { code: 'BAD_REQUEST', message: expect.stringMatching(message) };
    await expect(txn.prepare()).rejects.toMatchObject(refusal);
    await expect(txn.commit({ onePhase: true })).rejects.toMatchObject(refusal);
    expect((await txn.status()).state).toBe('OPEN');
    expect(await s.files()).toEqual([]);
    await txn.rollback();
    expect(await rowsOf(s.table.scan())).toEqual(['a', 'b']);
  });

  test("timestamps: 'load', but only for indexed fields", async () => {
    await using s = await setUp();
    const txn = await s.load('x', [put('c', 'bo', 1)], { timestamps: 'load' });
    await expect(txn.prepare()).rejects.toThrow("timestamps: 'load'");
    const other = await s.load('y', [values({ 'd:note': 'late' })], { timestamps: 'load' });
    await other.commit({ onePhase: true });
    expect((await s.table.get('a')).note).toBe('late');
  });

  test('a record whose stored value is far ahead, and waits for one that is near', async () => {
    await using s = await setUp({ indexes: {} });
    const nowMs = s.machine.env.clock.nowMs();
    await s.table.raw.put('far', { 'd:n': int.encode(1) }, { ts: nowMs + 3_600_000 });
    await s.table.put('near', { n: 1 }, { ts: nowMs + 300 });
    const table = await s.declare({ indexes });
    await expect((await s.load('x', [put('far', 'bo', 2)])).prepare()).rejects.toThrow('ahead');
    await (await s.load('y', [put('near', 'bo', 2)])).commit({ onePhase: true });
    expect((await table.index('byOwner').get(['bo', 2])).row).toBe('near');
  });

  test('until a further load completes the record', async () => {
    await using s = await setUp();
    const txn = await s.load('x', [values({ 'd:owner': 'bo' })]);
    await expect(txn.prepare()).rejects.toThrow('all of the');
    await txn.load([values({ 'd:n': int.encode(7) })]);
    await txn.prepare({ expect: { rows: 2, cells: 2 } });
    await txn.commit();
    expect((await s.table.index('byOwner').get(['bo', 7])).row).toBe('a');
  });

  test.each(['prepare', 'commit'])('an XA branch, which its %s rolls back', async (verb) => {
    await using s = await setUp();
    const xid = { format: 1, gtrid: 'aa', bqual: 'bb' };
    await s.db.xa.start(xid);
    await s.db.xa.load(xid, 0, [values({ 'd:owner': 'bo' })]);
    await s.db.xa.end(xid);
    const end = verb === 'commit' ? s.db.xa.commit(xid, { onePhase: true }) : s.db.xa.prepare(xid);
    await expect(end).rejects.toMatchObject({
      code: 'XA_RBROLLBACK',
      message: expect.stringMatching(/is rolled back: .*'a' into index byOwner/),
    });
    expect(await s.db.transactions.list({ state: 'OPEN' })).toEqual([]);
    await s.db.xa.rollback(xid);
  });

  test('a checkpoint of ExactlyOnceWriter, which is rolled back and cannot be skipped', async () => {
    await using s = await setUp();
    const connect = async () => s.db.transactions;
    await using writer = await ExactlyOnceWriter.open({ servers: ['s'], connect, prefix: 'job' });
    await writer.write(values({ 'd:owner': 'bo' }));
    await expect(writer.prepareCommit(1)).rejects.toThrow("'a' into index byOwner");
    expect(await s.db.transactions.list({ state: 'OPEN' })).toEqual([]);
    await expect(writer.prepareCommit(2)).rejects.toThrow('ABORTED');
  });
});

test('a load cannot write entries', async () => {
  await using s = await setUp();
  const [{ family }] = readIndexes(await s.db.admin.describeTable('t'));
  const forged = { table: 't', put: 'r', values: { [`${family}:`]: 'a' } };
  await expect(s.load('x', [forged])).rejects.toThrow('A write to the entries');
});

test('an update and a delete leave no stale entry, and free a unique value', async () => {
  await using s = await setUp();
  const txn = await s.load('x', [put('a', 'bo', 1), { table: 't', delete: 'b' }]);
  await txn.commit({ onePhase: true });
  for (const name of Object.keys(indexes))
    expect(await s.verify(name)).toEqual({ records: 1, missing: 0, stale: 0 });
  await s.table.put('c', { serial: 's2' });
});

test('a value with a ttl uncovers no older one', async () => {
  await using s = await setUp({ versions: 3 });
  await (await s.load('x', [put('a', 'bo', 7, { ttl: 1000 })])).commit({ onePhase: true });
  await s.machine.elapse(5000);
  expect(await s.table.get('a')).toEqual({ serial: 's1' });
  expect(await s.verify()).toEqual({ records: 1, missing: 0, stale: 0 });
});

test('entries that spill are all committed, also after a crash', async () => {
  await using s = await setUp({}, { transactions: { txn_spill_bytes: 1024 } });
  const rows = Array.from({ length: 3000 }, (_, i) => put(`r${i}`, `${i}`.padEnd(900, '.'), i));
  await (await s.load('x', rows)).prepare();
  expect((await s.files()).filter((one) => !one.endsWith('.staged'))).toEqual([]);
  await s.machine.crash();
  s.db = await s.machine.open();
  await s.db.transactions.commit({ label: 'x' });
  expect(await s.verify()).toEqual({ records: 3002, missing: 0, stale: 0 });
});

test('no count, feed, watch or export shows entries', async () => {
  await using s = await setUp({}, { oracle: { enable_feature_binlog: true } });
  const from = await s.db.tso();
  const watch = s.table.watch()[Symbol.asyncIterator]();
  while ((await watch.next()).value.kind !== 'ready');
  const txn = await s.load('x', [put('a', 'bo', 1), { table: 't', delete: 'b' }]);
  // A watch of many records would yield a delete for each entry that it is notified of.
  const notified = vi.spyOn(s.db.engine.watches.of('t'), 'wroteFile');
  const counts = { rows: 2, cells: 3 };
  expect(await txn.prepare({ expect: counts })).toMatchObject(counts);
  await s.db.backups.create('/backup');
  expect((await verifyBackups(s.machine.env, '/backup', null)).faults).toEqual([]);
  const { tso } = await txn.commit();
  expect(await s.db.transactions.list({})).toMatchObject([counts]);
  expect(notified.mock.calls.map(([{ lastRow }]) => String(Buffer.from(lastRow)))).toEqual(['b']);
  const events = [(await watch.next()).value, (await watch.next()).value];
  expect(events.map(({ kind, row }) => `${kind} ${row}`)).toEqual(['put a', 'delete b']);
  await watch.return();
  const families = [];
  for await (const change of s.db.changes({ from }))
    if (change.tso === tso) families.push(...change.cells.map(({ family }) => family));
  expect(families).toEqual(['d', 'd', 'd']);
  const exported = await s.db.backups.export(['t'], '/out', { raw: true, format: 'jsonl' });
  expect(exported).toMatchObject({ tables: [{ rows: 2 }] });
});

test('a prepared transaction keeps its counts over a restart', async () => {
  await using s = await setUp();
  await (await s.load('x', [put('a', 'bo', 1)])).prepare();
  await s.machine.crash();
  s.db = await s.machine.open();
  expect(await s.db.transactions.status({ label: 'x' })).toMatchObject({ cells: 2 });
  expect(await s.db.transactions.commit({ label: 'x' })).toMatchObject({ cells: 2 });
});

test.each(['snapshot', 'serializable'])(
  'a %s one locks records, not entries',
  async (isolation) => {
    await using s = await setUp();
    const txn = await s.load('x', [put('a', 'bo', 1), { table: 't', delete: 'b' }], { isolation });
    await txn.prepare();
    const intended = [...s.db.transactions.registry.all()].flatMap((one) => [
      ...one.stagedRows.keys(),
    ]);
    expect(intended.map(({ firstRow }) => Buffer.from(firstRow).toString())).toEqual(['a']);
    await txn.commit();
    expect(await s.verify()).toEqual({ records: 1, missing: 0, stale: 0 });
  },
);

describe('an index that comes or goes', () => {
  test('waits for a prepared transaction, and is followed by an open one', async () => {
    await using s = await setUp({ indexes: {} });
    const [prepared, opened] = [
      await s.load('p', [put('p', 'x', 1)]),
      await s.load('o', [put('o', 'y', 1)]),
    ];
    await prepared.prepare();
    await expect(s.declare({ indexes })).rejects.toThrow('prepared transactions');
    await prepared.commit();
    const table = await s.declare({ indexes });
    await opened.prepare();
    await expect(table.dropIndex('byOwner')).rejects.toThrow('prepared transactions');
    await opened.commit();
    expect(await rowsOf(table.index('byOwner').scan())).toEqual(['b', 'a', 'p', 'o']);
  });

  test('does not fail an open transaction that has deleted a row', async () => {
    await using s = await setUp();
    const txn = await s.load('x', [{ table: 't', delete: 'a' }]);
    await s.table.dropIndex('byOwner');
    await txn.commit({ onePhase: true });
    expect(await rowsOf(s.table.index('bySerial').scan())).toEqual(['b']);
  });

  // The executor runs the job that seals the records, and then the one that seals the entries.
  test.each([
    ['added', 1, { bySerial: indexes.bySerial }],
    ['added', 2, { bySerial: indexes.bySerial }],
    ['dropped', 1, indexes],
    ['dropped', 2, indexes],
  ])('is followed if it is %s during job %i of a prepare', async (how, job, before) => {
    await using s = await setUp({ indexes: before });
    const txn = await s.load('x', [put('a', 'bo', 1), { table: 't', delete: 'b' }]);
    const { executor } = s.db.engine.env;
    const run = executor.run.bind(executor);
    let jobs = 0;
    executor.run = async (one, ...rest) => {
      const result = await run(one, ...rest);
      if (one.name === 'sealFiles' && ++jobs === job)
        await (how === 'added' ? s.declare({ indexes }) : s.table.dropIndex('byOwner'));
      return result;
    };
    await txn.prepare();
    await txn.commit();
    expect(await s.table.get('a')).toMatchObject({ owner: 'bo' });
    for (const name of how === 'added' ? Object.keys(indexes) : ['bySerial'])
      expect(await s.verify(name)).toEqual({ records: 1, missing: 0, stale: 0 });
  });
});

test('a long prepare lets timers run while it reads the records', async () => {
  await using db = await open();
  await declareTable(db, { name: 't', fields, indexes });
  const txn = db.transaction({ label: 'long' });
  await txn.begin();
  await txn.load(Array.from({ length: 200 }, (_, i) => put(`r${i}`, 'ada', i)));
  const { reads, env } = db.engine;
  const appliedRow = reads.appliedRow.bind(reads);
  const turns = new Set();
  let turn = 0;
  const timer = setInterval(() => turn++);
  reads.appliedRow = (...args) => {
    for (const endMs = env.clock.monotonicMs() + 0.5; env.clock.monotonicMs() < endMs;);
    turns.add(turn);
    return appliedRow(...args);
  };
  await txn.prepare().finally(() => clearInterval(timer));
  expect(turns.size).toBeGreaterThan(2);
});
