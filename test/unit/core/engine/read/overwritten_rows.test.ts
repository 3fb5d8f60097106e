/** Scans pass the older versions of a column in all sources at once: they answer as a plain map does. */
import { expect, test } from 'vitest';
import { openEngine } from '../../../../../src/core/engine/index.ts';
import { memoryEnv } from '../../../../../src/io/index.ts';
import { seeded } from '../../../storage/region/scan/support.ts';
import { cellsOf } from '../../../../support/store.ts';

test.each([
  { seed: 1, rows: 6, VERSIONS: 30 },
  { seed: 2, rows: 150, VERSIONS: 1 },
  { seed: 3, rows: 60, VERSIONS: 3 },
])('$rows rows of $VERSIONS versions, written while they are read', async (given) => {
  const random = seeded(given.seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  const connection = await openEngine('/data', { env: memoryEnv(), autoCompact: false });
  const families = [{ name: 'f', VERSIONS: given.VERSIONS, BLOCKSIZE: 1024 }];
  await connection.admin.createTable({ name: 't', families });
  const table = connection.table('t');
  const newest = new Map<string, string>();
  let ts = 0;
  const write = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const row = `a-long-start-${below(given.rows)}`;
      const column = `f:${['', 'n', 'q', 'qq'][below(4)]!}`;
      const key = `${row} ${column}`;
      ts++;
      if (below(20) === 0) {
        await table.delete(row, { columns: [column], ts });
        newest.delete(key);
      } else {
        await table.put(row, { [column]: `v${ts}` }, { ts });
        newest.set(key, `${key}@${ts}=v${ts}`);
      }
    }
  };
  for (let round = 0; round < 5; round++) {
    await write(500);
    const want = [...newest.keys()].sort().map((key) => newest.get(key));
    const scanner = table.scan(round % 2 === 0 ? {} : { batch: 2 });
    const got: string[] = [];
    for (
      let some = await scanner.nextBatch(3);
      some.length > 0;
      some = await scanner.nextBatch(3)
    ) {
      got.push(...cellsOf(some));
      await write(3);
    }
    expect(got).toEqual(want);
    await connection.admin.flush('t');
    if (round === 3) await connection.admin.split('t', 'a-long-start-3');
  }
  await connection.close();
});
