/** A store's whole life with names that some file system folds or forbids. */
import { expect } from 'vitest';
import { restoreBackup } from '../../../src/tools/backup/index.ts';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import type { Env } from '../../../src/io/index.ts';
import { openOn, rowsOf } from '../../support/machine.ts';

const TABLES = ['Users', 'users', 'con', 'AUX:nul.x', 'aux:t'];
const FAMILIES = ['A', 'a', 'a?', 'b.', 'prn'];

/** Checks that every table has its row, with the value of each family. */
export async function expectOddTables(db: StoreConnection): Promise<void> {
  for (const name of TABLES) {
    expect(await rowsOf(db, name)).toEqual([`r=${FAMILIES.map((f) => name + f).join()}`]);
  }
}

/** Fills a store in `top`/db, copies it in every way and checks each copy. Returns it open. */
export async function exerciseOddNames(env: Env, top: string): Promise<StoreConnection> {
  const db = await openOn(env, {}, `${top}/db`);
  for (const namespace of ['AUX', 'aux']) await db.admin.createNamespace(namespace);
  for (const name of TABLES) await db.admin.createTable({ name, families: FAMILIES });
  await db.admin.createTable({ name: 'bulk', families: FAMILIES });
  await db.backups.create(`${top}/backups`);
  for (const name of TABLES) {
    await db.table(name).put('r', Object.fromEntries(FAMILIES.map((f) => [`${f}:q`, name + f])));
  }
  // Enough log for segments to be archived for the incremental backup.
  for (let i = 0; i < 8; i++) await db.table('bulk').put('big', { 'a:q': 'x'.repeat(30_000) });
  await db.admin.flush();
  await db.backups.create(`${top}/backups`, { incremental: true });
  expect(db.status().logBytes).toBeLessThanOrEqual(2 * 65_536);
  await restoreBackup(env, `${top}/backups`, `${top}/restored`);
  await db.backups.fork(`${top}/forked`);
  const exported = await db.backups.export(TABLES, `${top}/out`, { format: 'hfile' });
  const folders = exported.tables.flatMap(({ files }) =>
    files.map(({ path }) => path.slice(0, -33).toLowerCase()),
  );
  expect(new Set(folders).size).toBe(TABLES.length * FAMILIES.length);
  for (const copy of ['restored', 'forked']) {
    await using other = await openOn(env, {}, `${top}/${copy}`);
    await expectOddTables(other);
  }
  await db.admin.truncateTable('bulk');
  await db.admin.bulkLoad('bulk', `${top}/out/${exported.tables[0]!.dir}`, { move: true });
  expect(await rowsOf(db, 'bulk')).toEqual(await rowsOf(db, 'Users'));
  return db;
}
