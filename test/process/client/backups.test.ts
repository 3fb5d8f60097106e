/** Backups and settings of a Cellar server, through `connect()`. */
import path from 'node:path';
import { expect, test } from 'vitest';
import { connect, open, startServer } from '../../../src/index.ts';
import { scratchFolder } from '../../support/processes.ts';

test('backups and settings', async () => {
  const top = scratchFolder();
  const at = (name: string) => path.join(top, name);
  await using store = await open(at('store'));
  await using server = await startServer({ connection: store, allowedPaths: [top] });
  await using db = await connect(`hbase+rpc://${server.addresses.rpc}`);
  if (db.kind !== 'cellar') throw new Error('the server did not announce its extension');
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.table('t').put('a', { 'f:a': 'x'.repeat(5000) });

  const seen: string[] = [];
  await db.backups.export(['t'], at('export'), { onProgress: ({ what }) => seen.push(what) });
  expect(seen.join()).toContain('t');
  await db.backups.import(at('export'), { create: true, rename: { t: 'imported' } });
  const night = () => db.backups.export(['t'], at('nightly'), { incremental: 'or-full' });
  expect((await night()).whyFull).toMatch(/has no export yet/);
  expect((await night()).dir).toMatch(/nightly.0001-000002-/);
  await db.backups.create(at('backups'));
  await db.backups.restore(at('backups'), { tables: ['t'], rename: { t: 'restored' } });
  expect((await db.backups.fork(at('fork'))).tables).toEqual(
    expect.arrayContaining(['imported', 'restored']),
  );
  for (const name of ['imported', 'restored']) expect(await store.table(name).count()).toBe(1);
  const stopped = db.backups.export(null, at('no'), {
    bytesPerSecondMax: 1,
    isStopped: () => true,
  });
  await expect(stopped).rejects.toMatchObject({ code: 'InterruptedIOException' });

  const gaps = [];
  for await (const change of db.changes({ tables: ['restored'] })) {
    if (change.kind === 'gap') gaps.push(change.tables);
  }
  expect(gaps).toEqual([['restored']]);

  await db.setKnob('txn_intent_wait_ms', 123);
  expect(await db.knobs()).toEqual(store.knobs());
  expect(store.knobs().find(({ name }) => name === 'txn_intent_wait_ms')?.value).toBe(123);
  await expect(db.setKnob('nope', 1)).rejects.toMatchObject({ code: 'IllegalArgumentException' });
});
