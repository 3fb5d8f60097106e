/** Single rows read by pieces of blocks, against the cells that were written. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { READY } from '../../../src/cell/index.ts';
import type { CellSource } from '../../../src/cell/index.ts';
import { BlockCache, HFileReader, HFileWriter, WatchedFile } from '../../../src/hfile/index.ts';
import type { HFileReaderOptions, HFileWriterOptions } from '../../../src/hfile/index.ts';
import { open } from '../../../src/index.ts';
import type { Result, Table } from '../../../src/index.ts';
import { CorruptionException, memoryEnv, realEnv, seeded } from '../../../src/io/index.ts';
import type { Env, FileSystem, SeededRandom } from '../../../src/io/index.ts';
import { keyOf, plainOf, settle, viewOf, type PlainCell } from '../../support/hfile.ts';

const BLOCK_SIZE = 32 * 1024;
const CACHE_BYTES = 4 * BLOCK_SIZE;

/** Of few letters, so that rows are often the start of each other. */
const word = (random: SeededRandom): string =>
  Array.from({ length: 1 + random.int(9) }, () => 'a\0\xff'[random.int(3)]).join('');

/** Mostly narrow rows; some fill several pieces, a few several blocks. */
function randomCells(random: SeededRandom): PlainCell[] {
  const rows = [...new Set(Array.from({ length: 4000 }, () => word(random)))].sort();
  return rows.flatMap((row) => {
    const width = random.chance(0.002) ? 700 : random.chance(0.02) ? 50 : 1 + random.int(3);
    return Array.from({ length: width }, (_, i) => ({
      row,
      family: 'f',
      qualifier: String(i).padStart(3, '0'),
      timestamp: 5n,
      type: 4,
      value: 'v'.repeat(random.int(random.chance(0.01) ? 9000 : 150)),
      write: 7n,
      tags: random.chance(0.05) ? '0002c801' : '',
    }));
  });
}

interface Watched {
  readonly fs: FileSystem;
  readonly cache: BlockCache;
  readonly cursor: CellSource;
  /** What was read of data from the disk. */
  readonly reads: { readonly offset: number; readonly size: number; readonly isPiece: boolean }[];
}

async function openWatched(
  cells: readonly PlainCell[],
  options: Partial<HFileWriterOptions> = {},
  readerOptions: HFileReaderOptions = {},
  cacheBytes: number = CACHE_BYTES,
): Promise<Watched> {
  const { fs } = memoryEnv();
  const writerOptions = { createdMs: 1, blockSizeBytes: BLOCK_SIZE, hasTags: true };
  const writer = await HFileWriter.create(fs, '/f', { ...writerOptions, ...options });
  for (const cell of cells) if (writer.append(viewOf(cell))) await writer.drain();
  await writer.finish();
  const cache = new BlockCache(cacheBytes);
  const reads: Watched['reads'] = [];
  const file = new WatchedFile(await HFileReader.open(fs, '/f', cache, readerOptions), {
    fromCache: () => undefined,
    fromDisk: (block, size) => {
      if (block.kind !== 'data') return;
      const isPiece = block.form === 'cut' || block.form === 'last';
      reads.push({ offset: block.offset, size, isPiece });
    },
  });
  return { fs, cache, cursor: file.cursor({ singleRows: true }), reads };
}

/** The row's cells from a column on. */
async function readRow(cursor: CellSource, row: string, from?: string): Promise<PlainCell[]> {
  const cells: PlainCell[] = [];
  const isInRow = (state: number): boolean => state === READY && plainOf(cursor.cell).row === row;
  let state = await settle(cursor, () => cursor.seek(keyOf(row)));
  if (from !== undefined && isInRow(state)) {
    state = await settle(cursor, () => cursor.reseek(keyOf(row, from)));
  }
  while (isInRow(state)) {
    cells.push(plainOf(cursor.cell));
    const isLast = cursor.endsRow?.() === true;
    state = await settle(cursor, () => cursor.next());
    if (isLast) expect(isInRow(state)).toBe(false);
  }
  return cells;
}

async function readAtRandom(
  { cursor, cache }: Watched,
  cells: readonly PlainCell[],
  random: SeededRandom,
): Promise<void> {
  const rows = new Map<string, PlainCell[]>();
  for (const cell of cells) rows.set(cell.row, [...(rows.get(cell.row) ?? []), cell]);
  for (let i = 0; i < 1000; i++) {
    const row = word(random);
    const from = random.chance(0.3) ? String(random.int(5) ** 4).padStart(3, '0') : undefined;
    const wanted = (rows.get(row) ?? []).filter(({ qualifier }) => qualifier >= (from ?? ''));
    expect(await readRow(cursor, row, from), JSON.stringify(row)).toEqual(wanted);
    expect(cache.sizeBytes).toBeLessThanOrEqual(cache.metrics().budgetBytes);
  }
}

