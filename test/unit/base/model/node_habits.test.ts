/** Results in `console.log` and deep equality, typed tables, small options, and resumed prefix scans. */
import { inspect, isDeepStrictEqual } from 'node:util';
import { afterAll, expect, expectTypeOf, test } from 'vitest';
import {
  codecs,
  connect,
  open,
  startServer,
  typedTable,
  type ScanOptions,
} from '../../../../src/index.ts';
import { WAYS, reach } from '../../../support/ways.ts';

const db = await open();
afterAll(() => db.close());

let tables = 0;
async function newTable() {
  const name = `t${tables++}`;
  await db.admin.createTable({ name, families: ['f'] });
  return db.table(name);
}

async function resultOf(row: string, column: string, value: string | Uint8Array, ts = 1) {
  const table = await newTable();
  await table.put(row, { [column]: value }, { ts });
  return (await table.get(row))!;
}

test('row, column, timestamp and value count in deep equality; the TSO does not', async () => {
  const result = await resultOf('r', 'f:q', 'tea');
  const same = await resultOf('r', 'f:q', 'tea');
  expect(same.cells[0]!.tso).not.toBe(result.cells[0]!.tso);
  expect(same).toStrictEqual(result);
  expect(isDeepStrictEqual(same, result)).toBe(true);
  const others = [
    ['s', 'f:q', 'tea'],
    ['r', 'f:z', 'tea'],
    ['r', 'f:q', 'milk'],
    ['r', 'f:q', 'tea', 2],
  ] as const;
  for (const [row, column, value, ts] of others) {
    const other = await resultOf(row, column, value, ts);
    expect(other).not.toEqual(result);
    expect(isDeepStrictEqual(other, result)).toBe(false);
  }
  expect(await resultOf('r', 'f:q', Buffer.of(0xff))).not.toEqual(
    await resultOf('r', 'f:q', Buffer.of(0xfe)),
  );
});

test('a result shows its data', async () => {
  const result = await resultOf('é', 'f:q', '{"n":"José"}');
  expect(inspect([result], { breakLength: Infinity })).toBe(
    `[ Result { row: 'é', cells: [ { column: 'f:q', ts: 1n, value: '{"n":"José"}' } ] } ]`,
  );
  expect(result.toObject()).toEqual({ 'f:q': '{"n":"José"}' });
  expect([result.json('f:q'), result.json('f:none')]).toEqual([{ n: 'José' }, null]);
  expect(structuredClone(result)).toEqual({ size: 1, partial: false });
});

test('a frozen result can still be compared', async () => {
  const frozen = Object.freeze(await resultOf('r', 'f:q', 'tea'));
  expect(frozen).toEqual(await resultOf('r', 'f:q', 'tea'));
});

test("a typed table stores the forms of HBase's Bytes, and infers its rows", async () => {
  const people = typedTable(await newTable(), {
    'f:a': codecs.text,
    'f:b': codecs.int,
    'f:c': codecs.long,
    'f:d': codecs.double,
    'f:e': codecs.boolean,
    'f:f': codecs.json<string[]>(),
    'f:g': codecs.msgpack<{ x: number }>(),
  });
  const values = {
    'f:a': 'é',
    'f:b': -2,
    'f:c': 7n,
    'f:d': 1.5,
    'f:e': true,
    'f:f': ['x'],
    'f:g': { x: 1 },
  };
  await people.put('r', values);
  const { cells } = (await people.raw.get('r'))!;
  expect(cells.map(({ value }) => Buffer.from(value).toString('hex')).join(' ')).toBe(
    'c3a9 fffffffe 0000000000000007 3ff8000000000000 ff 5b2278225d 81a17801',
  );
  const row = await people.get('r');
  expect(row).toEqual(values);
  expectTypeOf(row!['f:c']).toEqualTypeOf<bigint | undefined>();
  const rows = await Array.fromAsync(people.scan());
  expect(rows).toMatchObject([{ row: 'r', values }]);
  await expect(people.put('r', { 'f:b': 1.5 })).rejects.toThrow(/f:b.*1.5 is not of type int/);
  await people.raw.put('r', { 'f:b': 'x' });
  await expect(people.get('r')).rejects.toThrow(
    /f:b of row 'r' of table t.*1 bytes, but type int has 4/,
  );
});

test('a bigint that does not fit a long is refused with the range', () => {
  expect(() => codecs.long.encode(2n ** 63n)).toThrow(
    'is not of type long, whose range is -9223372036854775808 to 9223372036854775807',
  );
});

