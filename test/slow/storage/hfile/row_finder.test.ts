/** Rows found by the row index and by search, against the cells that were written. */
import { expect, test } from 'vitest';
import { NO_BYTES, READY } from '../../../../src/base/cell/index.ts';
import {
  ABSENT,
  BlockCache,
  FOUND,
  HFileReader,
  HFileWriter,
  KeyHash,
  NEEDS_BLOCK,
  RowLookup,
  SPANS_BLOCKS,
} from '../../../../src/storage/hfile/index.ts';
import { decodeColumnSet } from '../../../../src/storage/hfile/column_set.ts';
import { RowIndexBudget } from '../../../../src/storage/hfile/rows/row_index_budget.ts';
import { memoryEnv, seeded, SimFs } from '../../../../src/io/index.ts';
import { keyOf, plainOf, viewOf, type PlainCell } from '../../../support/hfile.ts';

const ROWS = 1200;
const WHOLE_FILE = { info: { fromRow: NO_BYTES, toRow: NO_BYTES }, mayHoldRow: () => true };
const rowOf = (i: number): string => `r${String(i).padStart(4, '0')}`;

/** The even rows have one to four cells. */
const cellsOf = (i: number): PlainCell[] =>
  Array.from({ length: i % 2 === 0 ? 1 + ((i >> 1) % 4) : 0 }, (_, column) => ({
    row: rowOf(i),
    family: 'f',
    qualifier: `q${column}`,
    timestamp: 5n,
    type: 4,
    value: 'v'.repeat(i % 50),
    write: 7n,
    tags: '',
  }));

test.each([
  ['holds the file', 1 << 24, false],
  ['evicts blocks', 60_000, false],
  ['holds a file of row blocks', 1 << 24, true],
  ['evicts row blocks', 60_000, true],
])('a finder returns whole rows, with a cache that %s', async (_, cacheBytes, rowBlocks) => {
  const fs = new SimFs({ random: seeded(2) });
  fs.quickReadChance = rowBlocks ? 0.9 : 0;
  const layout = { rowBlocks, blockSizeBytes: 2048, indexChunkBytes: 256, indexEntriesMin: 2 };
  const writer = await HFileWriter.create(fs, '/f', {
    createdMs: 1,
    bloomType: 'ROW',
    ...layout,
  });
  for (let i = 0; i < ROWS; i++) {
    for (const cell of cellsOf(i)) if (writer.append(viewOf(cell))) await writer.drain();
  }
  await writer.finish();
  const cache = new BlockCache(cacheBytes);
  const reader = await HFileReader.open(fs, '/f', cache);
  expect(reader.indexLevels).toBeGreaterThan(1);
  const lookup = new RowLookup();
  const hash = new KeyHash();
  const find = async (i: number): Promise<number> => {
    const key = keyOf(rowOf(i));
    hash.set(key.row, key.rowAt, key.rowLength);
    let state = reader.rows.find(key, hash, lookup, WHOLE_FILE);
    for (let loads = 1; state === NEEDS_BLOCK; loads++) {
      // One chunk of the Bloom filter, and one block below each level of the index.
      expect(loads).toBeLessThanOrEqual(1 + reader.indexLevels);
      await reader.rows.load(key, lookup);
      state = reader.rows.find(key, hash, lookup, WHOLE_FILE);
    }
    const found: PlainCell[] = [];
    const run = state === FOUND ? lookup.openRun() : null;
    for (let isOn = run !== null; isOn; isOn = run!.next() === READY) {
      run!.fillValue();
      found.push(plainOf(run!.cell));
    }
    // A row block ends with a row.
    if (rowBlocks || state !== SPANS_BLOCKS) expect(found).toEqual(cellsOf(i));
    await lookup.indexing;
    return state;
  };
  // Only the first half is asked for, so the rest enters the index by the sweep.
  const random = seeded(1);
  for (let i = 0; i < 4000; i++) await find(random.int(ROWS / 2));
  const before = cache.indexes.hits;
  let absent = 0;
  for (let i = 0; i < ROWS; i++) if ((await find(i)) === ABSENT) absent++;
  expect(absent).toBeGreaterThan(0.49 * ROWS);
  // A file that cannot fit the cache gets no row index.
  if (reader.trailer.plainSize > cacheBytes) expect(cache.indexes.sizeBytes).toBe(0);
  else expect(cache.indexes.hits - before).toBeGreaterThan(absent);
  expect(cache.sizeBytes + cache.indexes.sizeBytes).toBeLessThanOrEqual(cacheBytes);
  await reader.close();
  expect(cache.indexes.sizeBytes).toBe(0);
});

