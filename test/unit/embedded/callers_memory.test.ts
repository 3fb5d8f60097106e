/** Reads are independent of the caller's memory: reused, transferred or of another realm. */
import { runInNewContext } from 'node:vm';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect, prefixFilter, startServer } from '../../../src/index.ts';
import type { RemoteConnection, Result, RunningServer, Table } from '../../../src/index.ts';

let server: RunningServer;
let client: RemoteConnection;
let tso: bigint;
const VALUE = 'v'.repeat(5000);

beforeAll(async () => {
  server = await startServer();
  await server.connection.admin.createTable({ name: 't', families: ['f'] });
  await server.connection.admin.createTable({ name: 'other', families: ['f'] });
  for (const row of 'ab') tso = await server.connection.table('t').put(row, { 'f:a': VALUE });
  client = await connect(`hbase+rpc://${server.addresses.rpc}`);
});

afterAll(async () => {
  await client.close();
  await server.close();
});

function transfer(bytes: Uint8Array): void {
  const { port1 } = new MessageChannel();
  try {
    port1.postMessage(bytes, [bytes.buffer as ArrayBuffer]);
  } catch (error) {
    // Memory that must not move is refused rather than copied.
    expect((error as Error).name).toBe('DataCloneError');
  } finally {
    port1.close();
  }
}

const rows = (results: (Result | null)[]) => results.map((result) => result?.rowText).join();
const one = (result: Result | null) => rows([result]);

/** Each is given the bytes of 'a', and must find that row alone. */
const READS: Record<string, (table: Table, a: Uint8Array) => Promise<unknown>> = {
  'a get': (t, a) => t.get(a, { columns: [['f', a]] }).then(one),
  'a get with a filter': (t, a) => t.get('a', { filter: prefixFilter(a) }).then(one),
  'a get as of a TSO': (t, a) => t.get(a, { asOf: tso, filter: prefixFilter(a) }).then(one),
  getMany: (t, a) => t.getMany([a], { asOf: tso, filter: prefixFilter(a) }).then(rows),
  'a scan of a prefix': (t, a) => t.scan({ prefix: a }).toArray().then(rows),
  'a scan with a filter': (t, a) =>
    t
      .scan({ filter: prefixFilter(a) })
      .toArray()
      .then(rows),
  'a count': (t, a) => t.count({ filter: prefixFilter(a) }).then((count) => 'a'.repeat(count)),
  'a get in a batch': (t, a) =>
    t
      .batch([{ get: a, options: { asOf: tso, filter: prefixFilter(a) } }])
      .then(([outcome]) => outcome?.ok && one(outcome.result)),
};

describe.each([
  { kind: 'embedded', tableOf: (name: string) => server.connection.table(name) },
  { kind: 'remote', tableOf: (name: string) => client.table(name) as unknown as Table },
])('$kind', ({ tableOf }) => {
  test.each(Object.entries(READS))('%s keeps its arguments', async (_, read) => {
    for (const spoil of [(bytes: Uint8Array) => bytes.fill(0x7a), transfer]) {
      const a = new Uint8Array([0x61]);
      const answer = read(tableOf('t'), a);
      spoil(a);
      expect(await answer).toBe('a');
    }
  });

  test('transferring a value leaves other results whole', async () => {
    const [a, b] = await tableOf('t').scan().toArray();
    transfer(a!.value('f:a')!);
    transfer((await tableOf('t').get('a'))!.value('f:a')!);
    expect(b!.text('f:a')).toBe(VALUE);
    expect((await tableOf('t').get('b'))!.text('f:a')).toBe(VALUE);
  });

  test('bytes, dates and objects of another realm are accepted and copied', async () => {
    const program = `async (table) => {
      const a = new Uint8Array([97]);
      await table.put(a, [{ family: 'f', qualifier: a, value: a }], { ts: new Date(7) });
      const put = { put: a, values: { 'f:b': a } };
      await table.checkAndMutate(a, { column: ['f', a], value: a }, put);
      const scanner = table.scan({ filter: { type: 'PrefixFilter', prefix: a }, asOf: new Date() });
      a.fill(122);
      return scanner.toArray();
    }`;
    const [row] = await runInNewContext(program)(tableOf('other'));
    expect(row.toObject()).toEqual({ 'f:a': 'a', 'f:b': 'a' });
    expect(row.cells[0].ts).toBe(7n);
  });
});
