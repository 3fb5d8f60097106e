/** `openShared` within one process: the two roles, and a holder that closes. */
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { outsideWork } from '../../../src/base/calls/index.ts';
import { ConnectionException } from '../../../src/client/errors.ts';
import { readHolderRecord } from '../../../src/io/index.ts';
import { dialHolder } from '../../../src/client/index.ts';
import { Unanswered } from '../../../src/client/rpc/channel.ts';
import { Operation } from '../../../src/client/rpc/session.ts';
import { open, openShared } from '../../../src/index.ts';
import type { SharedConnection, SharedOptions } from '../../../src/index.ts';
import { EAGER } from '../../support/local_reads.ts';
import { PATIENT, scratchFolder } from '../../support/processes.ts';

let reading: SharedOptions = {};

/** Lets the callers of the current suite read so. */
function useReading(kind: 'usual' | 'local') {
  beforeAll(() => {
    reading = kind === 'local' ? EAGER : {};
    return () => void (reading = {});
  });
}

async function join(folder: string, options?: SharedOptions) {
  const db = await openShared(folder, { ...reading, ...options });
  onTestFinished(() => db.close());
  return db;
}

/** Returns callers of a new store with table `t`; the first is the holder. */
async function callers(count: number, options?: SharedOptions) {
  const folder = path.join(scratchFolder(), 'store');
  const all: SharedConnection[] = [];
  while (all.length < count) all.push(await join(folder, options));
  await all[0]!.admin.createTable({ name: 't', families: ['f'], SPLITS: ['m'] });
  expect(all.map(({ isHolder }) => isHolder)).toEqual(all.map((_, i) => i === 0));
  return { folder, all };
}

const rowOf = (i: number) => `r${String(i).padStart(4, '0')}`;
const puts = (count: number, value: string) =>
  Array.from({ length: count }, (_, i) => ({ put: rowOf(i), values: { 'f:a': value } }));

describe.each([
  [0, 'usual'],
  [1, 'usual'],
  [1, 'local'],
] as const)('caller %i with %s reads', (role, kind) => {
  useReading(kind);

  test('has the asynchronous methods of an embedded store, with its results and errors', async () => {
    const { all } = await callers(2);
    await using model = await open();
    await model.admin.createTable({ name: 't', families: ['f'], SPLITS: ['m'] });
    const text = (result) => result?.text('f:a') ?? null;
    const steps = [
      (db) =>
        db
          .table('t')
          .put('a', { 'f:a': '1' })
          .then((tso) => typeof tso),
      (db) =>
        db
          .table('t')
          .append('a', { 'f:a': '2' })
          .then(({ result }) => text(result)),
      (db) => db.table('t').put('a', { 'g:a': '1' }),
      (db) => db.table('t').put('', { 'f:a': '1' }),
      (db) => db.table('t').get('a', { colums: [] }),
      (db) =>
        db
          .table('t')
          .getMany(['a', 'b'])
          .then((rows) => rows.map(text)),
      (db) => db.table('absent').get('a'),
      (db) =>
        db
          .table('t')
          .scan({ filter: "PrefixFilter('a')" })
          .toArray()
          .then((rows) => rows.map(text)),
      (db) => db.table('t').mutateRows(['a', 'z'].map((put) => ({ put, values: { 'f:a': 'x' } }))),
      (db) => db.transact(async (tx) => text(await tx.table('t').get('a'))),
      (db) => db.transact(async () => Promise.reject(new RangeError('own'))),
      (db) => db.transact(async () => 1, { atempts: 1 }),
      (db) => db.admin.createTable({ name: 't', families: ['f'] }),
      (db) => db.admin.createTable({ name: 't', families: ['g'] }, { ifNotExists: true }),
      async (db) => (await db.status()).regions >= 2,
    ];
    const outcome = (db, step) =>
      step(db).catch((error) => [
        error.constructor.name,
        error.message.replace(/[\da-f]{32}/, 'REGION'),
      ]);
    for (const step of steps) {
      expect(await outcome(all[role], step), String(step)).toEqual(await outcome(model, step));
    }
  });

  test('refuses what the other role could not do', async () => {
    const table = (await callers(2)).all[role]!.table('t');
    const filter = () => ({ filterCell: () => 0 });
    await expect(table.get('a', { filter })).rejects.toThrow('written in JavaScript');
    await expect(table.transact('a', (tx) => tx.get('a', { filter }))).rejects.toThrow(
      'written in JavaScript',
    );
    expect('getSync' in table).toBe(false);
  });

  test('may reuse its arguments at once', async () => {
    const table = (await callers(2)).all[role]!.table('t');
    const bytes = Buffer.from('a');
    const written = table.put(bytes, { 'f:a': bytes });
    bytes.write('b');
    await written;
    expect((await table.get('a'))?.text('f:a')).toBe('a');
  });

  test('backs up to a path relative to its own working directory', async () => {
    const { folder, all } = await callers(2);
    await all[role]!.backups.create(path.relative('.', `${folder}.backups`));
    expect(existsSync(`${folder}.backups`)).toBe(true);
  });

  test('finishes its writes when it closes, and refuses later ones', async () => {
    const { all } = await callers(2);
    const db = all[role]!;
    const written = Promise.all(puts(50, 'v').map((one) => db.table('t').put(one.put, one.values)));
    await Promise.all([db.close(), db.close(), written]);
    await expect(db.table('t').get('a')).rejects.toThrow('the connection is closed');
    expect(await all[1 - role]!.table('t').count()).toBe(50);
  });
});

