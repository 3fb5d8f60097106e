/** The reads that a caller of a shared folder answers from the holder's files. They need Linux. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { linkSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { codecs, declareTable, openShared, required } from '../../../src/index.ts';
import type { SharedOptions } from '../../../src/index.ts';
import { LateSyncs } from '../../../src/core/engine/install/late_sync.ts';
import { HeadWriter } from '../../../src/io/index.ts';
import { Link } from '../../../src/client/cellar/link.ts';
import { DeadRanges } from '../../../src/storage/region/dead/dead_ranges.ts';
import { EAGER, openFiles } from '../../support/local_reads.ts';
import { pageHits } from '../../support/page_hits.ts';
import { PATIENT, kill, scratchFolder } from '../../support/processes.ts';

const LIBRARY = path.resolve(import.meta.dirname, '../../../dist/bundle/library.cjs');
const DURABILITIES = ['SKIP_WAL', 'ASYNC_WAL', 'SYNC_WAL', 'FSYNC_WAL'] as const;
const rowOf = (i: number) => `r${String(i).padStart(5, '0')}`;
const puts = (count: number, value: string, from = 0) =>
  Array.from({ length: count }, (_, i) => ({ put: rowOf(from + i), values: { 'f:a': value } }));
const textOf = (result) => result?.text('f:a') ?? null;

afterEach(() => void vi.restoreAllMocks().useRealTimers());

async function join(folder: string, options?: SharedOptions) {
  const db = await openShared(folder, options);
  onTestFinished(() => db.close().catch(() => undefined));
  return db;
}

/** Returns a caller with `local`, which returns the result of a read and whether it was local. */
async function joinReader(folder: string, options = EAGER) {
  const db = await join(folder, options);
  const local = async <T>(read: () => Promise<T>) => {
    const before = db.localReadCount;
    return [await read(), db.localReadCount > before];
  };
  const table = db.table('t');
  return { db, table, local, get: (row: string) => local(() => table.get(row).then(textOf)) };
}

/** Returns a holder with table `t`, and a reader, both in this process. */
async function pair(own: { holder?: SharedOptions; reader?: SharedOptions; spec?: object } = {}) {
  const folder = scratchFolder();
  const holder = await join(folder, { logSegmentBytes: 65_536, ...own.holder });
  await holder.admin.createTable({ name: 't', families: ['f'], ...own.spec });
  return { folder, holder, held: holder.table('t'), ...(await joinReader(folder, own.reader)) };
}

