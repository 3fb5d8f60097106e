/**
 * Filtered reads of random histories give the same on every path: through cursors, from runs, and as
 * gets. The path through cursors is the one that the recorded cases of HBase check.
 */
import { expect, test } from 'vitest';
import { WAIT } from '../../../../src/base/cell/index.ts';
import * as filters from '../../../../src/base/filter/index.ts';
import { normalizeScan } from '../../../../src/base/model/index.ts';
import { PointReader } from '../../../../src/storage/region/scan/index.ts';
import { scaled } from '../../../support/rounds.ts';
import { NOW, pick, randomCase } from '../../../unit/storage/region/scan/random_cases.ts';
import {
  TYPES,
  TestStore,
  runScan,
  showResult,
} from '../../../unit/storage/region/scan/support.ts';

/** Leads from the row `a` into the middle of the row `b`. */
class IntoNextRow extends filters.BaseFilter {
  filterCell({ block, rowAt }) {
    return block[rowAt] === 0x61 ? filters.FILTER_SEEK_NEXT_USING_HINT : filters.FILTER_INCLUDE;
  }

  nextCellHint() {
    const [row, qualifier] = [Buffer.from('b'), Buffer.from('p')];
    const version = { timestampHigh: 0x7fffffff, timestampLow: 0xffffffff, type: 255 };
    return {
      row,
      rowAt: 0,
      rowLength: 1,
      qualifier,
      qualifierAt: 0,
      qualifierLength: 1,
      ...version,
    };
  }
}

const FILTERS = [
  "ColumnPrefixFilter('q')",
  "ColumnRangeFilter('b', true, 'c12', false)",
  'ColumnPaginationFilter(2, 1)',
  'ColumnCountGetFilter(2)',
  'FirstKeyOnlyFilter() AND KeyOnlyFilter()',
  "PrefixFilter('b') OR QualifierFilter(>=, 'binary:p')",
  "SKIP QualifierFilter(!=, 'binary:qq')",
  "WHILE QualifierFilter(!=, 'binary:b')",
  "SingleColumnValueFilter('f', 'q', !=, 'binary:x', true, true)",
  "SingleColumnValueExcludeFilter('g', 'q', !=, 'binary:x', true, false)",
  "DependentColumnFilter('f', 'q')",
  filters.multiRowRangeFilter([{ start: 'aa', stop: 'b' }, { start: 'c' }]),
  () => new IntoNextRow(),
];

function* cases() {
  for (let seed = 1; seed <= scaled(1500); seed++) {
    const { random, stores, options, readPoint } = randomCase(seed);
    const maker = filters.filterMaker(FILTERS[seed % FILTERS.length]);
    const filter = (reversed = false) => maker({ reversed, random: () => 0 });
    const whole = { ...options, batch: undefined, raw: false };
    yield { seed, random, stores, options: whole, readPoint, filter };
  }
}

test('a scan reads from runs what it reads through cursors', async () => {
  for (const { seed, random, stores, options, readPoint, filter } of cases()) {
    const spec = normalizeScan(options);
    const limits = {
      resultsMax: 2,
      bytesMax: pick(random, [1, 100, 10_000]),
      examinedMax: pick(random, [1, 5, 1000]),
    };
    const read = (hasRuns) => {
      for (const store of stores) Object.assign(store, { waits: random, chance: 0.1, hasRuns });
      return runScan(stores, {
        spec,
        readPoint,
        nowMs: NOW,
        limits,
        filter: filter(spec.reversed),
      });
    };
    expect(await read(true), `seed ${seed}`).toEqual(await read(false));
  }
});

test('a get answers as the scan of its row does', async () => {
  for (const { seed, random, stores, options, readPoint, filter } of cases()) {
    const { columns, families, versions, timeRange, storeLimit, storeOffset } = options;
    const reader = new PointReader(
      stores.map((store) => ({
        settings: store.settings,
        sources: Object.assign(store, { waits: random, chance: 0.1 }).sources(),
      })),
    );
    for (const row of ['a', 'b', 'r', 'zz']) {
      const bounds = { start: row, stop: row, stopInclusive: true };
      const spec = normalizeScan({
        columns,
        families,
        versions,
        timeRange,
        storeLimit,
        storeOffset,
        ...bounds,
      });
      const want = await runScan(stores, { spec, readPoint, nowMs: NOW, filter: filter() });
      const moment = {
        high: Math.floor(readPoint / 2 ** 32),
        low: readPoint % 2 ** 32,
        nowMs: NOW,
      };
      reader.begin(Buffer.from(row), spec, filter());
      while (reader.read(moment) === WAIT) await reader.load();
      const got = reader.result === null ? [] : [showResult(reader.result)];
      expect(got, `seed ${seed}, row ${row}`).toEqual(want.map(({ text }) => text));
    }
  }
});

test('a hint into the middle of a row leaves out the columns before it', async () => {
  const cells = ['a/a', 'b/a', 'b/q'].map((name) => {
    const [row, qualifier] = name.split('/');
    return { row, qualifier, ts: 1, type: TYPES.Put, value: 'v', write: 1 };
  });
  const store = Object.assign(new TestStore('f', [cells]), { hasRuns: true });
  const run = { spec: normalizeScan({}), nowMs: NOW, filter: new IntoNextRow() };
  expect(await runScan([store], run)).toEqual([{ text: '[b/f:q@1/Put=v]', partial: false }]);
});
