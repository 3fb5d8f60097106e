/** Backups, exports, the feed and transactions, each stopped at the worst place while the store changes under it. */
import { describe, expect, test, vi } from 'vitest';
import { createBackup } from '../../../../src/tools/backup/index.ts';
import { exportTables, forkStore } from '../../../../src/tools/export/index.ts';
import type { Change } from '../../../../src/base/model/change.ts';
import { changesOf } from '../../../../src/core/feed/change_feed.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { RowLockedByTransaction } from '../../../../src/base/model/index.ts';
import { contentOf, onStore } from '../../../support/transactions.ts';
import {
  INCREMENTAL,
  STAGED,
  X,
  hold,
  prepare,
  restored,
  stallManifest,
  truncateFirstRegion,
  writeToLoad,
} from '../../../support/races.ts';

async function feedOf({ engine: server }: StoreConnection, from: bigint): Promise<Change[]> {
  const changes = await Array.fromAsync(changesOf(server, { from }));
  return changes.filter(({ kind }) => kind !== 'watermark');
}

describe.each([
  ['a full backup', createBackup],
  ['a fork', forkStore],
] as const)('%s', (_, take) => {
  test('leaves out a table that is being dropped', () =>
    onStore(1, async (store) => {
      await store.admin.disableTable('t');
      stallManifest(store);
      const dropped = store.admin.dropTable('t');
      expect((await take(store.engine, '/copy')).tables).toEqual([]);
      await dropped;
    }));

  test('needs no retention to read the ledger', () =>
    onStore(
      1,
      async (store) => {
        await prepare(store);
        stallManifest(store);
        expect((await take(store.engine, '/copy')).tables).toEqual(['t']);
      },
      { historyRetentionMs: 0 },
    ));
});

describe('a full backup', () => {
  test('has a table that was made while it started', () =>
    onStore(1, async (store, env) => {
      const { reached, go } = hold(store.engine, 'syncCommits');
      const backup = createBackup(store.engine, '/backups');
      await reached;
      await store.admin.createTable({ name: 'u', families: ['f'] });
      await store.table('u').put('a', { 'f:q': '1' });
      go();
      await backup;
      expect(await restored(env, 'u')).toEqual(['a f:q=1']);
    }));

  test('has nothing of what a later flush has frozen', () =>
    onStore(1, async (store, env) => {
      const { catalog, background, log } = store.engine;
      const table = catalog.get('t');
      const region = table.regions[0]!;
      await store.table('t').put('a', { 'f:q': 'before' });
      const { reached, go } = hold(log!, 'sync', () => region.stores[0]!.frozen.length > 0);
      const backup = createBackup(store.engine, '/backups');
      await reached;
      await store.table('t').put('b', { 'f:q': 'after' });
      const flush = background.flusher.flushTogether({ kind: 'flushAtClose' }, [{ table, region }]);
      go();
      await Promise.all([backup, flush]);
      expect(await restored(env)).toEqual(['a f:q=before']);
    }));
});

