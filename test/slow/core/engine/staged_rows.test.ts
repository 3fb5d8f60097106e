import { describe, expect, test } from 'vitest';
import { StagedRows } from '../../../../src/core/engine/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { SeededRandom, simEnv } from '../../../../src/io/index.ts';
import { session } from '../../../support/machine.ts';
import { command, declarePeople, exportPeople } from '../../../support/runs.ts';
import { feedKinds, hasLoadFiles } from '../../../support/runs.ts';

const VALUE = 'v'.repeat(1000);
const TABLE = { name: 't', families: ['f', 'g'] };
const keysOf = (count: number) =>
  Array.from({ length: count }, (_, i) => String((i * 7919) % count).padStart(4, '0'));

/** Runs `work` on a store that has the empty table t, and sorts a mebibyte at a time. */
const withTable = (work: (db: StoreConnection) => Promise<void>, spec: object = {}) =>
  command(
    simEnv({ seed: 1 }),
    (db) => db.admin.createTable({ ...TABLE, ...spec }).then(() => work(db)),
    { memstoreBytes: 1 << 20 },
  );

async function load(db: StoreConnection, keys: readonly string[]) {
  const staged = (await StagedRows.begin(db, 't'))!;
  for (const key of keys) {
    expect(staged.put(Buffer.from(key), { 'g:v': VALUE, 'f:z': key, 'f:a': key })).toBe(true);
    if (staged.isFull) await staged.spill();
  }
  return staged.commit();
}

describe('rows in any order', () => {
  test('become one file for each family', () =>
    withTable(async (db) => {
      const random = new SeededRandom(1);
      const keyOf = () => [...random.bytes(1 + random.int(14))].map((b) => '\0ab'[b % 3]).join('');
      const keys = [...new Set(Array.from({ length: 9000 }, keyOf))];
      expect(await load(db, keys)).toBe('committed');
      const rows = await db.table('t').scan().toArray();
      expect(rows.map((row) => [row.rowText, row.text('f:a'), row.size])).toEqual(
        keys.toSorted().map((key) => [key, key, 3]),
      );
      expect(db.engine.describeFiles('t').map(({ family }) => family)).toEqual(['f', 'g']);
    }));

  test('may be larger than a read of the spill file', () =>
    withTable(async (db) => {
      const staged = (await StagedRows.begin(db, 't'))!;
      const valueOf = (key: string) => key.repeat(Number(key) % 2 === 0 ? 100_000 : 1);
      for (const key of keysOf(20)) {
        staged.put(Buffer.from(key), { 'f:v': valueOf(key) });
        if (staged.isFull) await staged.spill();
      }
      await staged.commit();
      const rows = await db.table('t').scan().toArray();
      expect(rows.filter((row) => row.text('f:v') === valueOf(row.rowText))).toHaveLength(20);
    }));

  test.each([
    ['few', [...keysOf(10), '0000']],
    ['many', [...keysOf(3000), '0000']],
  ])('are left to the caller if a key of %s is repeated', (_, keys) =>
    withTable(async (db) => {
      expect(await load(db, keys)).toBe('repeated');
      expect(await db.table('t').count()).toBe(0);
    }),
  );

  test('have the TSO of their commit, and yield to the next write', () =>
    withTable(async (db) => {
      await load(db, keysOf(100));
      const [table, [file]] = [db.table('t'), db.engine.describeFiles('t')];
      const rows = await table.scan({ families: ['f'] }).toArray();
      rows.push(await table.get('0001', { families: ['f'] }));
      const tsos = new Set(rows.flatMap(({ cells }) => cells.map(({ tso }) => tso)));
      expect([...tsos]).toEqual([file!.maxTso]);
      await table.put('0001', { 'f:a': 'new' });
      expect((await table.get('0001')).text('f:a')).toBe('new');
    }));

  test('split regions by the size and the policy of their table', () =>
    withTable(
      async (db) => {
        await load(db, keysOf(6000));
        const { regions } = db.engine.catalog.get('t');
        expect(regions.map(({ startKey }) => startKey.length)).toEqual([0, 2, 2, 2]);
        const files = db.engine.describeFiles('t');
        expect(files.map(({ sizeBytes }) => sizeBytes < 2 << 20)).toEqual(Array(8).fill(true));
        expect(await db.table('t').count()).toBe(6000);
      },
      {
        MAX_FILESIZE: 2 << 20,
        SPLIT_POLICY: 'KeyPrefixRegionSplitPolicy',
        METADATA: { 'KeyPrefixRegionSplitPolicy.prefix_length': '2' },
      },
    ));
});

