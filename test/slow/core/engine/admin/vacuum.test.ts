/** `admin.vacuum`, judged by a search of every file for a deleted key and value. */
import { describe, expect, test } from 'vitest';
import { openReadOnly } from '../../../../../src/tools/export/index.ts';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../../src/embedded/index.ts';
import type { SimEnv } from '../../../../../src/io/index.ts';
import { removeSettingsUnder } from '../../../../../src/storage/manifest/index.ts';
import { hold } from '../../../../support/races.ts';
import { contentOf, openOn } from '../../../../support/transactions.ts';
import { KEY, LIVE, VALUE, filesWithSecret, withSecret } from '../../../../support/vacuum.ts';

const TOO_OLD = { name: 'SnapshotTooOld' };

async function holdersOf(db: StoreConnection, table = 't'): Promise<string[]> {
  return (await db.admin.vacuum(table)).holders.map(({ kind, name }) => `${kind} ${name}`);
}

/** Vacuums, and expects no trace of the secret, even if the power fails right afterwards. */
async function expectErased(db: StoreConnection, env: SimEnv, table = 't'): Promise<void> {
  expect(filesWithSecret(env)).not.toEqual([]);
  expect(await holdersOf(db, table)).toEqual([]);
  expect(filesWithSecret(env)).toEqual([]);
  expect(filesWithSecret(env.crash({ keepUnsynced: 0 }))).toEqual([]);
}

async function fillLog(db: StoreConnection, value: string): Promise<void> {
  for (let i = 0; i < 12; i++) await db.table('t').put(KEY, { 'f:q': value.repeat(2000) });
  await db.admin.flush();
}

describe('a vacuum erases', () => {
  const deleteRow = (db: StoreConnection) => db.table('t').delete(KEY);
  const cases: Record<string, (db: StoreConnection, env: SimEnv) => Promise<unknown>> = {
    'a row that was never flushed': deleteRow,
    'a row in store files and history files': async (db) => {
      await db.admin.flush('t');
      await deleteRow(db);
      await db.admin.flush('t');
      await db.admin.compact('t', { major: true });
    },
    'a row in recycled WAL segments': async (db, env) => {
      await fillLog(db, VALUE);
      await fillLog(db, VALUE);
      await deleteRow(db);
      await env.timers.sleep(100);
      expect(filesWithSecret(env).some((path) => path.endsWith('.free'))).toBe(true);
    },
    'a former region boundary': async (db) => {
      await db.admin.split('t', KEY);
      await deleteRow(db);
      expect(await holdersOf(db)).toEqual([`region-boundary '${KEY}'`]);
      const [one, other] = await db.regions('t');
      await db.admin.mergeRegions('t', one!.encodedName, other!.encodedName);
    },
    'a dropped family': async (db) => {
      await deleteRow(db);
      await db.table('t').put(`${KEY}2`, { 'g:q': VALUE });
      await db.admin.dropFamily('t', 'g');
    },
    'the rows from before a truncate': async (db) => {
      await db.admin.truncateTable('t');
      for (const row of ['a', 'z']) await db.table('t').put(row, { 'f:q': 'kept' });
    },
    'an expired cell': async (db, env) => {
      await deleteRow(db);
      await db.table('t').put(`${KEY}2`, { 'f:q': VALUE }, { ttl: 10 });
      await env.timers.sleep(20);
    },
    'the cells of decided transactions': async (db) => {
      const txns = ['committed', 'aborted'].map((label) => db.transaction({ label }));
      for (const txn of txns) {
        await txn.begin();
        await txn.load([{ table: 't', put: KEY, values: { 'f:q': VALUE } }]);
        await txn.prepare();
      }
      await txns[0]!.commit();
      await txns[1]!.rollback();
      await deleteRow(db);
    },
    'a row of a read-only table': async (db) => {
      await deleteRow(db);
      await db.admin.alterTable({ name: 't', families: ['f', 'g'], READONLY: true });
    },
  };

  test.each(Object.keys(cases))('%s', (name) =>
    withSecret(async (db, env) => {
      await cases[name]!(db, env);
      await expectErased(db, env);
      expect(await holdersOf(db)).toEqual([]);
      expect(await contentOf(db)).toEqual(LIVE);
      // Later segments must not be made of old files either.
      for (let i = 0; i < 8; i++) await db.table('other').put('o', { 'f:q': 'x'.repeat(20_000) });
      expect(filesWithSecret(env)).toEqual([]);
    }),
  );

  test('a row of a disabled table, as the first change after an open', () =>
    withSecret(async (db, env) => {
      await deleteRow(db);
      await db.admin.disableTable('t');
      await db.close();
      await using again = await openOn(env);
      await expectErased(again, env);
      await again.admin.enableTable('t');
      expect(await contentOf(again)).toEqual(LIVE);
    }));

  test('a dropped table', () =>
    withSecret(async (db, env, putTso) => {
      await db.admin.disableTable('t');
      await db.admin.dropTable('t');
      await expectErased(db, env);
      await expect(contentOf(db, 't', putTso)).rejects.toMatchObject(TOO_OLD);
      expect(await contentOf(db, 'other', putTso)).toEqual(['o f:q=old']);
    }));

  test('a row beside writers and another vacuum', () =>
    withSecret(async (db, env) => {
      await fillLog(db, VALUE);
      await deleteRow(db);
      let rows = 0;
      let isDone = false;
      const write = async (): Promise<void> => {
        while (!isDone) await db.table('t').put(`w${rows++}`, { 'f:q': 'x'.repeat(3000) });
      };
      const writers = [write(), write(), write()];
      const results = await Promise.all([holdersOf(db), holdersOf(db)]);
      isDone = true;
      await Promise.all(writers);
      expect(results).toEqual([[], []]);
      expect(filesWithSecret(env)).toEqual([]);
      expect(rows).toBeGreaterThan(10);
      await db.close();
      await using again = await openOn(env);
      expect(await again.table('t').count()).toBe(rows + LIVE.length);
    }));

  test('history first if the disk is full', () =>
    withSecret(async (db, env) => {
      await fillLog(db, VALUE);
      await deleteRow(db);
      await db.admin.flush();
      await db.admin.compact('t', { major: true });
      const hasHistory = () => env.fs.paths().some((path) => path.endsWith('.history'));
      env.fs.failWhen = ({ kind, path }) =>
        kind === 'write' && /\.(?:new|free)$/.test(path) && hasHistory() ? 'full' : null;
      await expectErased(db, env);
    }));
});

