/** Every read ends without a block cache, and reads about the blocks of its own rows. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openEngine, type EmbeddedConnection } from '../../../../src/core/engine/index.ts';
import { prefixFilter } from '../../../../src/base/filter/builders.ts';
import { memoryEnv, type SimFs } from '../../../../src/io/index.ts';

const ROWS = 300;
/** Long keys make an index of several levels, so that one step needs several loads. */
const key = (i: number) => `${'k'.repeat(1500)}${String(i).padStart(4, '0')}`;
const env = memoryEnv();
const fs = env.fs as SimFs;
let db: EmbeddedConnection;
let asOf: bigint;

/** The rows lie in a half of a split file, and their older versions in merged history files. */
beforeAll(async () => {
  const options = { env, historyFilesMax: 2, autoCompact: false };
  db = await openEngine('/db', options);
  await db.admin.createTable({ name: 't', families: ['f'] });
  for (let round = 0; round < 8; round++) {
    const rows = Array.from({ length: ROWS }, (_, i) => i).slice(round < 6 ? 0 : -1);
    await db.table('t').batch(rows.map((i) => ({ put: key(i), values: { 'f:q': `v${round}` } })));
    await db.admin.flush();
    await db.admin.compact('t', { major: true });
    if (round === 5) asOf = await db.tso();
  }
  await db.engine.background.history.run();
  expect(db.engine.background.history.merges).toBeGreaterThan(0);
  await db.admin.split('t', key(ROWS / 2));
  await db.close();
  db = await openEngine('/db', { ...options, blockCacheBytes: 0 });
  // This opens the files.
  await counted(() => db.table('t').count({ asOf }));
});
afterAll(() => db.close());

async function counted<T>(read: () => Promise<T>) {
  const before = fs.countOf('read');
  // A read that goes in circles fails here, and does not hang the test.
  fs.failWhen = ({ kind, count }) => (kind === 'read' && count > before + 20_000 ? 'io' : null);
  return { found: await read(), reads: fs.countOf('read') - before };
}

test.each([0, 0.5, 1])('a get reads few blocks (%d of the reads need no wait)', async (chance) => {
  fs.quickReadChance = chance;
  for (let i = 0; i < ROWS - 1; i += 37) {
    for (const options of [{}, { asOf }, { asOf, versions: 3 }, { timeRange: { min: 1 } }]) {
      const { found, reads } = await counted(() => db.table('t').get(key(i), options));
      expect(found?.text('f:q')).toBe('v5');
      expect(reads).toBeLessThan(60);
    }
  }
});

test.each([false, true])('a scan of the past ends (reversed: %s)', async (reversed) => {
  fs.quickReadChance = 0;
  for (const options of [{}, { filter: prefixFilter('k') }]) {
    const scan = db.table('t').scan({ asOf, reversed, ...options });
    const { found } = await counted(() => scan.toArray());
    expect(found.map((row) => row.text('f:q'))).toEqual(Array(ROWS).fill('v5'));
  }
});
