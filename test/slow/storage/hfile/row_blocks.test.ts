/** The layout in which every row starts afresh: against the general FAST_DIFF decoder, and in a store. */
import { expect, test } from 'vitest';
import { READY } from '../../../../src/base/cell/index.ts';
import { openEngine } from '../../../../src/core/engine/index.ts';
import {
  BlockCache,
  BlockCursor,
  HFileReader,
  HFileWriter,
} from '../../../../src/storage/hfile/index.ts';
import type { HFileWriterOptions } from '../../../../src/storage/hfile/index.ts';
import { BlockCells } from '../../../../src/storage/hfile/inspect/block_cells.ts';
import { memoryEnv, seeded, simEnv, SimFs } from '../../../../src/io/index.ts';
import { plainOf, readAll, settle, viewOf, type PlainCell } from '../../../support/hfile.ts';

/** Rows of 1 to 150 cells, some with versions, markers, tags, long keys and long values. */
function randomCells(seed: number, hasTags: boolean) {
  const random = seeded(seed);
  const cells: PlainCell[] = [];
  for (let i = 0; i < 150; i++) {
    const row = `r${String(i).padStart(3, '0')}${'k'.repeat(random.chance(0.1) ? 200 : 0)}`;
    const width = random.chance(0.05) ? 150 : 1 + random.int(8);
    const isPlain = random.chance(0.7);
    for (let column = 0; column < width; column++) {
      const qualifier = `q${String(column).padStart(3, '0')}${'x'.repeat(random.int(3) ** 7)}`;
      for (let version = isPlain ? 1 : 1 + random.int(3); version > 0; version--) {
        cells.push({
          row,
          family: 'fam',
          qualifier,
          timestamp: BigInt(version) << BigInt(8 * (column % 8)),
          type: isPlain || random.chance(0.8) ? 4 : 12,
          value: 'v'.repeat(random.int(4) ** 5),
          write: [0n, 300n, 1n << 58n][random.int(3)]!,
          tags: hasTags && !isPlain && random.chance(0.5) ? '00020774' : '',
        });
      }
    }
  }
  return cells;
}

const OPTIONS = { createdMs: 1, rowBlocks: true, blockSizeBytes: 2048 };

async function written(fs: SimFs, cells: PlainCell[], options: Partial<HFileWriterOptions>) {
  const writer = await HFileWriter.create(fs, '/f', { ...OPTIONS, ...options });
  for (const cell of cells) writer.append(viewOf(cell));
  await writer.finish();
  return HFileReader.open(fs, '/f', new BlockCache(0));
}

test.each([false, true])('the general decoder reads the same cells (tags: %s)', async (hasTags) => {
  const cells = randomCells(1, hasTags);
  const reader = await written(new SimFs({ random: seeded(1) }), cells, { hasTags });
  expect(reader.properties.encoding).toBe('FAST_DIFF');
  expect(await readAll(reader.cursor())).toEqual(cells);
  const decoded: PlainCell[] = [];
  const block = new BlockCells(reader.shape);
  const { offsets, sizes } = reader.root.entries;
  for (const [i, offset] of offsets.entries()) {
    block.load(await reader.readPlain(offset, sizes[i]!));
    for (let j = 0; j < block.cells.count; j++) decoded.push(plainOf(block.cell(j)));
  }
  expect(decoded).toEqual(cells);
});

test.each([
  { hasTags: false, bloomType: 'ROW' },
  { hasTags: true, bloomType: 'ROWCOL' },
] as const)('a file of copied rows is the file of their cells: %o', async (options) => {
  const fs = new SimFs({ random: seeded(1) });
  fs.quickReadChance = 1;
  const reader = await written(fs, randomCells(2, options.hasTags), options);
  const copy = await HFileWriter.create(fs, '/copy', { ...OPTIONS, ...options });
  const cursor = reader.cursor({ readAheadBytes: 0 });
  let [copied, lastRow] = [0, ''];
  const copyRow = (run: unknown) => {
    if (!(run instanceof BlockCursor) || !copy.takesRow(run)) return false;
    copy.appendRow(run);
    return ++copied > 0;
  };
  for (let state = await settle(cursor, () => cursor.seekToFirst()); state === READY;) {
    const { row } = plainOf(cursor.cell);
    if (row !== lastRow && cursor.openRow({ add: copyRow })) state = cursor.passRow();
    else {
      copy.append(cursor.cell);
      state = await settle(cursor, () => cursor.next());
    }
    lastRow = row;
  }
  await copy.finish();
  expect(copied).toBeGreaterThan(80);
  expect(Buffer.compare(fs.peek('/copy'), fs.peek('/f'))).toBe(0);
});