test('a new row index displaces only one that is idle', () => {
  const budget = new RowIndexBudget(
    () => 100,
    () => undefined,
  );
  const dropped: string[] = [];
  const indexOf = (name: string) => ({ sizeBytes: 40, usedAt: 0, drop: () => dropped.push(name) });
  const busy = indexOf('busy');
  budget.add(busy);
  budget.add(indexOf('idle'));
  expect(budget.admits(40)).toBe(false);
  for (let i = 0; i <= 1_000_000; i++) budget.use(busy, true);
  expect([budget.admits(101), budget.admits(40), dropped]).toEqual([false, true, ['idle']]);
});

test.each([1, 2, 3])(
  'a file states its columns, and a complete index knows every row (seed %i)',
  async (seed) => {
    const random = seeded(seed);
    // Equal ends, and ends that equal the family's name or length, must not pass for equal qualifiers.
    const names = [
      '',
      'f',
      '\x01f',
      'a',
      'aa',
      '\0a',
      'aaaa',
      'baaa',
      'aaaaa',
      'baaaa',
      'aaaaaaaaa',
    ];
    const used = names.filter(() => random.chance(0.7)).sort();
    const rows = Array.from({ length: 150 }, (_, i) =>
      used
        .filter((_name, column) => random.chance(column % 3 === 0 ? 0.02 : 0.9))
        .map((qualifier) => ({
          ...cellsOf(0)[0]!,
          row: rowOf(i),
          qualifier,
          value: 'v'.repeat(20 * seed),
        })),
    );
    const { fs } = memoryEnv();
    const writer = await HFileWriter.create(fs, '/f', {
      createdMs: 1,
      rowBlocks: true,
      blockSizeBytes: 16_384,
    });
    for (const cell of rows.flat()) writer.append(viewOf(cell));
    await writer.finish();
    const reader = await HFileReader.open(fs, '/f', new BlockCache());
    const [lookup, hash] = [new RowLookup(), new KeyHash()];
    const find = (i: number): number => {
      const key = keyOf(rowOf(i));
      hash.set(key.row, key.rowAt, key.rowLength);
      return reader.rows.find(key, hash, lookup, WHOLE_FILE);
    };
    for (let i = 0; i < 2000; i++) {
      find(i % rows.length);
      lookup.release();
      await lookup.indexing;
    }
    const known = reader.properties.qualifiers?.map((bytes) =>
      Buffer.from(bytes).toString('latin1'),
    );
    expect(known).toEqual([...new Set(rows.flat().map(({ qualifier }) => qualifier))].sort());
    expect(rows.map((_, i) => find(i) === ABSENT)).toEqual(rows.map((cells) => cells.length === 0));
  },
);

test.each([
  ['32 columns', true, 32, 2, 32],
  ['33 columns', true, 33, 2, undefined],
  ['a qualifier of 129 bytes', true, 1, 129, undefined],
  ["HBase's layout", false, 1, 2, undefined],
])('the columns that a file with %s states', async (_, rowBlocks, count, length, stated) => {
  const { fs } = memoryEnv();
  const writer = await HFileWriter.create(fs, '/f', { createdMs: 1, rowBlocks });
  for (let i = 0; i < count; i++) {
    writer.append(viewOf({ ...cellsOf(0)[0]!, qualifier: String(i).padStart(length, '0') }));
  }
  await writer.finish();
  const reader = await HFileReader.open(fs, '/f', new BlockCache());
  expect(reader.properties.qualifiers?.length).toBe(stated);
});

test('a list of columns that is cut off is damage', () => {
  expect(decodeColumnSet(Uint8Array.of(0, 2, 7, 8)).map((one) => [...one])).toEqual([[], [7, 8]]);
  expect(() => decodeColumnSet(Uint8Array.of(0, 2, 7))).toThrow('cut off');
});