test("refuses earlier reads of the table, also after a crash, and keeps other tables' history", () =>
  withSecret(async (db, env, putTso) => {
    await db.table('t').delete(KEY);
    await db.table('other').put('o', { 'f:q': 'new' });
    const { oldestReadableTso, bytesBefore, bytesAfter } = await db.admin.vacuum('t');
    expect(bytesAfter).toBeLessThan(bytesBefore);
    const check = async (store: StoreConnection): Promise<void> => {
      await expect(contentOf(store, 't', oldestReadableTso - 1n)).rejects.toMatchObject(TOO_OLD);
      expect(await contentOf(store, 't', oldestReadableTso)).toEqual(LIVE);
      expect(await contentOf(store, 'other', putTso)).toEqual(['o f:q=old']);
    };
    await check(db);
    const after = env.crash({ keepUnsynced: 0 });
    await after.drive(openOn(after).then((again) => check(again).finally(() => again.close())));
  }));

describe('keeps and names', () => {
  const WITH_SECRET = [`${KEY} f:q=${VALUE}`, ...LIVE];

  test('a pin', () =>
    withSecret(async (db, env, putTso) => {
      const pin = await db.snapshot({ name: 'audit' });
      await db.table('t').delete(KEY);
      expect(await holdersOf(db)).toEqual(['pin audit']);
      expect(await contentOf(db, 't', pin.tso)).toEqual(WITH_SECRET);
      await expect(contentOf(db, 't', putTso)).rejects.toMatchObject(TOO_OLD);
      await pin.release();
      await expectErased(db, env);
    }));

  test('an open scanner, and waits for one that ends soon', () =>
    withSecret(async (db, env) => {
      await db.admin.flush('t');
      const scanner = db.table('t').scan({ reversed: true });
      expect((await scanner.nextBatch(1)).map(({ rowText }) => rowText)).toEqual(['z']);
      await db.table('t').delete(KEY);
      expect(await holdersOf(db)).toContain('reader a scan');
      expect((await scanner.nextBatch(2)).map(({ rowText }) => rowText)).toEqual(['a', KEY]);
      const closing = env.timers.sleep(500).then(() => scanner.close());
      await expectErased(db, env);
      await closing;
    }));

  test('a snapshot and its clone', () =>
    withSecret(async (db, env) => {
      await db.admin.snapshot('monday', 't');
      await db.admin.cloneSnapshot('monday', 'copy');
      await db.table('t').delete(KEY);
      expect(await holdersOf(db)).toEqual(['snapshot monday', 'clone copy']);
      expect(await contentOf(db, 'copy')).toEqual(WITH_SECRET);
      await db.admin.deleteSnapshot('monday');
      expect(await holdersOf(db)).toEqual(['clone copy']);
      await db.table('copy').delete(KEY);
      // The store does not know that the same row was deleted in both.
      expect(await holdersOf(db, 'copy')).toEqual(['clone t']);
      expect(filesWithSecret(env.crash({ keepUnsynced: 0 }))).toEqual([]);
    }));

  test.each(['this release', 'an earlier release'])(
    'the relatives of a clone of %s, at every run',
    (by) =>
      withSecret(async (db, env) => {
        await db.backups.create('/b', { tables: ['t'], standalone: true });
        await db.admin.snapshot('s', 't');
        await db.admin.snapshot('unrelated', 'other');
        for (const name of ['copy', 'twin']) await db.admin.cloneSnapshot('s', name);
        const { manifest } = db.engine;
        if (by === 'this release') await db.admin.compact('copy', { major: true });
        else await manifest.commit(removeSettingsUnder(manifest, 'table.source/'));
        await db.admin.disableTable('t');
        await db.admin.dropTable('t');
        await db.admin.vacuum('t');
        await expect(db.admin.vacuum('t')).rejects.toThrow('snapshot s, clone copy');
        const holders = ['snapshot s', 'clone twin', 'backup /b'];
        expect(await holdersOf(db, 'copy')).toEqual(holders);
        await db.close();
        await using again = await openOn(env);
        expect(await holdersOf(again, 'copy')).toEqual(holders);
      }),
  );

  test('a table that was restored under another name', () =>
    withSecret(async (db) => {
      await db.backups.create('/b', { standalone: true });
      await db.backups.restore('/b', { tables: ['t'], rename: { t: 'before' } });
      expect(await holdersOf(db)).toEqual(['clone before', 'backup /b']);
    }));

  test.each(['FSYNC_WAL', 'SKIP_WAL'] as const)(
    'a backup chain, after a delete with %s',
    (durability) =>
      withSecret(async (db, env, putTso) => {
        await db.backups.create('/backups');
        await db.table('t').delete(KEY, { durability });
        const holders = await holdersOf(db);
        expect(holders).toEqual([
          'backup /backups',
          expect.stringMatching(/^wal backup .*\/backups$/),
        ]);
        await expect(contentOf(db, 't', putTso)).rejects.toMatchObject(TOO_OLD);
        await db.backups.create('/backups', { incremental: true });
        await using restored = await openReadOnly(env, '/backups');
        expect(await restored.table('t').count()).toBe(LIVE.length);
        await db.admin.vacuum('t');
        expect(filesWithSecret(env)).toEqual([]);
      }),
  );

  test('the feed; without it, an old position is refused', () =>
    withSecret(
      async (db, env, from) => {
        const commitsOf = async (store: StoreConnection): Promise<bigint[]> => {
          const tsos: bigint[] = [];
          for await (const one of store.changes({ from }))
            if (one.kind === 'commit') tsos.push(one.tso);
          return tsos;
        };
        const deleteTso = await db.table('t').delete(KEY);
        expect(await holdersOf(db)).toEqual(['feed change feed']);
        expect(await commitsOf(db)).toEqual([from, deleteTso]);
        await db.close();
        await using unfed = await openOn(env, { oracle: { enable_feature_binlog: false } });
        await expectErased(unfed, env);
        await expect(commitsOf(unfed)).rejects.toMatchObject(TOO_OLD);
      },
      { oracle: { enable_feature_binlog: true } },
    ));

  test('a running feed', () =>
    withSecret(async (db, _, from) => {
      const feed = db.changes({ from, follow: true });
      expect((await feed.next()).value).toMatchObject({ kind: 'commit', tso: from });
      const tso = await db.table('t').delete(KEY);
      expect(await holdersOf(db)).toEqual(['feed change feed']);
      const later = await db.table('t').put('b', { 'f:q': 'later' });
      expect((await feed.next()).value).toMatchObject({ kind: 'commit', tso });
      expect((await feed.next()).value).toMatchObject({ kind: 'commit', tso: later });
      await feed.return();
    }));

  test('a prepared transaction in a slot that was erased before', () =>
    withSecret(async (db, env) => {
      for (const label of ['first', 'second']) {
        const txn = db.transaction({ label });
        await txn.begin();
        await txn.load([{ table: 't', put: label, values: { 'f:q': label } }]);
        await txn.prepare();
        if (label === 'first') await txn.rollback();
        expect(await holdersOf(db)).toEqual(label === 'first' ? [] : ['transaction second']);
      }
      await db.close();
      await using again = await openOn(env);
      await again.transaction({ label: 'second' }).commit();
      expect(await contentOf(again)).toContain('second f:q=second');
    }));

  test('settings that keep deleted cells, and lost+found', () =>
    withSecret(async (db, env) => {
      await db.admin.modifyFamily('t', { name: 'f', KEEP_DELETED_CELLS: 'TRUE' });
      await db.admin.alterTable({ name: 't', COMPACTION_ENABLED: false });
      await env.fs.ensureFolder('/data/lost+found/wal');
      expect(await holdersOf(db)).toEqual([
        'setting KEEP_DELETED_CELLS of f',
        'setting COMPACTION_ENABLED',
        'file lost+found',
      ]);
    }));
});

