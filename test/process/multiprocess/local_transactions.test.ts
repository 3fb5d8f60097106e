/** The transactions that a caller of a shared folder runs on its secondary. They need Linux. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { outsideWork } from '../../../src/base/calls/index.ts';
import { codecs, declareTable, openShared, required } from '../../../src/index.ts';
import type { Result, SharedConnection, SharedOptions } from '../../../src/index.ts';
import type { WideTransaction, WorkOptions } from '../../../src/index.ts';
import { GROUP_BYTES } from '../../../src/core/engine/index.ts';
import { HolderCalls } from '../../../src/client/cellar/holder_calls.ts';
import { BatchMemory } from '../../../src/server/cellar/batch_memory.ts';
import { EAGER, localTransactionsOf } from '../../support/local_reads.ts';
import { PATIENT, kill, scratchFolder } from '../../support/processes.ts';

const LIBRARY = path.resolve(import.meta.dirname, '../../../dist/bundle/library.cjs');
const textOf = (result: Result | null) => result?.text('f:a') ?? null;
const range = (count: number) => Array.from({ length: count }, (_, i) => i);
const codeOf = (error: { code: string }) => error.code;

afterEach(() => void vi.restoreAllMocks());

async function join(folder: string, options?: SharedOptions) {
  const db = await openShared(folder, options);
  onTestFinished(() => db.close().catch(() => undefined));
  return db;
}

/** Returns `run`, which adds the number of runs to the result, and whether the last was local. */
function counting(db: SharedConnection) {
  return async <T>(
    work: (tx: WideTransaction, run: number) => Promise<T>,
    options?: WorkOptions,
  ) => {
    const before = localTransactionsOf(db);
    let runs = 0;
    const result = await db.transact((tx) => work(tx, ++runs), options);
    return { ...result, runs, isLocal: localTransactionsOf(db) > before };
  };
}

/** Returns a holder with table `t`, and a second caller whose secondary is open. */
async function pair(options: SharedOptions = {}, guest: SharedOptions = EAGER) {
  const folder = scratchFolder();
  const holder = await join(folder, { logSegmentBytes: 65_536, ...options });
  await holder.admin.createTable({ name: 't', families: ['f'] });
  const db = await join(folder, guest);
  await db.table('t').get('warm');
  return { folder, holder, held: holder.table('t'), db, run: counting(db) };
}

/** Returns a caller whose holder is under no test runner, so that both know the time. */
async function guestOfProcess() {
  const folder = scratchFolder();
  const code = `require(process.argv[1]).openShared(process.argv[2]).then(() => console.log());
    process.stdin.resume();`;
  const child = spawn(process.execPath, ['-e', code, LIBRARY, folder], { env: {} });
  onTestFinished(() => kill(child));
  await once(child.stdout, 'data');
  const db = await join(folder, EAGER);
  return { db, run: counting(db) };
}

async function declareSeats(db: SharedConnection) {
  const fields = { guest: required(codecs.text), hall: codecs.text };
  const indexes = {
    byGuest: { on: ['guest'], unique: true },
    byHall: { on: ['hall', 'guest'] },
  } as const;
  const seats = await declareTable(db, { name: 'seats', fields, indexes });
  await seats.get('warm');
  return seats;
}

/** Copies row `k`, after `meanwhile` has run in the first run. */
const copying = (meanwhile: () => Promise<unknown>) => async (tx: WideTransaction, run: number) => {
  const value = textOf(await tx.table('t').get('k')) ?? 'none';
  if (run === 1) await meanwhile();
  tx.table('t').put('copy', { 'f:a': value });
};

const add = async (tx: WideTransaction, row = 'n') =>
  (await tx.table('t').increment(row, { 'f:n': 1 }))['f:n'];

