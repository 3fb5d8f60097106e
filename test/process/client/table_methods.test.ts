/** The methods of a table, as a program handles them, on every backend. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { codecs, declareTable, open, typedTable } from '../../../src/index.ts';
import { BACKENDS, dropAll, uniqueName } from '../../support/backends.ts';
import type { Opened } from '../../support/backends.ts';

const CELL = { 'd:n': 'x' };
const NAMES = 'get put delete deleteRange batch mutateRows scan transact'.split(' ');

describe.each(BACKENDS)('$name', (backend) => {
  const name = uniqueName();
  let opened: Opened, db, users;
  beforeAll(async () => {
    ({ db } = opened = await backend.open());
    users = await declareTable(db, { name, fields: { n: codecs.text } });
  });
  afterAll(async () => {
    await dropAll(db, name);
    await opened.close();
  });

  test('each method has its name, also in the stack of a refusal', async () => {
    for (const table of [db.table(name), users])
      expect(NAMES.map((method) => table[method].name)).toEqual(NAMES);
    expect([db.admin.dropNamespace.name, db.regions.name]).toEqual(['dropNamespace', 'regions']);
    const refusal = db.table(name).delete('r', undefined, { dryRun: true });
    expect((await refusal.catch((error) => error)).stack).toMatch(/\n +at (\w+\.)?delete \(/);
  });

  test('a table works when it is destructured or spread', async () => {
    const { put, delete: remove, transact } = users;
    await put('a', { n: 'x' });
    await transact('a', async (tx) => ({ ...tx }).put('a', { n: 'y' }));
    expect(await { ...users }.get('a')).toEqual({ n: 'y' });
    await remove('a');
    const { put: putCell, exists } = db.table(name);
    expect(await exists('a')).toBe(false);
    await putCell('a', CELL);
    expect((await { ...db.table(name) }.get('a')).text('d:n')).toBe('x');
  });

  test("a spy sees the program's own calls, and none that Cellar makes for another", async () => {
    using deletes = vi.spyOn(users.raw, 'delete');
    using scans = vi.spyOn(users.raw, 'scan');
    using puts = vi.spyOn(users, 'put');
    await users.put('a', { n: 'x' });
    await users.delete('a');
    await users.raw.delete('b');
    await users.raw.deleteRange({ prefix: 'c' });
    expect([deletes, scans, puts].map(({ mock }) => mock.calls)).toEqual([
      [['b']],
      [],
      [['a', { n: 'x' }]],
    ]);
  });

  test.each([
    ['a spread copy', (table, put) => ({ ...table, put })],
    ['an heir', (table, put) => Object.assign(Object.create(table), { put })],
    [
      'a proxy',
      (table, put) => new Proxy(table, { get: (_, key) => (key === 'put' ? put : table[key]) }),
    ],
  ])('a typed view of %s calls its methods', async (_, wrap) => {
    const table = db.table(name);
    const put = vi.fn(table.put);
    const view = typedTable(wrap(table, put), { 'd:n': codecs.text });
    await view.put('w', { 'd:n': 'x' });
    await view.update('w', { 'd:n': 'y' });
    await view.transact('w', async (tx) => tx.update('w', { 'd:n': 'z' }));
    expect(await view.scan({ prefix: 'w' }).toArray()).toMatchObject([{ values: { 'd:n': 'z' } }]);
    expect(await view.aggregate({ prefix: 'w' })).toMatchObject({ count: 1 });
    expect(put).toHaveBeenCalledOnce();
    await view.delete('w');
  });

  test('a declared table refuses a wrapper, before any change', async () => {
    const wrapping = { admin: db.admin, table: (table) => ({ ...db.table(table) }) };
    const declaration = { name, fields: { n: codecs.text }, indexes: { byN: { on: ['n'] } } };
    const before = await db.admin.describeTable(name);
    await expect(declareTable(wrapping, declaration)).rejects.toThrow("needs Cellar's own table");
    expect(await db.admin.describeTable(name)).toEqual(before);
    expect(() => users.within({ table: wrapping.table })).toThrow("needs Cellar's own table");
  });

  test('a typed view of a wrapper of tx reads and puts, and refuses an update', async () => {
    const { value } = await users.raw.transact('t', async (tx) => {
      const view = users.within({ ...tx });
      view.put('t', { n: 'x' });
      expect(() => view.update('t', { n: 'y' })).toThrow("use the transaction's own table");
      return view.get('t');
    });
    expect([value, await users.get('t')]).toEqual([{ n: 'x' }, { n: 'x' }]);
  });
});

test('the timed methods of a table with a slow log keep their names', async () => {
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  await using db = await open(undefined, { inMemory: true, logger, slowRequestMs: 0 });
  await db.admin.createTable({ name: 't', families: ['d'] });
  const table = db.table('t');
  await table.put('r', CELL);
  await table.explain({ get: 'r' });
  await table.delete('r');
  expect(logger.warn.mock.calls.map(([{ operation }]) => operation)).toEqual([
    'put',
    'explain',
    'delete',
  ]);
  expect([table.put.name, table.delete.name]).toEqual(['put', 'delete']);
});
