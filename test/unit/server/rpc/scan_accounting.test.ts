/** How scans count bytes, rows and cells. Expected values are those of Apache HBase 2.6.3. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Fields } from '../../../../src/protocol/hbase/index.ts';
import { binaryComparator, filter, message, nested } from './messages.ts';
import { nextScan, openScan, scanAnswer } from './messages.ts';
import { served } from './served.ts';

let server;

beforeAll(async () => {
  server = await served();
  const large = new Uint8Array(100);
  for (let i = 0; i < 6; i++) {
    const cells = ['a', 'b', 'c'].flatMap((name) => [
      [`f:${name}`, `v${i}`],
      [`g:${name}`, large],
    ]);
    await server.store.table('t').put(`r${i}`, Object.fromEntries(cells), { ts: 1 });
  }
});

afterAll(() => server[Symbol.asyncDispose]());

/** Returns the responses of a whole scan. */
async function responses(scan, call) {
  const all = [];
  for (let request = openScan(server.name, scan, call); ;) {
    const response = await server.client.call('Scan', request);
    all.push(response.message);
    const { id, moreInRegion, moreResults } = scanAnswer(response.message);
    if (!moreInRegion || !moreResults) return all;
    request = nextScan(id, call);
  }
}

test.each([
  [64, '1+ 1+ 1+ 1+ 1+ 1 1+ 1+ 1+ 1+ 1+ 1 1+ 1+ 1+ 1+ 1+ 1'],
  [72, '2+ 2+ 1+ 1 2+ 2+ 1+ 1 2+ 2+ 1+ 1'],
  [150, '3+ 1+ 1+ 1 3+ 1+ 1+ 1 3+ 1+ 1+ 1'],
  [200, '4+ 2 4+ 2 4+ 2'],
  [400, '5+ 1 4+ 2 2+ 4'],
  [700, '6 1+ 5 2+ 4'],
  [1000, '6 4+ 2 6'],
])('a maxResultSize of %d cuts rows into %s', async (maxResultSize, expected) => {
  const all = await responses({ stop: 'r3', maxResultSize }, { rows: 100, partials: true });
  const parts = all
    .map(scanAnswer)
    .flatMap(({ cellsPerResult, partials }) =>
      cellsPerResult.map((cells, i) => `${cells}${partials[i] ? '+' : ''}`),
    );
  expect(parts.join(' ')).toBe(expected);
});

const withField = (name, value) =>
  filter(
    name,
    message((w) =>
      typeof value === 'number' ? w.uint32(1, value) : w.bytes(1, Buffer.from(value)),
    ),
  );
const LESS = 0;
const BEFORE_R2 = filter(
  'RowFilter',
  message((w) =>
    nested(w, 1, (compare) => {
      compare.uint32(1, LESS);
      compare.bytes(2, binaryComparator('r2'));
    }),
  ),
);

test.each([
  ['a prefix', withField('PrefixFilter', 'r2'), 2, 2],
  ['a prefix before all rows', withField('PrefixFilter', 'a'), 0, 1],
  ['a page', withField('PageFilter', 2), 2, 0],
  ['an empty page', withField('PageFilter', 0), 0, 1],
  ['an inclusive stop', withField('InclusiveStopFilter', 'r2'), 3, 1],
  ['a row filter', BEFORE_R2, 6, 4],
  ['a row filter while it matches', withField('WhileMatchFilter', BEFORE_R2), 2, 1],
])('ROWS_SCANNED and ROWS_FILTERED with %s', async (_name, rowFilter, scanned, filtered) => {
  for (const rows of [1, 100]) {
    const all = await responses({ filter: rowFilter }, { rows, metrics: true });
    const pairs = all.flatMap((response) => new Fields(response).message(10).messages(1));
    const sum = (name) =>
      pairs.reduce((total, pair) => total + (pair.text(1) === name ? pair.int(2, 0) : 0), 0);
    expect([sum('ROWS_SCANNED'), sum('ROWS_FILTERED')]).toEqual([scanned, filtered]);
  }
});

test.each([
  [0, ['a']],
  [1, ['b']],
  [3, []],
])('storeLimit 0 acts as 1, with storeOffset %d', async (storeOffset, expected) => {
  const table = server.store.table('t');
  const options = { families: ['f'], storeLimit: 0, storeOffset };
  const columnsOf = (row) =>
    (row?.cells ?? []).map((cell) => Buffer.from(cell.qualifier).toString());
  expect(columnsOf(await table.get('r1', options))).toEqual(expected);
  expect(columnsOf((await table.scan({ ...options, limit: 1 }).nextBatch(2))[0])).toEqual(expected);
  expect(await table.exists('r1', options)).toBe(expected.length > 0);
});
