/**
 * Gets and scans that merge runs of cells, against the same reads through the matcher. A time
 * range that holds every cell changes no result, but keeps a read off the fast path.
 */
import { expect, onTestFinished, test } from 'vitest';
import { openEngine } from '../../../../src/core/engine/index.ts';
import type { OpenOptions } from '../../../../src/core/engine/index.ts';
import { memoryEnv, realEnv, seeded } from '../../../../src/io/index.ts';
import type { SeededRandom } from '../../../../src/io/index.ts';
import { NotInMemoryException } from '../../../../src/base/model/index.ts';
import type { Operation, ReadOptions, Result } from '../../../../src/base/model/index.ts';
import { scratchFolder } from '../../../support/processes.ts';

const ROWS = 300;
const COLUMNS = ['f:', 'f:a', 'f:ab', 'f:b', 'f:c', 'g:a', 'g:b'];
const SLOW = { timeRange: { min: 0, max: 2 ** 50 } };

function randomWrite(random: SeededRandom): Operation {
  const row = `r${random.int(random.chance(0.2) ? 4 : ROWS)}`;
  const ts = 1 + random.int(6);
  const columns = COLUMNS.filter(() => random.chance(0.5));
  if (columns.length === 0) columns.push('f:a');
  if (random.chance(0.02)) return { delete: row, spec: { ts } };
  if (random.chance(0.02)) return { delete: row, spec: { columns, ts } };
  const entries = columns.map((name) => [name, `${random.int(1000)}.`.repeat(random.int(30))]);
  const options = random.chance(0.02) ? { ts, ttl: 1 } : { ts };
  return { put: row, values: Object.fromEntries(entries) as Record<string, string>, options };
}

const textOf = (result: Result | null): string | null =>
  result === null ? null : `${result.partial} ${Buffer.from(result.packed).toString('latin1')}`;

async function openStore(options: OpenOptions, family: object, dir = '/data') {
  const store = await openEngine(dir, { env: memoryEnv(), autoCompact: false, ...options });
  onTestFinished(() => store.close());
  const families = [{ name: 'f', VERSIONS: 3, ...family }, 'g'];
  await store.admin.createTable({ name: 't', families });
  return store;
}

test.each<[string, OpenOptions, object]>([
  ['small blocks', {}, { BLOCKSIZE: 1024 }],
  [
    'encoded blocks',
    {},
    { BLOCKSIZE: 4096, DATA_BLOCK_ENCODING: 'FAST_DIFF', BLOOMFILTER: 'NONE' },
  ],
  [
    'sub-blocks',
    { blockCacheBytes: 200_000, env: realEnv({ workersMax: 0 }) },
    { BLOCKSIZE: 16_384 },
  ],
])('gets and scans give what the matcher gives: %s', async (name, options, family) => {
  const random = seeded(name.length);
  const store = await openStore(options, family, options.env ? scratchFolder() : undefined);
  const table = store.table('t');
  for (let round = 0; round < 3; round++) {
    const written = await table.batch(Array.from({ length: 300 }, () => randomWrite(random)));
    expect(written.filter(({ ok }) => !ok)).toEqual([]);
    const middle = written[150]!;
    const past = middle.ok && middle.tso !== null ? { asOf: middle.tso } : {};
    for (const read of [{}, { columns: ['f:ab', 'f:c', 'g:b'] }, past] satisfies ReadOptions[]) {
      const rows = Array.from({ length: 150 }, () => `r${random.int(ROWS + 30)}`);
      const gets = async (more: ReadOptions) =>
        (await table.getMany(rows, { ...read, ...more })).map(textOf);
      const wanted = await gets(SLOW);
      expect(await gets({})).toEqual(wanted);
      const range = { ...read, start: rows[0]!, batch: random.chance(0.3) ? 3 : 100 };
      const scan = async (more: ReadOptions) =>
        (
          await table
            .scan({
              ...range,
              ...('columns' in read ? { columns: ['f:ab', 'f:c'] } : { families: ['f'] }),
              ...more,
            })
            .toArray()
        ).map(textOf);
      expect(await scan({})).toEqual(await scan(SLOW));
    }
    if (round < 2) await store.admin.flush('t');
    if (round === 0) await store.admin.split('t', 'r2');
  }
});

