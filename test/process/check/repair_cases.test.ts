/** Repairs after bad sectors, a lost manifest and returned files, and of stores that need none. */
import { describe, expect, test } from 'vitest';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { type SimEnv, simEnv } from '../../../src/io/index.ts';
import { describeManifest } from '../../support/describe_manifest.ts';
import { on, openOn, session } from '../../support/machine.ts';
import { fill, findings, keysIn, killedStore, loseManifest } from '../../support/sim_check.ts';
import { offsetOf, repair, unreported } from '../../support/sim_check.ts';

const MANIFEST = '/db/manifest/MANIFEST-000001';
const COPY = '/db/cellar-manifest.copy';
const sizeOf = (env: SimEnv, path: string) => env.fs.peek(path).length;
const incremental = (env: SimEnv) =>
  session(env, (db) => db.backups.create('/backups', { incremental: true }));

test.each([8, 9, 10])('a flipped bit in byte %i of a WAL header is repaired', async (at) => {
  const { env, segment } = await killedStore();
  env.fs.flip(segment, at, 4);
  expect(await findings(env)).toMatchObject([{ path: segment }]);
  expect((await repair(env)).losses).toEqual([]);
  expect(await findings(env)).toEqual([]);
  expect(await keysIn(env)).toHaveLength(100);
});

test('a repair leaves a WAL of a newer version alone', async () => {
  const { env, segment } = await killedStore();
  env.fs.flip(segment, 11, 4);
  const before = env.fs.digest();
  await expect(repair(env)).rejects.toThrow('has log version 6');
  expect(env.fs.digest()).toBe(before);
});

describe('an unreadable sector', () => {
  test.each([
    { place: 'block', rowsLeast: 85 },
    { place: 'trailer', rowsLeast: 85 },
    { place: 'log header', rowsLeast: 100 },
    { place: 'log record', rowsLeast: 85 },
    { place: 'log end', rowsLeast: 85 },
    { place: 'unused log', rowsLeast: 100 },
    { place: 'manifest', rowsLeast: 100 },
    { place: 'CURRENT', rowsLeast: 100 },
  ])('in the $place is found and repaired', async ({ place, rowsLeast }) => {
    const { env, file, segment, tsos } = await killedStore();
    const [path, at] = {
      block: [file, 10_000],
      trailer: [file, sizeOf(env, file) - 1],
      'log header': [segment, 0],
      'log record': [segment, offsetOf(env, segment, 'of r075')],
      'log end': [segment, offsetOf(env, segment, 'of r099')],
      'unused log': [segment, sizeOf(env, segment) - 1],
      manifest: [MANIFEST, 0],
      CURRENT: ['/db/manifest/CURRENT', 0],
    }[place] as [string, number];
    env.fs.breakSector(path, at);
    expect(await findings(env)).toMatchObject([{ path }]);
    const before = env.fs.digest();
    const planned = await repair(env, true);
    expect(env.fs.digest()).toBe(before);
    expect(await repair(env)).toEqual(planned);
    expect(await findings(env)).toEqual([]);
    expect(await unreported(env, tsos, planned.losses)).toEqual([]);
    expect((await keysIn(env)).length).toBeGreaterThanOrEqual(rowsLeast);
    if (planned.losses.length > 0) await expect(incremental(env)).rejects.toThrow('full');
    if (['unused log', 'manifest', 'CURRENT'].includes(place)) expect(planned.losses).toEqual([]);
  });

  test("in the manifest's copy does not keep the store closed", async () => {
    const { env } = await killedStore();
    env.fs.breakSector(COPY, 0);
    expect(await keysIn(env)).toHaveLength(100);
  });

  test('that takes the regions of a dropped table, but not its drop, leaves a store that opens', async () => {
    const { env } = await killedStore();
    await session(env, async (db) => {
      await db.admin.createTable({ name: 'gone', families: ['f'], SPLITS: ['split-of-gone'] });
      await db.table('gone').put('r', { 'f:q': 'v' });
      for (let i = 0; i < 30; i++) await db.admin.createNamespace(`filler_${i}_${'x'.repeat(200)}`);
      await db.admin.disableTable('gone');
      await db.admin.dropTable('gone');
    });
    await env.drive(env.fs.remove(COPY));
    const [name] = (await env.drive(env.fs.list('/db/manifest'))).filter(
      (one) => one !== 'CURRENT',
    );
    const path = `/db/manifest/${name}`;
    env.fs.breakSector(path, offsetOf(env, path, 'split-of-gone'));
    await repair(env);
    expect(await findings(env)).toEqual([]);
    expect(await keysIn(env)).toHaveLength(100);
  });

  test.each(['start', 'end'])('at the %s of a manifest without a copy', async (place) => {
    const { env, tsos } = await killedStore();
    await session(env, async (db) => {
      for (let i = 0; i < 12; i++) {
        for (const [row, tso] of await fill(db, 100 + i, 101 + i)) tsos.set(row, tso);
        await db.admin.flush();
      }
    });
    await env.drive(env.fs.remove(COPY));
    const names = await env.drive(env.fs.list('/db/manifest'));
    const path = `/db/manifest/${names.find((name) => name.startsWith('MANIFEST-'))}`;
    const lastAt = env.fs.peek(path).findLastIndex((byte) => byte !== 0);
    expect(lastAt).toBeGreaterThan(4096);
    env.fs.breakSector(path, place === 'start' ? 0 : lastAt);
    await expect(keysIn(env)).rejects.toThrow(path);
    expect(await findings(env)).toMatchObject([{ path }]);
    expect((await repair(env)).losses).toContainEqual(expect.objectContaining({ kind: 'catalog' }));
    expect(await findings(env)).toEqual([]);
    expect(await keysIn(env)).toEqual([...tsos.keys()]);
  });

  test.each([0, 10_000])('at %i of an archived segment costs only the chain', async (at) => {
    const { env } = await killedStore();
    const archiving = async (db: StoreConnection) => {
      await fill(db, 100, 500);
      await db.admin.flush();
    };
    await session(env, archiving, { logSegmentBytes: 65_536 });
    const names = (await env.drive(env.fs.list('/db/archive/wal'))).sort();
    const path = `/db/archive/wal/${names.at(-1)}`;
    env.fs.breakSector(path, at);
    expect(await keysIn(env)).toHaveLength(500);
    await expect(incremental(env)).rejects.toThrow(path);
    await session(env, (db) => db.backups.create('/elsewhere'));
    expect(await findings(env)).toMatchObject([{ part: 'log archive', path }]);
    expect((await repair(env)).losses).toEqual([]);
    expect(await findings(env)).toEqual([]);
    expect(await keysIn(env)).toHaveLength(500);
    await expect(incremental(env)).rejects.toThrow('full');
  });

  test('fails only the reads that need it, and compactions go around its file', async () => {
    const { env, file } = await killedStore();
    env.fs.breakSector(file, offsetOf(env, file, 'of r050'));
    await session(env, async (db) => {
      expect(await db.table('t').scan({ stop: 'r035' }).toArray()).toHaveLength(35);
      for (let i = 0; i < 6; i++) {
        await fill(db, 100 + 60 * i, 160 + 60 * i);
        await db.admin.flush();
        await env.timers.sleep(1000);
      }
      const files = (await db.files('t')).filter(({ kind }) => kind === 'store');
      expect(files.length).toBeLessThan(5);
    });
  });
});

