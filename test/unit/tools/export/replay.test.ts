/** Replays of a WAL that has several records of a table, or that several chains have copied. */
import { expect, test } from 'vitest';
import { replayInto, replayToHFiles, withLogSource } from '../../../../src/tools/export/index.ts';
import { onLife } from '../../../support/backup_life.ts';
import { onStore } from '../../../support/transactions.ts';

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

test.each([
  { chains: [['t'], ['u']] },
  { chains: [['t'], null] },
  { chains: [null, ['t']] },
  { chains: [['t'], ['v'], ['u']] },
])('a commit that the chains $chains supply in parts counts once', ({ chains }) =>
  onStore(1, async (db, env) => {
    for (const name of ['u', 'v']) await db.admin.createTable({ name, families: ['f'] });
    await db.admin.snapshot('s', 'v');
    const backUp = async (incremental: boolean) => {
      for (const tables of chains) {
        await db.backups.create('/b', { incremental, ...(tables && { tables }) });
      }
    };
    await backUp(false);
    for (let round = 0; round < 2; round++) {
      for (let i = 0; i < 10; i++) {
        await db.transact((tx) => {
          for (const name of ['t', 'u']) tx.table(name).put(`both${i}`, { 'f:q': '' });
        });
      }
      await db.table('t').put('alone', { 'f:q': '' });
      // The next record lists the skipped commit, and a chain of `t` lacks that record.
      await db.table('u').put('skipped', { 'f:q': '' }, { durability: 'SKIP_WAL' });
      await db.table('u').put('alone', { 'f:q': '' });
      await db.admin.cloneSnapshot('s', `clone${round}`);
      await backUp(true);
    }
    const report = await withLogSource(env, '/b', null, (log) => replayToHFiles(log, env, '/out'));
    // Only a chain of all tables has the clones.
    const inFiles = chains.includes(null) ? 2 : 0;
    expect(report).toMatchObject({ commits: 24, cells: 44, skipped: 2, inFiles });
  }),
);

test.each(['/b', '/data'])('a replay of %s lacks only the loads of its own tables', (src) =>
  onLife(1, async (life, env) => {
    const db = life.connection;
    await db.backups.create('/b');
    await life.prepare(['a'], true);
    for (const { label, state } of await db.transactions.list({})) {
      if (state === 'PREPARED') await db.transactions.commit({ label });
    }
    const empty = db.transaction({ label: 'empty' });
    await empty.begin();
    await empty.commit({ onePhase: true });
    await db.backups.export(['a'], '/files', { format: 'hfile' });
    await db.admin.bulkLoad('a', '/files/default/a');
    await db.admin.snapshot('s', 'a');
    await db.admin.cloneSnapshot('s', 'clone');
    await db.backups.create('/b', { incremental: true });
    const found = [];
    for (const name of ['a', 'b', 'clone']) {
      const replay = (log) => replayToHFiles(log, env, `/out-${name}`, { tables: [name] });
      found.push((await withLogSource(env, src, db.engine, replay)).inFiles);
    }
    expect(found).toEqual([2, 0, 1]);
  }),
);

test.each([{ chains: [null] }, { chains: [['a'], ['b']] }])(
  'the chains $chains report a staged commit once, and no small one',
  ({ chains }) =>
    onLife(1, async (life, env) => {
      const db = life.connection;
      const backUp = async (incremental: boolean) => {
        for (const tables of chains) {
          await db.backups.create('/b', { incremental, ...(tables && { tables }) });
        }
      };
      await backUp(false);
      await life.prepare(['a', 'b'], true);
      await life.prepare(['b'], false);
      for (const { label, state } of await db.transactions.list({})) {
        if (state === 'PREPARED') await db.transactions.commit({ label });
      }
      await backUp(true);
      const report = await withLogSource(env, '/b', null, (log) =>
        replayToHFiles(log, env, '/out'),
      );
      expect(report).toMatchObject({ commits: 1, inFiles: 1 });
    }),
);
