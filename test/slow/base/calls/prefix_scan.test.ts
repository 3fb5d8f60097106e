/** A prefix transaction reads all that it asks for of its prefix, or fails. */
import { expect, test } from 'vitest';
import { codecs, declareTable, orderedKey, required, typedTable } from '../../../../src/index.ts';
import type { Table } from '../../../../src/index.ts';
import { WAYS, outcomeOf, reach, transactRegion } from '../../../support/ways.ts';

const REFUSED = 'WrongRegionException';
const COLUMNS = { 'f:q': codecs.text };
const SCANS = [
  ['b', { prefix: 'b' }, REFUSED],
  ['b', {}, REFUSED],
  ['b', { start: 'b4' }, REFUSED],
  ['b', { prefix: 'b', limit: 3 }, REFUSED],
  ['b', { prefix: 'b', limit: 1, reversed: true }, REFUSED],
  ['b', { stop: 'b3', stopInclusive: true }, REFUSED],
  ['b', { prefix: 'b', limit: 2 }, 'b1,b2'],
  ['b', { start: 'b', stop: 'b3' }, 'b1,b2'],
  ['b', { start: 'b2', reversed: true }, 'b2,b1'],
  ['a', { prefix: 'a' }, 'a1'],
  ['a', {}, 'a1'],
  ['c', { prefix: 'c' }, 'c1'],
  ['d', { prefix: 'd' }, 'd1'],
] as const;
/**
 * Transactions on the region of each row. The regions are [, b3), [b3, d) and [d, ). A bound that the
 * scan names must lie in its region.
 */
const REGION_SCANS = [
  ['a', {}, 'a1,b1,b2'],
  ['a', { prefix: 'c' }, REFUSED],
  ['c', { prefix: 'a' }, REFUSED],
  ['c', { prefix: 'd', reversed: true }, REFUSED],
  ['a', { start: 'c' }, REFUSED],
  ['a', { start: 'b3' }, REFUSED],
  ['c', { stop: 'b' }, REFUSED],
  ['c', { start: 'b' }, REFUSED],
  ['c', { start: 'b', limit: 1 }, REFUSED],
  ['c', { stop: 'e' }, REFUSED],
  ['c', { stop: 'd', stopInclusive: true }, REFUSED],
  ['c', { stop: 'e', limit: 4 }, REFUSED],
  ['c', { start: 'd', reversed: true, limit: 1 }, REFUSED],
  ['c', { stop: 'a', reversed: true }, REFUSED],
  ['c', { start: 'b', reversed: true }, REFUSED],
  ['a', { prefix: Buffer.of(0xff) }, REFUSED],
  ['', { prefix: 'c' }, REFUSED],
  ['c', { stop: 'e', limit: 3 }, 'b3,b4,c1'],
  ['c', { stop: 'a', reversed: true, limit: 2 }, 'c1,b4'],
  ['c', { start: 'b3', stop: 'd' }, 'b3,b4,c1'],
  ['c', { start: 'd', startInclusive: false, reversed: true }, 'c1,b4,b3'],
  ['c', { start: 'b3', startInclusive: false, reversed: true }, ''],
  ['c', { start: 'b4' }, 'b4,c1'],
  ['c', { stop: 'b4' }, 'b3'],
  ['c', { prefix: 'a', limit: 0 }, ''],
  ['c', { start: 'z', stop: 'z' }, ''],
  ['d', { prefix: Buffer.of(0xff) }, ''],
] as const;

async function splitTable(way) {
  const db = await reach(way);
  for (const row of ['a1', 'b1', 'b2', 'b3', 'b4', 'c1', 'd1'])
    await db.table('t').put(row, { 'f:q': 'x' });
  for (const row of ['b3', 'd']) await db.admin.split('t', row);
  return db;
}

async function regionOf(db, table: string, row: string | Uint8Array) {
  const starts = ({ startKey }) => Buffer.compare(startKey, Buffer.from(row)) <= 0;
  return { region: (await db.regions(table)).findLast(starts).encodedName };
}