describe('after the loss of the manifest', () => {
  async function withTransactions(isFlushed: boolean) {
    const env = simEnv({ seed: 2 });
    await session(
      env,
      async (db) => {
        for (const table of ['committed', 'prepared']) {
          await db.admin.createTable({ name: table, families: ['f'], SPLITS: ['b'] });
          const txn = db.transaction({ label: table });
          await txn.begin();
          await txn.load(['a', 'c'].map((row) => ({ table, put: row, values: { 'f:q': 'v' } })));
          await txn.prepare();
          if (table === 'committed') await txn.commit();
          await env.timers.sleep(10);
        }
        await db.table('committed').put('a', { 'f:q': 'later' });
        await db.admin.flush('committed');
        if (isFlushed) await db.engine.background.flushTable(db.transactions.ledger.state!);
      },
      { transactions: { txn_spill_bytes: 1 }, autoCompact: false },
    );
    return env;
  }

  test.each([false, true])('committed files are adopted (flushed: %s)', async (isFlushed) => {
    const env = await withTransactions(isFlushed);
    await loseManifest(env);
    const { losses } = await repair(env);
    expect(new Set(losses.map(({ table }) => table))).toEqual(new Set([null, 'prepared']));
    expect(await keysIn(env, 'committed')).toEqual(['a', 'c']);
    await session(env, async (db) => {
      expect(await db.admin.listTables()).toEqual(['committed']);
      expect((await db.table('committed').get('a'))!.text('f:q')).toBe('later');
      expect((await db.transactions.status({ label: 'committed' })).state).toBe('COMMITTED');
    });
  });

  test.each([12, 20])('or of its start, a table that a snapshot hides is named (%i)', async (n) => {
    const { env } = await killedStore();
    const work = async (db: StoreConnection) => {
      for (let i = 0; i < n; i++) {
        await fill(db, 100 + i, 101 + i);
        await db.admin.flush();
      }
      await db.admin.snapshot('s', 't');
    };
    await session(env, work, { autoCompact: n === 12 });
    await env.drive(env.fs.remove(COPY));
    env.fs.breakSector(MANIFEST, 0);
    const { losses } = await repair(env);
    expect(losses).toContainEqual(expect.objectContaining({ kind: 'rows', table: 't' }));
    expect(await findings(env)).toEqual([]);
  });

  test('logged cells stay apart from the table of an earlier repair', async () => {
    const env = simEnv({ seed: 1 });
    await session(env, async (db) => {
      for (const name of ['t', 'recovered_1'])
        await db.admin.createTable({ name, families: ['f'] });
      await fill(db, 0, 2, 'recovered_1');
      await db.admin.flush();
      await fill(db, 5, 6);
    });
    await loseManifest(env);
    await repair(env);
    expect(await keysIn(env, 'recovered_1')).toEqual(['r000', 'r001']);
    expect(await keysIn(env, 'recovered_1_2')).toEqual(['r005']);
  });

  test('or of any one record, a table that lacks a file is named', async () => {
    const first = simEnv({ seed: 1 });
    const work = async (db: StoreConnection) => {
      await db.admin.createTable({ name: 't', families: ['f'] });
      for (let i = 0; i < 3; i++) {
        await fill(db, i, i + 1);
        await db.admin.flush();
      }
      await db.admin.snapshot('s', 't');
    };
    await session(first, work, { autoCompact: false });
    await first.drive(first.fs.remove(COPY));
    let incomplete = 0;
    for (const { offset } of (await first.drive(describeManifest(first, '/db')))!.records) {
      const env = first.kill();
      env.fs.flip(MANIFEST, offset);
      const { losses } = await repair(env);
      const keys = await keysIn(env).catch(() => []);
      if (keys.length === 3) continue;
      incomplete++;
      expect(losses, `offset ${offset}`).toContainEqual(expect.objectContaining({ table: 't' }));
    }
    expect(incomplete).toBeGreaterThanOrEqual(3);
  });

  test.each(['put', 'delete'])('a table is named if a restore has undone its %s', async (kind) => {
    const env = simEnv({ seed: 1 });
    await session(env, async (db) => {
      for (const name of ['t', 'other']) {
        await db.admin.createTable({ name, families: ['f', 'g'], SPLITS: ['b'] });
        for (const row of 'abc') await db.table(name).put(row, { 'f:q': '1', 'g:q': '1' });
      }
      await db.backups.create('/backups');
      await (kind === 'put' ? db.table('t').put('a', { 'f:q': '2' }) : db.table('t').delete('a'));
      await db.backups.restore('/backups', { tables: ['t'], overwrite: true });
    });
    await loseManifest(env);
    expect((await repair(env)).losses).toMatchObject([{ kind: 'catalog' }, { table: 't' }]);
  });

  test('a clone is named', async () => {
    const { env } = await killedStore();
    await session(env, async (db) => {
      await db.admin.snapshot('s', 't');
      await db.admin.cloneSnapshot('s', 'Twin');
    });
    await loseManifest(env);
    expect((await repair(env)).losses).toMatchObject([{ kind: 'catalog' }, { table: 'Twin' }]);
  });

  test("other programs' files stay untouched", async () => {
    const { env, file, segment } = await killedStore();
    const foreign = [
      '/db/wal/notes/todo.txt',
      '/db/manifest/old/MANIFEST-000009',
      file.replace('/t/', '/t.bak/'),
      file.replace('/t/', '/copy of t/').replace(/.{4}$/, '0000'),
    ];
    await loseManifest(env);
    for (const path of foreign) env.fs.plant(path, env.fs.peek(file));
    env.fs.flip(segment, offsetOf(env, segment, 'of r080'));
    await repair(env);
    for (const path of foreign) {
      expect(Buffer.compare(env.fs.peek(path), env.fs.peek(file))).toBe(0);
      expect(await env.drive(env.fs.stat(path.replace('/db', '/db/lost+found')))).toBeNull();
    }
    const tables = await session(env, (db) => db.admin.listTables(), { tsoFloor: 0n });
    expect(tables).toEqual(['t']);
  });

  test('a folder that never held a store is refused', async () => {
    const env = simEnv({ seed: 1 });
    env.fs.plant('/project/data/input.csv', Buffer.from('a,b'));
    const before = env.fs.digest();
    await expect(repair(env, false, '/project')).rejects.toThrow('holds no store');
    expect(env.fs.digest()).toBe(before);
  });
});