describe('pieces of blocks', () => {
  test.each([1, 2, 3])('give the rows of a file larger than the cache (seed %i)', async (seed) => {
    const random = seeded(seed);
    const cells = randomCells(random);
    const file = await openWatched(cells, {
      indexChunkBytes: seed === 3 ? 256 : 131_072,
      indexEntriesMin: 2,
    });
    await readAtRandom(file, cells, random);
    expect(file.reads.filter(({ isPiece }) => isPiece).length).toBeGreaterThan(
      file.reads.length / 2,
    );
  });

  test.each<[string, Partial<HFileWriterOptions>, HFileReaderOptions, number?]>([
    ['compressed', { compression: 'GZ' }, {}],
    ['encoded', { encoding: 'FAST_DIFF' }, {}],
    ['stamped', {}, { stamp: { writeHigh: 0, writeLow: 7, timestamp: { high: 0, low: 9 } } }],
    ['IN_MEMORY', {}, { inMemory: true }],
    ['within the cache', {}, {}, 1 << 24],
  ])('are not read of a file that is %s', async (_, options, readerOptions, cacheBytes) => {
    const random = seeded(4);
    const cells = randomCells(random).slice(0, 1500);
    const file = await openWatched(cells, options, readerOptions, cacheBytes);
    await readAtRandom(file, cells, random);
    expect(file.reads.filter(({ isPiece }) => isPiece)).toEqual([]);
  });

  const narrow: PlainCell[] = Array.from({ length: 6000 }, (_, i) => ({
    row: `r${String(i).padStart(5, '0')}`,
    family: 'f',
    qualifier: 'q',
    timestamp: 5n,
    type: 4,
    value: 'v'.repeat(100),
    write: 7n,
    tags: '',
  }));

  /** Every block was read once, in order: those in the middle have left the cache, and their outlines. */
  async function outlined(): Promise<Watched> {
    const file = await openWatched(narrow);
    for (let i = 0; i < narrow.length; i += 250) await readRow(file.cursor, narrow[i]!.row);
    file.reads.length = 0;
    return file;
  }

  test('a flipped byte anywhere in a piece is told with its place', async () => {
    const { fs, cursor, reads } = await outlined();
    await readRow(cursor, 'r03000');
    expect(reads).toMatchObject([{ isPiece: true }]);
    const { offset, size } = reads[0]!;
    for (const at of [0, 5, 12, size >> 1, size - 1]) {
      const file = await outlined();
      const handle = await file.fs.open('/f', 'write');
      await handle.write(Uint8Array.of((await fs.readFile('/f'))[offset + at]! ^ 1), offset + at);
      const reading = readRow(file.cursor, 'r03000');
      await expect(reading).rejects.toThrow(CorruptionException);
      await expect(reading).rejects.toMatchObject({ path: '/f', offset });
    }
  });

  test('a block whose pieces are read again and again comes into the cache whole', async () => {
    const { cursor, reads } = await outlined();
    for (let i = 0; i < 100; i++) await readRow(cursor, narrow[3000 + 30 * (i % 4)]!.row);
    expect(reads.length).toBeLessThan(20);
    expect(reads.some(({ isPiece }) => !isPiece)).toBe(true);
  });
});

describe('a store with a small cache', () => {
  async function filled(dir: string, env: Env, blockCacheBytes: number): Promise<Table> {
    const db = await open(dir, { env, blockCacheBytes, autoCompact: false });
    onTestFinished(() => db.close());
    await db.admin.createTable({ name: 't', families: [{ name: 'f', VERSIONS: 2 }] });
    const table = db.table('t');
    const random = seeded(5);
    for (let ts = 1; ts <= 3; ts++) {
      await table.batch(
        Array.from({ length: 5000 }, (_, i) => {
          const row = `r${random.int(4000)}`;
          const column = `f:${random.int(3)}`;
          if (random.chance(0.1)) return { delete: row, spec: { columns: [column], ts } };
          return { put: row, values: { [column]: `${i}`.repeat(30) }, options: { ts } };
        }),
      );
      await db.admin.flush('t');
    }
    return table;
  }

  const valuesOf = (result: Result | null): string[] | undefined =>
    result?.cells.map(({ value }) => Buffer.from(value).toString());

  // The machine's files give pieces without a wait, the simulated ones never.
  test.each([
    ['simulated', memoryEnv],
    ['real', () => realEnv({ workersMax: 0 })],
  ])('answers as one that holds everything does, on %s files', async (_, envOf) => {
    const dir = mkdtempSync(path.join(tmpdir(), 'cellar-pieces-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const small = await filled(dir, envOf(), 400_000);
    const large = await filled(dir, memoryEnv(), 1 << 26);
    const random = seeded(6);
    for (let round = 0; round < 100; round++) {
      const rows = Array.from({ length: 32 }, () => `r${random.int(4400)}`);
      const appended = `r${random.int(4400)}`;
      const options = round % 2 === 0 ? { versions: 2 } : { columns: [`f:${round % 3}`] };
      const answersOf = async (table: Table): Promise<unknown[]> => [
        ...(await table.getMany(rows, options)).map(valuesOf),
        valuesOf((await table.append(appended, { 'f:1': '!' })).result),
      ];
      expect(await answersOf(small)).toEqual(await answersOf(large));
    }
  });
});