/** Starts a caller that is under no test runner. `run` evaluates code there, with `db` and `t`. */
async function spawnCaller(folder: string, options: SharedOptions = {}) {
  const code = `require(process.argv[1]).openShared(process.argv[2], ${JSON.stringify(options)}).then(async (db) => {
    await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
    const t = db.table('t');
    for await (const line of require('readline').createInterface(process.stdin))
      console.log(JSON.stringify(await eval(line), (_, v) => (typeof v === 'bigint' ? 0 : v)) ?? null);
  })`;
  const child = spawn(process.execPath, ['-e', code, LIBRARY, folder], {
    env: {},
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => kill(child));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const run = async (line: string) => {
    child.stdin.write(`${line}\n`);
    return JSON.parse((await lines.next()).value);
  };
  await run('0');
  return { child, run };
}

describe('local reads give the results of the holder', () => {
  test('a local read sees every acknowledged commit, and never part of one', async () => {
    const { holder, db, table } = await pair();
    const { admin } = holder;
    const events = [
      () => admin.flush('t'),
      () => admin.split('t', 'm'),
      () => admin.modifyFamily('t', { name: 'f', VERSIONS: 2 }),
      () => admin.compact('t', { major: true }),
      () => admin.vacuum('t'),
    ];
    const reads = [
      () => table.getMany(['a', 'z']),
      () => table.scan().toArray(),
      () => Promise.all([table.get('a'), table.get('z')]),
    ];
    const padding = 'x'.repeat(2000);
    const write = (n: number) =>
      holder.transact(async (tx) => {
        for (const row of ['a', 'z']) tx.table('t').put(row, { 'f:a': `${n}`, 'f:b': padding });
      });
    await write(0);
    for (let n = 1; n <= 300; n++) {
      const writing = write(n);
      const [first, last] = (await reads[n % 2]!()).map(textOf);
      expect([`${n - 1}`, `${n}`]).toContain(first);
      expect(last).toBe(first);
      await writing;
      expect((await reads[n % 3]!()).map(textOf)).toEqual([`${n}`, `${n}`]);
      if (n % 50 === 0) await events[n / 50 - 1]?.();
    }
    expect(db.localReadCount).toBeGreaterThan(650);
  });

  test('a scan finds a new row among deleted ones', async () => {
    const { held, table, local } = await pair();
    await held.batch(puts(500, 'old'));
    await held.batch(puts(500, '').map(({ put }) => ({ delete: put })));
    const scan = () => local(async () => (await table.scan().toArray()).map(textOf));
    for (let i = 0; i < 3; i++) expect(await scan()).toEqual([[], true]);
    await held.put(rowOf(250), { 'f:a': 'new', 'f:b': '' });
    expect(await scan()).toEqual([['new'], true]);
  });

  test('a commit that skips the WAL sends reads to the holder until it is flushed', async () => {
    const { holder, held, get } = await pair();
    expect(await get('a')).toEqual([null, true]);
    await held.put('a', { 'f:a': '1' }, { durability: 'SKIP_WAL' });
    await held.put('b', { 'f:a': '2' });
    expect([await get('a'), await get('b')]).toEqual([
      ['1', false],
      ['2', false],
    ]);
    await holder.admin.flush('t');
    expect(await get('a')).toEqual(['1', true]);
  });

  test('a file that is not yet synced counts as flushed', async () => {
    const spec = { families: [{ name: 'f', VERSIONS: 1 }], STORE_FILE_SYNC: 'false' };
    const { holder, held, get } = await pair({ spec });
    await held.put('a', { 'f:a': 'old' }, { ts: 1 });
    await held.put('a', { 'f:a': 'new' }, { ts: 2 });
    const late = vi.spyOn(LateSyncs.prototype, 'begin').mockReturnValue();
    await holder.admin.flush('t');
    expect(late).toHaveBeenCalled();
    // As in HBase, the flush has dropped the old version for good.
    await held.delete('a', { versions: ['f:a'], ts: 2 });
    expect([await held.get('a'), await get('a')]).toEqual([null, [null, true]]);
  });

  test('a staged commit is seen at once', async () => {
    const { holder, db, get } = await pair({ holder: { transactions: { txn_spill_bytes: 1 } } });
    for (const label of ['one', 'two', 'three']) {
      const txn = holder.transaction({ label });
      await txn.begin();
      await txn.load(puts(10, label), { table: 't' });
      await txn.prepare();
      expect((await get(rowOf(3)))[0]).not.toBe(label);
      await txn.commit();
      expect((await get(rowOf(3)))[0]).toBe(label);
    }
    expect((await holder.files('t')).length).toBeGreaterThan(0);
    expect(db.localReadCount).toBeGreaterThan(0);
  });

  test('a table that is disabled, emptied or dropped gives the errors of the holder', async () => {
    const { holder, held, table, get } = await pair();
    await held.put('a', { 'f:a': '1' });
    expect(await get('a')).toEqual(['1', true]);
    await expect(table.get('a', { families: ['g'] })).rejects.toThrow(/family g/i);
    await holder.admin.disableTable('t');
    await expect(table.get('a')).rejects.toThrow('is disabled');
    await holder.admin.truncateTable('t');
    expect(await get('a')).toEqual([null, true]);
    await holder.admin.disableTable('t');
    await holder.admin.dropTable('t');
    await expect(table.scan().toArray()).rejects.toThrow('was not found');
  });

  test('short reads are local, typed or not, and long ones are whole', async () => {
    const { holder, db, local } = await pair();
    const spec = {
      name: 'people',
      fields: { city: codecs.text, mail: codecs.text },
      indexes: { byCity: { on: ['city'] }, byMail: { on: ['mail'], unique: true } },
    } as const;
    const written = await declareTable(holder, spec);
    const people = await declareTable(db, spec);
    const keys = Array.from({ length: 600 }, (_, i) => rowOf(i));
    await Promise.all(
      keys.map((key, i) => written.put(key, { city: i < 5 ? 'Oslo' : 'Rome', mail: key })),
    );
    const byCity = people.index('byCity');
    const size = (read: () => Promise<{ length: number }>) =>
      local(async () => (await read()).length);
    expect([
      await local(async () => (await people.get(keys[0]!))?.city),
      await local(() => people.exists(keys[0]!)),
      await local(async () => (await people.index('byMail').get([keys[9]!]))?.values.city),
      await local(() => byCity.count({ prefix: ['Oslo'] })),
      await size(() => byCity.scan({ prefix: ['Oslo'] }).toArray()),
      await size(async () => (await byCity.page({ prefix: ['Rome'], limit: 20 })).records),
      await size(() => people.scan({ limit: 50 }).toArray()),
    ]).toEqual(['Oslo', true, 'Rome', 5, 5, 20, 50].map((value) => [value, true]));
    expect([
      await local(() => byCity.count()),
      await size(() => byCity.scan().toArray()),
      await size(() => people.scan().toArray()),
      await size(() => people.getMany(keys)),
    ]).toEqual(Array(4).fill([600, false]));
  });

  test("a reader's pages follow the holder's writes and flushes", async () => {
    const { holder, db, local } = await pair();
    const spec = { name: 'people', fields: { n: required(codecs.int) } };
    const [written, people] = [await declareTable(holder, spec), await declareTable(db, spec)];
    const keys = Array.from({ length: 200 }, (_, i) => rowOf(i));
    await written.batch(keys.map((put) => ({ put, values: { n: 0 } })));
    for (const n of [1, 2, 3]) {
      for (let i = 0; i < 25; i++) await people.getMany(keys);
      const hits = pageHits();
      await Promise.all([written.put(keys[n]!, { n }), written.delete(keys[10 + n]!)]);
      const [found, isLocal] = await local(() => people.scan({ limit: 12 }).toArray());
      expect([found[n].values, found.at(-1).row, isLocal]).toEqual([{ n }, keys[11 + n], true]);
      expect(await local(() => people.get(keys[10 + n]!))).toEqual([null, true]);
      expect(pageHits()).toBeGreaterThan(hits);
      if (n === 2) await holder.admin.flush('people');
    }
  });

  test('a reader that was blocked sees the writes of a successor that has no head', async () => {
    const folder = scratchFolder();
    const { child, run } = await spawnCaller(folder);
    await run(`t.put('a', { 'f:a': 'old' })`);
    const { table, get } = await joinReader(folder);
    expect(await get('a')).toEqual(['old', true]);
    // A copy by hard links keeps the old `LOCK` alive.
    linkSync(`${folder}/LOCK`, `${scratchFolder()}/LOCK`);
    child.kill('SIGKILL');
    const successor = `require(process.argv[1]).open(process.argv[2]).then(async (db) => {
        await db.table('t').put('a', { 'f:a': 'new' });
        process.kill(process.pid, 'SIGKILL');
      })`;
    expect(spawnSync(process.execPath, ['-e', successor, LIBRARY, folder]).signal).toBe('SIGKILL');
    expect(textOf(await table.get('a'))).toBe('new');
  });
});

describe("local reads keep the order of a connection's calls", () => {
  test.each(DURABILITIES)('a read follows a write of its row with %s', async (durability) => {
    const { db, table, local, get } = await pair({ spec: { DURABILITY: durability } });
    const reads = {
      row: () => db.table('default:t').get('a'),
      rows: () => table.getMany(['b', 'a']),
      range: () => table.scan().toArray(),
    };
    for (const [name, read] of Object.entries(reads)) {
      await db.admin.flush('t');
      expect((await get('a'))[1]).toBe(true);
      const writing = table.put('a', { 'f:a': name });
      expect((await local(read as () => Promise<unknown>))[1], name).toBe(false);
      await writing;
      expect((await get('a'))[0]).toBe(name);
    }
  });

  test('a read of another row or table does not wait for a write', async () => {
    const { db, table, get } = await pair();
    await db.admin.createTable({ name: 'u', families: ['f'] });
    await get('b');
    const before = db.localReadCount;
    await Promise.all([
      table.put('a', { 'f:a': '1' }),
      table.get('b'),
      db.table('u').scan().toArray(),
    ]);
    expect(db.localReadCount - before).toBe(2);
  });

  test('a read follows the write of an expiring record', async () => {
    const { db, local } = await pair({ reader: { ...EAGER, durability: 'ASYNC_WAL' } });
    const spec = { name: 's', fields: { user: codecs.text }, expiry: 'record' } as const;
    const sessions = await declareTable(db, spec);
    expect(await local(() => sessions.get('a'))).toEqual([null, true]);
    const reads: Promise<unknown[]>[] = [];
    const commitRecords = db['commitRecords'].bind(db);
    db['commitRecords'] = (...args) => {
      const sent = commitRecords(...args);
      reads.push(local(() => sessions.get('a')));
      return sent;
    };
    await Promise.all(['ada', 'bob', 'cy', 'di'].map((user) => sessions.put('a', { user })));
    expect((await reads[0]!)[1]).toBe(false);
  });

  test('a read follows a strict mutateRows that waits for the split policy', async () => {
    const { db, local } = await pair({ reader: { ...EAGER, strict: true } });
    const wallets = await declareTable(db, { name: 'w', fields: { coins: codecs.int } });
    await db.admin.alterTable({ name: 'w', SPLIT_ENABLED: false });
    expect(await local(() => wallets.get('a'))).toEqual([null, true]);
    const send = vi.spyOn(Link.prototype, 'send');
    const before = db.localReadCount;
    const writing = wallets.mutateRows(['a', 'b'].map((put) => ({ put, values: { coins: 1 } })));
    await Promise.all([writing, wallets.get('b'), wallets.get('c')]);
    expect(send.mock.calls.map(([, { method, after }]) => [method, after !== undefined])).toEqual([
      ['describeTable', false],
      ['mutateRows', true],
      ['get', false],
    ]);
    expect(db.localReadCount - before).toBe(1);
    expect(await local(() => wallets.get('b'))).toEqual([{ coins: 1 }, true]);
  });

  test('a long scan does not see a write that was called after it', async () => {
    const { held, table, get } = await pair();
    await held.batch(puts(600, 'old'));
    await get('a');
    const send = vi.spyOn(Link.prototype, 'send');
    const scanning = table.scan().toArray();
    const writing = table.put(rowOf(599), { 'f:a': 'new' }, { durability: 'ASYNC_WAL' });
    expect(new Set((await scanning).map(textOf))).toEqual(new Set(['old']));
    expect(send.mock.calls.map(([, { method }]) => method)).toEqual(['scanOpen', 'put']);
    await writing;
  });

  test('close lets a read finish that has to ask the holder', async () => {
    const { held, db, table, get } = await pair();
    await held.batch(puts(600, 'old'));
    await get('a');
    const [rows] = await Promise.all([table.scan().toArray(), db.close()]);
    expect(rows.length).toBe(600);
  });
});

describe("local reads expire cells by the holder's clock", () => {
  async function expiring() {
    const folder = scratchFolder();
    const { run } = await spawnCaller(folder);
    await run(`db.admin.createTable({ name: 'plain', families: ['f'] })`);
    await run(`t.put('a', { 'f:a': '1' }, { ttl: 60000 })`);
    const reader = await joinReader(folder);
    // A new holder's clock is ahead for a moment.
    await vi.waitUntil(async () => (await reader.get('a'))[1], PATIENT);
    return { run, ...reader };
  }

  test("locally, where both have the machine's", async () => {
    const { run, get } = await expiring();
    await run(`t.put('b', { 'f:a': '2' }, { ttl: 50 })`);
    await sleep(100);
    expect([await get('a'), await get('b')]).toEqual([
      ['1', true],
      [null, true],
    ]);
  });

  test('in the holder, if the clock of the reader is faked', async () => {
    const { db, get, local } = await expiring();
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 120_000 });
    expect(await get('a')).toEqual(['1', false]);
    expect(await local(() => db.table('plain').get('a'))).toEqual([null, true]);
  });

  test.each([
    `db.setKnob('tso_time_offset_debug_mode', 120000)`,
    `(Date.now = ((now) => () => now() + 120000)(Date.now), new Promise((r) => setTimeout(r, 200)))`,
  ])('in the holder, after its %s', async (line) => {
    const { run, get } = await expiring();
    await run(line);
    expect(await get('a')).toEqual([null, false]);
  });

  test.each([{ name: 'f', TTL: 60 }, 'f'])(
    'in a holder under test, for family %o',
    async (family) => {
      const { holder, held, get } = await pair({ spec: { families: [family] } });
      await held.put('a', { 'f:a': '1' }, family === 'f' ? { ttl: 60_000 } : {});
      expect(await get('a')).toEqual(['1', false]);
      await holder.admin.flush('t');
      expect(await get('a')).toEqual(['1', false]);
    },
  );
});