test('a newer source hides older files only if it has all their columns at later times', async () => {
  const store = await openStore({}, {});
  const table = store.table('t');
  await table.put('whole', { 'f:a': 'old', 'f:b': 'old' }, { ts: 5 });
  await table.put('part', { 'f:a': 'old', 'f:b': 'old' }, { ts: 5 });
  await table.put('early', { 'f:a': 'old', 'f:b': 'old' }, { ts: 5 });
  await table.delete('marked', { ts: 5 });
  await store.admin.flush('t');
  // Searches for an absent row complete the file's row index, which then knows its columns.
  for (let i = 0; i < 200; i++) await table.get('f');
  await table.put('whole', { 'f:a': 'new', 'f:b': 'new' }, { ts: 6 });
  await table.put('part', { 'f:a': 'new', 'f:c': 'new' }, { ts: 6 });
  await table.put('early', { 'f:a': 'new', 'f:b': 'new' }, { ts: 4 });
  await table.put('marked', { 'f:a': 'new', 'f:b': 'new' }, { ts: 6 });
  await table.put('marked', { 'f:c': 'hidden' }, { ts: 5 });
  const results = await table.getMany(['whole', 'part', 'early', 'marked']);
  expect(results.map((result) => result?.toObject())).toEqual([
    { 'f:a': 'new', 'f:b': 'new' },
    { 'f:a': 'new', 'f:b': 'old', 'f:c': 'new' },
    { 'f:a': 'old', 'f:b': 'old' },
    { 'f:a': 'new', 'f:b': 'new' },
  ]);
});

test("a file's run ends its plain columns at a version, a marker, a tag or a later commit", async () => {
  const store = await openStore({}, {});
  const table = store.table('t');
  const names = ['a', 'b', 'c', 'd', 'dd', 'e'];
  const old = Object.fromEntries(names.map((name) => [`f:${name}`, 'old']));
  const rows = ['large', 'later', 'marker', 'plain', 'plain2', 'plain3', 'tag', 'version'];
  for (const row of rows) await table.put(row, old, { ts: 5 });
  const large = 'x'.repeat(500);
  await table.put('large', { 'f:d': large }, { ts: 6 });
  await table.delete('marker', { columns: ['f:d'], ts: 6 });
  await table.put('tag', { 'f:cc': 'expired' }, { ts: 6, ttl: 1 });
  const asOf = await table.put('version', { 'f:d': 'new' }, { ts: 6 });
  await table.put('later', { 'f:d': 'unseen', 'f:f': 'unseen' }, { ts: 6 });
  await store.admin.flush('t');
  const changes = [{ 'f:d': large }, {}, { 'f:d': undefined }, {}, {}, {}, {}, { 'f:d': 'new' }];
  const wanted = changes.map((change) => ({ ...old, ...change }));
  const scanned = await table.scan({ families: ['f'], asOf }).toArray();
  expect(scanned.map((result) => result.toObject())).toEqual(wanted);
  const got = await table.getMany(rows, { asOf });
  expect(got.map((result) => result?.toObject())).toEqual(wanted);
});

test('short scans share a chunk, and none overwrites the results of another', async () => {
  const table = (await openStore({}, {})).table('t');
  const rows = Array.from({ length: 60 }, (_, i) => `r${100 + i}`);
  await table.batch(rows.map((put) => ({ put, values: { 'f:a': put.repeat(20) } })));
  const scanners = rows.map((start) => table.scan({ start, limit: 4 }));
  const found: Result[][] = rows.map(() => []);
  for (let step = 0; step < 3; step++) {
    for (const [i, scanner] of scanners.entries()) found[i]!.push(...(await scanner.nextBatch(2)));
  }
  expect(found.map((results) => results.map((result) => result.text('f:a')))).toEqual(
    rows.map((_, i) => rows.slice(i, i + 4).map((row) => row.repeat(20))),
  );
  expect(found[1]![0]!.row.buffer).toBe(found[0]![0]!.row.buffer);
});

test('value returns the newest version, in whatever order columns are asked for', async () => {
  const table = (await openStore({}, {})).table('t');
  for (const ts of [1, 2]) await table.put('r', { 'f:a': `a${ts}`, 'f:b': `b${ts}` }, { ts });
  const result = (await table.get('r', { versions: 2 }))!;
  const texts = ['a', 'a', 'b', 'b', 'c', 'b', 'a'].map((name) => result.text(`f:${name}`));
  expect(texts).toEqual(['a2', 'a2', 'b2', 'b2', null, 'b2', 'a2']);
});