describe('after a power cut and the loss of manifest/', () => {
  async function cutAfter(change: (db: StoreConnection, env: SimEnv) => Promise<unknown>) {
    const first = simEnv({ seed: 1 });
    await on(first, async () => {
      const db = await openOn(first);
      await db.admin.createTable({ name: 't', families: ['f', 'g'] });
      await db.table('t').put('r', { 'f:q': '1', 'g:q': '1' });
      await db.admin.flush();
      await change(db, first);
    });
    const env = first.crash({ keepUnsynced: 0 });
    await env.drive(env.fs.remove('/db/manifest'));
    return { env, losses: (await repair(env)).losses };
  }

  test('the copy has the last change of the catalog', async () => {
    const { env, losses } = await cutAfter(async ({ admin }) => {
      await admin.dropFamily('t', 'g');
      await admin.snapshot('s', 't');
    });
    expect(losses).toEqual([]);
    await session(env, async (db) => {
      expect((await db.table('t').get('r'))!.cells).toMatchObject([{ family: 'f' }]);
      expect(await db.admin.listSnapshots()).toMatchObject([{ name: 's' }]);
    });
  });

  test('a copy that has missed such a change is not trusted', async () => {
    const { losses } = await cutAfter((db, env) => {
      env.fs.failWhen = ({ kind, path }) =>
        kind === 'write' && path.startsWith(COPY) ? 'io' : null;
      return db.admin.dropFamily('t', 'g');
    });
    expect(losses).toContainEqual(expect.objectContaining({ kind: 'catalog' }));
  });

  test('the last flush, which does not sync the copy, loses no row', async () => {
    const synced: string[] = [];
    const { env } = await cutAfter(async (db, { fs }) => {
      fs.failWhen = ({ kind, path }) => (kind === 'sync' && synced.push(path), null);
      await fill(db, 0, 1);
      await db.admin.flush();
    });
    expect(synced).toContain(MANIFEST);
    expect(synced.filter((path) => path.startsWith(COPY))).toEqual([]);
    expect(await keysIn(env)).toEqual(['r', 'r000']);
  });
});