describe('the rows of a small load', () => {
  const SETTINGS = { memstoreBytes: 1 << 20, logSegmentBytes: 4 << 20 };

  test('reach the feed in their order, across regions and flushes', () =>
    command(
      simEnv({ seed: 1 }),
      async (db) => {
        await db.admin.createTable({ ...TABLE, splits: ['1', '2'] });
        const [from, keys] = [await db.tso(), keysOf(3000)];
        expect(await load(db, keys)).toBe('committed');
        expect([hasLoadFiles(db), await db.table('t').count()]).toEqual([false, 3000]);
        let done = 0;
        for await (const change of db.changes({ from, table: 't', follow: false })) {
          if (change.kind === 'watermark') continue;
          const rows = new Set(change.cells.map(({ row }) => Buffer.from(row).toString()));
          expect(rows).toEqual(new Set(keys.slice(done, (done += rows.size))));
          expect(change.cells).toHaveLength(3 * rows.size);
        }
        expect(done).toBe(3000);
      },
      SETTINGS,
    ));

  test('are left to the caller if one exceeds the memstores', () =>
    command(
      simEnv({ seed: 1 }),
      async (db) => {
        await db.admin.createTable(TABLE);
        const staged = (await StagedRows.begin(db, 't'))!;
        staged.put(Buffer.from('a'), { 'f:v': VALUE.repeat(100) });
        staged.put(Buffer.from('b'), { 'f:v': VALUE.repeat(2000) });
        expect([await staged.commit(), await db.table('t').count()]).toEqual(['no memory', 0]);
      },
      SETTINGS,
    ));
});

describe('the WAL is not bypassed', () => {
  test.each<[string, (db: StoreConnection) => unknown]>([
    ['a cell', (db) => db.table('t').put('r', { 'f:q': 'v' })],
    [
      'a marker',
      (db) =>
        db
          .table('t')
          .delete('r')
          .then(() => db.admin.flush('t')),
    ],
    ['a pin', (db) => db.snapshot({ name: 'friday' })],
    ['a chain of backups', (db) => db.backups.create('/backups')],
  ])('with %s', (_, prepare) =>
    withTable(async (db) => {
      await prepare(db);
      expect(await StagedRows.begin(db, 't')).toBeNull();
    }),
  );

  test('with the binlog', async () => {
    const begin = (db: StoreConnection) =>
      db.admin.createTable(TABLE).then(() => StagedRows.begin(db, 't'));
    const options = { oracle: { enable_feature_binlog: true } };
    expect(await command(simEnv({ seed: 1 }), begin, options)).toBeNull();
  });

  test('in a program', () =>
    session(simEnv({ seed: 1 }), async (db) => {
      await db.admin.createTable(TABLE);
      expect(await StagedRows.begin(db, 't')).toBeNull();
    }));

  test('by a small import, which the feed shows', async () => {
    const env = simEnv({ seed: 1 });
    await exportPeople(env, 40);
    await command(env, async (db) => {
      const before = await declarePeople(db, true).then(() => db.tso());
      await db.backups.import('/export');
      expect(await feedKinds(db, before)).toEqual(['commit']);
    });
  });
});