test.each<[object, number]>([
  [{ BLOCKSIZE: 1024 }, 0],
  [{ BLOCKSIZE: 1024, COMPRESSION: 'SNAPPY', BLOOMFILTER: 'ROWCOL' }, 20_000],
])(
  'getSync reads the disk with blockingReads: %o, cache of %i',
  async (family, blockCacheBytes) => {
    const options = { blockingReads: true, blockCacheBytes, env: realEnv({ workersMax: 0 }) };
    const store = await openStore(options, family, scratchFolder());
    const table = store.table('t');
    const random = seeded(7);
    const asOf = await table.put('r0', { 'f:a': 'first' });
    for (let file = 0; file < 2; file++) {
      await table.batch(Array.from({ length: 200 }, () => randomWrite(random)));
      await store.admin.flush('t');
    }
    const reads = [{}, { columns: ['f:a', 'f:c'] }, { asOf }, { filter: 'KeyOnlyFilter()' }];
    const rows = Array.from({ length: 16 }, (_, i) => `r${i}`);
    // This get is still opening the files when getSync needs them.
    const overtaken = table.get('r1');
    const found = reads.map((read) => rows.map((row) => textOf(table.getSync(row, read))));
    expect(textOf(await overtaken)).toBe(found[0]![1]);
    for (const [i, read] of reads.entries()) {
      expect(found[i]).toEqual((await table.getMany(rows, read)).map(textOf));
    }
  },
);

test.each([
  { options: {}, reads: true },
  { options: { blockingReads: false }, reads: false },
  { options: { blockCacheBytes: 2 ** 26 }, reads: false },
  { options: { blockCacheBytes: 2 ** 26, blockingReads: true }, reads: true },
])('the options $options alone decide whether getSync reads files', async ({ options, reads }) => {
  const [dir, settings] = [scratchFolder(), { ...options, env: realEnv({ workersMax: 0 }) }];
  const store = await openStore(settings, { COMPRESSION: 'ZSTD' }, dir);
  const expectRule = (db) => {
    const read = () => db.table('t').getSync('r').text('f:a');
    if (reads) expect(read()).toBe('1');
    else expect(read).toThrow(NotInMemoryException);
  };
  await store.table('t').put('r', { 'f:a': '1' });
  const rows = Array.from({ length: 100 }, (_, i) => `large${i}`);
  for (const row of rows) await store.table('t').put(row, { 'g:a': Buffer.alloc(100_000) });
  await store.admin.flush('t');
  expectRule(store);
  await store.close();
  await using reopened = await openEngine(dir, settings);
  expectRule(reopened);
  const table = reopened.table('t');
  for (const row of rows) await table.get(row, { families: ['g'] });
  expectRule(reopened);
  expect(rows.map((row) => table.getSync(row, { families: ['g'] }).rowText)).toEqual(rows);
});

test.each([
  [512, 64],
  [65_536, 1024],
])('a process with %i MiB has a block cache of %i MiB', async (memory, cache) => {
  const store = await openStore({ env: { ...memoryEnv(), memoryBytes: memory * 2 ** 20 } }, {});
  expect(store.service.settings.blockCacheBytes).toBe(cache * 2 ** 20);
});

test('the daughters of a split use the blocks and the row index of their parent', async () => {
  const store = await openStore({}, { BLOCKSIZE: 1024 });
  const table = store.table('t');
  const rows = Array.from({ length: ROWS }, (_, i) => `r${i}`).sort();
  await table.batch(rows.map((put) => ({ put, values: { 'f:a': put } })));
  await store.admin.flush('t');
  const read = async () => (await table.getMany(rows)).map((result) => result?.text('f:a'));
  for (let round = 0; round < 10; round++) expect(await read()).toEqual(rows);
  // Searches for absent rows complete the index, and only a complete one is shared.
  for (const row of rows) expect(await table.get(`${row}-`)).toBeNull();
  const indexBytes = store.status().counters.row_cache_bytes;
  const misses = store.status().counters.block_cache_misses;
  expect(misses).toBeGreaterThan(0);
  await store.admin.split('t', 'r2');
  expect(await read()).toEqual(rows);
  const after = { block_cache_misses: misses, row_cache_bytes: indexBytes };
  expect(store.status().counters).toMatchObject(after);
  await store.admin.compact('t', { major: true });
  expect(store.status().counters.row_cache_bytes).toBe(0);
  expect(await read()).toEqual(rows);
});
