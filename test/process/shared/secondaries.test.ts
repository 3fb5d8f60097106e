/** What a caller's secondaries keep, and what they cost. They need Linux. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { toScan } from '../../../src/base/front/index.ts';
import type { Secondary } from '../../../src/core/engine/index.ts';
import { open } from '../../../src/index.ts';
import { realEnv } from '../../../src/io/index.ts';
import { Secondaries } from '../../../src/shared/secondaries.ts';
import { SecondaryTable } from '../../../src/shared/secondary_table.ts';
import { scratchFolder } from '../../support/processes.ts';

/** Returns a store with the tables `t` and `u`, and the secondaries of a caller. */
async function pair({ isEager = true } = {}) {
  const folder = scratchFolder();
  const db = await open(folder, { autoCompact: false });
  for (const name of ['t', 'u']) await db.admin.createTable({ name, families: ['f'] });
  const { head } = db.engine;
  const secondaries = new Secondaries(realEnv({ workersMax: 0 }), folder, {}, isEager);
  secondaries.askForOffer = async (version) => head.offer(secondaries, version);
  onTestFinished(() => secondaries.close().then(() => db.close()));
  return { db, head, secondaries };
}

async function countRows({ engine }: Secondary, table: string): Promise<number> {
  return (await new SecondaryTable(engine, table, { scansToSkip: 0 }).scan(toScan({}))).length;
}

describe('a hold', () => {
  test('keeps the rows of its secondary through a flush and the loss of the holder', async () => {
    const { db, head, secondaries } = await pair();
    for (const name of ['t', 'u']) await db.table(name).put('a', { 'f:a': '1' });
    const first = (await secondaries.hold())!;
    expect(await countRows(first.secondary, 't')).toBe(1);
    expect(head.isOffered(first.secondary.offerId)).toBe(true);

    for (const name of ['t', 'u']) await db.table(name).put('b', { 'f:a': '1' });
    await db.admin.flush('u');
    expect(head.isOffered(first.secondary.offerId)).toBe(false);
    const second = (await secondaries.hold())!;
    secondaries.reset();
    for (const name of ['t', 'u']) {
      expect(await countRows(first.secondary, name)).toBe(1);
      expect(await countRows(second.secondary, name)).toBe(2);
    }
    for (const { secondary, release } of [first, second]) {
      expect([secondary.catchUp(), secondary.engine.isClosed]).toEqual([false, false]);
      release();
      expect(secondary.engine.isClosed).toBe(true);
    }
  });

  test('is earned by transactions alone', async () => {
    const { db, secondaries } = await pair({ isEager: false });
    for (let round = 0; round < 3; round++) {
      let held = 0;
      for (let i = 0; i < 100; i++) {
        const hold = await secondaries.hold();
        hold?.release();
        if (hold !== null) held++;
        await db.table('t').put('a', { 'f:a': '1' });
      }
      expect(held).toBeGreaterThan(50);
      await db.admin.flush('t');
    }
  });
});