describe('on a disk that is short of space', () => {
  const reportNoSpace = (env: SimEnv) =>
    Object.assign(env.fs, { freeBytes: () => Promise.resolve(0) });

  test.each(['says so', 'fills up'])('writes no removed cell if the disk %s', (how) =>
    withSecret(async (db, env, putTso) => {
      await db.admin.flush();
      await db.table('t').delete(KEY);
      if (how === 'says so') reportNoSpace(env);
      const failure = how === 'says so' ? 'io' : 'full';
      env.fs.failWhen = ({ kind, path }) =>
        kind === 'write' && path.endsWith('.history') ? failure : null;
      // A crash between the compaction and the end must not leave a past without the row.
      const compact = db.engine.background.compactTable.bind(db.engine.background);
      let after = env;
      db.engine.background.compactTable = async (...args) => {
        await compact(...args);
        if (after === env) after = env.crash({ keepUnsynced: 0 });
      };
      await expectErased(db, env);
      expect(await contentOf(db)).toEqual(LIVE);
      const read = openOn(after).then((again) =>
        contentOf(again, 't', putTso).finally(() => again.close()),
      );
      await expect(after.drive(read)).rejects.toMatchObject(TOO_OLD);
    }),
  );

  test.each(['a pin', 'a backup chain'])('keeps what %s comes to need meanwhile', (who) =>
    withSecret(async (db, env) => {
      await db.backups.create('/b');
      await db.table('t').delete(KEY);
      reportNoSpace(env);
      await db.admin.flush();
      const { reached, go } = hold(db.engine.files, 'syncFolderOf');
      const vacuumed = db.admin.vacuum('t');
      await reached;
      const pin = who === 'a pin' ? await db.snapshot() : null;
      if (pin === null) await db.table('t').delete('a', { durability: 'SKIP_WAL' });
      go();
      await vacuumed;
      if (pin !== null) {
        expect(await db.table('t').scan({ raw: true, asOf: pin.tso }).toArray()).toHaveLength(3);
      }
      await db.backups.create('/b', { incremental: true });
      await using restored = await openReadOnly(env, '/b');
      expect(await restored.table('t').count()).toBe(pin === null ? 1 : 2);
    }),
  );
});

