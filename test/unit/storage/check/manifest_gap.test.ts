/** A repair after the manifest has lost one record from its middle. */
import { expect, test } from 'vitest';
import { simEnv } from '../../../../src/io/index.ts';
import { findCurrent } from '../../../../src/storage/manifest/record_file.ts';
import { session } from '../../../support/machine.ts';
import { fill, findings, key, keysIn, repair } from '../../../support/sim_check.ts';

test('a truncated table opens with its new rows, whichever record is lost', async () => {
  const whole = simEnv({ seed: 1 });
  await session(whole, async (db) => {
    await db.admin.createTable({ name: 't', families: ['f'] });
    await fill(db, 0, 1);
    await db.admin.disableTable('t');
    await db.admin.truncateTable('t');
    await db.admin.addFamily('t', 'g');
    await fill(db, 1, 2);
    await db.admin.flush('t');
  });
  await whole.drive(whole.fs.remove('/db/cellar-manifest.copy'));
  const { path, records } = (await whole.drive(findCurrent(whole.fs, '/db/manifest')))!;
  const actions: string[] = [];
  for (const { payloadAt } of records.slice(1, -1)) {
    const env = whole.kill();
    env.fs.flip(path, payloadAt);
    actions.push(...(await repair(env)).actions);
    expect(await findings(env)).toEqual([]);
    expect(await keysIn(env)).toContain(key(1));
  }
  expect(actions).toContain('finish the drop of the earlier table t');
});
