/** The calls that a transaction makes over a socket, and the start of its work before its begin. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { outsideWork } from '../../../src/base/calls/index.ts';
import { codecs, connect, declareTable, orderedKey, required } from '../../../src/index.ts';
import { Operation } from '../../../src/client/rpc/session.ts';
import { SessionResources } from '../../../src/server/cellar/session_resources.ts';
import { DrivenTransaction } from '../../../src/server/cellar/transact.ts';
import { BACKENDS } from '../../support/backends.ts';
import { proxiedServer } from '../../support/proxy.ts';
import { transactRegion } from '../../support/ways.ts';

const VALUES = { 'f:q': 'v' };

/** Returns the number of calls that `run` makes the second time, when the schemas are known. */
async function callsOf(run: () => Promise<unknown>): Promise<number> {
  await run();
  using calls = vi.spyOn(Operation.prototype, 'call');
  await run();
  return calls.mock.calls.length;
}

const REMOTE = BACKENDS.filter(({ name }) => /^(Cellar server|shared, second caller)$/.test(name));

describe.each(REMOTE)('$name', (backend) => {
  async function opened(...names: string[]) {
    const { db, close } = await backend.open();
    onTestFinished(close);
    const fields = { n: required(codecs.long), name: required(codecs.text) };
    const tables = [];
    for (const name of names) {
      const table = await declareTable(db, { name, key: orderedKey('int', 'int'), fields });
      for (let i = 0; i < 10; i++) await table.put([0, i], { n: 100n, name });
      tables.push(table);
    }
    return { db, tables };
  }

  test('a transfer takes a call for each read that it awaits, and one to commit', async () => {
    const {
      db,
      tables: [accounts],
    } = await opened('accounts');
    const [a, b] = [
      [0, 1],
      [0, 2],
    ];
    const transfer = (read) => () =>
      accounts.transact([0], async (tx) => {
        const [from, to] = await read(tx);
        await tx.update(a, { n: from.n - 1n });
        await tx.update(b, { n: to.n + 1n });
      });
    const add = (key, n) => ({
      increment: orderedKey('int', 'int').encode(key),
      amounts: { 'd:n': n },
    });
    const conditions = [{ row: add(a, 0).increment, column: 'd:n', operator: 'LESS', value: 0n }];
    expect([
      await callsOf(transfer(async (tx) => [await tx.get(a), await tx.get(b)])),
      await callsOf(transfer((tx) => Promise.all([tx.get(a), tx.get(b)]))),
      await callsOf(() => db.table('accounts').mutateRows([add(a, -1), add(b, 1)], { conditions })),
    ]).toEqual([3, 2, 1]);
    expect((await accounts.getMany([a, b])).map(({ n }) => n)).toEqual([94n, 106n]);
  });

  test('a read after many puts travels with the begin', async () => {
    const { db, tables } = await opened('lines');
    const work = (tx) => {
      for (let i = 0; i < 200; i++) tables[0].within(tx).put([1, i], { n: 1n, name: 'a' });
      return tables[0].within(tx).get([1, 199]);
    };
    expect(await callsOf(() => db.transact(work))).toBe(2);
  });

  test('a TPC-C order of ten lines takes three calls', async () => {
    const { db, tables } = await opened(
      'items',
      'warehouses',
      'districts',
      'customers',
      'stock',
      'lines',
    );
    const keys = Array.from({ length: 10 }, (_, i) => [0, i]);
    const order = () =>
      db.transact(async (tx) => {
        const [items, warehouses, districts, customers, stock, lines] = tables.map((one) =>
          one.within(tx),
        );
        const prices = await items.getMany(keys);
        const [stocked, district] = await Promise.all([
          stock.getMany(keys),
          ...[districts, warehouses, customers].map((table) => table.get([0, 0])),
        ]);
        for (const [i, key] of keys.entries()) {
          await stock.update(key, { n: stocked[i].n - 1n });
          lines.put([Number(district.n), i], prices[i]);
        }
        await districts.update([0, 0], { n: district.n + 1n });
      });
    expect(await callsOf(order)).toBe(3);
    expect([(await tables[4].get([0, 9])).n, await tables[5].count()]).toEqual([98n, 30]);
  });
});