test.each(WAYS)('a region ends inside the prefix, on %s', async (way) => {
  const db = await splitTable(way);
  for (const table of [db.table('t'), typedTable(db.table('t'), COLUMNS)]) {
    for (const [i, [prefix, options, expected]] of [...SCANS, ...REGION_SCANS].entries()) {
      const target = i < SCANS.length ? prefix : await regionOf(db, 't', prefix);
      const found = await table
        .transact(target, (tx) => tx.scan(options))
        .then(
          ({ value }) => value.map((one) => one.rowText ?? one.row).join(),
          (error) => error.code,
        );
      expect(found, JSON.stringify([prefix, options])).toBe(expected);
    }
  }
  const key = orderedKey('text', 'int');
  await db.admin.split('t', key.encode(['acme', 5]));
  const events = typedTable(db.table('t') as Table, COLUMNS, { key });
  const count = (prefix) => outcomeOf(events.transact(prefix, (tx) => tx.count({ prefix })));
  expect([await count(['acme']), await count(['acm'])]).toEqual([REFUSED, 'done']);
});

test.each(WAYS)('typed scans, counts and pages name bounds too, on %s', async (way) => {
  const db = await reach(way);
  const key = orderedKey('text', 'int');
  const fields = { name: required(codecs.text) };
  const table = await declareTable(db, { name: 'bank', key, fields });
  for (const prefix of ['acme', 'blocked', 'zenith'])
    for (const id of [0, 1, 2]) await table.put([prefix, id], { name: prefix });
  await table.raw.put(key.encode(['acme', -1]), { 'd:other': 'no record' });
  const run = async (prefix, work) =>
    table.transact(await regionOf(db, 'bank', key.prefix([prefix])), work).then(
      ({ value }) => value.length ?? value.records?.length ?? value,
      (error) => error.code,
    );
  const blocked = (prefix) => run(prefix, (tx) => tx.count({ prefix: ['blocked'] }));
  expect([await blocked('acme'), await blocked('zenith')]).toEqual([3, 3]);
  for (const prefix of ['blocked', 'zenith']) await db.admin.split('bank', key.prefix([prefix]));
  expect(await Promise.all(['acme', 'blocked', 'zenith'].map(blocked))).toEqual([
    REFUSED,
    3,
    REFUSED,
  ]);
  // With a filter, the client drops the rows that are no records, and only records reach the limit.
  const range = { stop: ['zenith'], filter: 'PageFilter(100)' };
  expect([
    await run('acme', (tx) => tx.scan({ ...range, limit: 3 })),
    await run('acme', (tx) => tx.scan({ ...range, limit: 4 })),
    await run('acme', (tx) => tx.page({ stop: ['zenith'], limit: 2 })),
    await run('acme', (tx) => tx.page({ stop: ['zenith'], limit: 5 })),
    await run('acme', (tx) => tx.count()),
  ]).toEqual([3, REFUSED, 2, REFUSED, 3]);
});

test('a typed scan may stop before the first part with which the next region begins', async () => {
  const db = await reach('open');
  const key = orderedKey('text', 'int');
  const table = await declareTable(db, { name: 'bank', key, fields: { name: codecs.text } });
  for (const prefix of ['b', 'c']) await table.put([prefix, 1], { name: prefix });
  // DelimitedKeyPrefixRegionSplitPolicy cuts a key before its delimiter.
  await db.admin.split('bank', key.prefix(['c']).subarray(0, -1));
  const { value } = await transactRegion(table, (tx) =>
    Promise.all([
      tx.count({ start: ['b'], stop: ['c'] }),
      tx.count({ start: ['c'], startInclusive: false, reversed: true }),
      tx.count({ stop: ['c'], stopInclusive: true }).catch((error) => error.code),
    ]),
  );
  expect(value).toEqual([1, 1, REFUSED]);
});

test('a transaction that names its region is bound to it too', async () => {
  const db = await splitTable('open');
  const [{ encodedName: region }] = await db.regions('t');
  const scan = (options) => outcomeOf(db.table('t').transact({ region }, (tx) => tx.scan(options)));
  expect([await scan({}), await scan({ prefix: 'c' })]).toEqual(['done', REFUSED]);
});
