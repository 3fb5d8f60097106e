/** The tables of docs/filters.md say what the filters do. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import {
  BaseFilter,
  FILTER_TYPES,
  LANGUAGE_FILTERS,
  filterMaker,
  parseFilter,
} from '../../../../src/base/filter/index.ts';
import type { FilterSpec } from '../../../../src/base/model/index.ts';

const PAGE = readFileSync(path.resolve(import.meta.dirname, '../../../../docs/filters.md'), 'utf8');

/** Returns the rows of the table whose first heading is `first`, each by its headings. */
function table(first: string): Record<string, string>[] {
  const text = PAGE.slice(PAGE.indexOf(`| ${first} |`)).split('\n\n')[0]!;
  const [headings, , ...rows] = text.split('\n').map((line) => line.slice(2, -2).split(' | '));
  return rows.map((row) => Object.fromEntries(headings!.map((name, i) => [name, row[i]!])));
}

const ROWS = table('filter').map((row) => ({
  type: row['filter']!.replace(/[¹²]$/, ''),
  hints: row['filter']!.endsWith('¹'),
  isOnWholeRows: row['filter']!.endsWith('²'),
  example: row['arguments, if the language has it']?.slice(1, -1),
}));
const EXAMPLES = ROWS.filter(({ example }) => example).map(({ type, example }) => ({
  type,
  spec: parseFilter(`${type}${example}`),
}));
const OTHERS: FilterSpec[] = [
  // It gives hints only with a column offset, which the language cannot express.
  { type: 'ColumnPaginationFilter', limit: 1, columnOffset: 'a' },
  { type: 'FilterAllFilter' },
  { type: 'FirstKeyValueMatchingQualifiersFilter', qualifiers: [] },
  { type: 'FuzzyRowFilter', keys: [{ pattern: 'a', mask: [0] }] },
  { type: 'MultiRowRangeFilter', ranges: [{ start: 'a' }] },
  { type: 'RandomRowFilter', chance: 1 },
  { type: 'SkipFilter', filter: { type: 'FirstKeyOnlyFilter' } },
  { type: 'WhileMatchFilter', filter: { type: 'FirstKeyOnlyFilter' } },
];

test('every filter has a row', () => {
  expect(ROWS.map(({ type }) => type)).toEqual([...FILTER_TYPES].sort());
});

const SAMPLES = new Map(
  [...EXAMPLES.map(({ spec }) => spec), ...OTHERS].map((spec) => [spec.type, spec]),
);

test.each([...SAMPLES.values()])('the row of $type', (spec) => {
  const filter = filterMaker(spec)({ reversed: false, random: () => 0 });
  expect(ROWS.find(({ type }) => type === spec.type)).toMatchObject({
    hints: filter.nextCellHint !== BaseFilter.prototype.nextCellHint,
    isOnWholeRows: filter.hasFilterRow(),
  });
});

test('the examples of the language are of every filter it knows, and parse', () => {
  expect(EXAMPLES.map(({ type }) => type)).toEqual([...LANGUAGE_FILTERS].sort());
  for (const { type, spec } of EXAMPLES) expect(spec.type).toBe(type);
  const together = /--filter "(.*)"/.exec(PAGE)![1]!;
  expect(parseFilter(together).type).toBe('FilterList');
});