describe('an incremental backup', () => {
  test('has a staged commit whose files the manifest does not name yet; so has the feed', () =>
    onStore(
      1,
      async (store, env) => {
        await createBackup(store.engine, '/backups');
        await prepare(store);
        stallManifest(store);
        const { tso } = await store.transactions.commit(X);
        const feed = feedOf(store, tso!);
        await createBackup(store.engine, '/backups', INCREMENTAL);
        expect(await restored(env)).toEqual(['r f:q=v']);
        expect(await feed).toMatchObject([{ kind: 'commit' }]);
      },
      STAGED,
    ));

  test.each(['overwritten', 'merged into history', 'truncated'])(
    'has an unlogged cell that is %s meanwhile',
    (how) =>
      onStore(1, async (store, env) => {
        await createBackup(store.engine, '/backups');
        await store.table('t').put('r', { 'f:q': 'old' }, { durability: 'SKIP_WAL' });
        const { reached, go } = hold(store.engine, 'syncCommits');
        const backup = createBackup(store.engine, '/backups', INCREMENTAL);
        await reached;
        if (how === 'truncated') await store.admin.truncateTable('t');
        else await overwrite(store, how === 'overwritten' ? 1 : 30);
        go();
        await backup;
        expect(await restored(env)).toEqual(['r f:q=old']);
      }),
  );

  test('is refused after a region of its tables was truncated; the feed has a gap', () =>
    onStore(1, async (store, env) => {
      await store.admin.createTable({ name: 'u', families: ['f'] });
      const tso = await store.table('t').put('a', { 'f:q': '1' });
      await createBackup(store.engine, '/backups');
      await createBackup(store.engine, '/others', { tables: ['u'] });
      await truncateFirstRegion(store);
      expect(await feedOf(store, tso + 1n)).toMatchObject([{ kind: 'gap' }]);
      await expect(createBackup(store.engine, '/backups', INCREMENTAL)).rejects.toThrow(
        /region of table t was truncated.*take a full backup/,
      );
      await createBackup(store.engine, '/others', INCREMENTAL);
      await createBackup(store.engine, '/backups');
      await createBackup(store.engine, '/backups', INCREMENTAL);
      expect(await restored(env)).toEqual([]);
    }));
});

/** Each flush leaves a history file. */
async function overwrite(store: StoreConnection, flushes: number): Promise<void> {
  for (let i = 0; i < flushes; i++) {
    for (const value of ['new', 'newer']) {
      await store.engine.env.timers.sleep(2);
      await store.table('t').put('r', { 'f:q': value });
    }
    await store.admin.flush('t');
  }
}

test.each(['family', 'table'])(
  'an export has and describes a %s that is dropped meanwhile',
  (what) =>
    onStore(1, async (store, env) => {
      await store.table('t').put('r', { 'f:q': '1', 'g:q': '2' });
      const { reached, go } = hold(store, 'sync');
      const exported = exportTables(store, env, null, '/out', { format: 'hfile' });
      await reached;
      await store.admin.createTable({ name: 'later', families: ['f'] });
      if (what === 'family') await store.admin.dropFamily('t', 'g');
      else await store.admin.disableTable('t').then(() => store.admin.dropTable('t'));
      go();
      const schema = { families: [{ name: 'f' }, { name: 'g' }] };
      expect((await exported).tables).toMatchObject([{ name: 't', cells: 2, schema }]);
    }),
);

test('a merge of history ends when its region is split', () =>
  onStore(1, async (store, env) => {
    const isMerge = (job: unknown): boolean => 'oldestHigh' in (job as { input: object }).input;
    const { reached, go } = hold(env.executor, 'run', isMerge);
    await overwrite(store, 30);
    await reached;
    await store.admin.split('t', 'p');
    const run = vi.spyOn(env.executor, 'run');
    go();
    await env.timers.sleep(2000);
    expect(run.mock.calls.filter(([job]) => isMerge(job)).length).toBeLessThan(10);
  }));

describe('a prepared transaction', () => {
  test.each(['added', 'dropped'])('commits to its family while another is %s', (how) =>
    onStore(1, async (store, env) => {
      await prepare(store, { column: 'g:q' });
      const { reached, go } = hold(store.engine.manifest, 'commit');
      const altered =
        how === 'added' ? store.admin.addFamily('t', 'a') : store.admin.dropFamily('t', 'f');
      await reached;
      await Promise.all([store.transactions.commit(X), env.timers.sleep(50).then(go), altered]);
      expect((await store.table('t').get('r', { columns: ['g:q'] }))?.text('g:q')).toBe('v');
    }),
  );

  test('commits though a family is dropped while it reads old values', () =>
    onStore(1, async (store, env) => {
      await store.admin.createTable({ name: 'u', families: ['f', 'g'], CHANGE_BEFORE: true });
      await store.table('u').put('r', { 'f:q': '1', 'g:q': '2' });
      await store.admin.flush('u');
      await prepare(store, { table: 'u' });
      const { reached, go } = hold(env.fs, 'open', (path) => String(path).includes('/default/u/'));
      const committed = store.transactions.commit(X);
      await reached;
      await store.admin.dropFamily('u', 'g');
      go();
      await committed;
      expect(await contentOf(store, 'u')).toEqual(['r f:q=v']);
    }));

  test('links its files while a region is truncated', () =>
    onStore(
      1,
      async (store) => {
        await store.table('t').put('a', { 'f:q': '1' });
        await prepare(store);
        await Promise.all([truncateFirstRegion(store), store.transactions.commit(X)]);
        expect(await contentOf(store)).toEqual(['r f:q=v']);
      },
      STAGED,
    ));

  test('keeps a bulk load off its rows, if it is a snapshot', () =>
    onStore(1, async (store, env) => {
      await writeToLoad(env, ['r']);
      await prepare(store, { isSnapshot: true });
      await expect(store.admin.bulkLoad('t', '/in')).rejects.toThrow(RowLockedByTransaction);
      const loaded = store.admin.bulkLoad('t', '/in');
      await env.timers.sleep(100);
      await store.transactions.commit(X);
      await loaded;
      expect(await contentOf(store)).toEqual(['r f:q=loaded']);
    }));
});

