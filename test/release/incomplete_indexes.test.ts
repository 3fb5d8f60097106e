/** The indexes that 0.9.0 built (write_indexes.mjs), which lack the records without a later field. */
import { expect, test, vi } from 'vitest';
import { codecs, declareTable, open, openReadOnly, restoreBackup } from '../../src/index.ts';
import { incompleteIndexesOf, readIndexes } from '../../src/base/model/index.ts';
import { UntypedIndex, verifyIndex } from '../../src/records/index.ts';
import { showIndex } from '../../src/cli/results/typed_description.ts';
import { openStore } from '../../src/embedded/open.ts';
import type { TestMachine } from '../../src/testing/index.ts';
import { CliHarness, words } from '../support/cli.ts';
import { unpackIndexes as unpack } from '../support/old_indexes.ts';

const fields = { owner: codecs.text, n: codecs.int };
const indexes = { byOwner: { on: ['owner', 'n desc'] } };
const ADA = ['file', 'saw', 'awl', 'axe'];
const HOUR_MS = 3_600_000;

/** A command starts no completion. */
const openIdle = ({ env }: TestMachine) => openStore('/store', { env }, 'tool');
const incompleteIn = async (db, table) =>
  incompleteIndexesOf(await db.admin.describeTable(table)).map(({ name }) => name);
const whenComplete = (db, table) =>
  vi.waitFor(async () => expect(await incompleteIn(db, table)).toEqual([]), { timeout: 20_000 });

/** Reads without a declaration, which would complete the index. */
async function rowsOf(db, table, range = {}, name = 'byOwner') {
  const rows = await (await UntypedIndex.open(db, table, name)).scan(range).toArray();
  return rows.map(({ rowText }) => rowText);
}

test('a read-only store reads all records, in the order of the index', async () => {
  await using db = await openReadOnly((await unpack()).env, '/store');
  expect(await rowsOf(db, 'tools')).toEqual(ADA);
  expect(await rowsOf(db, 'tools', { reversed: true, limit: 3 })).toEqual(['axe', 'awl', 'saw']);
  expect(await rowsOf(db, 'tools', { start: '[ada, 1]' })).toEqual(['saw']);
  const many = await rowsOf(db, 'many', { prefix: '[bo]' });
  expect([many.length, many[0], many[1499], many[1500]]).toEqual([3000, 'r2999', 'r0001', 'r0000']);
  const index = await UntypedIndex.open(db, 'tools', 'byOwner');
  const { next } = await index.page({ limit: 3, cursor: undefined }, Infinity);
  const { records } = await index.page({ limit: 3, cursor: next! }, Infinity);
  expect(records.map(({ rowText }) => rowText)).toEqual(['axe']);
  expect(await incompleteIn(db, 'tools')).toEqual(['byOwner', 'one']);
});

test('an incomplete index stays unique, and its reads follow the writes', async () => {
  await using db = await openIdle(await unpack());
  const tools = await declareTable(db, { name: 'tools', fields });
  await expect(tools.update('axe', { n: 1 })).rejects.toThrow("as record 'saw'");
  await tools.update('saw', {}, { remove: ['n'] });
  await tools.put('adze', { owner: 'ada' });
  expect(await rowsOf(db, 'tools', {}, 'one')).toEqual(['file', 'adze', 'awl', 'axe', 'saw']);
  expect(await incompleteIn(db, 'tools')).toEqual(['byOwner', 'one']);
});

test('a store completes indexes that no program declares, also for values that expire', async () => {
  const machine = await unpack();
  await using db = await machine.open('/store');
  const asOf = await db.tso();
  for (const table of ['tools', 'many', 'loans']) await whenComplete(db, table);
  expect(await verifyIndex(db, 'many', 'byOwner')).toEqual({ records: 3000, missing: 0, stale: 0 });
  expect(await verifyIndex(db, 'tools', 'one')).toEqual({ records: 4, missing: 0, stale: 0 });
  expect(await rowsOf(db, 'many', { asOf })).toHaveLength(3000);
  await machine.elapse(HOUR_MS);
  expect(await rowsOf(db, 'tools')).toEqual(['saw', 'awl', 'axe', 'file']);
});

test('a declaration completes its index beside a prepared transaction, which keeps it so', async () => {
  await using db = await openIdle(await unpack());
  const loans = await declareTable(db, { name: 'loans', fields, indexes });
  expect(await incompleteIn(db, 'loans')).toEqual([]);
  await loans.update('cleared', { owner: 'al' });
  await db.transactions.commit({ label: 'prepared' });
  expect(await rowsOf(db, 'loans')).toEqual(['cleared', 'kept', 'moved']);
  expect(await incompleteIn(db, 'loans')).toEqual([]);
});

