/** Conditions that are tested on rows, and selections that leave a row in its block. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { SingleColumnValueFilter } from '../../../src/base/filter/column_value_filters.ts';
import {
  codecs,
  declareTable,
  mapOf,
  open,
  required,
  typedTable,
  withDefault,
} from '../../../src/index.ts';
import { CHECKED } from '../../../src/io/index.ts';
import { RowJudge } from '../../../src/storage/region/scan/rows/row_judge.ts';

const { text, int } = codecs;
const ROWS = 300;

async function openStore() {
  const db = await open();
  onTestFinished(() => db.close());
  return db;
}

async function people(options = {}) {
  const db = await openStore();
  const fields = {
    name: required(text),
    n: int,
    role: withDefault(text, 'user'),
    tags: mapOf(text),
  };
  const table = await declareTable(db, { name: 't', fields, ...options });
  await table.batch(
    Array.from({ length: ROWS }, (_, n) => ({
      put: `r${n}`,
      values: { name: `p${n}`, n, tags: { team: `t${n % 3}` } },
    })),
  );
  await db.admin.flush('t');
  return { db, table };
}

test.skipIf(CHECKED).each([{}, { ttl: '1d', expiry: 'value' }, { ttl: '1d', expiry: 'record' }])(
  "with %o, a filter sees only a transaction's own rows",
  async (options) => {
    const { db, table } = await people(options);
    const filterRow = vi.spyOn(SingleColumnValueFilter.prototype, 'filterRow');
    onTestFinished(() => filterRow.mockRestore());
    await table.update('r7', { n: -1 });
    expect(await table.count()).toBe(ROWS);
    expect(await table.count({ where: { tags: { team: 't1' }, role: 'user' } })).toBe(ROWS / 3);
    const where = { n: { in: [-1, 7, 200] } };
    const found = await table.scan({ where }).toArray();
    expect(found.map(({ values }) => values.tags)).toEqual([{ team: 't2' }, { team: 't1' }]);
    const watch = table.watch({ where });
    expect((await watch.next()).value).toMatchObject({ kind: 'put', row: 'r200' });
    await watch.return();
    expect(filterRow).not.toHaveBeenCalled();
    const { value } = await db.transact(async (tx) => {
      table.within(tx).put('r1a', { name: 'new', n: 7 });
      return table.within(tx).count({ where });
    });
    expect(value).toBe(3);
    expect(filterRow).toHaveBeenCalledTimes(2);
  },
);

test('a record has the selected fields in their order', async () => {
  const { table } = await people();
  const first = async (select) => JSON.stringify((await table.page({ select })).records[0].values);
  expect(await first(['role', 'n'])).toBe('{"role":"user","n":0}');
  expect(await first(['n', 'tags:team', 'name', 'n'])).toBe(
    '{"n":0,"tags":{"team":"t0"},"name":"p0"}',
  );
  expect(await first([])).toBe('{}');
});

test('the limit on the size of rows spares those that fail, and unselected columns', async () => {
  const db = await openStore();
  await db.admin.createTable({
    name: 't',
    families: ['f'],
    CONFIGURATION: { 'hbase.table.max.rowsize': '500' },
  });
  const table = typedTable(db.table('t'), { 'f:a': int, 'f:b': text, 'f:c': text });
  await table.put('big', { 'f:a': 2, 'f:b': 'x'.repeat(5000), 'f:c': 'x'.repeat(5000) });
  await table.put('big', { 'f:a': 1 });
  await table.put('small', { 'f:a': 2 });
  expect(await table.scan({ where: { 'f:a': 2 } }).toArray()).toMatchObject([{ row: 'small' }]);
  await expect(table.scan({ where: { 'f:a': 1 } }).toArray()).rejects.toThrow('Max row size');
  await db.admin.flush('t');
  await db.admin.compact('t', { major: true });
  expect(await table.scan({ columns: ['f:a'] }).toArray()).toHaveLength(2);
});

test('a condition finds its field in rows that each have other fields', async () => {
  const db = await openStore();
  const names = 'a ab abc abcde abcdefghi abcdefghj abd b bb bbc é éa'.split(' ');
  const fields = Object.fromEntries(names.map((name) => [name, int]));
  const table = await declareTable(db, { name: 't', fields });
  const records = Array.from({ length: 2 ** names.length - 1 }, (_, n) =>
    Object.fromEntries(
      names.map((name, i) => [name, (n + i) % 3]).filter((_, i) => ((n + 1) >> i) & 1),
    ),
  );
  await table.batch(records.map((values, n) => ({ put: `r${n}`, values })));
  await db.admin.flush('t');
  using cellByCell = vi.spyOn(RowJudge.prototype, 'addRun');
  for (const name of names) {
    const wanted = records.filter((values) => values[name] === 1);
    expect(await table.count({ where: { [name]: 1 } }), name).toBe(wanted.length);
  }
  expect(cellByCell.mock.calls.length).toBeLessThan(records.length / 10);
});
