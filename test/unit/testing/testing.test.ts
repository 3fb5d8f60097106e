import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { DiskFullException, IllegalArgumentException, startServer } from '../../../src/index.ts';
import { TestClock, TestMachine, storeFixture } from '../../../src/testing/index.ts';

const TABLE = { name: 't', families: ['f'] };
const YEAR_MS = 365 * 86_400_000;

describe('storeFixture', () => {
  const clock = new TestClock(new Date('2020-01-01'));
  const store = storeFixture(
    { beforeAll, beforeEach, afterAll },
    {
      clock,
      async setUp(db) {
        await db.admin.createTable(TABLE);
        await db.table('t').put('given', { 'f:q': '1' });
      },
    },
  );

  test.each([1, 2])('begins with what setUp left, and follows the clock: test %i', async () => {
    const table = store.db.table('t');
    expect((await table.scan().toArray()).map((row) => row.rowText)).toEqual(['given']);
    await table.delete('given');
    await table.put('kept', { 'f:q': '1' });
    await table.put('expiring', { 'f:q': '1' }, { ttl: YEAR_MS });
    expect((await table.get('kept'))?.cells[0]?.ts).toBe(BigInt(clock.nowMs()));
    clock.advance(YEAR_MS - 1);
    expect(await table.exists('expiring')).toBe(true);
    clock.advance(2);
    expect(await table.exists('expiring')).toBe(false);
  });
});

describe('TestMachine', () => {
  test.each([
    { end: 'crash', rows: ['FSYNC_WAL'] },
    { end: 'kill', rows: ['FSYNC_WAL', 'SYNC_WAL'] },
  ] as const)('a $end keeps $rows', async ({ end, rows }) => {
    const machine = new TestMachine();
    const db = await machine.open('/data', { asyncSyncMs: 60_000 });
    await db.admin.createTable(TABLE);
    for (const durability of ['FSYNC_WAL', 'SYNC_WAL', 'SKIP_WAL'] as const) {
      await db.table('t').put(durability, { 'f:q': '1' }, { durability });
    }
    await machine[end]();
    await expect(db.table('t').put('late', { 'f:q': '1' })).rejects.toThrow('the store is closed');
    const again = await machine.open();
    expect(again.recovery.cleanClose).toBe(false);
    expect((await again.table('t').scan().toArray()).map((row) => row.rowText)).toEqual(rows);
    await again.close();
  });

  test('every write acknowledged around a torn crash is there after it', async () => {
    const machine = new TestMachine({ seed: 7 });
    const acknowledged: string[] = [];
    for (let round = 0; round < 8; round++) {
      const db = await machine.open();
      await db.admin.createTable(TABLE, { ifNotExists: true });
      const table = db.table('t');
      expect(await table.getMany(acknowledged)).not.toContain(null);
      const put = (row: string) =>
        table.put(row, { 'f:q': '1' }).then(() => acknowledged.push(row));
      await put(`${round}`);
      const racing = Promise.allSettled([put(`${round}a`), db.admin.flush(), put(`${round}b`)]);
      for (let turn = 0; turn < round; turn++) await new Promise(setImmediate);
      await machine.crash({ keepUnsynced: 0.5 });
      await racing;
    }
  });

  test('the disk can be full', async () => {
    const machine = new TestMachine();
    const db = await machine.open();
    await db.admin.createTable(TABLE);
    machine.disk.capacityBytes = machine.disk.usedBytes;
    await expect(db.table('t').put('a', { 'f:q': Buffer.alloc(2 ** 21) })).rejects.toThrow(
      DiskFullException,
    );
    await machine.kill();
  });

  test('a server runs on it', async () => {
    const machine = new TestMachine({ now: 1_000_000 });
    const server = await startServer({ env: machine.env });
    await server.connection.admin.createTable(TABLE);
    await server.connection.table('t').put('a', { 'f:q': '1' });
    expect((await server.connection.table('t').get('a'))?.cells[0]?.ts).toBe(1_000_000n);
    await server.close();
  });

  test('bad arguments are refused', async () => {
    expect(() => new TestClock(new Date('no'))).toThrow(IllegalArgumentException);
    expect(() => new TestClock().advance(-1)).toThrow(IllegalArgumentException);
    await expect(new TestMachine().crash({ keepUnsynced: 50 })).rejects.toThrow(/probability/);
  });
});

test.each([undefined, false])('an operation passes if failWhen returns %s', async (answer) => {
  const machine = new TestMachine();
  machine.disk.failWhen = () => answer as never;
  const db = await machine.open();
  await db.admin.createTable({ name: 't', families: ['d'] });
  await db.table('t').put('r', { 'd:q': 'v' });
  expect(await db.table('t').count()).toBe(1);
  await db.close();
});