describe('transact', () => {
  test('sees a bulk load whole or not at all', () =>
    onStore(1, async (store, env) => {
      await writeToLoad(env, ['a', 'r']);
      const { reached, go } = hold(store.engine.manifest, 'commit');
      const loaded = store.admin.bulkLoad('t', '/in');
      await reached;
      const { value } = await store.transact(async (tx) => {
        // The read may wait for the load, whose TSO is within the snapshot.
        const first = tx.table('t').exists('a');
        await env.timers.sleep(50);
        go();
        await loaded;
        return [await first, await tx.table('t').exists('r')];
      });
      expect(value[0]).toBe(value[1]);
    }));

  test('sees a region truncated whole or not at all', () =>
    onStore(1, async (store) => {
      for (const row of ['a', 'b']) await store.table('t').put(row, { 'f:q': '1' });
      let truncated: Promise<void> | null = null;
      const { value } = await store.transact(async (tx) => {
        const first = await tx.table('t').exists('a');
        await (truncated ??= truncateFirstRegion(store));
        return [first, await tx.table('t').exists('b')];
      });
      expect(value[0]).toBe(value[1]);
    }));

  test('logs old values after it has waited for an intent over a split', () =>
    onStore(1, async (store, env) => {
      await store.admin.createTable({ name: 'u', families: ['f'], CHANGE_BEFORE: true });
      await store.table('u').put('r', { 'f:q': 'old' });
      await prepare(store, { table: 'u', isSnapshot: true });
      const done = store.transact((tx) =>
        Promise.resolve(tx.table('u').put('r', { 'f:q': 'new' })),
      );
      await env.timers.sleep(50);
      await store.admin.split('u', 'p');
      await store.transactions.rollback(X);
      expect(await feedOf(store, (await done).tso!)).toMatchObject([{ before: [{ family: 'f' }] }]);
    }));

  test('notices a staged delete that was compacted away', () =>
    onStore(
      1,
      async (store) => {
        const { transactions, admin } = store;
        await store.table('t').put('r', { 'f:q': 'old' });
        await admin.flush('t');
        const remove = async (): Promise<void> => {
          await transactions.begin(X);
          await transactions.load(X, 0, [{ delete: 'r' }], { table: 't' });
          await transactions.commit(X, { onePhase: true });
          await admin.compact('t', { major: true });
        };
        let removed: Promise<void> | null = null;
        await store.transact(async (tx) => {
          await (removed ??= remove());
          const old = await tx.table('t').get('r');
          tx.table('t').put('r', { 'f:q': `after ${old?.text('f:q') ?? 'nothing'}` });
        });
        expect(await contentOf(store)).toEqual(['r f:q=after nothing']);
      },
      STAGED,
    ));
});

test('a gate stays closed until the last who closed it opens', () =>
  onStore(1, async ({ engine: server }) => {
    const table = server.catalog.get('t');
    const [first, second] = [table.closeGate(), table.closeGate()];
    second();
    const { gate } = table;
    expect(gate).not.toBeNull();
    first();
    await gate;
    expect(table.gate).toBeNull();
  }));