describe('a transaction is local', () => {
  test('with one call for its commit, and none if it only reads', async () => {
    const { held, run } = await pair();
    await held.put('k', { 'f:a': 'old' });
    const commit = vi.spyOn(HolderCalls.prototype, 'commit');
    const read = await run(async (tx) => textOf(await tx.table('t').get('k')));
    expect(read).toEqual({ value: 'old', tso: null, attempts: 1, runs: 1, isLocal: true });
    expect(commit).toHaveBeenCalledTimes(0);
    expect(await run(copying(async () => undefined))).toMatchObject({ runs: 1, isLocal: true });
    expect([commit.mock.calls.length, textOf(await held.get('copy'))]).toEqual([1, 'old']);
  });

  test('also if its caller has options that are not those of the engine', async () => {
    const backup = { to: scratchFolder() };
    const options = { backup, transactions: { txn_spill_bytes: 4096 } };
    const { run } = await pair(options, { ...EAGER, ...options });
    expect(await run((tx) => add(tx))).toMatchObject({ isLocal: true });
  });

  test('in a group, whose members see each other and have a commit each', async () => {
    const { db, held } = await pair();
    const commit = vi.spyOn(HolderCalls.prototype, 'commit');
    const all = await Promise.all(range(1000).map(() => db.transact((tx) => add(tx))));
    all.sort((a, b) => Number(a.tso! - b.tso!));
    expect(all.map(({ value }) => value)).toEqual(range(1000).map((i) => BigInt(i + 1)));
    expect(new Set(all.map(({ tso }) => tso)).size).toBe(1000);
    expect((await held.get('n'))!.int64('f:n')).toBe(1000n);
    // A commit that waits in the holder makes the members after it run again.
    expect(localTransactionsOf(db)).toBeGreaterThan(500);
    expect(commit.mock.calls.length).toBeLessThan(250);
  });

  test('on a table with a TTL, where both have the clock of the machine', async () => {
    const { db, run } = await guestOfProcess();
    await db.admin.createTable({ name: 't', families: [{ name: 'f', TTL: 60 }] });
    await db.table('t').put('gone', { 'f:a': 'x' }, { ts: Date.now() - 61_000 });
    await db.table('t').put('kept', { 'f:a': 'x' });
    await db.table('t').get('warm');
    const result = await run(async (tx) => {
      tx.table('t').put('own', { 'f:a': 'x' });
      return (await tx.table('t').scan()).map(({ rowText }) => rowText);
    });
    expect(result).toMatchObject({ value: ['kept', 'own'], runs: 1, isLocal: true });
  });

  test('and stores the sum that it saw, though the old value expires before its commit', async () => {
    const { db, run } = await guestOfProcess();
    await db.admin.createTable({ name: 't', families: [{ name: 'f', TTL: 60 }] });
    await db.table('t').get('warm');
    const ts = Date.now() - 59_000;
    await db.table('t').put('n', { 'f:n': 5n }, { ts });
    const { value, isLocal } = await run(async (tx) => {
      const sum = await add(tx);
      await sleep(ts + 60_050 - Date.now());
      return sum;
    });
    expect([isLocal, (await db.table('t').get('n'))!.int64('f:n')]).toEqual([true, value]);
  });

  test("with onHidden, a write's own nonce, a time range and a label", async () => {
    const { held, run } = await pair();
    await held.delete('tomb', { ts: 9 });
    await held.put('n', { 'f:n': 5n }, { ts: 7 });
    const onHidden = vi.fn<() => void>();
    const nonce = { group: 3n, nonce: 4n };
    const work = async (tx: WideTransaction) => {
      tx.table('t').put('tomb', { 'f:a': 'x' }, { ts: 8, onHidden });
      return tx.table('t').increment('n', { 'f:n': 1 }, { nonce, timeRange: { min: 8 } });
    };
    const first = await run(work, { label: 'once' });
    expect(first).toMatchObject({ value: { 'f:n': 1n }, runs: 1, isLocal: true });
    expect(await run(work)).toMatchObject({ tso: first.tso, runs: 1, isLocal: true });
    expect([onHidden.mock.calls.length, (await held.get('n'))!.int64('f:n')]).toEqual([1, 1n]);
  });

  test.each<[string, WorkOptions, SharedOptions]>([
    ['attemptsMax is 1', { attemptsMax: 1 }, EAGER],
    ['its isolation is snapshot', { isolation: 'snapshot' }, EAGER],
    ['localReads is false', {}, { localReads: false }],
  ])('unless %s', async (_, options, guest) => {
    const { run } = await pair({}, guest);
    expect(await run((tx) => add(tx), options)).toMatchObject({ runs: 1, isLocal: false });
  });
});

