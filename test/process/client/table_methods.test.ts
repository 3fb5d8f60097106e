/** A wrapped method of a table behaves like the one that the source shows, on every backend. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { codecs, declareTable, open } from '../../../src/index.ts';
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

  test('a typed table works when it is destructured or spread, and a spy sees its calls', async () => {
    const { put, delete: remove, transact } = users;
    const spy = vi.spyOn(users.raw, 'delete');
    await put('a', { n: 'x' });
    await transact('a', async (tx) => ({ ...tx }).put('a', { n: 'y' }));
    expect(await { ...users }.get('a')).toEqual({ n: 'y' });
    await remove('a');
    expect([spy.mock.calls.length, await users.count()]).toEqual([1, 0]);
    spy.mockRestore();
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