describe('local reads fail softly', () => {
  const fail = (method: 'write' | 'clear') =>
    vi.spyOn(HeadWriter.prototype, method).mockImplementation(() => {
      throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    });

  test('a head that cannot be written stops local reads, and no write', async () => {
    const { held, get } = await pair();
    expect(await get('a')).toEqual([null, true]);
    const failing = fail('write');
    for (const value of ['1', '2']) {
      await held.put('a', { 'f:a': value });
      expect(await get('a')).toEqual([value, false]);
    }
    failing.mockRestore();
    expect(await get('a')).toEqual(['2', true]);
  });

  test('if it cannot be emptied either, no commit becomes visible', async () => {
    const { held, get } = await pair();
    expect(await get('a')).toEqual([null, true]);
    fail('write');
    fail('clear');
    for (const value of ['1', '2'])
      await expect(held.put('a', { 'f:a': value })).rejects.toThrow('holder.head');
    expect([await held.get('a'), (await get('a'))[0]]).toEqual([null, null]);
  });

  test('a deleted head is written anew, and its readers move on', async () => {
    const { folder, held, get } = await pair();
    await get('a');
    rmSync(`${folder}/tmp/holder.head`);
    const second = await joinReader(folder);
    expect(await second.get('a')).toEqual([null, true]);
    await held.put('a', { 'f:a': '1' });
    expect([await get('a'), await second.get('a')]).toEqual(Array(2).fill(['1', true]));
  });

  test.each([
    ['is damaged', (file: string) => writeFileSync(file, readFileSync(file).fill(7, 40, 400))],
    ['cannot be opened', (file: string) => rmSync(file)],
  ])('a store file that %s is read by the holder', async (_, spoil) => {
    const { folder, holder, held, get } = await pair();
    await held.batch(puts(100, 'v'));
    await holder.admin.flush('t');
    await held.scan().toArray();
    await held.get(rowOf(0));
    spoil(`${folder}/${(await holder.files('t'))[0]!.path}`);
    expect(await get(rowOf(0))).toEqual(['v', false]);
  });

  test('a damaged record of the WAL hides no later one', async () => {
    const { folder, held, get } = await pair();
    await get('a');
    await held.put('a', { 'f:a': 'damaged' });
    await held.put('b', { 'f:a': 'later' });
    const wal = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    const file = `${folder}/${wal.sort().find((name) => name.endsWith('.wal'))}`;
    const bytes = readFileSync(file);
    bytes[bytes.indexOf('damaged')] = 0;
    writeFileSync(file, bytes, { flag: 'r+' });
    expect([await get('a'), await get('b')]).toEqual([
      ['damaged', false],
      ['later', false],
    ]);
  });
});