test('a completion resumes after a kill', async () => {
  const machine = await unpack();
  const declaration = { name: 'many', fields, indexes };
  const first = await openIdle(machine);
  const stop = ({ records }) => records >= 1000 && expect.unreachable('stopped');
  await expect(declareTable(first, { ...declaration, onProgress: stop })).rejects.toThrow(
    'stopped',
  );
  await first.table('many').delete('r0001', { columns: ['d:n'] });
  await first.sync();
  await machine.kill();
  await using db = await openIdle(machine);
  expect(await rowsOf(db, 'many')).toHaveLength(3000);
  const onProgress = vi.fn();
  await declareTable(db, { ...declaration, onProgress });
  expect(onProgress).toHaveBeenLastCalledWith({ index: 'byOwner', records: 2000, isDone: true });
  expect(await verifyIndex(db, 'many', 'byOwner')).toEqual({ records: 3000, missing: 0, stale: 0 });
});

test('a table that takes no writes is declared, and read in full', async () => {
  await using db = await openIdle(await unpack());
  await db.admin.alterTable({ name: 'tools', READONLY: true });
  const tools = await declareTable(db, { name: 'tools', fields, indexes });
  expect(await incompleteIn(db, 'tools')).toEqual(['byOwner', 'one']);
  expect(await tools.index('byOwner').count({ prefix: ['ada'] })).toBe(4);
});

test('pages lead past records that are too large for an entry, also once they are gone', async () => {
  await using db = await openIdle(await unpack());
  const large = await declareTable(db, { name: 'large', fields, indexes });
  const states = async () => readIndexes(await db.admin.describeTable('large')).map(showIndex);
  expect(await states()).toMatchObject([{ state: 'incomplete' }]);
  const pageAt = async (cursor, reversed) => {
    const { records, ...cursors } = await large
      .index('byOwner')
      .page({ limit: 1, cursor, reversed });
    return { ...cursors, row: records[0]?.row };
  };
  const sorted = ['first', 'big1', 'big2', 'last'];
  for (const reversed of [false, true]) {
    const pages = [await pageAt(undefined, reversed)];
    for (const way of ['next', 'next', 'next', 'previous', 'previous', 'previous'])
      pages.push(await pageAt(pages.at(-1)![way], reversed));
    const order = reversed ? sorted.toReversed() : sorted;
    expect(pages.map(({ row }) => row)).toEqual([0, 1, 2, 3, 2, 1, 0].map((at) => order[at]));
  }

  const { next } = await large.index('byOwner').page({ limit: 2 });
  await large.batch([{ delete: 'big1' }, { delete: 'big2' }]);
  const index = (await declareTable(db, { name: 'large', fields, indexes })).index('byOwner');
  expect(await states()).toMatchObject([{ state: 'ready' }]);
  const { records, previous } = await index.page({ cursor: next });
  expect(records).toMatchObject([{ row: 'last' }]);
  expect((await index.page({ cursor: previous })).records).toMatchObject([{ row: 'first' }]);
});

test('a verification reports the records that are too large for an entry', async () => {
  const machine = await unpack();
  {
    await using db = await openIdle(machine);
    expect(await verifyIndex(db, 'large', 'byOwner')).toEqual({
      records: 4,
      missing: 2,
      stale: 0,
      refusal: expect.stringMatching(/record 'big1' .* too many/),
    });
  }
  const cli = Object.assign(new CliHarness(open), { env: machine.env });
  expect(await cli.run(words('index large --verify --data /store'))).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/2 missing .* 'big1' .* Correct such records, and run --rebuild/),
  });
});

async function restoreSnapshot(db) {
  await db.admin.disableTable('tools');
  await db.admin.restoreSnapshot('before');
  if (!(await db.admin.describeTable('tools')).enabled) await db.admin.enableTable('tools');
}

test('a transaction reads an incomplete index with its own writes', async () => {
  await using db = await openIdle(await unpack());
  const tools = await declareTable(db, { name: 'tools', fields, indexes });
  await restoreSnapshot(db);
  const { value: found } = await db.transact((tx) => {
    tools.within(tx).put('adze', { owner: 'ada' });
    return tools
      .within(tx)
      .index('byOwner')
      .scan({ prefix: ['ada'] })
      .toArray();
  });
  expect(found.map(({ row }) => row)).toEqual(['file', 'saw', 'adze', 'awl', 'axe']);
  expect(await incompleteIn(db, 'tools')).toEqual(['byOwner', 'one']);
});

test('a restored snapshot is completed again, beneath a handle that has seen it complete', async () => {
  await using db = await (await unpack()).open('/store');
  const tools = await declareTable(db, { name: 'tools', fields, indexes });
  await restoreSnapshot(db);
  expect(await tools.index('byOwner').count()).toBe(4);
  await whenComplete(db, 'tools');
  expect(await rowsOf(db, 'tools')).toEqual(ADA);
});

test.each(['backups', 'export'])('the indexes of the %s have all records', async (source) => {
  const machine = await unpack();
  if (source === 'backups') await restoreBackup(machine.env, '/backups', '/copy');
  await using db = await machine.open('/copy');
  if (source === 'export') await db.backups.import('/export', { create: true });
  expect(await rowsOf(db, 'tools')).toEqual(ADA);
  await whenComplete(db, 'tools');
  await machine.elapse(HOUR_MS);
  expect(await rowsOf(db, 'tools')).toEqual(['saw', 'awl', 'axe', 'file']);
});
