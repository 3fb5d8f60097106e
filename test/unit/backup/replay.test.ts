/** Replays of a WAL that has several records of a table, or that several chains have copied. */
import { expect, test } from 'vitest';
import { replayInto, replayToHFiles, withLogSource } from '../../../src/transfer/index.ts';
import { onStore } from '../../support/transactions.ts';

test('HFiles get the settings of the newest table of their name', () =>
  onStore(1, async (db, env) => {
    await db.admin.disableTable('t');
    await db.admin.dropTable('t');
    await db.admin.createTable({ name: 't', families: [{ NAME: 'f', COMPRESSION: 'GZ' }] });
    await db.table('t').put('r', { 'f:q': 'x'.repeat(30_000) });
    await withLogSource(env, db.engine.layout.dir, db.engine, (source) =>
      replayToHFiles(source, env, '/out'),
    );
    const [name] = await env.fs.list('/out/default/t/f');
    expect((await env.fs.stat(`/out/default/t/f/${name}`))!.sizeBytes).toBeLessThan(10_000);
  }));

test.each([{ first: {} }, { first: { tables: ['u'] } }])(
  'a chain of one table hides no commit of an overlapping chain of $first',
  ({ first }) =>
    onStore(1, async (db, env) => {
      for (const name of ['u', 't2', 'u2']) await db.admin.createTable({ name, families: ['f'] });
      await db.backups.create('/b', first);
      await db.table('u').put('a', { 'f:q': '' });
      await db.backups.create('/b', { tables: ['t'] });
      for (const name of ['t', 'u']) await db.table(name).put('b', { 'f:q': '' });
      await db.backups.create('/b', { tables: ['t'], incremental: true });
      await db.table('u').put('c', { 'f:q': '' });
      await db.backups.create('/b', { ...first, incremental: true });
      const options = { tables: ['t', 'u'], rename: { t: 't2', u: 'u2' } };
      const report = await withLogSource(env, '/b', null, (log) => replayInto(log, db, options));
      expect(report).toMatchObject({ commits: 4, cells: 4 });
      expect([await db.table('t2').count(), await db.table('u2').count()]).toEqual([1, 3]);
    }),
);
