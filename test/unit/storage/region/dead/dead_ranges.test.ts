import { expect, test } from 'vitest';
import {
  DeadRanges,
  RANGES_BYTES_MAX,
} from '../../../../../src/storage/region/dead/dead_ranges.ts';
import {
  columnIn,
  seekKeyOf,
  startOfRow,
} from '../../../../../src/storage/region/dead/position.ts';

const bytes = (text) => Buffer.from(text, 'latin1');
const at = (row, qualifier = '') =>
  columnIn(startOfRow(bytes(row), 0, row.length), bytes(qualifier), 0, qualifier.length);

test('positions sort as their columns do, and give their bytes back', () => {
  const keys = ['\0', '\0\0', '\0\x01', '\x01', 'a', 'a\0', 'a\0\0b', 'a\x01', '\xff'];
  const columns = keys.flatMap((row) => ['', ...keys].map((qualifier) => [row, qualifier]));
  const sorted = columns
    .map(([row, qualifier]) => at(row, qualifier))
    .reverse()
    .sort();
  const decoded = sorted.map(seekKeyOf).map(({ row, qualifier }) => [row, qualifier ?? bytes('')]);
  expect(decoded).toEqual(columns.map((column) => column.map(bytes)));
});

test('the ranges stay within their memory, and the one in use is kept', () => {
  const ranges = new DeadRanges();
  const reader = { tso: 1n, nowMs: 0 };
  const rows = Array.from({ length: 200 }, (_, i) => String(i).padStart(10_000, '0'));
  const isKnown = (row) => ranges.reach(at(row), false, reader) === at(row, 'q');
  for (const row of rows) {
    ranges.add({ from: at(row), to: at(row, 'q'), cells: 50, ...reader }, reader);
    expect(isKnown(rows[0])).toBe(true);
  }
  expect(rows.filter(isKnown).length * 20_000).toBeLessThan(RANGES_BYTES_MAX);
});