describe('an import', () => {
  test.each([true, false])('resumes after an interruption (indexed: %s)', async (isIndexed) => {
    const env = simEnv({ seed: 1 });
    await exportPeople(env, 600);
    let shown = 0;
    await command(env, async (db) => {
      await declarePeople(db, isIndexed);
      const onProgress = ({ cells }: { cells: number }) => void (shown = cells);
      const stopped = db.backups.import('/export', { onProgress, isStopped: () => shown > 600 });
      await expect(stopped).rejects.toThrow('interrupted');
      expect([hasLoadFiles(db), 3 * (await db.table('t').count())]).toEqual([true, shown]);
    });
    await command(env, async (db) => {
      const reports = await db.backups.import('/export');
      expect(reports).toMatchObject([{ resumed: shown, puts: 1800 - shown }]);
      const people = await declarePeople(db, isIndexed);
      expect(await (isIndexed ? people.index('byCity') : people).count()).toBe(600);
    });
  });

  test('goes on in batches at a row that is too large to sort', async () => {
    const env = simEnv({ seed: 1 });
    await exportPeople(env, 300);
    const widen = async (db: StoreConnection) => {
      await (await declarePeople(db, false)).put('p5', { note: 'n'.repeat(5 << 20) });
      await db.backups.export(['t'], '/wide');
    };
    await command(env, widen, {}, '/source');
    await command(env, async (db) => {
      const people = await declarePeople(db, true);
      expect(await db.backups.import('/wide')).toMatchObject([{ puts: 900, resumed: 0 }]);
      expect([hasLoadFiles(db), await people.index('byEmail').count()]).toEqual([true, 300]);
    });
  });

  test.each([false, true])('builds the indexes of a new table (stopped: %s)', async (isStopped) => {
    const env = simEnv({ seed: 1 });
    await exportPeople(env, 600);
    const index = (db: StoreConnection) =>
      declarePeople(db, true).then(() => db.backups.export(['t'], '/indexed'));
    await command(env, index, {}, '/source');
    await command(env, async (db) => {
      const steps = new Set<string>();
      const onProgress = ({ what }: { what: string }) => void steps.add(what);
      const run = (stops: boolean) =>
        db.backups.import('/indexed', {
          create: true,
          onProgress,
          isStopped: () => stops && steps.has('t'),
        });
      if (isStopped) await expect(run(true)).rejects.toThrow('interrupted');
      expect((await run(false))[0]!.builtIndexes!.toSorted()).toEqual(['byCity', 'byEmail']);
      expect(steps.has('index byCity of t')).toBe(isStopped);
      const people = await declarePeople(db, true);
      expect(await people.index('byCity').count()).toBe(600);
      await expect(people.put('new', { email: '7@x' })).rejects.toThrow('same values');
    });
  });

  test('of two tables into one keeps its index unique', async () => {
    const env = simEnv({ seed: 1 });
    await exportPeople(env, 300);
    const addTable = async (db: StoreConnection) => {
      const others = await declarePeople(db, false, { name: 'u' });
      await others.put('other', { email: '7@x', note: 'n'.repeat(100_000) });
      await db.backups.export(null, '/both');
    };
    await command(env, addTable, {}, '/source');
    await command(env, async (db) => {
      await declarePeople(db, true);
      const imported = db.backups.import('/both', { rename: { u: 't' } });
      await expect(imported).rejects.toThrow('same values');
    });
  });

  test('of many commits splits regions that have files', async () => {
    const env = simEnv({ seed: 1 });
    await exportPeople(env, 900, 10_000);
    await command(env, async (db) => {
      await db.admin.createTable({ name: 't', families: ['d'], MAX_FILESIZE: 2 << 20 });
      await db.backups.import('/export');
      expect(await db.table('t').count()).toBe(900);
      expect(db.engine.catalog.get('t').regions.length).toBeGreaterThan(4);
    });
  });
});
