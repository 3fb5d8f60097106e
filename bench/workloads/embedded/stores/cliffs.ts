/**
 * Ordinary schemas and reads, to be compared with a plain table. Each returns the same ten cells of
 * a row, so a lower rate is the cost of the feature alone.
 */
import type { Usage } from './cellar.ts';

const DAY_MS = 86_400_000;

export const PLAIN = 'plain';

export const CLIFFS: Readonly<Record<string, Usage & { readonly title: string }>> = {
  [PLAIN]: { title: 'a plain table' },
  'value-filter': {
    title: 'SingleColumnValueFilter',
    options: (cellar) => ({
      filter: cellar.singleColumnValueFilter(['f', 'c0'], 'NOT_EQUAL', 'none'),
    }),
  },
  'column-filter': {
    title: 'ColumnPrefixFilter',
    options: (cellar) => ({ filter: cellar.columnPrefixFilter('c') }),
  },
  reversed: { title: 'reversed scans', reversed: true },
  marker: { title: 'an old delete marker', deletesFirst: true },
  'cell-ttl': { title: 'a cell TTL', ttlMs: DAY_MS },
  'time-range': {
    title: 'a time range',
    options: () => ({ timeRange: { min: 1, max: Date.now() + DAY_MS } }),
  },
  families: { title: 'three families', families: ['f', 'g', 'h'] },
  versions: {
    title: 'up to three versions',
    attributes: { VERSIONS: 3 },
    options: () => ({ versions: 3 }),
  },
  overwritten: { title: 'an older version kept', attributes: { VERSIONS: 3 }, overwrites: true },
  'as-of': { title: 'asOf, before an overwrite', overwrites: true, readsPast: true },
};