describe('a local transaction gives the results of the holder', () => {
  type Change = (holder: SharedConnection) => Promise<unknown>;
  const purge: Change = async ({ admin }) => {
    await admin.flush('t');
    await admin.compact('t', { major: true });
    await admin.vacuum('t');
  };
  const truncate: Change = ({ admin }) =>
    admin.disableTable('t').then(() => admin.truncateTable('t'));

  test.each<[string, Change, string]>([
    [
      'a purged delete',
      (db) =>
        db
          .table('t')
          .delete('k')
          .then(() => purge(db)),
      'none',
    ],
    ['a truncation', truncate, 'none'],
    ['a flush', ({ admin }) => admin.flush('t'), 'old'],
  ])('it does not commit once its offer has ended, after %s', async (_, change, expected) => {
    const { holder, held, run } = await pair({ historyRetentionMs: 0 });
    await held.put('k', { 'f:a': 'old' });
    const result = await run(copying(() => change(holder)));
    expect(textOf(await held.get('copy'))).toBe(expected);
    expect(result).toMatchObject({ attempts: 1, runs: 2 });
  });

  test.each([0, 3_600_000])(
    'its work goes on after its files are deleted, with a history of %i ms',
    async (historyRetentionMs) => {
      const { holder, held, db, run } = await pair({ historyRetentionMs });
      for (const row of ['j', 'k']) {
        await held.put(row, { 'f:a': 'old', 'f:n': 1n });
        await holder.admin.flush('t');
      }
      await db.table('t').get('warm');
      const standIn = vi.spyOn(HolderCalls.prototype, 'read');
      const seen: unknown[] = [];
      await run(async (tx, count) => {
        const table = tx.table('t');
        table.put('own', { 'f:a': 'own' });
        if (count > 1) return;
        await held.put('k', { 'f:a': 'new' });
        await holder.admin.flush('t');
        await holder.admin.compact('t', { major: true });
        await outsideWork(() => db.table('t').get('warm'));
        table.replace('j', { 'f:a': 'replaced' });
        const reads = [table.get('k').then(textOf), table.exists('j'), add(tx, 'k'), add(tx, 'k')];
        const scan = table.scan().then((rows) => rows.map(textOf));
        for (const read of [...reads, scan]) seen.push(await read.catch(codeOf));
      });
      // Without a history, the holder can only show the present.
      const k = historyRetentionMs > 0 ? 'old' : 'new';
      expect(seen).toEqual([k, true, 2n, 3n, ['replaced', k, 'own']]);
      expect(standIn).toHaveBeenCalled();
      expect((await held.get('k'))!.int64('f:n')).toBe(1n);
    },
  );

  test('its work sees no error when the holder closes', async () => {
    const { holder, held, run } = await pair();
    await held.put('k', { 'f:a': 'old' });
    const seen: unknown[] = [];
    const result = await run(async (tx, count) => {
      if (count === 1) await holder.close();
      seen.push(await tx.table('t').get('k').then(textOf, codeOf));
      return add(tx);
    });
    expect([seen, result.value]).toEqual([['old', 'old'], 1n]);
  });

  test('a conflict is an attempt, and attemptsMax gives the same error', async () => {
    const { held, run } = await pair();
    const disturb = () => held.put('k', { 'f:a': 'new' });
    expect(await run(copying(disturb))).toMatchObject({ attempts: 2, runs: 2 });
    // The disturbing write must not count as a part of the work.
    let wake = (): void => undefined;
    let written = Promise.resolve();
    const next = (): unknown =>
      (written = new Promise<void>((resolve) => (wake = resolve))
        .then(disturb)
        .then(() => void next()));
    next();
    const failing = run((tx) => copying(() => (wake(), written))(tx, 1), { attemptsMax: 2 });
    await expect(failing).rejects.toThrow(/conflicted with other commits 2 times/);
  });

  test("it sees its connection's unawaited write, in one attempt", async () => {
    const { db, run } = await pair();
    for (const value of ['1', '2']) {
      const writing = db.table('t').put('k', { 'f:a': value });
      const result = await run(async (tx) => {
        if (value === '2') await add(tx);
        return textOf(await tx.table('t').get('k'));
      });
      expect(result).toMatchObject({ value, attempts: 1 });
      await writing;
    }
  });

  test('an unfollowed write that invalidates its work is refused in the second run', async () => {
    const { db, held, run } = await pair({}, { ...EAGER, logger: SILENT });
    const failing = run(async (tx) => {
      await add(tx);
      await outsideWork(() => db.table('t').increment('n', { 'f:n': 100 }));
    });
    await expect(failing).rejects.toThrow(/writes that row outside the transaction/);
    expect((await held.get('n'))!.int64('f:n')).toBe(100n);
  });

  test('a run that saw a refused write neither returns nor throws', async () => {
    const { db } = await pair();
    const seats = await declareSeats(db);
    await seats.put('s1', { guest: 'ann' });
    const seen: unknown[] = [];
    const look = async (tx: WideTransaction) => {
      seen.push(await seats.within(tx).get('s2'));
      return seen.at(-1);
    };
    const outcomes = await Promise.all([
      db.transact(async (tx) => seats.within(tx).put('s2', { guest: 'ann' })).catch(codeOf),
      db.transact(look),
      db.transact(async (tx) => ((await look(tx)) === null ? null : Promise.reject(new Error()))),
      db.transact(async (tx) => (await look(tx)) ?? (tx.table('t').put('k', { 'f:a': '' }), null)),
    ]);
    const none = { value: null, attempts: 1 };
    expect(outcomes).toMatchObject(['DuplicateValueException', none, none, none]);
    expect(seen).toContainEqual({ guest: 'ann' });
  });

  test("no run keeps the provisional timestamp of another's cell", async () => {
    const { db } = await guestOfProcess();
    await db.admin.createTable({ name: 't', families: ['f'] });
    await db.table('t').get('warm');
    const slowly = async (tx: WideTransaction) => {
      tx.table('t').put('k', { 'f:a': 'x' });
      for (const until = Date.now() + 5; Date.now() < until;);
    };
    const [, got, scanned] = await Promise.all([
      db.transact(slowly),
      db.transact(async (tx) => [await tx.table('t').get('k')]),
      db.transact((tx) => tx.table('t').scan()),
    ]);
    const { ts } = (await db.table('t').get('k'))!.cells[0]!;
    // They may also have come first.
    for (const row of [...got.value, ...scanned.value]) expect(row?.cells[0]!.ts ?? ts).toBe(ts);
  });

  test('its put wins over a cell that it has read ahead of the clock', async () => {
    const { held, run } = await pair();
    await held.put('k', { 'f:a': 'old' }, { ts: Date.now() + 60_000 });
    await run(async (tx) => {
      await tx.table('t').exists('k');
      tx.table('t').put('k', { 'f:a': 'new' });
    });
    expect(textOf(await held.get('k'))).toBe('new');
  });

  test('a member does not read a put that a marker ahead of the clock may hide', async () => {
    const { db, held } = await pair();
    const ts = Date.now() + 300;
    await held.delete('n', { ts });
    const [, { value }] = await Promise.all([
      db.transact(async (tx) => tx.table('t').put('n', { 'f:n': 5n })),
      db.transact(async (tx) => {
        const exists = await tx.table('t').exists('n');
        while (Date.now() <= ts);
        return exists;
      }),
    ]);
    expect(value).toBe(await held.exists('n'));
  });

  test('an index shows no record that a member has changed beside another commit', async () => {
    const { holder, db } = await pair();
    const seats = await declareSeats(db);
    await seats.put('s1', { guest: 'ann', hall: 'east' });
    const commit = Reflect.get(HolderCalls.prototype, 'commit');
    const held = await declareSeats(holder);
    await seats.get('warm');
    vi.spyOn(HolderCalls.prototype, 'commit').mockImplementationOnce(async function (
      this: HolderCalls,
      ...args
    ) {
      await held.update('s1', { hall: 'west' });
      return commit.apply(this, args);
    });
    const family = (await db.table('seats').get('s1'))!.cells[0]!.family;
    const find = (hall: string) => async (tx: WideTransaction) => {
      await add(tx, hall);
      return (await seats.within(tx).index('byHall').get([hall, 'bob']))?.row ?? null;
    };
    const [renamed, , found] = await Promise.all([
      db.transact(async (tx) => tx.table('seats').put('s1', { [`${family}:guest`]: 'bob' })),
      db.transact(find('north')),
      db.transact(find('west')),
    ]);
    expect(found.value).toBe(found.tso! > renamed.tso! ? 's1' : null);
  });
});