test('a preview changes nothing, and names the holders that the vacuum names', () =>
  withSecret(async (db, env, putTso) => {
    await db.admin.snapshot('s', 't');
    await db.transaction({ label: 'open' }).begin();
    await db.table('t').delete(KEY);
    const files = filesWithSecret(env);
    const { removes, holders } = await db.engine.vacuum.preview('t');
    expect(removes).toMatchObject([{ what: 'store files', files: 1 }, { what: 'WAL segments' }]);
    expect(filesWithSecret(env)).toEqual(files);
    expect(await contentOf(db, 't', putTso)).toHaveLength(3);
    expect(holders).toHaveLength(2);
    expect((await db.admin.vacuum('t')).holders).toEqual(holders);
  }));

test('refuses a missing or hidden table, and a store that is opened to read', () =>
  withSecret(async (db, env) => {
    for (const name of ['none', 'hbase:cellar_txn']) {
      await expect(db.admin.vacuum(name)).rejects.toMatchObject({ name: 'TableNotFoundException' });
    }
    await db.close();
    await using view = await openReadOnly(env, '/data');
    await expect(view.admin.vacuum('t')).rejects.toThrow('is opened read only');
  }));

test('the remedy for a dropped table that a snapshot outlived erases it, and spares others', () =>
  withSecret(async (db, env, tso) => {
    await db.table('other').put('o', { 'f:q': 'new' });
    await db.admin.snapshot('s', 't');
    await db.admin.disableTable('t');
    await db.admin.dropTable('t');
    expect(await holdersOf(db)).toEqual(['snapshot s']);
    await expect(db.admin.vacuum('t')).rejects.toThrow('create an empty table of that name');

    await db.admin.createTable({ name: 't', families: ['f'] });
    expect(await holdersOf(db)).toEqual(['snapshot s']);
    await db.admin.deleteSnapshot('s');

    expect(await holdersOf(db)).toEqual([]);
    expect(filesWithSecret(env)).toEqual([]);
    expect(await contentOf(db, 'other', tso)).toEqual(['o f:q=old']);
  }));

test('vacuums a store in memory', async () => {
  await using db = await openEmbedded();
  await db.admin.createTable({ name: 't', families: ['f'] });
  const tso = await db.table('t').put(KEY, { 'f:q': VALUE });
  await db.table('t').delete(KEY);
  expect(await db.admin.vacuum('t')).toMatchObject({ bytesAfter: 0, holders: [] });
  expect(await db.files('t')).toEqual([]);
  await expect(contentOf(db, 't', tso)).rejects.toMatchObject(TOO_OLD);
});
