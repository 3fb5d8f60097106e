/** Stores on the simulated disks of macOS, Windows, exFAT and overlayfs. */
import { expect, test } from 'vitest';
import { deleteBackups } from '../../../src/tools/backup/index.ts';
import { PERSONALITIES, simEnv } from '../../../src/io/index.ts';
import { diskName, exchangeName, nameOnDisk } from '../../../src/storage/manifest/index.ts';
import { createFilled, on, openOn, rowsOf, session } from '../../support/machine.ts';
import { exerciseOddNames, expectOddTables } from './odd_names.ts';

test.each([
  ['users_1.x-y', 'users_1.x-y'],
  ['Users', '+users'],
  ['+users', '%2busers'],
  ['a?', 'a%3f'],
  ['con', '%63on'],
  ['com1.x', '%63om1.x'],
  ['a.', 'a%2e'],
  ['é', '%c3%a9'],
])('%s is the folder %s', (name, folder) => {
  expect([diskName(name), nameOnDisk(folder)]).toEqual([folder, name]);
});

test('long names stay distinct and fit', () => {
  const [a, b] = ['x', 'y'].map((end) => diskName('A'.repeat(200) + end));
  expect(a).not.toBe(b);
  expect(PERSONALITIES.windows.allows(a!)).toBe(true);
});

test("exports keep the names that HBase's tools need wherever they can", () => {
  expect(exchangeName('CF', ['CF', 'x'])).toBe('CF');
  expect(exchangeName('CF', ['CF', 'cf'])).toBe('+c+f');
});

test.each(['macos', 'windows', 'exfat'] as const)('odd names on %s', async (personality) => {
  const env = simEnv({ seed: 1, personality });
  await on(env, () => exerciseOddNames(env, ''));
  await session(env.crash({ keepUnsynced: 0 }), expectOddTables);
});

test('recovery keeps a file whose folder the disk spells otherwise', async () => {
  const env = simEnv({ seed: 1, personality: 'macos' });
  await on(env, async () => {
    const db = await openOn(env);
    // As 0.1.0 left it after dropping the table Users.
    await env.fs.ensureFolder('/db/data/default/Users');
    await createFilled(db, 'users');
    await db.admin.flush();
  });
  expect(await session(env.kill(), (db) => rowsOf(db, 'users'))).toEqual(['r=users']);
});

test('a backup in a lower layer of overlayfs can be deleted', async () => {
  const before = simEnv({ seed: 1, personality: 'overlay' });
  const { id } = await session(before, (db) => db.backups.create('/b'));
  const env = before.kill();
  await on(env, () => deleteBackups(env, '/b', [id]));
  expect(await on(env, () => env.fs.list('/b'))).toEqual(['.cellar-id']);
});