describe('the limits of a group', () => {
  test('a member that waits for a lock delays no other', async () => {
    const { holder, held, db } = await pair({ transactions: { txn_intent_wait_ms: 600_000 } });
    const prepared = holder.transaction({ label: 'lock', isolation: 'serializable' });
    await prepared.begin();
    await prepared.load([{ table: 't', put: 'locked', values: { 'f:a': 'first' } }]);
    await prepared.prepare();
    await db.table('t').get('warm');
    const waitFor = vi.spyOn(HolderCalls.prototype, 'waitFor');
    const blocked = db.transact(async (tx) => tx.table('t').put('locked', { 'f:a': 'second' }));
    const others = await Promise.all(range(3).map(() => db.transact((tx) => add(tx))));
    const later = await db.transact((tx) => add(tx));
    expect([...others, later].map(({ value }) => value)).toEqual([1n, 2n, 3n, 4n]);
    await vi.waitUntil(() => waitFor.mock.calls.length === 1, PATIENT);
    await prepared.rollback();
    await blocked;
    expect([textOf(await held.get('locked')), localTransactionsOf(db)]).toEqual(['second', 5]);
  });

  test('it is bounded in bytes, and counts in the request memory', async () => {
    const { db, held, run } = await pair();
    const commit = vi.spyOn(HolderCalls.prototype, 'commit');
    const admit = vi.spyOn(BatchMemory.prototype, 'admit');
    const put = (row: string, bytes: number) => async (tx: WideTransaction) =>
      tx.table('t').put(row, { 'f:a': 'x'.repeat(bytes) });
    await Promise.all(range(12).map((i) => db.transact(put(`r${i}`, GROUP_BYTES / 4))));
    expect(commit.mock.calls.map(([, members]) => members.length)).toEqual([4, 4, 4]);
    expect(admit.mock.calls).toEqual([[4], [4], [4]]);
    expect(await run(put('large', GROUP_BYTES))).toMatchObject({ attempts: 1, isLocal: false });
    expect(await held.count()).toBe(13);
  });

  test('work that is always void soon runs only in the holder', async () => {
    const { db, held } = await pair({}, {});
    await held.put('k', { 'f:a': 'x' }, { ttl: 3_600_000 });
    let runs = 0;
    for (let i = 0; i < 600; i++) await db.transact(async (tx) => (runs++, tx.table('t').get('k')));
    expect(runs).toBeGreaterThan(600);
    expect(runs).toBeLessThan(750);
  });
});

const ignore = () => undefined;
const SILENT = { debug: ignore, info: ignore, warn: ignore, error: ignore };
