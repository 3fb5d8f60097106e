/** What a caller's secondaries keep, and what they cost. They need Linux. */
import { readFileSync, writeFileSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { toScan } from '../../../src/base/calls/index.ts';
import { OFFER_VERSION, Replica } from '../../../src/core/engine/index.ts';
import type { Offer, OpenOptions, Secondary } from '../../../src/core/engine/index.ts';
import { processMemoryOf } from '../../../src/core/engine/process_memory.ts';
import { open } from '../../../src/index.ts';
import type { Result, StoreConnection } from '../../../src/index.ts';
import { HeadReader, realEnv } from '../../../src/io/index.ts';
import type { Timers } from '../../../src/io/index.ts';
import { SeededRandom } from '../../../src/io/sim/random.ts';
import { MissAccount } from '../../../src/multiprocess/miss_accounts.ts';
import { Secondaries } from '../../../src/multiprocess/secondaries.ts';
import type { SecondaryHold } from '../../../src/multiprocess/secondaries.ts';
import { SecondaryTable } from '../../../src/multiprocess/secondary_table.ts';
import type { BlockCache } from '../../../src/storage/hfile/index.ts';
import { Memstore } from '../../../src/storage/region/index.ts';
import { TSO_AT } from '../../../src/storage/wal/format.ts';
import { LogFollower } from '../../../src/storage/wal/index.ts';
import { segmentPath } from '../../../src/storage/wal/segment.ts';
import { openFiles } from '../../support/local_reads.ts';
import { PATIENT, scratchFolder } from '../../support/processes.ts';
import { hold } from '../../support/races.ts';
import { cellsOf } from '../../support/store.ts';

afterEach(() => void vi.restoreAllMocks());

/** With these, there is no review. */
const NO_TIMERS = Object.create(realEnv({ workersMax: 0 }).timers, {
  after: { value: () => ({ cancel: () => undefined }) },
}) as Timers;

interface PairOptions {
  readonly isEager?: boolean;
  readonly holder?: OpenOptions;
  readonly reader?: OpenOptions;
  /** Of the reader's process. */
  readonly memoryBytes?: number;
  readonly timers?: Timers;
}

/** Returns a store with the tables `t` and `u`, and the secondaries of a caller. */
async function pair({ isEager = true, holder, reader = {}, ...own }: PairOptions = {}) {
  const folder = scratchFolder();
  const db = await open(folder, { autoCompact: false, ...holder });
  for (const name of ['t', 'u']) await db.admin.createTable({ name, families: ['f'] });
  const { head } = db.engine;
  const env = { ...realEnv({ workersMax: 0 }), ...own };
  const secondaries = new Secondaries(env, folder, reader, isEager);
  const offers: (Offer | null)[] = [];
  secondaries.askForOffer = async (request) => {
    offers.push(head.offer(secondaries, request));
    return offers.at(-1);
  };
  onTestFinished(() => secondaries.close().then(() => db.close()));
  return { db, folder, head, secondaries, offers };
}

/** Returns a secondary that has caught up, and holds it until the test ends. */
async function holdNow(secondaries: Secondaries): Promise<Secondary> {
  const { secondary, release } = (await secondaries.hold())!;
  onTestFinished(release);
  return secondary;
}

async function rowsOf({ engine }: Secondary, table: string): Promise<Result[]> {
  return new SecondaryTable(engine, table, { scansToSkip: 0 }, new MissAccount()).scan(toScan({}));
}

const countRows = async (secondary: Secondary, table: string): Promise<number> =>
  (await rowsOf(secondary, table)).length;

describe('a hold', () => {
  test('keeps the rows of its secondary through a flush and the loss of the holder', async () => {
    const { db, head, secondaries } = await pair();
    for (const name of ['t', 'u']) await db.table(name).put('a', { 'f:a': '1' });
    const first = (await secondaries.hold())!;
    expect(await countRows(first.secondary, 't')).toBe(1);
    expect(head.isOffered(first.secondary.offerId)).toBe(true);

    for (const name of ['t', 'u']) await db.table(name).put('b', { 'f:a': '1' });
    await db.admin.flush('u');
    expect(head.isOffered(first.secondary.offerId)).toBe(false);
    const second = (await secondaries.hold())!;
    secondaries.reset();
    for (const name of ['t', 'u']) {
      expect(await countRows(first.secondary, name)).toBe(1);
      expect(await countRows(second.secondary, name)).toBe(2);
    }
    for (const { secondary, release } of [first, second]) {
      expect([secondary.catchUp(), secondary.engine.isClosed]).toEqual([false, false]);
      release();
      expect(secondary.engine.isClosed).toBe(true);
    }
  });

  test('is earned by transactions alone', async () => {
    const { db, secondaries } = await pair({ isEager: false });
    for (let round = 0; round < 3; round++) {
      let held = 0;
      for (let i = 0; i < 100; i++) {
        const hold = await secondaries.hold();
        hold?.release();
        if (hold !== null) held++;
        await db.table('t').put('a', { 'f:a': '1' });
      }
      expect(held).toBeGreaterThan(50);
      await db.admin.flush('t');
    }
  });
});

describe('the next secondary', () => {
  const rowOf = (i: number) => `r${String(i).padStart(4, '0')}`;
  const storeOf = ({ engine }: Secondary, table: string, family = 0) =>
    engine.catalog.get(table).regions[0]!.stores[family]!;

  test('gets only the tables that have changed, and keeps all that has not', async () => {
    const { db, secondaries, offers } = await pair();
    await db.admin.createTable({ name: 'v', families: ['f'] });
    for (let i = 0; i < 2; i++) {
      for (const name of ['t', 'u', 'v']) await db.table(name).put(rowOf(i), { 'f:a': '1' });
      if (i === 0) for (const name of ['t', 'u', 'v']) await db.admin.flush(name);
    }
    const first = await holdNow(secondaries);
    await db.admin.flush('u');
    await db.admin.modifyFamily('v', { name: 'f', VERSIONS: 2 });
    await db.admin.createTable({ name: 'w', families: ['f'] });
    const second = await holdNow(secondaries);

    expect(offers.at(-1)!.tables.map(({ name }) => name)).toEqual(['u', 'v', 'w']);
    expect(storeOf(second, 't')).toBe(storeOf(first, 't'));
    expect(storeOf(second, 'u').files[1]).toBe(storeOf(first, 'u').files[0]);
    expect(storeOf(second, 'u').memstoreCells).toBe(0);
    expect(storeOf(second, 'v').settings.versions).toBe(2);
  });

  test('builds no table that is neither read nor written', async () => {
    const { secondaries } = await pair();
    const secondary = await holdNow(secondaries);
    await countRows(secondary, 'default:t');
    expect(Array.from(secondary.engine.catalog.tables(), ({ name }) => name)).toEqual(['t']);
  });

  test('replays only the commits that a flush has left', async () => {
    const { db, secondaries } = await pair();
    const value = 'x'.repeat(1000);
    for (let i = 0; i < 1000; i += 10) {
      for (const name of ['t', 'u']) {
        const puts = Array.from({ length: 10 }, (_, j) => ({
          put: rowOf(i + j),
          values: { 'f:a': value },
        }));
        await db.table(name).batch(puts);
      }
    }
    const { reached, go } = hold(db.engine.files, 'place');
    const flushing = db.admin.flush('u');
    await reached;
    await db.transact(async (tx) => {
      for (const name of ['t', 'u'])
        for (const row of ['y', 'z']) tx.table(name).put(row, { 'f:a': '1' });
    });
    await holdNow(secondaries);
    go();
    await flushing;

    const read = vi.spyOn(LogFollower.prototype, 'read');
    const insert = vi.spyOn(Memstore.prototype, 'insert');
    const next = await holdNow(secondaries);
    expect(insert).toHaveBeenCalledTimes(2);
    expect(['t', 'u'].map((name) => storeOf(next, name).memstoreCells)).toEqual([1002, 2]);
    expect(read.mock.results.reduce((sum, { value }) => sum + value, 0)).toBeLessThan(64 * 1024);
  });

  test('closes a deleted file at a review, although the caller reads too seldom', async () => {
    const { db, folder, secondaries } = await pair();
    await db.table('t').put('a', { 'f:a': '1' });
    await db.admin.flush('t');
    const first = (await secondaries.hold())!;
    await countRows(first.secondary, 't');
    first.release();
    await db.table('t').delete('a');
    await db.admin.vacuum('t');
    const deleted = () => openFiles(process.pid, folder).filter((one) => one.includes('(deleted)'));
    expect(deleted()).not.toEqual([]);
    const reset = vi.spyOn(secondaries, 'reset');
    await vi.waitUntil(() => deleted().length === 0, PATIENT);
    expect(reset).not.toHaveBeenCalled();
  });

  test.each([1, 2, 3, 4])(
    'has the rows of the holder, and a held one those of its time (seed %i)',
    async (seed) => {
      const { db, secondaries } = await pair({ holder: { logSegmentBytes: 65_536 } });
      const { admin } = db;
      const random = new SeededRandom(seed);
      const pick = <T>(list: readonly T[]): T => list[random.int(list.length)]!;
      const names = ['t', 'u'];
      for (const name of names) await admin.addFamily(name, 'g');
      const write = () =>
        db.transact(async (tx) => {
          for (let left = 1 + random.int(30); left > 0; left--) {
            const [table, row] = [tx.table(pick(names)), rowOf(random.int(100))];
            if (random.int(3) === 0) table.delete(row);
            else table.put(row, { [pick(['f:a', 'g:a'])]: `${random.int(1e9)}`.repeat(60) });
          }
        });
      const installs = [
        ...Array(4).fill((name: string) => admin.flush(name)),
        (name: string) => admin.compact(name, { major: true }),
        (name: string) => admin.modifyFamily(name, { name: 'g', VERSIONS: 1 + random.int(3) }),
        (name: string) => admin.split(name, `${rowOf(random.int(100))}.${random.int(1e9)}`),
      ];
      const textsOf = (results: Result[]) => results.map((one) => JSON.stringify(cellsOf([one])));
      const held = () => Promise.all(names.map((name) => db.table(name).scan().toArray()));
      let earlier: (SecondaryHold & { rows: string[][] }) | null = null;
      for (let step = 0; step < 60; step++) {
        const install = pick(installs);
        const name = pick(names);
        const installing = install(name);
        for (let left = random.int(6); left > 0; left--) {
          await write();
          if (random.int(2) === 0) (await secondaries.hold())?.release();
        }
        await installing;
        if (random.int(3) === 0) continue;
        const now = (await secondaries.hold())!;
        const rows = (await held()).map(textsOf);
        for (const { secondary, rows: wanted } of [
          { ...now, rows },
          ...(earlier ? [earlier] : []),
        ]) {
          const found = await Promise.all(names.map((one) => rowsOf(secondary, one)));
          expect(found.map(textsOf), `step ${step}`).toEqual(wanted);
        }
        earlier?.release();
        // Without this, the next writes would move its read point. Its files are all open.
        await admin.createTable({ name: `other${step}`, families: ['f'] });
        earlier = { ...now, rows };
      }
      earlier?.release();
    },
  );

  test.each([
    { regions: 1, runs: 10, offersMin: 15, offersMax: 20 },
    { regions: 1, runs: 1, offersMin: 0, offersMax: 7 },
    { regions: 400, runs: 10, offersMin: 0, offersMax: 10 },
  ])('is asked for only as often as it pays: %o', async ({ regions, runs, ...wanted }) => {
    const { db, secondaries, offers } = await pair({ isEager: false, timers: NO_TIMERS });
    const splits = Array.from({ length: regions - 1 }, (_, i) => rowOf(i));
    await db.admin.createTable({ name: 'v', families: ['f'], splits });
    const run = async (count: number) => {
      for (let i = 0; i < count; i++) {
        (await secondaries.hold())?.release();
        await setImmediate();
      }
    };
    await run(100);
    offers.length = 0;
    for (let i = 0; i < 20; i++) {
      await db.table('v').put('a', { 'f:a': '1' });
      await db.admin.flush('v');
      await run(runs);
    }
    expect(offers.length).toBeGreaterThanOrEqual(wanted.offersMin);
    expect(offers.length).toBeLessThanOrEqual(wanted.offersMax);
  });

  test('builds on no replay that has failed under a hold', async () => {
    const { db, secondaries, offers } = await pair();
    const first = await holdNow(secondaries);
    await db.table('t').put('a', { 'f:a': '1' });
    vi.spyOn(Memstore.prototype, 'insert').mockImplementationOnce(() => {
      throw new RangeError('out of memory');
    });
    expect(first.catchUp()).toBe(false);
    const close = vi.spyOn(Replica.prototype, 'close');
    await vi.waitUntil(() => close.mock.calls.length > 0 || offers.length > 1, PATIENT);
    expect(await countRows(await holdNow(secondaries), 't')).toBe(1);
    expect(offers[1]!.tables.length).toBe(offers[0]!.tables.length);
  });

  test('has no table that was dropped or truncated', async () => {
    const { db, secondaries } = await pair();
    for (const name of ['t', 'u']) await db.table(name).put('a', { 'f:a': '1' });
    await holdNow(secondaries);
    for (const name of ['t', 'u']) {
      await db.table(name).put('b', { 'f:a': '1' });
      await db.admin.disableTable(name);
    }
    await db.admin.truncateTable('t');
    await db.admin.dropTable('u');
    await db.table('t').put('c', { 'f:a': '1' });
    const next = await holdNow(secondaries);
    expect(await countRows(next, 't')).toBe(1);
    await expect(countRows(next, 'u')).rejects.toThrow('was not found');
  });
});

test('a request that is not of this version gets no offer, and a wrong edition all tables', async () => {
  const { head } = await pair();
  for (const request of [undefined, null, OFFER_VERSION, { version: OFFER_VERSION - 1 }])
    expect(head.offer(head, request)).toBeNull();
  const { edition, tables } = head.offer(head, { version: OFFER_VERSION, since: null })!;
  const countAfter = (since: unknown) =>
    head.offer(head, { version: OFFER_VERSION, since })!.tables.length;
  const wrong = [7, { ...edition, series: 1 }, { ...edition, installs: 'x' }];
  expect([edition, ...wrong].map(countAfter)).toEqual([0, ...wrong.map(() => tables.length)]);
});

describe('an invariant', () => {
  const REQUEST = { version: OFFER_VERSION, since: null };
  const put = (db: StoreConnection, row: string) => db.table('t').put(row, { 'f:a': '1' });

  /** Returns a pair whose secondary has caught up, and a list of the holder's logged errors. */
  async function caughtUp() {
    const made = await pair();
    await put(made.db, 'a');
    const secondary = await holdNow(made.secondaries);
    const warn = vi.spyOn(made.db.engine.logger, 'warn');
    const errors = () => warn.mock.calls.map(([fields]) => String(Reflect.get(fields, 'err')));
    return { ...made, secondary, errors };
  }

  test('ends the offer if a published read point goes back', async () => {
    const { db, secondary, errors } = await caughtUp();
    const { readPoint } = db.engine;
    expect(readPoint.mayMoveTo!(readPoint.high - 1, readPoint.low)).toBe(true);
    expect(errors()).toEqual(['InvariantError: a published read point never goes back']);
    expect([secondary.catchUp(), secondary.isObsolete]).toEqual([false, true]);
  });

  test('ends the offer if the read point has moved without being published', async () => {
    const { db, secondary, errors } = await caughtUp();
    const { readPoint } = db.engine;
    const publish = readPoint.mayMoveTo;
    readPoint.mayMoveTo = null;
    await put(db, 'b');
    readPoint.mayMoveTo = publish;
    await put(db, 'c');
    expect(errors()).toEqual(['InvariantError: the read point is published before it moves']);
    expect([secondary.catchUp(), secondary.isObsolete]).toEqual([false, true]);
  });

  test('ends a secondary whose replay meets a commit again', async () => {
    const { db, secondary, offers } = await caughtUp();
    const read = vi.spyOn(LogFollower.prototype, 'read');
    await put(db, 'b');
    expect(secondary.catchUp()).toBe(true);
    (read.mock.contexts[0] as LogFollower).moveTo(offers[0]!.from);
    await put(db, 'c');
    expect([secondary.catchUp(), secondary.isObsolete]).toEqual([false, true]);
    expect(String(read.mock.results.at(-1)!.value)).toBe('InvariantError: replayed TSOs grow');
    expect(await countRows(secondary, 't')).toBe(2);
  });

  test('is not broken by a record whose TSO is damaged', async () => {
    const { db, secondary } = await caughtUp();
    const { log, layout } = db.engine;
    const { segment, offset } = log!.endPlace!;
    await put(db, 'b');
    const path = segmentPath(layout.wal, segment);
    const damaged = readFileSync(path).fill(0, offset + TSO_AT, offset + TSO_AT + 8);
    writeFileSync(path, damaged, { flag: 'r+' });
    expect([secondary.catchUp(), secondary.isObsolete]).toEqual([false, false]);
  });

  test('refuses an offer while the secondary of the last one may still replay', async () => {
    const { folder, head } = await pair();
    const [env, ignore] = [realEnv({ workersMax: 0 }), () => undefined];
    const callbacks = { onBlockRead: ignore, onShed: ignore };
    const replica = await Replica.open({ env, folder, options: {}, ...callbacks });
    const reader = new HeadReader(folder);
    const follow = () => replica.follow(head.offer(replica, REQUEST)!, reader);
    const first = await follow();
    await expect(follow()).rejects.toThrow('only the newest secondary replays');
    await first.close();
    await replica.close();
    reader.close();
  });
});

describe("the process's memory", () => {
  const MEBIBYTE = 2 ** 20;
  const value = 'x'.repeat(10_000);
  const load = (db: StoreConnection, mebibytes: number) =>
    db.table('t').batch(
      Array.from({ length: 100 * mebibytes }, (_, i) => ({
        put: `${i}`,
        values: { 'f:a': value },
      })),
    );

  test('bounds the unflushed cells of all replicas, also those that only a hold keeps', async () => {
    const memoryBytes = 32 * MEBIBYTE;
    const [one, other] = [await pair({ memoryBytes }), await pair({ memoryBytes })];
    const own = await pair({ memoryBytes, reader: { memstoreBytes: 16 * MEBIBYTE } });
    for (const { db } of [one, other, own]) await load(db, 5);
    const first = (await one.secondaries.hold())!;
    expect(await other.secondaries.hold()).toBeNull();
    await holdNow(own.secondaries);

    one.secondaries.reset();
    expect(await other.secondaries.hold()).toBeNull();
    first.release();
    await one.secondaries.close();
    expect(processMemoryOf({ memoryBytes })!.memstores.heapBytes).toBe(0);
    await holdNow(other.secondaries);
  });

  test('goes to a store that the process holds, if that needs it', async () => {
    const memoryBytes = 33 * MEBIBYTE;
    const { db, secondaries } = await pair({ memoryBytes });
    await load(db, 6);
    const { secondary, release } = (await secondaries.hold())!;
    release();
    const writer = await open(scratchFolder(), { env: { ...realEnv(), memoryBytes } });
    onTestFinished(() => writer.close());
    expect(secondary.isObsolete).toBe(true);
  });

  test('bounds the caches of all replicas', async () => {
    const memoryBytes = 64 * MEBIBYTE;
    const caches: BlockCache[] = [];
    for (const reader of [{}, {}, {}, { blockCacheBytes: 20 * MEBIBYTE }])
      caches.push(
        (await holdNow((await pair({ memoryBytes, reader })).secondaries)).engine.files.cache,
      );
    expect(caches.pop()!.budgetBytes).toBe(20 * MEBIBYTE);
    expect(caches.reduce((sum, { budgetBytes }) => sum + budgetBytes, 0)).toBeLessThanOrEqual(
      memoryBytes / 8,
    );
  });
});
