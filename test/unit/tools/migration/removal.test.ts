import { expect, test } from 'vitest';
import { endangeredBy } from '../../../../src/tools/migration/removal.ts';

const put = (row, value) => ({
  type: 'Put',
  row: Buffer.from(row),
  family: 'f',
  qualifier: Buffer.from('q'),
  ts: 1n,
  value: Buffer.from(value),
});

test('a cell is endangered unless one of the incoming puts has its value', () => {
  const pick = endangeredBy([put('a', '1'), put('a', '2'), put('b', '1')]);
  expect(pick([put('a', '1'), put('b', '2'), put('c', '2')])).toEqual([put('b', '2')]);
});

test('the work for the rows of a batch grows with their number, not with its square', () => {
  const readsFor = (length) => {
    let reads = 0;
    const cells = Array.from({ length }, (_, i) => put(`r${i}`, 'v'));
    const counting = { get: (cell, name) => (reads++, cell[name]) };
    const pick = endangeredBy(cells.map((cell) => new Proxy(cell, counting)));
    for (const cell of cells) expect(pick([cell])).toEqual([]);
    return reads;
  };
  expect(readsFor(200)).toBeLessThan(20 * readsFor(20));
});