describe('local reads cost little', () => {
  test.each([
    [{}, true],
    [{ localReads: false }, false],
  ])('with %o, a caller that reads much reads locally: %s', async (reader, isLocal) => {
    const { folder, db, table } = await pair({ reader });
    for (let i = 0; i < 200; i++) await table.get('a');
    expect(db.localReadCount).toBe(0);
    for (let i = 0; i < 2000; i++) await table.get('a');
    expect(db.localReadCount > 1000).toBe(isLocal);
    expect(readdirSync(`${folder}/tmp`).includes('holder.head')).toBe(isLocal);
    await expect(openShared(folder, { localReads: 1 as never })).rejects.toThrow('true or false');
  });

  test('a seldom reader does not replay a load', async () => {
    const { held, table, get } = await pair({ reader: {} });
    await vi.waitUntil(async () => (await get('a'))[1], { interval: 0, timeout: 60_000 });
    await held.batch(puts(1000, 'x'.repeat(1000)));
    for (let i = 0; i < 100; i++) expect((await get('a'))[1]).toBe(false);
    for (let i = 0; i < 1000; i++) await table.get('a');
    expect((await get(rowOf(999)))[1]).toBe(true);
  });

  test('after a long scan, only scans with a low limit are tried at first', async () => {
    const { held, table, local, get } = await pair({ reader: {} });
    await held.batch(puts(300, 'v'));
    await vi.waitUntil(async () => (await get('a'))[1], { interval: 0, timeout: 60_000 });
    const isLocal = async (options) => (await local(() => table.scan(options).toArray()))[1];
    const short = { prefix: rowOf(1) };
    expect([await isLocal(short), await isLocal({}), await isLocal({ limit: 5 })]).toEqual([
      true,
      false,
      true,
    ]);
    for (let i = 0; i < 16; i++) expect(await isLocal(short)).toBe(false);
    expect(await isLocal(short)).toBe(true);
  });

  test("unflushed cells beyond the reader's memstoreBytes stay with the holder", async () => {
    const { holder, held, get } = await pair({ reader: { ...EAGER, memstoreBytes: 1 << 20 } });
    expect(await get('a')).toEqual([null, true]);
    const value = 'x'.repeat(1000);
    await held.batch(puts(3000, value));
    for (let i = 0; i < 2; i++) expect(await get(rowOf(2999))).toEqual([value, false]);
    await holder.admin.flush('t');
    expect(await get(rowOf(2999))).toEqual([value, true]);
  });

  test('lists that keep missing the cache go to the holder, until their rows fit', async () => {
    const spec = { families: [{ name: 'f', COMPRESSION: 'GZ' }] };
    const { holder, held, table, local, get } = await pair({
      spec,
      reader: { blockCacheBytes: 1 << 20 },
    });
    await held.batch(puts(2000, 'x'.repeat(4000)));
    await holder.admin.flush('t');
    await vi.waitUntil(async () => (await get('a'))[1], { interval: 0, timeout: 60_000 });
    let next = 0;
    const countLocal = async (lists: number, rows: number) => {
      let count = 0;
      for (let i = 0; i < lists; i++) {
        const keys = Array.from({ length: 20 }, () => rowOf((next += 37) % rows));
        if ((await local(() => table.getMany(keys)))[1]) count++;
        expect((await get(rowOf(0)))[1]).toBe(true);
      }
      return count;
    };
    await countLocal(400, 2000);
    expect(await countLocal(200, 2000)).toBeLessThan(20);
    // The debt of the misses takes some hundred lists to repay, by where the last of them has left it.
    await vi.waitUntil(async () => (await countLocal(100, 40)) === 100, {
      interval: 0,
      timeout: 60_000,
    });
    expect(await countLocal(100, 40)).toBe(100);
  });

  test("a flush of another table keeps a queue's dead range", async () => {
    const { holder, held, table, local } = await pair();
    await holder.admin.createTable({ name: 'u', families: ['f'] });
    await held.batch(puts(500, 'job'));
    await held.deleteRange({ start: rowOf(0), stop: rowOf(499) });
    const poll = () => local(async () => (await table.scan({ limit: 1 }).toArray()).map(textOf));
    const learn = vi.spyOn(DeadRanges.prototype, 'add');
    expect(await poll()).toEqual([['job'], true]);
    expect(learn).toHaveBeenCalled();
    learn.mockClear();
    await holder.table('u').put('a', { 'f:a': '1' });
    await holder.admin.flush('u');
    expect(await poll()).toEqual([['job'], true]);
    expect(learn).not.toHaveBeenCalled();
    await held.put(rowOf(250), { 'f:a': 'again' });
    expect(await poll()).toEqual([['again'], true]);
  });

  test('the cache outlasts a flush', async () => {
    const { folder, holder, held, get } = await pair();
    await held.batch(puts(100, 'v'));
    await holder.admin.flush('t');
    const file = `${folder}/${(await holder.files('t'))[0]!.path}`;
    await get(rowOf(0));
    writeFileSync(file, readFileSync(file).fill(7, 40, 400));
    await held.put('z', { 'f:a': '1' });
    await holder.admin.flush('t');
    expect(await get(rowOf(0))).toEqual(['v', true]);
  });

  test('a reader writes nothing, releases its files, and lets its process end', async () => {
    const { folder, holder, held } = await pair();
    await held.batch(puts(100, 'secret'));
    await holder.admin.flush('t');
    await held.put('a', { 'f:a': '1' });
    const { child, run } = await spawnCaller(folder, EAGER);
    const list = () =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter((name) => !name.startsWith('tmp') && !name.startsWith('manifest'))
        .map((name) => [name, statSync(`${folder}/${name}`).size]);
    const before = list();
    const read = () => run(`t.get('${rowOf(0)}').then(() => db.localReadCount)`);
    expect(await read()).toBe(1);
    expect(list()).toEqual(before);
    expect(openFiles(child.pid!, folder).length).toBeGreaterThan(2);

    child.kill('SIGSTOP');
    await held.delete(rowOf(0));
    expect((await holder.admin.vacuum('t')).holders).toEqual([]);
    child.kill('SIGCONT');
    await vi.waitUntil(() => openFiles(child.pid!, folder).length === 0, PATIENT);

    expect(await read()).toBe(2);
    child.stdin.end();
    expect(await once(child, 'exit')).toEqual([0, null]);
  });

  test('the holder stops writing the head when its readers have gone', async () => {
    const { held, db, get } = await pair();
    await get('a');
    await db.close();
    const write = vi.spyOn(HeadWriter.prototype, 'write');
    await vi.waitUntil(async () => {
      write.mockClear();
      await held.put('a', { 'f:a': '1' });
      return write.mock.calls.length === 0;
    });
  });
});
