/** A prefix transaction reads all that it asks for of its prefix, or fails. */
import { expect, test } from 'vitest';
import { scanInPrefix } from '../../../../src/base/front/prefix_scan.ts';
import { codecs, orderedKey, typedTable } from '../../../../src/index.ts';
import type { Table } from '../../../../src/index.ts';
import { normalizeScan } from '../../../../src/base/model/index.ts';
import { WAYS, outcomeOf, reach } from '../../../support/ways.ts';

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
  ['b', { start: 'b2', reversed: true }, 'b2,b1,a1'],
  ['a', { prefix: 'a' }, 'a1'],
  ['a', {}, 'a1,b1,b2'],
  ['c', { prefix: 'c' }, 'c1'],
  ['d', { prefix: 'd' }, 'd1'],
] as const;

async function splitTable(way) {
  const db = await reach(way);
  for (const row of ['a1', 'b1', 'b2', 'b3', 'b4', 'c1', 'd1'])
    await db.table('t').put(row, { 'f:q': 'x' });
  for (const row of ['b3', 'd']) await db.admin.split('t', row);
  return db;
}

test.each(WAYS)('a region ends inside the prefix, on %s', async (way) => {
  const db = await splitTable(way);
  for (const table of [db.table('t'), typedTable(db.table('t'), COLUMNS)]) {
    for (const [prefix, options, expected] of SCANS) {
      const found = await table
        .transact(prefix, (tx) => tx.scan(options))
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

test('a server that reports no bounds is asked for the end of the prefix', async () => {
  const db = await splitTable('open');
  const [{ encodedName: region }] = await db.regions('t');
  const scan = (prefix: string) =>
    db.table('t').transact({ region }, (tx) => {
      const reader = { get: (row) => tx.get(row), scan: () => tx.scan({ prefix }) };
      const scope = { table: 't', target: Buffer.from(prefix), bounds: null };
      return scanInPrefix(reader, scope, normalizeScan({ prefix }));
    });
  expect([await outcomeOf(scan('a')), await outcomeOf(scan('b'))]).toEqual(['done', REFUSED]);
});
