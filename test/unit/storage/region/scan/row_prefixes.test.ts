/** Numbers of rows against the order of the rows themselves. */
import { expect, test } from 'vitest';
import { CellFields, compareBytes, wordsOf } from '../../../../../src/base/cell/index.ts';
import { NO_PREFIX, RowPrefixes } from '../../../../../src/storage/region/scan/row_prefixes.ts';
import { seeded } from './support.ts';

function cellOf(row: Uint8Array): CellFields {
  const cell = new CellFields();
  cell.block = Buffer.concat([Buffer.from('before'), row, Buffer.from('ten after it')]);
  cell.rowAt = 6;
  cell.rowLength = row.length;
  return cell;
}

test('numbers that differ are ordered as their rows, whether read by bytes or by words', () => {
  const random = seeded(17);
  const below = (limit: number): number => Math.floor(random() * limit);
  let decided = 0;
  for (let round = 0; round < 300; round++) {
    const start = Buffer.alloc(below(12), 'common');
    const rows = Array.from({ length: 12 }, () =>
      Buffer.concat([start, Buffer.from(Array.from({ length: below(9) }, () => below(3) * 127))]),
    ).sort(compareBytes);
    const prefixes = new RowPrefixes();
    const [from, to] = [below(4), 8 + below(4)];
    prefixes.learn(cellOf(rows[from]!), cellOf(rows[to]!));
    const numbers = rows.map((row) => prefixes.of(cellOf(row)));
    rows.forEach((row, i) => {
      const cell = cellOf(row);
      cell.words = wordsOf(cell.block);
      expect(prefixes.of(cell)).toBe(numbers[i]);
      if (i === 0 || numbers[i] === NO_PREFIX || numbers[i] !== numbers[i - 1]) return;
      expect(prefixes.sameRest(cell, cellOf(rows[i - 1]!))).toBe(row.equals(rows[i - 1]!));
    });
    for (let i = from; i <= to; i++) expect(numbers[i]).not.toBe(NO_PREFIX);
    const known = numbers.filter((number) => number !== NO_PREFIX);
    expect(known).toEqual([...known].sort((a, b) => a - b));
    decided += new Set(known).size;
  }
  expect(decided).toBeGreaterThan(1000);
});
