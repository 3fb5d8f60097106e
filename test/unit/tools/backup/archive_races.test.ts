/** The log is given up while somebody comes to need it; two stores change while they are compared. */
import { expect, test } from 'vitest';
import { diffStores } from '../../../../src/tools/export/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { onStore } from '../../../support/transactions.ts';
import { hold } from '../../../support/races.ts';

/** Commits over several segments of the log; gives their TSOs. */
async function fill(store: StoreConnection): Promise<bigint[]> {
  const tsos: bigint[] = [];
  for (let i = 0; i < 20; i++) {
    tsos.push(await store.table('t').put(`r${i}`, { 'f:q': new Uint8Array(10_000) }));
  }
  return tsos;
}

async function fed(store: StoreConnection, from: bigint): Promise<bigint[]> {
  const tsos: bigint[] = [];
  for await (const change of store.changes({ from })) {
    if (change.kind === 'commit') tsos.push(change.tso);
  }
  return tsos;
}

test('a pass that began when nobody needed the log leaves what was archived since', () =>
  onStore(1, async (store, env) => {
    const { archive, layout } = store.engine;
    const { reached, go } = hold(env.fs, 'stat', (path) => path === layout.archivedWal);
    const pruned = archive.prune();
    await reached;
    archive.hold(0n, 'a test');
    const tsos = await fill(store);
    await store.admin.flush('t');
    await env.timers.sleep(1000);
    go();
    await pruned;
    expect(await fed(store, tsos[0]!)).toEqual(tsos);
  }));

test('a feed that begins during a pass is refused, and does not leave commits out', () =>
  onStore(1, async (store, env) => {
    const { archive } = store.engine;
    const held = archive.hold(0n, 'a test');
    const tsos = await fill(store);
    await store.admin.flush('t');
    await env.timers.sleep(1000);
    held.release();
    const removal = hold(env.fs, 'remove');
    const pruned = archive.prune();
    await removal.reached;
    // The feed syncs between its look at the log's reach and its first read.
    const sync = hold(store.engine, 'sync');
    const feed = fed(store, tsos[0]!).catch((error: Error) => error.name);
    await env.timers.sleep(1000);
    removal.go();
    await pruned;
    sync.go();
    expect(await feed).toBe('SnapshotTooOld');
  }));

test('stores are compared as they were when the comparison began', () =>
  onStore(1, async (store, env) => {
    await using other = await openEmbedded('/other', { env, logSegmentBytes: 65_536 });
    await other.admin.createTable({ name: 't', families: ['f', 'g'] });
    for (const name of ['u', 'v']) {
      for (const side of [store, other]) await side.admin.createTable({ name, families: ['f'] });
    }
    await other.table('t').put('r', { 'f:q': '1' });
    const found: string[] = [];
    for await (const { kind, table } of diffStores(store, other)) {
      if (found.push(`${kind} ${table}`) > 1) continue;
      await other.table('u').put('r', { 'f:q': '2' });
      await other.admin.alterTable({ name: 'u', families: [{ name: 'f', VERSIONS: 2 }] });
      await store.admin.disableTable('v');
      await store.admin.dropTable('v');
    }
    expect(found).toEqual(['added t']);
  }));