test.each([
  [{}, 'FAST_DIFF', 'about 4 KiB'],
  [{ DATA_BLOCK_ENCODING: 'FAST_DIFF', COMPRESSION: 'SNAPPY' }, 'FAST_DIFF', 'about 8 KiB'],
  [{ DATA_BLOCK_ENCODING: 'PREFIX' }, 'PREFIX', 'of BLOCKSIZE'],
  [{ FILE_LAYOUT: 'HBASE' }, 'NONE', 'of BLOCKSIZE'],
])('a family of %o has %s blocks %s', async (family, encoding, size) => {
  const env = memoryEnv();
  await using db = await openEngine('/db', { env });
  await db.admin.createTable({ name: 't', families: [{ name: 'f', ...family }] });
  const puts = Array.from({ length: 1000 }, (_, i) => ({
    put: `r${i}`,
    values: { 'f:a': 'x'.repeat(100), 'f:b': 'y'.repeat(100) },
  }));
  await db.table('t').batch(puts, { throwOnError: true });
  await db.admin.flush();
  const path = (env.fs as SimFs).paths().find((one) => one.includes('/t/'))!;
  const reader = await HFileReader.open(env.fs, path, new BlockCache(0));
  expect(reader.properties.encoding).toBe(encoding);
  const blockBytes = reader.trailer.plainSize / reader.root.entries.count;
  expect(
    blockBytes < 10_000 ? `about ${Math.floor(blockBytes / 4000) * 4} KiB` : 'of BLOCKSIZE',
  ).toBe(size);
  const [described] = (await db.admin.describeTable('t')).families;
  expect(described!.attributes).toEqual(family);
});

test('a full cache takes a block at its second miss, and not at its first', async () => {
  const fs = new SimFs({ random: seeded(1) });
  fs.quickReadChance = 1;
  await written(fs, randomCells(3, false), {});
  const cache = new BlockCache(40_000);
  const reader = await HFileReader.open(fs, '/f', cache);
  await readAll(reader.cursor());
  expect(cache.metrics().evictions).toBe(0);
  const readsOfLastRow = async () => {
    const before = fs.countOf('read');
    const cursor = reader.cursor();
    await settle(cursor, () => cursor.seekToLastRow());
    return fs.countOf('read') - before;
  };
  await readsOfLastRow();
  await readsOfLastRow();
  expect(await readsOfLastRow()).toBe(0);
});

test.each([
  ['CELLAR', 'FAST_DIFF'],
  ['HBASE', 'NONE'],
])(
  "a file of HBase's layout that misses the cache again and again: layout %s",
  async (layout, encoding) => {
    const env = simEnv({ seed: 1 });
    const run = async () => {
      await using db = await openEngine('/db', { env, blockingSync: false, blockCacheBytes: 0 });
      await db.admin.createTable({ name: 't', families: [{ name: 'f', FILE_LAYOUT: 'HBASE' }] });
      const value = 'x'.repeat(30_000);
      for (let i = 0; i < 10; i++) await db.table('t').put(`r${i}`, { 'f:a': value });
      await db.admin.modifyFamily('t', { name: 'f', FILE_LAYOUT: layout });
      const encodings = async () => {
        const paths = env.fs.paths().filter((one) => one.includes('/t/'));
        const readers = paths.map((path) => HFileReader.open(env.fs, path, new BlockCache(0)));
        return (await Promise.all(readers)).map(({ properties }) => properties.encoding);
      };
      expect(await encodings()).toEqual(['NONE']);
      for (let i = 0; i < 2100; i += 3) {
        expect((await db.table('t').get(`r${i % 10}`))!.value('f:a')).toHaveLength(value.length);
      }
      await env.timers.sleep(1000);
      expect(await encodings()).toEqual([encoding]);
    };
    await env.drive(run());
  },
);