test("a codec's error is quoted with its class only if that differs", async () => {
  const db = await reach('open');
  const fail = (): never => {
    throw new TypeError('no');
  };
  const table = typedTable(db.table('t'), {
    'f:int': codecs.int,
    'f:own': { encode: fail, decode: fail },
  });
  await expect(table.put('codec', { 'f:int': 0.5 })).rejects.toThrow('f:int: 0.5 is not');
  await expect(table.put('codec', { 'f:own': 1 })).rejects.toThrow('f:own: TypeError: no');
  await db.table('t').put('codec', { 'f:int': 'x' });
  await expect(table.get('codec')).rejects.toThrow('table t: the value has 1 bytes');
});

test('a transaction with one attempt has conflicted once', async () => {
  const table = (await reach('open')).table('t');
  const [read, written] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const work = async (tx) => {
    await tx.get('once');
    read.resolve();
    await written.promise;
    tx.delete('once');
  };
  const losing = table.transact('once', work, { attemptsMax: 1 });
  await read.promise;
  await table.delete('once');
  written.resolve();
  await expect(losing).rejects.toThrow('conflicted with another commit: shorten');
});

test.each([...WAYS, 'native'] as const)('on %s, no key shows the reporter', async (way) => {
  expect(Object.keys(await reach(way))).not.toContain('mistakes');
});

test('an integer that does not fit an int is refused with the range and the remedy', () => {
  for (const value of [2147483648, -2147483649]) {
    expect(() => codecs.int.encode(value)).toThrow(
      `${value} is not of type int, whose range is -2147483648 to 2147483647: use the type long`,
    );
  }
  for (const value of [2147483647, -2147483648]) {
    expect(codecs.int.decode(codecs.int.encode(value))).toBe(value);
  }
  expect(() => codecs.int.encode(1.5)).toThrow(/is not of type int$/);
});

test.each<[ScanOptions, string]>([
  [{ start: 'b1', startInclusive: false }, 'b2 b3'],
  [{ start: 'a', stop: 'b3' }, 'b1 b2'],
  [{ start: 'b3', startInclusive: false, reversed: true }, 'b2 b1'],
  [{ start: 'z', reversed: true }, 'b3 b2 b1'],
  [{ start: 'c' }, ''],
  [{ stop: 'a' }, ''],
])('start and stop narrow a prefix scan: %j', async (options, want) => {
  const table = await newTable();
  for (const row of ['a', 'b1', 'b2', 'b3', 'c']) await table.put(row, { 'f:q': 'v' });
  const results = await table.scan({ prefix: 'b', ...options }).nextBatch();
  expect(results.map((result) => result.rowText).join(' ')).toBe(want);
});

test.each(['embedded', 'Cellar server', 'HBase protocol'])(
  'ifNotExists, Dates, throwOnError and toArray: %s',
  async (kind) => {
    await using store = await open();
    await using server = kind === 'embedded' ? null : await startServer({ connection: store });
    await using connection =
      server === null
        ? store
        : await connect(`hbase+rpc://${server.addresses.rpc}`, {
            native: kind === 'HBase protocol',
          });
    const spec = { name: 't', families: ['f'] };
    await connection.admin.createTable(spec, { ifNotExists: true });
    await connection.admin.createTable(spec, { ifNotExists: true });
    await expect(connection.admin.createTable(spec)).rejects.toMatchObject({
      code: 'TableExistsException',
    });
    const table = connection.table('t');
    const ts = new Date(1_700_000_000_000);
    const puts = ['x:q', 'f:q'].map((column) => ({
      put: 'r',
      values: { [column]: 'v' },
      options: { ts },
    }));
    await expect(table.batch(puts, { throwOnError: true })).rejects.toMatchObject({
      code: 'NoSuchColumnFamilyException',
    });
    await table.put('s', { 'f:q': 'v' }, { ts });
    const results = await table.scan({ ts }).toArray();
    expect(results.map(({ cells }) => cells[0]!.ts)).toEqual([
      1_700_000_000_000n,
      1_700_000_000_000n,
    ]);
    await table.delete('r', { ts });
    expect(await table.get('r')).toBeNull();
    await expect(store.table('t').put('r', { 'f:q': 'v' }, { ts: new Date(NaN) })).rejects.toThrow(
      /invalid Date/,
    );
  },
);
