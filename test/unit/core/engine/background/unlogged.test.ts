/** A close keeps the writes that skipped the WAL, or says that it cannot. */
import { describe, expect, test } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import { simEnv } from '../../../../../src/io/index.ts';

const SKIP = { durability: 'SKIP_WAL' } as const;
const CELL = { 'f:q': 'v' };
const LOST = /^failed to flush at close: the SKIP_WAL writes to table t since its last flush/;

/** Runs `work` on a store with table `t`. `rows` cuts the power, and reads what is left. */
function withStore(work, { options = {}, table = {}, family = {} } = {}) {
  const env = simEnv({ seed: 1 });
  const open = () => openEmbedded('/data', { ...options, env });
  const rows = async () => {
    const after = env.crash({ keepUnsynced: 0 });
    const read = async () => {
      await using db = await openEmbedded('/data', { env: after });
      if (!(await db.admin.isEnabled('t'))) await db.admin.enableTable('t');
      return (await db.table('t').scan().toArray()).map(({ row }) => Buffer.from(row).toString());
    };
    return after.drive(read());
  };
  const run = async () => {
    const db = await open();
    await db.admin.createTable({ name: 't', families: [{ name: 'f', ...family }], ...table });
    await work({ db, t: db.table('t'), env, open });
  };
  return env.drive(run()).then(rows);
}

describe('a close keeps SKIP_WAL writes', () => {
  const writes = {
    put: (db) => db.table('t').put('a', CELL),
    batch: (db) => db.table('t').batch([{ put: 'a', values: CELL }]),
    increment: (db) => db.table('t').increment('a', { 'f:n': 1 }),
    transact: (db) => db.transact((tx) => tx.table('t').put('a', CELL)),
    unawaited: (db) => void db.table('t').put('a', CELL),
  };
  const choices = {
    open: { options: SKIP },
    table: { table: { DURABILITY: 'SKIP_WAL' } },
    family: { family: { DURABILITY: 'SKIP_WAL' } },
  };
  test.each(Object.keys(choices).flatMap((by) => Object.keys(writes).map((one) => [by, one])))(
    'that the %s has chosen: %s',
    async (by, write) => {
      const work = async ({ db }) => {
        await writes[write](db);
        await db.close();
      };
      expect(await withStore(work, choices[by])).toEqual(['a']);
    },
  );

  test.each(
    Object.entries({
      nothing: () => undefined,
      'a flush': (admin) => admin.flush('t'),
      'a split': (admin) => admin.split('t', 'm'),
      'a new family': (admin) => admin.addFamily('t', { name: 'g' }),
      'a disable': (admin) => admin.disableTable('t').then(() => admin.enableTable('t')),
    }),
  )('before and after %s, also a delete', async (_name, change) => {
    const work = async ({ db, t }) => {
      await t.put('deleted', CELL);
      await t.put('a', CELL, SKIP);
      await change(db.admin);
      await t.put('z', CELL, SKIP);
      await t.delete('deleted', SKIP);
      await db.close();
    };
    expect(await withStore(work, { table: { STORE_FILE_SYNC: false } })).toEqual(['a', 'z']);
  });

  test('of a disabled table', async () => {
    const work = async ({ db, t }) => {
      await t.put('a', CELL, SKIP);
      await db.admin.disableTable('t');
      await db.close();
    };
    expect(await withStore(work)).toEqual(['a']);
  });

  test('and flushes no other table', () =>
    withStore(async ({ db, t, open }) => {
      await db.admin.createTable({ name: 'logged', families: ['f'] });
      await db.table('logged').put('a', CELL);
      await t.put('a', CELL, SKIP);
      await db.close();
      await using again = await open();
      expect([await again.files('t'), await again.files('logged')]).toMatchObject([[{}], []]);
    }));

  test('of many short runs in few files', async () => {
    const work = async ({ db, open }) => {
      for (let i = 0; i < 30; i++, db = await open()) {
        await db.table('t').put(`r${i}`, CELL, SKIP);
        await db.close();
      }
      expect((await db.files('t')).length).toBeLessThan(10);
      await db.close();
    };
    expect(await withStore(work)).toHaveLength(30);
  });
});

describe('a close that cannot keep them', () => {
  test.each([
    { fault: 'full', path: '/data/data/' },
    { fault: 'io', path: '/data/manifest/' },
    { fault: 'io', path: '/data/wal/' },
  ])('throws, and releases the folder: $fault in $path', async ({ fault, path }) => {
    const rows = await withStore(async ({ db, t, env, open }) => {
      await t.put('logged', CELL);
      await t.put('a', CELL, SKIP);
      env.fs.failWhen = (op) => (op.kind === 'write' && op.path.startsWith(path) ? fault : null);
      const loss = { message: expect.stringMatching(LOST), cause: expect.any(Error) };
      await expect(db.close()).rejects.toMatchObject(loss);
      env.fs.failWhen = null;
      await (await open()).close();
    });
    expect(rows).toEqual(['logged']);
  });

  test('throws if the store has failed before', () =>
    withStore(async ({ db, t, env }) => {
      await t.put('a', CELL, SKIP);
      env.fs.failWhen = ({ kind }) => (kind === 'sync' ? 'io' : null);
      await expect(t.put('b', CELL)).rejects.toThrow(/sync/);
      env.fs.failWhen = null;
      await expect(db.close()).rejects.toThrow(LOST);
    }));

  test('throws if their file could not be synced', () =>
    withStore(
      async ({ db, t, env }) => {
        await t.put('a', CELL, SKIP);
        const isOfData = ({ kind, path }) => kind === 'sync' && path.startsWith('/data/data/');
        env.fs.failWhen = (op) => (isOfData(op) ? 'io' : null);
        await expect(db.admin.flush('t')).rejects.toThrow(/could not be synced/);
        await expect(db.close()).rejects.toThrow(LOST);
      },
      { table: { STORE_FILE_SYNC: false } },
    ));

  test('does not throw for writes that are flushed, or dropped with their table', () =>
    withStore(async ({ db, t, env }) => {
      await db.admin.createTable({ name: 'dropped', families: ['f'] });
      await db.table('dropped').put('a', CELL, SKIP);
      await db.admin.disableTable('dropped');
      await db.admin.dropTable('dropped');
      await t.put('a', CELL, SKIP);
      await db.admin.flush('t');
      await t.put('logged', CELL);
      env.fs.failWhen = ({ path }) => (path.startsWith('/data/data/') ? 'full' : null);
      await expect(db.close()).resolves.toBeUndefined();
    }));
});
