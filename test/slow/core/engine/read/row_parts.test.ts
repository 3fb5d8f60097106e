/** Row cursors cut rows and pages where the matcher does, and merge any number of files. */
import { expect, test } from 'vitest';
import { END, WAIT } from '../../../../../src/base/cell/index.ts';
import { openEngine } from '../../../../../src/core/engine/index.ts';
import { prepareScan } from '../../../../../src/core/engine/read/read_filter.ts';
import { memoryEnv, seeded } from '../../../../../src/io/index.ts';
import { normalizeScan } from '../../../../../src/base/model/index.ts';
import { CellBatch } from '../../../../../src/storage/region/index.ts';

/** Returns each page's results as text, or the name of the error that ends the scan. */
async function pagesOf({ reads }, options, limits, rowBytesMax): Promise<string[]> {
  const spec = prepareScan(normalizeScan(options));
  const table = reads.table('t', spec);
  const scanner = reads.openRegion(table, table.regions[0], spec, await reads.moment(spec));
  const batch = new CellBatch();
  batch.rowBytesMax = rowBytesMax;
  const pages: string[] = [];
  try {
    for (let state; state !== END; batch.clear()) {
      while ((state = scanner.next(batch, limits)) === WAIT) await scanner.load();
      const results = Array.from({ length: batch.size }, (_, i) => batch.result(i));
      const texts = results.map((one) => [one.rowText, one.partial, one.toObject()]);
      if (texts.length > 0) pages.push(JSON.stringify(texts));
    }
  } catch (error) {
    pages.push(error.name);
  }
  scanner.close();
  return pages;
}

test('a scan with a batch has the pages that it has with a filter that passes every cell', async () => {
  const random = seeded(1);
  await using db = await openEngine('/data', { env: memoryEnv(), autoCompact: false });
  await db.admin.createTable({ name: 't', families: ['f', 'g'] });
  for (let round = 0; round < 3; round++) {
    if (round > 0) await db.admin.flush('t');
    for (let i = 0; i < 15; i++) {
      const columns = Array.from(
        { length: 1 + random.int(9) },
        () => `${random.int(6) === 0 ? 'g' : 'f'}:q${random.int(9)}`,
      );
      const values = Object.fromEntries(columns.map((one) => [one, `${round}`.repeat(20)]));
      await db.table('t').put(`r${random.int(40)}`, values);
    }
  }
  for (let i = 0; i < 150; i++) {
    const options = { batch: 1 + random.int(5), ...(random.chance(0.5) && { families: ['f'] }) };
    const limits = {
      resultsMax: 1 + random.int(30),
      bytesMax: random.chance(0.5) ? Infinity : 1 + random.int(2000),
      partsAllowed: random.chance(0.5),
      cutsEarly: random.chance(0.5),
    };
    // Each part fits, though most rows do not.
    const rowBytesMax = random.chance(0.5) ? Infinity : 60 * options.batch;
    const filtered = { ...options, filter: "ColumnPrefixFilter('q')" };
    const want = await pagesOf(db.engine, filtered, limits, rowBytesMax);
    expect(want).not.toContain('RowTooBigException');
    expect(await pagesOf(db.engine, options, limits, rowBytesMax)).toEqual(want);
  }
});

test('a scan of fifty files has the newest value of each column, in both directions', async () => {
  const random = seeded(2);
  await using db = await openEngine('/data', { env: memoryEnv(), autoCompact: false });
  await db.admin.createTable({ name: 't', families: ['f'] });
  const table = db.table('t');
  const model = new Map<string, object>();
  for (let file = 0; file < 50; file++) {
    for (const row of ['r50', ...Array.from({ length: 6 }, () => `r${random.int(100)}`)]) {
      const values = { [`f:q${random.int(4)}`]: `${file}` };
      await table.put(row, values);
      model.set(row, { ...model.get(row), ...values });
    }
    await db.admin.flush('t');
  }
  const want = [...model].sort(([a], [b]) => (a < b ? -1 : 1));
  const read = async (reversed: boolean) =>
    (await table.scan({ reversed }).toArray()).map((one) => [one.rowText, one.toObject()]);
  expect(await read(false)).toEqual(want);
  expect(await read(true)).toEqual(want.toReversed());
  expect(await table.count()).toBe(want.length);
});
