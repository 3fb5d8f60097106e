import { describe, expect, test } from 'vitest';
import { cancelPush, pushStatus, pushStore } from '../../../src/tools/migration/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { TIMEOUT, dump, fill, mixedWrite, sides } from '../../support/migration.ts';

const NO_CUTOVER = { cutover: false };

describe('push', TIMEOUT, () => {
  test('copies schema, splits, versions and markers, and cuts over reversibly', async () => {
    await using s = await sides();
    const name = `${s.name}:t`;
    await s.store.admin.createNamespace(s.name);
    const families = [{ name: 'f', VERSIONS: 3, KEEP_DELETED_CELLS: 'TRUE', TTL: 2e9 }, 'g'];
    await s.store.admin.createTable({ name, families, SPLITS: ['m'] });
    const table = s.store.table(name);
    for (const ts of [10, 20, 30]) await table.put('a', { 'f:a': `v${ts}` }, { ts });
    await table.delete('a', { versions: ['f:a'], ts: 20 });
    await s.store.admin.flush(name);
    await table.put('a', { 'f:a': 'again' }, { ts: 30 });
    await table.put('z', { 'g:b': 'lives' }, { ts: 5, ttl: 2 ** 50 });
    await table.delete('z', { families: ['f'], ts: 7 });

    const report = await pushStore(s.store, s.url);
    expect(report).toMatchObject({ tables: [name], isCutOver: true, frozen: [name], recopied: [] });
    expect(await dump(s.cluster.table(name), { raw: true })).toEqual([
      'a/f/a/30/Put/again',
      'a/f/a/20/Delete/',
      'a/f/a/20/Put/v20',
      'a/f/a/10/Put/v10',
      'z/f//7/DeleteFamily/',
      'z/g/b/5/Put/lives',
    ]);
    expect((await s.cluster.table(name).get('z'))!.cells[0]!.tags.length).toBeGreaterThan(0);
    const described = await s.cluster.admin.describeTable(name);
    expect(described.splits.map((key) => Buffer.from(key).toString())).toEqual(['', 'm']);
    expect(described.families[0]!.attributes).toMatchObject({ VERSIONS: '3', TTL: '2000000000' });

    await s.reopen();
    await expect(s.store.table(name).put('b', { 'f:a': '1' })).rejects.toThrow('read only');
    expect(s.store.engine.archive.needs()).toEqual([]);
    // The cluster now has writers of its own, which a repeated push must not undo.
    await s.cluster.table(name).put('b', { 'f:a': 'there' });
    expect(await pushStore(s.store, s.url)).toMatchObject({ tso: report.tso, copiedCells: 0 });
    expect(await s.cluster.table(name).exists('b')).toBe(true);
    await cancelPush(s.store);
    await s.store.table(name).put('b', { 'f:a': '1' });
    expect(pushStatus(s.store)).toBeNull();
  });

  test('under writers, ends with every acknowledged write at or below the TSO', async () => {
    await using s = await sides();
    await s.store.admin.createTable({ name: s.name, families: [{ name: 'f', VERSIONS: 2 }] });
    const table = s.store.table(s.name);
    await fill(table, 2000);
    let last = 0n;
    let isPushed = false;
    const writer = (async () => {
      for (let i = 1; ; i++) {
        const isLate = isPushed;
        await mixedWrite(table, i);
        last = await table.put('last', { 'f:a': String(i) });
        if (isLate) return 'a write after the push was acknowledged';
        await s.env.timers.sleep(1);
      }
    })().catch((error: Error) => error.message);
    const phases = new Set<string>();
    const report = await pushStore(s.store, s.url, { onProgress: ({ what }) => phases.add(what) });
    isPushed = true;
    expect(await writer).toContain('read only');
    expect(report.tso).toBeGreaterThan(last);
    expect(report).toMatchObject({ gaps: 0, recopied: [] });
    expect(report.fedCells).toBeGreaterThan(0);
    expect([...phases].join('\n')).toMatch(/copying[^]*catching up, \d+\.\d s behind[^]*comparing/);
    expect(await dump(s.cluster.table(s.name))).toEqual(await dump(table));
  });

  test('resumes a copy, and holds the log that it needs', async () => {
    await using s = await sides();
    await s.store.admin.createTable({ name: s.name, families: ['f'] });
    await fill(s.store.table(s.name), 7000);
    let cells = 0;
    const stopped = pushStore(s.store, s.url, {
      onProgress: (figures) => (cells = figures.cells),
      isStopped: () => cells > 0,
    });
    await expect(stopped).rejects.toThrow('interrupted');
    expect(pushStatus(s.store)).toMatchObject({ tso: null, isCutOver: false });
    for (let round = 0; round < 3; round++) {
      await fill(s.store.table(s.name), 100, 1000);
      await s.store.admin.flush();
      await s.store.admin.compact(s.name, { major: true });
      await s.reopen();
    }
    const report = await pushStore(s.store, s.url);
    expect(report).toMatchObject({ copiedCells: 2001, gaps: 0, recopied: [] });
    expect(await dump(s.cluster.table(s.name))).toEqual(await dump(s.store.table(s.name)));
  });

  test('copies anew only the table that a gap or a stranger has changed', async () => {
    await using s = await sides();
    const [a, b] = [`${s.name}a`, `${s.name}b`];
    for (const name of [a, b]) {
      await s.store.admin.createTable({ name, families: ['f'] });
      await fill(s.store.table(name), 5);
    }
    await pushStore(s.store, s.url, NO_CUTOVER);
    await s.store.table(a).put('unlogged', { 'f:a': '1' }, { durability: 'SKIP_WAL' });
    expect(await pushStore(s.store, s.url, NO_CUTOVER)).toMatchObject({ gaps: 1, recopied: [a] });
    await s.cluster.table(b).delete('r1');
    expect(await pushStore(s.store, s.url)).toMatchObject({ gaps: 0, recopied: [b] });
    for (const name of [a, b]) {
      expect(await dump(s.cluster.table(name))).toEqual(await dump(s.store.table(name)));
    }
  });

  test('follows tables that are created, altered, truncated and dropped', async () => {
    await using s = await sides();
    const { admin } = s.store;
    const [grown, emptied, dropped, late] = ['a', 'b', 'c', 'd'].map((end) => s.name + end);
    for (const name of [grown!, emptied!, dropped!]) {
      await admin.createTable({ name, families: ['f'] });
      await fill(s.store.table(name), 3);
    }
    await pushStore(s.store, s.url, NO_CUTOVER);
    await admin.addFamily(grown!, 'g');
    await s.store.table(grown!).put('r', { 'g:a': '1' });
    await admin.truncateTable(emptied!);
    await s.store.table(emptied!).put('new', { 'f:a': '1' });
    await admin.disableTable(dropped!);
    await admin.dropTable(dropped!);
    await admin.createTable({ name: late!, families: ['f'] });
    await fill(s.store.table(late!), 3);
    await admin.alterTable({ name: late!, READONLY: true });
    const report = await pushStore(s.store, s.url);
    expect(report).toMatchObject({ recopied: [emptied], frozen: [grown, emptied] });
    expect(await s.cluster.admin.listTables({ pattern: `${s.name}.*` })).toEqual(report.tables);
    for (const name of [grown!, emptied!, late!]) {
      expect(await dump(s.cluster.table(name))).toEqual(await dump(s.store.table(name)));
    }
    expect((await s.cluster.admin.describeTable(late!)).attributes['READONLY']).toBe('true');
    await cancelPush(s.store);
    await expect(s.store.table(late!).put('r', { 'f:a': '1' })).rejects.toThrow('read only');
  });

  test('keeps the order of writes under NEW_VERSION_BEHAVIOR', async () => {
    await using s = await sides();
    const families = [{ name: 'f', NEW_VERSION_BEHAVIOR: true }, 'g'];
    await s.store.admin.createTable({ name: s.name, families });
    const table = s.store.table(s.name);
    const write = async (row: string) => {
      await table.put(row, { 'f:a': 'hidden', 'g:a': 'plain' }, { ts: 8 });
      await table.delete(row, { columns: ['f:a'], ts: 9 });
      await table.put(row, { 'f:a': 'seen' }, { ts: 5 });
    };
    await write('copied');
    await pushStore(s.store, s.url, NO_CUTOVER);
    await write('fed');
    expect((await pushStore(s.store, s.url)).recopied).toEqual([]);
    expect(await dump(s.cluster.table(s.name))).toEqual(
      ['copied', 'fed'].flatMap((row) => [`${row}/f/a/5/Put/seen`, `${row}/g/a/8/Put/plain`]),
    );
  });

  test('does not cut over past a prepared transaction', async () => {
    await using s = await sides();
    await s.store.admin.createTable({ name: s.name, families: ['f'] });
    const txn = s.store.transaction({ label: 'pending' });
    await txn.begin();
    await txn.load([{ table: s.name, put: 'r', values: { 'f:a': '1' } }]);
    await txn.prepare();
    await expect(pushStore(s.store, s.url, { transactionWaitMs: 0 })).rejects.toThrow('(pending)');
    await s.store.table(s.name).put('writable', { 'f:a': '1' });
    let committed: Promise<unknown> | undefined;
    await pushStore(s.store, s.url, {
      onProgress: ({ what }) => void (what.startsWith('waiting') && (committed ??= txn.commit())),
    });
    await committed;
    expect(await s.cluster.table(s.name).count()).toBe(2);
  });

  test('refuses what would lose data', async () => {
    await using s = await sides();
    for (const db of [s.store, s.cluster]) {
      await db.admin.createTable({ name: s.name, families: ['f'] });
      await db.table(s.name).put(db === s.store ? 'here' : 'there', { 'f:a': '1' }, { ts: 1 });
    }
    await expect(pushStore(s.store, s.url)).rejects.toThrow('--replace');
    await expect(pushStore(s.store, s.url, { tables: ['nope'] })).rejects.toThrow('not found');
    await using own = await startServer({ connection: s.store });
    const self = `hbase+rpc://${own.addresses.rpc}`;
    await expect(pushStore(s.store, self, { replace: true })).rejects.toThrow('this very store');
    expect(pushStatus(s.store)).toBeNull();
    expect(await dump(s.cluster.table(s.name))).toEqual(['there/f/a/1/Put/1']);
    await pushStore(s.store, s.url, { replace: true, cutover: false });
    expect(await dump(s.cluster.table(s.name))).toEqual(['here/f/a/1/Put/1']);
    await expect(pushStore(s.store, self)).rejects.toThrow('--cancel');
  });
});