describe.each(['usual', 'local'] as const)('when the holder closes, with %s reads', (kind) => {
  useReading(kind);

  test('one idle caller takes over', async () => {
    const [holder, ...others] = (await callers(4)).all;
    await holder!.close();
    await vi.waitUntil(() => others.some(({ isHolder }) => isHolder), PATIENT);
    for (const db of others) await db.table('t').increment('n', { 'f:n': 1 });
    // Any of them may win, and only the two that did not can read locally.
    for (const db of others) expect((await db.table('t').get('n'))?.int64('f:n')).toBe(3n);
    expect(others.filter(({ isHolder }) => isHolder)).toHaveLength(1);
  });

  test('writes that were not awaited keep their order, and happen once', async () => {
    const { all } = await callers(4);
    const table = all[3]!.table('t');
    const writes: Promise<unknown>[] = [];
    let isDone = false;
    const closing = (async () => {
      for (const db of all.slice(0, 3)) await db.close();
      await vi.waitUntil(() => all[3]!.isHolder, PATIENT);
    })().finally(() => (isDone = true));
    while (!isDone) {
      for (let i = 0; i < 3; i++)
        writes.push(table.append('a', { 'f:a': `${writes.length} ` }, { returnResults: false }));
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    await Promise.all([closing, ...writes]);
    expect((await table.get('a'))?.text('f:a')).toBe(writes.map((_, i) => `${i} `).join(''));
  });

  test('no schema change has an unknown outcome', async () => {
    const { all } = await callers(5);
    const { admin } = all[4]!;
    let count = 0;
    let isDone = false;
    const lane = async () => {
      while (!isDone) await admin.createNamespace(`n${count++}`);
    };
    const lanes = Promise.all([lane(), lane(), lane()]);
    for (const db of all.slice(0, 4)) await db.close();
    isDone = true;
    await lanes;
    expect(await admin.listNamespaces()).toHaveLength(count + 2);
  });

  test.each([false, true])('a scan goes on at its moment (reversed: %s)', async (reversed) => {
    const [holder, db] = (await callers(2)).all;
    const table = db!.table('t');
    await table.batch(puts(200, 'old'));
    const scanner = table.scan({ reversed, maxResultSizeBytes: 500 });
    const first = await scanner.nextBatch(5);
    await table.batch([...puts(300, 'new'), { delete: rowOf(100) }]);
    await holder!.close();
    const seen = [...first, ...(await scanner.toArray())];
    const wanted = puts(200, 'old').map(({ put }) => `${put} old`);
    expect(seen.map((row) => `${row.rowText} ${row.text('f:a')}`)).toEqual(
      reversed ? wanted.reverse() : wanted,
    );
  });

  test('a scan of a store that was idle shows no cell that had expired', async () => {
    const [holder, db] = (await callers(2)).all;
    const table = db!.table('t');
    await table.batch([
      ...puts(100, 'v'),
      { put: 'z', values: { 'f:a': 'v' }, options: { ttl: 50 } },
    ]);
    await vi.waitUntil(async () => !(await table.exists('z')), PATIENT);
    const scanner = table.scan({ maxResultSizeBytes: 500 });
    const first = await scanner.nextBatch(1);
    await holder!.close();
    expect([...first, ...(await scanner.toArray())]).toHaveLength(100);
  });

  test('a feed goes on with no commit missing or repeated', async () => {
    const { all } = await callers(3, { oracle: { enable_feature_binlog: true } });
    const db = all[2]!;
    const written: bigint[] = [];
    const seen: bigint[] = [];
    const write = async () => written.push(await db.table('t').put('a', { 'f:a': 'v' }));
    await write();
    await write();
    for await (const change of db.changes({ from: written[0]!, follow: true, tables: ['t'] })) {
      if (change.kind !== 'commit') continue;
      if (seen.push(change.tso) === 8) break;
      if (seen.length === 2 || seen.length === 5)
        await all.find((one) => one.isHolder && one !== db)?.close();
      if (written.length < 8) await write();
    }
    expect(seen).toEqual(written);
  });

  test.each(['reads', 'commits'])('a transaction that then %s runs again', async (next) => {
    const [holder, db] = (await callers(2)).all;
    const result = await db!.transact(async (tx) => {
      const sums = await tx.table('t').increment('n', { 'f:n': 1 });
      await holder!.close();
      if (next === 'reads') await tx.table('t').get('n');
      return sums['f:n'];
    });
    expect(result).toMatchObject({ value: 1n, attempts: 2 });
    expect((await db!.table('t').get('n'))?.int64('f:n')).toBe(1n);
  });

  test.each(['reads', 'commits'])(
    "the holder's own transaction that %s after a handover runs again",
    async (next) => {
      const { folder, all } = await callers(1);
      const db = all[0]!;
      let isFirst = true;
      const result = await db.transact(async (tx) => {
        const sums = await tx.table('t').increment('n', { 'f:n': 1 });
        if (isFirst) {
          const record = (await readHolderRecord(folder))!;
          (await dialHolder(record, 'handOver', new AbortController().signal))?.destroy();
          await expect.poll(() => readHolderRecord(folder), PATIENT).not.toEqual(record);
        }
        isFirst = false;
        // The handover must not wait for this work, which waits for the next holder.
        await outsideWork(() => db.table('t').get('n'));
        if (next === 'reads') await tx.table('t').get('n');
        return sums['f:n'];
      });
      expect(result).toMatchObject({ value: 1n, attempts: 2 });
      expect((await db.table('t').get('n'))?.int64('f:n')).toBe(1n);
    },
  );

  test.each([undefined, { group: 1n, nonce: 2n }])(
    'a transaction whose response was lost returns what it committed (own nonce: %o)',
    async (nonce) => {
      const [holder, db] = (await callers(2)).all;
      const call = Reflect.get(Operation.prototype, 'call');
      using _lost = vi.spyOn(Operation.prototype, 'call').mockImplementation(async function (
        this: Operation,
        ...args
      ) {
        const response = await call.apply(this, args);
        if (this.what !== 'transactEnd' || !holder!.isHolder) return response;
        await holder!.close();
        throw new Unanswered(new ConnectionException('the response was lost'), true);
      });
      const result = await db!.transact(async (tx) =>
        tx.table('t').increment('n', { 'f:n': 1 }, nonce && { nonce }),
      );
      const [cell] = (await db!.table('t').get('n'))!.cells;
      expect(result).toEqual({ value: { 'f:n': 1n }, attempts: 1, tso: cell!.tso });
    },
  );

  test('a folder that was removed does not come back empty, and another store is refused', async () => {
    const { folder, all } = await callers(2);
    await (await open(`${folder}.other`)).close();
    renameSync(folder, `${folder}.moved`);
    await all[0]!.close();
    await expect(all[1]!.table('t').put('a', { 'f:a': 'v' })).rejects.toThrow('holds no store');
    expect(existsSync(folder)).toBe(false);
    renameSync(`${folder}.other`, folder);
    await expect(all[1]!.admin.listTables()).rejects.toThrow('holds another store');
    rmSync(folder, { recursive: true });
    renameSync(`${folder}.moved`, folder);
    expect(await all[1]!.admin.listTables()).toEqual(['t']);
  });
});

describe('a caller with local reads', () => {
  useReading('local');

  test('answers them itself, also under the next holder', async () => {
    const [first, ...others] = (await callers(3)).all;
    const expectLocalRead = async (db: SharedConnection, value: string) => {
      const before = db.localReadCount;
      await vi.waitFor(async () => {
        expect((await db.table('t').get('r'))?.text('f:a')).toBe(value);
        expect(db.localReadCount).toBeGreaterThan(before);
      }, PATIENT);
    };
    await first!.table('t').put('r', { 'f:a': 'first' });
    for (const db of others) await expectLocalRead(db, 'first');
    await first!.close();
    await others[0]!.table('t').put('r', { 'f:a': 'next' });
    await vi.waitFor(() => expect(others.filter((db) => db.isHolder)).toHaveLength(1), PATIENT);
    await expectLocalRead(
      others.find((db) => !db.isHolder)!,
      'next',
    );
  });
});

describe('opening', () => {
  test('callers that create a store together get one store', async () => {
    const folder = path.join(scratchFolder(), 'a', 'b');
    const all = await Promise.all(Array.from({ length: 6 }, () => join(folder)));
    expect(all.filter(({ isHolder }) => isHolder)).toHaveLength(1);
    expect(new Set(all.map(({ transactions }) => transactions.serverId)).size).toBe(1);
  });

  test('folders whose long paths differ only at the end stay apart', async () => {
    const parent = path.join(scratchFolder(), ...Array.from({ length: 8 }, () => 'ü'.repeat(100)));
    mkdirSync(parent, { recursive: true });
    for (const name of ['a', 'b']) {
      await (await join(`${parent}/${name}`)).admin.createTable({ name, families: ['f'] });
    }
    for (const name of ['a', 'b']) {
      expect(await (await join(`${parent}/${name}`)).admin.listTables()).toEqual([name]);
    }
  });

  test("a copy of the open folder does not lead to the original's holder", async () => {
    const { folder, all } = await callers(1);
    await all[0]!.table('t').put('a', { 'f:a': 'both' });
    cpSync(folder, `${folder}.copy`, { recursive: true });
    expect(readFileSync(`${folder}.copy/tmp/holder.json`, 'utf8')).toContain('secret');
    const copies = await Promise.all([1, 2, 3].map(() => join(`${folder}.copy`)));
    for (const db of copies) await db.table('t').append('a', { 'f:a': '+' });
    expect((await copies[0]!.table('t').get('a'))?.text('f:a')).toBe('both+++');
    expect((await all[0]!.table('t').get('a'))?.text('f:a')).toBe('both');
  });

  test('open and openShared refuse each other, and say what to do', async () => {
    const { folder, all } = await callers(1);
    await expect(open(folder)).rejects.toThrow(/\(this very process\).*with openShared/);
    await all[0]!.close();
    await using _plain = await open(folder);
    await expect(openShared(folder, { timeoutMs: 600 })).rejects.toMatchObject({
      code: 'FolderLockedException',
      message: expect.stringMatching(/this very process.*openShared in all of them/),
    });
  });

  test.each([
    [{ durabilty: 'SYNC_WAL' }, 'durabilty'],
    [{ memstoreBytes: 1 }, 'memstoreBytes'],
    [{ salvage: true }, 'use open'],
    [{ timeoutMs: 0 }, 'timeoutMs'],
    [{ transactions: { misspelt: 1 } }, 'misspelt'],
  ])('a second caller is refused %o', async (options, words) => {
    const { folder } = await callers(1);
    await expect(openShared(folder, options as SharedOptions)).rejects.toThrow(words);
  });
});
