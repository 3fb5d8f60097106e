/** Replays of a WAL that has several records of a table, or that several chains have copied. */
import { expect, test } from 'vitest';
import { replayToHFiles, withLogSource } from '../../../src/transfer/index.ts';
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
