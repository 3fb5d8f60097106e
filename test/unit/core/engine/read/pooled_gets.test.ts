/** Gets with a filter, and gets of the past, share readers with other gets. */
import { expect, test } from 'vitest';
import { openEngine } from '../../../../../src/core/engine/index.ts';
import { BaseFilter, FILTER_INCLUDE } from '../../../../../src/base/filter/index.ts';
import { memoryEnv } from '../../../../../src/io/index.ts';

const columns = (text) => ({ 'f:a': `${text}a`, 'f:b': `${text}b`, 'f:c': `${text}c` });
const valuesOf = (result) => result.cells.map(({ value }) => Buffer.from(value).toString());

async function opened() {
  const env = memoryEnv();
  const db = await openEngine('/db', { env });
  await db.admin.createTable({ name: 't', families: ['f'] });
  return { env, db, table: db.table('t') };
}

test('a filter may get other rows while it judges one', async () => {
  const { db, table } = await opened();
  for (const row of ['x', 'y']) await table.put(row, columns(row));
  await db.admin.flush();
  await table.get('y');
  const seen = [];
  class Curious extends BaseFilter {
    filterCell() {
      seen.push(valuesOf(table.getSync('y')).join());
      return FILTER_INCLUDE;
    }
  }
  expect(valuesOf(await table.get('x', { filter: new Curious() }))).toEqual(['xa', 'xb', 'xc']);
  expect(seen).toEqual(['ya,yb,yc', 'ya,yb,yc', 'ya,yb,yc']);
  await db.close();
});

test('gets at several times in turn each see their own, and keep no replaced file', async () => {
  const { env, db, table } = await opened();
  const times = [];
  for (const text of ['0', '1', '2']) {
    await table.put('x', columns(text));
    times.push(await db.tso());
    await db.admin.flush();
  }
  const first = env.fs.paths().filter((path) => path.includes('/t/'));
  for (let round = 0; round < 2; round++) {
    for (const at of [0, 0, 2, 1, 1, 0]) {
      const result = await table.get('x', { asOf: times[at] });
      expect(valuesOf(result)).toEqual(Object.values(columns(at)));
    }
    await db.admin.compact('t', { major: true });
  }
  await expect.poll(() => env.fs.paths().filter((path) => first.includes(path))).toEqual([]);
  await db.close();
});