test('a healthy store is left as it is, with the file of an interrupted flush', async () => {
  const { env, file } = await killedStore();
  const later = env.kill();
  const flushed = await session(later, async (db) => {
    await fill(db, 100, 110);
    await db.admin.flush();
    return (await db.files('t')).map(({ path }) => `/db/${path}`).find((path) => path !== file)!;
  });
  env.fs.plant(flushed, later.fs.peek(flushed));
  await env.drive(env.fs.remove(COPY));
  expect(await findings(env)).toEqual([]);
  const before = env.fs.digest();
  expect(await repair(env)).toEqual({ actions: [], losses: [], remaining: [] });
  expect(env.fs.digest()).toBe(before);
});

test.each(['missing', 'damaged'])('a file that was %s is taken back', async (how) => {
  const { env: first, file } = await killedStore();
  await session(first, (db) => db.admin.snapshot('s', 't'));
  const bytes = first.fs.peek(file);
  if (how === 'missing') await first.drive(first.fs.remove(file));
  else first.fs.flip(file, 10_000);
  await repair(first);
  await session(
    first,
    async (db) => {
      await db.admin.split('t', 'r030');
      await db.table('t').put('r001', { 'f:q': 'newer' });
      await db.backups.create('/backups');
    },
    { autoCompact: false },
  );
  first.fs.plant(file, bytes);
  // The sweep after a kill must leave the file in its place.
  await on(first, async () => fill(await openOn(first, { autoCompact: false }), 99, 100));
  const env = first.kill();
  await session(env, () => Promise.resolve(), { autoCompact: false });

  expect(await findings(env)).toMatchObject([{ path: file }]);
  expect((await repair(env)).losses).toMatchObject([{ kind: 'deletes', path: file }]);
  expect(await findings(env)).toEqual([]);
  await session(env, async (db) => {
    const rows = await db
      .table('t')
      .scan({ raw: true, versions: 9, start: 'r002', stop: 'r099' })
      .toArray();
    expect(rows.flatMap(({ cells }) => cells)).toHaveLength(97);
    expect((await db.table('t').get('r001'))!.text('f:q')).toBe('newer');
    await db.admin.cloneSnapshot('s', 'copy');
    expect(await db.table('copy').count()).toBe(100);
  });
  await expect(incremental(env)).rejects.toThrow('full');
});

test('a deleted row that a returned file revives is in the report', async () => {
  const { env, file } = await killedStore();
  const bytes = env.fs.peek(file);
  await env.drive(env.fs.remove(file));
  await repair(env);
  await session(env, async (db) => {
    await db.table('t').delete('r010');
    await db.admin.flush();
    await db.admin.compact('t', { major: true });
  });
  env.fs.plant(file, bytes);
  const { losses } = await repair(env);
  expect(await keysIn(env)).toContain('r010');
  expect(losses).toMatchObject([{ kind: 'deletes', table: 't', family: 'f' }]);
  const { startRow, stopRow } = losses[0]!;
  expect([startRow, stopRow].map((row) => Buffer.from(row).toString())).toEqual(['r000', 'r059\0']);
});