describe('work that starts before its begin is answered', () => {
  /** Returns a connection that has learned the server's tables in a first transaction. */
  async function warmed(options = {}) {
    const proxy = await proxiedServer();
    const db = await connect(proxy.url, options);
    onTestFinished(() => db.close().then(() => proxy[Symbol.asyncDispose]()));
    await db.transact(async (tx) => tx.table('t').put('n', { 'f:n': 0n }));
    return { db, proxy, store: proxy.store };
  }

  test('conflicts with a commit that its read outside the transaction has missed', async () => {
    const { db } = await warmed();
    const table = db.table('t');
    let runs = 0;
    await db.transact(async (tx) => {
      const outside = outsideWork(() => table.get('n'));
      if (runs++ === 0) void outsideWork(() => table.increment('n', { 'f:n': 1 }));
      await tx.table('t').get('n');
      tx.table('t').put('n', { 'f:n': (await outside).int64('f:n') + 1n });
    });
    expect((await table.get('n')).int64('f:n')).toBe(2n);
  });

  const UNUSABLE = [
    ['a missing table', null, (admin) => admin.createTable({ name: 'u', families: ['g'] }), 'u'],
    ['a missing family', null, (admin) => admin.addFamily('t', 'g'), 't'],
    [
      'a disabled table',
      (admin) =>
        admin.createTable({ name: 'u', families: ['g'] }).then(() => admin.disableTable('u')),
      (admin) => admin.enableTable('u'),
      'u',
    ],
  ];

  test.each(UNUSABLE)('is not told of %s that is usable by now', async (_, spoil, mend, name) => {
    const { db, store } = await warmed();
    await spoil?.(store.admin);
    await db.transact((tx) => tx.table('t').get('n'));
    await mend(store.admin);
    const errors = [];
    const { attempts } = await db.transact(async (tx) => {
      try {
        tx.table(name).put('a', { 'g:q': 'v' });
        await tx.table(name).increment('a', { 'g:n': 1 });
      } catch (error) {
        errors.push(error);
      }
    });
    expect([errors, attempts]).toEqual([[], 1]);
    expect((await store.table(name).get('a')).int64('g:n')).toBe(1n);
  });

  test.each(UNUSABLE)('can catch %s, and go on', async (_, spoil, __, name) => {
    const { db, store } = await warmed();
    await spoil?.(store.admin);
    const seen = [];
    const work = async (tx) => {
      let code = null;
      try {
        tx.table(name).put('a', { 'g:q': 'v' });
      } catch (error) {
        ({ code } = error);
      }
      tx.table('t').put('b', VALUES);
      seen.push(await tx.table('t').exists('b').catch(String));
      return code;
    };
    const { value } = await store.transact(work);
    await store.table('t').delete('b');
    expect(value).toMatch(/Exception$/);
    expect(await db.transact(work)).toMatchObject({ value, attempts: 2 });
    expect(await db.transact(work)).toMatchObject({ value, attempts: 1 });
    expect(seen).toEqual([true, true, true, true]);
  });

  test('runs once with attemptsMax: 1, although a table has gone', async () => {
    const { db, store } = await warmed();
    await store.admin.disableTable('t');
    const work = vi.fn(async (tx) => tx.table('t').put('a', VALUES));
    const code = 'TableNotEnabledException';
    await expect(db.transact(work, { attemptsMax: 1 })).rejects.toMatchObject({ code });
    expect(work).toHaveBeenCalledOnce();
  });

  test('runs once after a split, and after a change of another table', async () => {
    const { db, store } = await warmed();
    await store.admin.createTable({ name: 'u', families: ['f'] });
    await store.admin.split('t', 'c');
    expect((await db.table('t').transact('b', async (tx) => tx.put('b', VALUES))).attempts).toBe(1);
  });

  test('can catch the refusal of a row or a scan of another region', async () => {
    const { db, store } = await warmed();
    const { value } = await db.table('t').transact('a', async (tx) => {
      tx.put('a', VALUES);
      try {
        return tx.put('z', VALUES);
      } catch (error) {
        return error.code;
      }
    });
    expect([value, await store.table('t').exists('a')]).toEqual(['WrongRegionException', true]);
    await store.admin.split('t', 'a5');
    const scan = db.table('t').transact('a', (tx) => tx.scan({ prefix: 'a' }));
    await expect(scan).rejects.toMatchObject({ code: 'WrongRegionException' });
  });

  test('can scan beyond its region if it reaches its limit in records', async () => {
    const { db, store } = await warmed();
    const fields = { n: required(codecs.int) };
    const table = await declareTable(db, { name: 'u', fields });
    for (const key of 'abz') await table.put(key, { n: 1 });
    await store.admin.split('u', 'm');
    // With a filter, the client counts the records, and the server does not know the limit.
    const range = { stop: 'zz', filter: 'PageFilter(9)' };
    const scan = (limit) => transactRegion(table, (tx) => tx.scan({ ...range, limit }));
    for (let i = 0; i < 2; i++) expect((await scan(2)).value).toHaveLength(2);
    const errors = [];
    await transactRegion(table, (tx) =>
      tx.scan({ ...range, limit: 2 }).catch((one) => errors.push(one)),
    );
    expect(errors).toEqual([]);
    await expect(scan(3)).rejects.toMatchObject({ code: 'WrongRegionException' });
  });

  test("counts a record's ttl from its write, however long the first read took", async () => {
    const { db } = await warmed();
    const [fields, ttl] = [{ n: codecs.int }, 60_000];
    const table = await declareTable(db, { name: 'u', fields, ttl: '1m', expiry: 'record' });
    const put = () => table.transact('a', async (tx) => tx.put('a', { n: 1 }));
    await put();
    using slow = vi.spyOn(DrivenTransaction.prototype, 'callAll');
    slow.mockImplementationOnce(async function (...args) {
      await sleep(500);
      return this.callAll(...args);
    });
    const startMs = Date.now();
    await put();
    const deadline = parseInt((await db.table('u').get('a')).text('d::expiry'));
    expect(deadline - ttl - startMs).toBeGreaterThan(400);
  });

  test('reads the columns that it names, whatever their bytes', async () => {
    const { db } = await warmed();
    const names = ['f:a', 'f:a b', 'f:a:b', 'f:é', 'f:'];
    await db.table('t').put('r', Object.fromEntries(names.map((name) => [name, name])));
    const reads = [...names.map((name) => [name]), ['f'], ['f:a', 'f:a:b']];
    const read = (table) =>
      Promise.all(reads.map(async (columns) => (await table.get('r', { columns })).toJSON()));
    expect((await db.transact((tx) => read(tx.table('t')))).value).toEqual(
      await read(db.table('t')),
    );
  });

  test('gets the error of a begin that fails, in all its operations', async () => {
    const { db, store } = await warmed();
    await store.admin.disableTable('t');
    const codes = [];
    const work = async (tx) => {
      for (const row of ['a', 'a1']) await tx.get(row).catch(({ code }) => codes.push(code));
    };
    const code = 'TableNotEnabledException';
    await expect(db.table('t').transact('a', work)).rejects.toMatchObject({ code });
    expect(codes).toEqual([code, code]);
  });

  test('keeps the order of many operations, of which each fails alone', async () => {
    const { db } = await warmed();
    const { value } = await db.transact((tx) => {
      const table = tx.table('t');
      const refused = table.get('n', { columns: ['no:q'] }).catch(({ code }) => code);
      const sums = Array.from({ length: 1000 }, () => table.increment('n', { 'f:n': 1 }));
      return Promise.all([refused, ...sums.map(async (sum) => Number((await sum)['f:n']))]);
    });
    expect(value).toEqual([
      'NoSuchColumnFamilyException',
      ...Array.from({ length: 1000 }, (_, i) => i + 1),
    ]);
  });

  test('applies its first operations once if their response is lost', async () => {
    const { db, proxy, store } = await warmed({ retryWrites: true });
    proxy.loseNextResponse();
    const { attempts } = await db.transact((tx) => tx.table('t').increment('n', { 'f:n': 1 }));
    expect([attempts, (await store.table('t').get('n')).int64('f:n')]).toEqual([1, 1n]);
  });

  test('leaves no transaction behind if its begin times out', async () => {
    const { db, proxy } = await warmed();
    using release = vi.spyOn(SessionResources.prototype, 'release');
    proxy.loseNextResponse(() => undefined);
    const read = db.withOptions({ timeoutMs: 300 }).transact((tx) => tx.table('t').get('n'));
    await expect(read).rejects.toMatchObject({ code: 'TimeoutException' });
    await expect.poll(() => release.mock.calls[0]?.[0]).toMatch(/^transaction/);
  });
});
