/** Unusual calls and values that lose no data, and so are accepted. */
import { writeFileSync } from 'node:fs';
import { runInThisContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import {
  IllegalArgumentException,
  codecs,
  open,
  restoreBackup,
  typedTable,
} from '../../../src/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { scratchFolder } from '../../support/processes.ts';
import { WAYS, reach } from '../../support/ways.ts';

class Tagged {
  a = 1;
  get [Symbol.toStringTag]() {
    return 'Tagged';
  }
}

class Preferences {
  declare theme?: string;
  isDark() {
    return this.theme === 'dark';
  }
}

class Patch {
  constructor(fields: object) {
    Object.assign(this, fields);
  }
  isEmpty() {
    return Object.keys(this).length === 0;
  }
}

const COLUMNS = { 'f:bytes': codecs.bytes, 'f:json': codecs.json(), 'f:msgpack': codecs.msgpack() };
const VALUES = [
  ['f:bytes', 'text', Buffer.from('text')],
  ['f:bytes', 258n, Buffer.of(0, 0, 0, 0, 0, 0, 1, 2)],
  ['f:msgpack', { name: 'Ada', nickname: undefined }, { name: 'Ada', nickname: null }],
  ['f:json', [Object('a'), Object(1), Object(false)], ['a', 1, false]],
  ...['f:json', 'f:msgpack'].flatMap((column) => [
    [column, [1, undefined], [1, null]],
    [column, new Array(3).fill(1, 1, 2), [null, 1, null]],
    [column, new Patch({}), {}],
    [column, new Tagged(), { a: 1 }],
    [column, { a: new Preferences() }, { a: {} }],
  ]),
] as [string, unknown, unknown][];

async function load(db, options) {
  const transaction = db.transaction(options);
  await transaction.begin();
  await transaction.load([{ table: 't', put: 'r', values: { 'f:q': 'v' } }]);
  return transaction;
}

async function withTable(machine: TestMachine) {
  const db = await machine.open();
  await db.admin.createTable({ name: 't', families: ['f'] });
  return db;
}

describe.each(WAYS)('%s', (way) => {
  test('codecs store every value that loses no data', async () => {
    const table = typedTable((await reach(way)).table('t'), COLUMNS);
    for (const [column, given, stored] of VALUES) {
      await table.put('r', { [column]: given });
      const value = (await table.get('r'))[column];
      expect(column === 'f:bytes' ? Buffer.from(value) : value).toStrictEqual(stored);
    }
  });

  test('an invalid family of a typed table fails only the calls that use it', async () => {
    const columns = { 'f:q': codecs.text, '.x:q': codecs.text };
    const table = typedTable((await reach(way)).table('t'), columns);
    await table.put('r', { 'f:q': 'v' });
    expect(await table.get('r', { columns: ['f:q'] })).toEqual({ 'f:q': 'v' });
    await expect(table.get('r')).rejects.toThrow('.x');
    await expect(table.put('r', { '.x:q': 'v' })).rejects.toThrow('.x');
  });

  test("a program's own producer may be named like that of a Flink job", async () => {
    const db = await reach(way);
    const transaction = await load(db, { label: 'import', producer: 'run:nightly:orders:1' });
    await transaction.prepare();
    await transaction.commit();
    expect(await db.table('t').count()).toBe(1);
  });
});

test.each([
  [60_000.5, 60_000, 62_000],
  ['60000', 60_000, 62_000],
  [-1, 0, 2000],
  [Infinity, 1e13, 8e15],
])('prepare takes a timeout of %o, which outlasts a crash', async (preparedTimeoutMs, min, max) => {
  const now = Date.UTC(2024, 0, 1);
  const machine = new TestMachine({ now });
  const transaction = await load(await withTable(machine), { label: 'a' });
  await expect(transaction.prepare({ preparedTimeoutMs: NaN })).rejects.toThrow('milliseconds');
  await transaction.prepare({ preparedTimeoutMs });
  await machine.crash();
  await using db = await machine.open();
  const [{ expiresMs }] = await db.transactions.list();
  expect(expiresMs - now).toBeGreaterThanOrEqual(min);
  expect(expiresMs - now).toBeLessThan(max);
});

test.each(['json', 'msgpack'])('%s takes process.env, but no state that it would drop', (name) => {
  const { encode, decode } = codecs[name]();
  expect(Object.keys(decode(encode(process.env)))).toEqual(Object.keys(process.env));
  class Id {
    #value = 1;
    read(id: Id) {
      return id.#value;
    }
  }
  const aliased = runInThisContext(`{ const state = new WeakMap(); new (class {
    constructor() { state.set(this, 1); }
    read() { const self = this; return state.get(self); }
  })() }`);
  for (const value of [new Id(), aliased, Object.assign(Object(5), { currency: 'EUR' })]) {
    expect(() => encode(value)).toThrow(IllegalArgumentException);
  }
});

test('an export and backups share a folder', async () => {
  const machine = new TestMachine();
  await using db = await withTable(machine);
  await db.table('t').put('r', { 'f:q': 'exported' });
  await db.backups.export(['t'], '/out');
  await db.backups.create('/out');
  await db.table('t').put('s', { 'f:q': 'backed up' });
  await db.backups.create('/out', { incremental: true });
  await restoreBackup(machine.env, '/out', '/restored');
  await using restored = await machine.open('/restored');
  await using imported = await machine.open('/imported');
  await imported.backups.import('/out', { create: true });
  expect([await restored.table('t').count(), await imported.table('t').count()]).toEqual([2, 1]);
});

test('a store is created beside a file that is named like a backup', async () => {
  const folder = scratchFolder();
  writeFileSync(`${folder}/20240101T000000000Z-app.log`, '');
  await using db = await open(folder, { logSegmentBytes: 65_536 });
  expect(await db.admin.listTables()).toEqual([]);
});
