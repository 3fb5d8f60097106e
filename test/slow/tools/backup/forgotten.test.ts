/** Restores into the time before a table went without its history. */
import { expect, test, vi } from 'vitest';
import { mergeBackups, restoreBackup } from '../../../../src/tools/backup/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { onStore } from '../../../support/transactions.ts';

const drop = async (db: StoreConnection, table: string) => {
  await db.admin.disableTable(table);
  await db.admin.dropTable(table);
};

/** Leaves room for a drop's records, but less than a store needs to keep history. */
async function onFullDisk(env: SimEnv, work: () => Promise<unknown>) {
  env.fs.capacityBytes = env.fs.usedBytes + 300_000;
  await work();
  env.fs.capacityBytes = Infinity;
}

const create = (db: StoreConnection, name: string) =>
  db.admin.createTable({ name, families: ['f'] });

test.each([
  { how: 'dropped', isOld: true },
  { how: 'dropped', isOld: false },
  { how: 'truncated', isOld: true },
  { how: 'replaced', isOld: true },
])('a table that was $how (in the full backup: $isOld) is not left out', ({ how, isOld }) =>
  onStore(1, async (db, env) => {
    if (isOld) await create(db, 'u');
    const full = await db.backups.create('/b');
    const early = await db.table('t').put('r', { 'f:q': '' });
    if (!isOld) await create(db, 'u');
    const asOf = await db.table('u').put('r', { 'f:q': '' });
    await db.admin.snapshot('s', 'u');
    if (how !== 'dropped') await db.admin.disableTable('u');
    await onFullDisk(env, () => {
      if (how === 'dropped') return drop(db, 'u');
      return how === 'truncated' ? db.admin.truncateTable('u') : db.admin.restoreSnapshot('s');
    });
    const late = await db.table('t').put('r', { 'f:q': '' });
    const last = await db.backups.create('/b', { incremental: true });
    let count = 0;
    const tables = async (options: object) =>
      (await restoreBackup(env, '/b', `/r${count++}`, options)).tables;

    await expect(tables({ asOf })).rejects.toThrow('lacks table u');
    await expect(tables({ asOf, tables: ['u'] })).rejects.toThrow('lacks table u');
    expect(await tables({ asOf, tables: ['t'] })).toEqual(['t']);
    expect(await tables({ asOf: late })).toEqual(how === 'dropped' ? ['t'] : ['t', 'u']);
    expect(await tables({ asOf: isOld ? full.toTso : early })).toEqual(isOld ? ['t', 'u'] : ['t']);
    await mergeBackups(env, '/b', [full.id, last.id]);
    await expect(tables({ asOf })).rejects.toThrow('lacks table u');
  }),
);

test('tables that came later, or that the chain never had, are not missed', () =>
  onStore(1, async (db, env) => {
    await create(db, 'other');
    await db.admin.snapshot('s', 't');
    await db.backups.create('/all');
    await db.backups.create('/some', { tables: ['t'] });
    const asOf = await db.table('t').put('r', { 'f:q': '' });
    await db.admin.cloneSnapshot('s', 'clone');
    for (const table of ['clone', 'other']) await drop(db, table);
    for (const dest of ['/all', '/some']) await db.backups.create(dest, { incremental: true });
    expect((await restoreBackup(env, '/all', '/r1', { asOf })).tables).toEqual(['other', 't']);
    expect((await restoreBackup(env, '/some', '/r2', { asOf })).tables).toEqual(['t']);
  }));

test('a table is not missed after a drop whose control record was lost', () =>
  onStore(1, async (db, env) => {
    await create(db, 'u');
    await db.backups.create('/b');
    await db.admin.disableTable('u');
    // The WAL is then as after a kill between the manifest's sync and its own.
    const { log } = db.engine;
    const append = log.appendControl.bind(log);
    const spy = vi
      .spyOn(log, 'appendControl')
      .mockImplementation((_, ...rest) => append(3, ...rest));
    await db.admin.dropTable('u');
    spy.mockRestore();
    const asOf = await db.table('t').put('r', { 'f:q': '' });
    await db.table('t').put('s', { 'f:q': '' });
    await db.backups.create('/b', { incremental: true });
    expect((await restoreBackup(env, '/b', '/r', { asOf })).tables).toEqual(['t']);
  }));
