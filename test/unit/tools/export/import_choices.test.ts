/** Imports and replays write what was asked for, where it was asked for, or nothing. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { replayInto } from '../../../../src/tools/export/tables/wal_replay.ts';
import { withLogSource } from '../../../../src/tools/export/tables/wal_sources.ts';
import { contentOf, onStore } from '../../../support/transactions.ts';

test('the table that is named is written, not that of the export', () =>
  onStore(1, async (store) => {
    await store.table('t').put('r', { 'f:q': '1' });
    await store.backups.export(['t'], '/one');
    await store.admin.truncateTable('t');
    const options = { create: true, rename: { '': 'u' } };
    await store.backups.import('/one', options);
    expect([await contentOf(store), await contentOf(store, 'u')]).toEqual([[], ['r f:q=1']]);
    await store.backups.export(null, '/two');
    await expect(store.backups.import('/two', options)).rejects.toThrow('has tables t, u');
  }));

test('a table is made with its namespace, whatever its families are called', () =>
  onStore(1, async (store) => {
    await store.admin.createTable({ name: 'u', families: ['constructor'] });
    await store.table('u').put('r', { 'constructor:q': '1' });
    await store.backups.export(['u'], '/out');
    await store.backups.import('/out', { create: true, rename: { u: 'n:u' } });
    expect(await contentOf(store, 'n:u')).toEqual(['r constructor:q=1']);
  }));

test('a read-only table is imported into a writable one', () =>
  onStore(1, async (store) => {
    await store.table('t').put('r', { 'f:q': '1' });
    await store.admin.alterTable({ name: 't', families: ['f'], READONLY: true });
    await store.backups.export(['t'], '/out');
    await store.backups.import('/out', { create: true, rename: { t: 'u' } });
    expect(await contentOf(store, 'u')).toEqual(['r f:q=1']);
  }));

test('a damaged export makes no table, and an unfinished one is refused', () =>
  onStore(1, async (store, env) => {
    await store.table('t').put('r', { 'f:q': '1' });
    const { tables } = await store.backups.export(['t'], '/out');
    await env.fs.remove(`/out/${tables[0]!.files[0]!.path}`);
    await expect(
      store.backups.import('/out', { create: true, rename: { t: 'u' } }),
    ).rejects.toThrow('damaged');
    expect(await store.admin.tableExists('u')).toBe(false);
    await env.fs.rename('/out/_cellar.json', '/out/_cellar.partial');
    await expect(store.backups.import('/out', { rename: { '': 't' } })).rejects.toThrow(
      'not finished',
    );
  }));

test.each([
  ['import', 'jsonl', '/out/default'],
  ['import', 'sequencefile', '/out/default/t/'],
  ['import', 'hfile', '/out/default/t'],
  ['bulkLoad', 'hfile', '/out/default/t'],
])('%s takes %s from %s only once the export has its manifest', (call, format, dir) =>
  onStore(1, async (store, env) => {
    await store.table('t').put('r', { 'f:q': '1' });
    await store.backups.export(['t'], '/out', { format });
    await store.admin.truncateTable('t');
    const load = () =>
      call === 'import'
        ? store.backups.import(dir, { rename: { '': 't' } })
        : store.admin.bulkLoad('t', dir);
    await (await env.fs.open('/out/_cellar.partial', 'create')).close();
    await env.fs.rename('/out/_cellar.json', '/out/_cellar.json.new');
    await expect(load()).rejects.toThrow('/out holds an export that was not finished');
    env.fs.failWhen = ({ path }) => (path === '/out/_cellar.partial' ? 'io' : null);
    await expect(load()).rejects.toThrow('device error');
    env.fs.failWhen = () => null;
    expect(await contentOf(store)).toEqual([]);
    await env.fs.rename('/out/_cellar.json.new', '/out/_cellar.json');
    await load();
    expect(await contentOf(store)).toEqual(['r f:q=1']);
  }),
);

test.each(['jsonl', 'hfile'])(
  'a folder within an export of %s is compared with its manifest',
  (format) =>
    onStore(1, async (store, env) => {
      const warn = vi.spyOn(store.engine.logger, 'warn');
      const emit = vi.spyOn(process, 'emitWarning').mockReturnValue();
      onTestFinished(() => vi.restoreAllMocks());
      await store.admin.createTable({ name: 'u', families: ['f'], SPLITS: ['b', 'c'] });
      for (const row of 'abc') await store.table('u').put(row, { 'f:q': row });
      await store.table('t').put('t', { 'f:q': 't' });
      const { tables } = await store.backups.export(['t', 'u'], '/out', { format });
      const load = async (dir) =>
        (await store.backups.import(dir, { rename: { '': 't' } }))[0].warnings;
      await expect(load('/out/default')).rejects.toThrow('holds the tables t, u');
      expect(await contentOf(store)).toEqual(['t f:q=t']);
      expect(await load('/out/default/t/')).toBeUndefined();

      const [a, b, c] = tables[1].files.map(({ path }) => `/out/${path}`);
      const added = a.replace(/[^/]+$/, 'new-$&');
      await env.fs.rename(b, added);
      await env.fs.rename(c, b);
      expect(await load('/out/default/u')).toEqual([
        expect.stringMatching(`${b} .*changed`),
        expect.stringMatching(`${c} .*missing`),
        `${added} is not a file of the export`,
      ]);
      expect([...warn.mock.calls, ...emit.mock.calls]).toHaveLength(3);
      expect(await contentOf(store)).toHaveLength(4);

      env.fs.plant('/out/_cellar.json', Buffer.from('{'));
      expect(await load('/out/default/t')).toEqual([expect.stringContaining('not checked')]);
      await expect(load('/out/default')).rejects.toThrow('holds the tables');
    }),
);

test('an import that was stopped begins anew under another filter', () =>
  onStore(1, async (store) => {
    await store
      .table('t')
      .batch(Array.from({ length: 100 }, (_, i) => ({ put: `a${i}`, values: { 'f:q': '' } })));
    await store.backups.export(['t'], '/out');
    const options = { create: true, batch: 1, skipVerify: true, rename: { t: 'u' } };
    let asked = 0;
    const first = { ...options, filter: "PrefixFilter('x')", isStopped: () => asked++ > 30 };
    await expect(store.backups.import('/out', first)).rejects.toMatchObject({
      code: 'InterruptedIOException',
    });
    expect(await store.backups.import('/out', options)).toMatchObject([{ resumed: 0, puts: 100 }]);
  }));

test('a replay keeps the order of puts and markers, which NEW_VERSION_BEHAVIOR goes by', () =>
  onStore(1, async (store, env) => {
    for (const name of ['v', 'w']) {
      await store.admin.createTable({
        name,
        families: [{ name: 'f', NEW_VERSION_BEHAVIOR: true }],
      });
    }
    const v = store.table('v');
    await v.put('r', { 'f:gone': '1' }, { ts: 5n });
    await v.delete('r');
    await v.put('r', { 'f:stays': '2' }, { ts: 5n });
    await withLogSource(env, '/data', store.engine, (log) =>
      replayInto(log, store, { tables: ['v'], rename: { v: 'w' } }),
    );
    expect(await contentOf(store, 'w')).toEqual(['r f:stays=2']);
  }));

test('a replay creates no table, and writes to none if one would refuse it', () =>
  onStore(1, async (store, env) => {
    const { admin } = store;
    for (const name of ['u', 't2']) await admin.createTable({ name, families: ['f'] });
    for (const name of ['t', 'u']) await store.table(name).put('r', { 'f:q': '1' });
    await admin.alterTable({ name: 'u', READONLY: true });
    const options = { tables: ['t', 'u'], rename: { t: 't2', u: 'u2' } };
    const replay = () =>
      withLogSource(env, '/data', store.engine, (log) => replayInto(log, store, options));
    await expect(replay()).rejects.toThrow('create it first');
    await admin.createTable({ name: 'u2', families: ['g'], READONLY: true });
    await expect(replay()).rejects.toThrow('read only');
    await admin.alterTable({ name: 'u2', READONLY: false });
    await expect(replay()).rejects.toThrow('no family f');
    await admin.addFamily('u2', 'f');
    await admin.disableTable('u2');
    await expect(replay()).rejects.toThrow('disabled');
    expect(await contentOf(store, 't2')).toEqual([]);
    await admin.enableTable('u2');
    expect(await replay()).toMatchObject({ tables: ['t2', 'u2'], cells: 2 });
  }));

test('a replay refuses a misspelt renaming, and backups with a damaged or missing link', () =>
  onStore(1, async (store, env) => {
    const ids: string[] = [];
    for (const incremental of [false, true, true]) {
      await store.table('t').put('r', { 'f:q': '' });
      ids.push((await store.backups.create('/b', { incremental })).id);
    }
    const replay = (rename: Record<string, string>): Promise<unknown> =>
      withLogSource(env, '/b', null, (log) => replayInto(log, store, { rename }));
    expect(await replay({})).toMatchObject({ commits: 2 });
    await expect(replay({ tt: 'u' })).rejects.toThrow('has no table tt');
    await env.fs.remove(`/b/${ids[1]}/backup.json`);
    await expect(replay({})).rejects.toThrow('is damaged');
    await env.fs.remove(`/b/${ids[1]}`);
    await expect(replay({})).rejects.toThrow(`${ids[1]}, which is missing`);
  }));
