/**
 * Conditions on a key's parts and `firstOf` find what a filter over all records does, in memstores,
 * files and pages, over several regions, on a pin and beside a transaction's own writes.
 */
import { test } from 'vitest';
import { seeded } from '../../../src/io/index.ts';
import { TestMachine } from '../../../src/testing/test_machine.ts';
import { expectPagesIfChecked } from '../../support/page_hits.ts';
import { partModel } from '../../support/part_model.ts';
import { seeds } from '../../support/rounds.ts';

expectPagesIfChecked();

test.each(seeds(40))('seed %i', async (seed) => {
  const random = seeded(seed);
  const machine = new TestMachine({ now: 1_700_000_000_000 });
  const blockCacheBytes = seed % 4 === 0 ? 0 : 1 << 24;
  const db = await machine.open('/db', { autoCompact: false, blockCacheBytes });
  const { table, key, anyRow, write, check } = await partModel(db, random);
  const layout = { FILE_LAYOUT: seed % 3 === 0 ? 'HBASE' : 'CELLAR', BLOCKSIZE: 1024 };
  await db.admin.alterTable({ name: 'parts', families: [{ name: 'd', ...layout }] });
  const rows = new Map();
  for (let round = 0; round < 4; round++) {
    const [pin, pinned] = [await db.snapshot(), new Map(rows)];
    await write(table, rows, round === 0 ? 300 : 40);
    if (round > 0) await check(table, rows, 4);
    await db.admin.flush('parts');
    if (round === 1) await db.admin.split('parts', key.encode(anyRow()));
    if (round === 2) await db.admin.compact('parts', { major: true });
    await check(table, rows, 8);
    await check(table.within(pin), pinned, 2);
    await db.transact(async (tx) => {
      await write(table.within(tx), rows, 12 * (round % 2));
      await check(table.within(tx), rows, 5);
    });
  }
  await db.close();
});
