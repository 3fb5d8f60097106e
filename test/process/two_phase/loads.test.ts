/** A two-phase load does what the same operation does on a table, however it reaches the store. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ApiClient, ExactlyOnceWriter, RemoteTransactions } from '../../../src/index.ts';
import { connect, startServer } from '../../../src/index.ts';
import { parseLines } from '../../../src/server/http/api/load_lines.ts';
import { outcomeOf } from '../../support/ways.ts';

const QUALIFIERS = ['', ':', 'a', 'a:', 'é', '\ufffd', '\ufeffa', '}\r{\n', Buffer.of(0xff)];
const CELLS = ['f', 'g'].flatMap((family) =>
  QUALIFIERS.flatMap((qualifier) => [5, 6].map((ts) => ({ family, qualifier, value: 'old', ts }))),
);
const values = { 'f:a': 'new' };
const VALID = [
  ...QUALIFIERS.flatMap((qualifier) => [
    { spec: { columns: [['f', qualifier]] } },
    { spec: { versions: [['f', qualifier]], ts: 6 } },
    { values: [{ family: 'f', qualifier, value: 7n }], options: { ts: 7 } },
  ]),
  ...[{ columns: ['f'] }, { columns: ['f:'], families: ['g'] }, { ts: 5 }].map((spec) => ({
    spec,
  })),
  { spec: { familyVersions: ['f'], ts: new Date(6) } },
  { values: { f: 'new' }, options: { ts: 7 } },
  {
    values: CELLS.map((cell, i) => ({
      ...cell,
      value: 'new',
      ts: 7 + i,
      ...(i % 3 && { ttl: 1 }),
    })),
  },
];
const INVALID = [
  null,
  { delete: 'r', id: 7 },
  { put: 'r', values, options: { ts: '5' } },
  { delete: 'r', columns: ['f:a'] },
  { delete: 'r', column: 'f:a' },
  { delete: 'r', options: { ts: 1 } },
  { delete: 'r', spec: { column: 'f:a' } },
  { delete: 'r', spec: ['f:a'] },
  { put: 'r', values, ttl: 5 },
  { put: 'r', values, delete: 'r' },
  { put: 'r', values, options: { timestamp: 5 } },
  { put: '\ud800', values },
  { put: 'r', values: { 'f:a': new Float32Array(1) } },
];

let server, remote;
beforeAll(async () => {
  server = await startServer({ port: 0 });
  remote = await connect(`hbase+rpc://${server.addresses.rpc}`);
});
afterAll(() => remote.close().then(() => server.close()));

describe.each(['embedded', 'connect', 'http'])('%s', (way) => {
  let transactions, table;
  let labels = 0;
  const options = { table: way };
  beforeAll(async () => {
    const db = server.connection;
    await db.admin.createTable({ name: way, families: [{ name: 'f', VERSIONS: 5 }, 'g'] });
    table = db.table(way);
    transactions =
      way === 'http'
        ? await RemoteTransactions.connect(new ApiClient({ url: server.addresses.http }))
        : (way === 'connect' ? remote : db).transactions;
  });
  const begin = async () => ({
    label: (await transactions.begin({ label: way + labels++ })).label,
  });
  const cellsOf = async (row) =>
    (await table.get(row, { versions: 5 })).cells.map(
      ({ family, qualifier, ts, value }) => `${family} ${qualifier.join()} ${ts} ${value.join()}`,
    );

  test('every column and version is written as by a batch', async () => {
    for (const [i, members] of VALID.entries()) {
      const on = (row) => [{ ['spec' in members ? 'delete' : 'put']: row, ...members }];
      for (const row of [`batch${i}`, `load${i}`]) await table.put(row, CELLS);
      expect(await table.batch(on(`batch${i}`))).toMatchObject([{ ok: true }]);
      const name = await begin();
      await transactions.load(name, 0, on(`load${i}`), options);
      await transactions.commit(name, { onePhase: true });
      expect(await cellsOf(`load${i}`), String(i)).toEqual(await cellsOf(`batch${i}`));
    }
  });

  test('an invalid load keeps nothing, and aborts only an open transaction that asks for it', async () => {
    const [name, prepared] = [await begin(), await begin()];
    const load = (operation, to = name, abortOnError = false) =>
      outcomeOf(
        transactions.load(to, 0, [{ put: 'r', values }, operation], { ...options, abortOnError }),
      );
    for (const one of INVALID) expect(await load(one), JSON.stringify(one)).toBe('BAD_REQUEST');
    expect(await load({ replace: 'r', values })).toBe('UNSUPPORTED_IN_TRANSACTION');
    expect(await load({ delete: 'r', spec: { families: ['f:a'] } })).not.toBe('done');
    expect(await transactions.status(name)).toMatchObject({ state: 'OPEN', rows: 0 });
    expect(await load({ delete: 'r', ts: undefined }, prepared)).toBe('done');
    await transactions.prepare(prepared);
    for (const one of [name, prepared]) await load(INVALID[3], one, true);
    expect((await transactions.status(name)).state).toBe('ABORTED');
    expect((await transactions.status(prepared)).state).toBe('PREPARED');
  });

  test('a name may be reused as soon as the call returns', async () => {
    const name = await begin();
    const lend = (call) => {
      const lent = { ...name };
      const result = call(lent);
      lent.label = 'other';
      return result;
    };
    await lend((lent) => transactions.load(lent, 0, [{ put: 'named', values }], options));
    for (const method of ['prepare', 'status', 'commit'])
      await lend((lent) => transactions[method](lent));
    expect(await table.exists('named')).toBe(true);
  });

  test('the writer checks and copies each write at its call', async () => {
    const writer = await ExactlyOnceWriter.open({
      servers: [way],
      connect: async () => transactions,
      prefix: way,
    });
    const buffer = Buffer.alloc(1);
    const operation = { table: way, put: buffer, values: { 'f:a': buffer } };
    for (const letter of 'xyz') {
      buffer.fill(letter);
      await writer.write(operation);
    }
    for (const one of INVALID)
      expect(await outcomeOf(writer.write(one as never))).toBe('BAD_REQUEST');
    await writer.commit(await writer.prepareCommit(1));
    expect((await table.getMany([...'xyz'])).map((row) => row.text('f:a'))).toEqual([...'xyz']);
  });
});

test('XA refuses a misplaced option', async () => {
  const xid = { format: 1, gtrid: '01', bqual: '02' };
  await remote.xa.start(xid);
  for (const { xa } of [server.connection, remote]) {
    await expect(xa.load(xid, 0, [INVALID[3]], { table: 'http' })).rejects.toMatchObject({
      code: 'XAER_INVAL',
      message: expect.stringContaining("'columns'"),
    });
  }
});

test.each([
  { delete: [null] },
  { delete: [{ family: 'f', column: 'a' }] },
  { delete: [{ family: 'f', qualifier: null }] },
  { delete: [{ family: 'f', version: 5 }] },
  { put: [{ family: 'f', qualifier: 'a' }] },
  { put: [{ qualifier: 'a', value: 'x' }] },
])('the server refuses the line %j', (line) => {
  const body = Buffer.from(JSON.stringify({ row: 'r', ...line }));
  expect(() => parseLines(body, 'utf8')).toThrow(/^line 1: /);
});
