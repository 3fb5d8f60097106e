/** What a window of the feed holds, and when it ends. */
import { expect, test } from 'vitest';
import type { ChangesOptions } from '../../../../src/core/feed/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { SnapshotInFuture, TableNotFoundException } from '../../../../src/base/model/index.ts';
import { onStore } from '../../../support/transactions.ts';

async function kindsOf(store: StoreConnection, options: ChangesOptions): Promise<string[]> {
  const kinds: string[] = [];
  for await (const { kind } of store.changes(options)) if (kind !== 'watermark') kinds.push(kind);
  return kinds;
}

test('tables are named as everywhere', () =>
  onStore(1, async (store) => {
    await store.table('t').put('r', { 'f:q': '' });
    expect(await kindsOf(store, { tables: ['default:t'] })).toEqual(['commit']);
    await expect(kindsOf(store, { tables: ['none'] })).rejects.toThrow(TableNotFoundException);
  }));

test('a gap at the end of a window is told in it', () =>
  onStore(1, async (store) => {
    const t = store.table('t');
    await t.put('r', { 'f:q': '' }, { durability: 'SKIP_WAL' });
    const border = await t.put('s', { 'f:q': '' });
    expect(await kindsOf(store, { to: border })).toEqual(['gap']);
    expect(await kindsOf(store, { from: border })).toEqual(['commit']);
  }));

test('a truncation and a restore are gaps', () =>
  onStore(1, async (store) => {
    await store.admin.createTable({ name: 'u', families: ['f'] });
    await store.table('t').put('r', { 'f:q': '' });
    await store.backups.create('/b');
    await store.admin.truncateTable('t');
    expect(await kindsOf(store, { tables: ['u'] })).toEqual([]);
    await store.backups.restore('/b', { overwrite: true });
    expect(await kindsOf(store, { tables: ['t'] })).toEqual(['commit', 'gap', 'gap']);
  }));

test('an end in the future is refused, or waited for, in an idle store too', () =>
  onStore(1, async (store, env) => {
    const to = (await store.tso()) + (1000n << 18n);
    await expect(kindsOf(store, { to })).rejects.toThrow(SnapshotInFuture);
    const following = kindsOf(store, { to, follow: true });
    await env.timers.sleep(500);
    await store.table('t').put('r', { 'f:q': '' });
    expect(await following).toEqual(['commit']);
  }));

test('a start below 0 is refused', () =>
  onStore(1, (store) =>
    expect(kindsOf(store, { from: -1n })).rejects.toThrow('must not be negative'),
  ));
