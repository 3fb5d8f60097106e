/** Errors and warnings of a declared table name it, and show its keys as the program wrote them. */
import { describe, expect, test } from 'vitest';
import { outsideWork } from '../../../src/base/calls/index.ts';
import { codecs, declareTable, mapOf, orderedKey, required } from '../../../src/index.ts';
import { IllegalArgumentException } from '../../../src/index.ts';
import { WAYS, reach, reachStore, transactRegion } from '../../support/ways.ts';

const key = orderedKey('text', 'int');
const [BOB, ANN, ZED] = [
  ['bob', 7],
  ['ann', 1],
  ['zed', 2],
] as const;
const FIELDS = { owner: required(codecs.text), n: codecs.long, doc: codecs.json() };
const ACCOUNTS = { name: 'accounts', key, fields: FIELDS };
const ONE = { owner: 'x' };
const AHEAD = { ts: Date.UTC(2200, 0) };

/** Returns the messages that lack the table or a wanted text, or have an encoded key or a control. */
async function unreadable(calls: readonly [() => unknown, ...string[]][]): Promise<string[]> {
  const found: string[] = [];
  for (const [call, ...wanted] of calls) {
    let message = 'no error';
    try {
      await call();
    } catch (error) {
      ({ message } = error);
      expect(error.stack).toContain(message);
    }
    const hasAll = ['able accounts', ...wanted].every((text) => message.includes(text));
    if (!hasAll || /\p{Cc}|4(bob|ann|zed)/u.test(message))
      found.push(`${String(call)}: ${message}`);
  }
  return found;
}

describe.each(['open', 'shared', 'connect', 'native'] as const)('%s', (way) => {
  async function setUp(options = {}, declaration = {}) {
    const { db, store } = await reachStore(way, options);
    const t = await declareTable(db, { ...ACCOUNTS, ...declaration });
    await t.put(ANN, ONE);
    return { db, store, t, raw: store.table('accounts') };
  }

  test('absent records, and lists of operations', async () => {
    const { t } = await setUp({ strict: true });
    const update = { update: BOB, values: ONE };
    const other = { update: ['bob', 8], values: ONE };
    const calls = [
      [() => t.update(BOB, ONE), 'record [bob, 7] of table accounts: it does not exist'],
      [() => t.increment(BOB, { n: 1 }), '[bob, 7]'],
      [() => t.transact({ prefix: ['bob'] }, (tx) => tx.update(BOB, ONE)), '[bob, 7]'],
      [() => t.batch([update], { throwOnError: true }), '[bob, 7]'],
      [() => t.mutateRows([update]), '[bob, 7]'],
      [() => t.mutateRows([update, other]), '[bob, 7], [bob, 8]'],
      [() => t.mutateRows([update, update]), '[bob, 7] twice'],
      [() => t.mutateRows([{ delete: BOB }, { delete: ANN }]), '[bob, 7] and [ann, 1]'],
    ];
    expect(await unreadable(calls)).toEqual([]);
  });

  test('prefixes', async () => {
    const { t } = await setUp({ strict: true });
    const inBob = (work) => () => t.transact({ prefix: ['bob'] }, work);
    const calls = [
      [inBob((tx) => tx.get(ANN)), 'prefix [bob]', 'row [ann, 1]'],
      [inBob((tx) => tx.count({ prefix: ['ann'] })), 'from [ann]'],
      [inBob((tx) => tx.count({ start: BOB, stop: ['zed'] })), 'up to [zed]'],
      [() => t.transact(['bob'], (tx) => tx.get(ANN)), 'prefix [bob]', 'row [ann, 1]'],
    ];
    expect(await unreadable(calls)).toEqual([]);
  });

  test('regions', async () => {
    const { t, store } = await setUp();
    await store.admin.split('accounts', key.encode(ZED));
    const region = '(from the start up to [zed])';
    const calls = [
      [() => t.mutateRows([{ delete: BOB }, { delete: ZED }]), region, '[zed, 2]'],
      [() => transactRegion(t, (tx) => tx.put(ZED, ONE)), region, '[zed, 2]'],
    ];
    const scan = () => transactRegion(t, (tx) => tx.count({ start: BOB, stop: ZED }));
    if (way === 'native') calls.push([scan, 'not available']);
    else
      calls.push(
        [scan, region, '[zed, 2]'],
        [() => transactRegion(t, (tx) => tx.get(ZED)), region, '[zed, 2]'],
      );
    expect(await unreadable(calls)).toEqual([]);
  });

  test('stored rows that do not fit', async () => {
    const fields = { ...FIELDS, tags: mapOf(codecs.long) };
    const { db, t, raw } = await setUp({}, { fields });
    await raw.put(key.encode(BOB), { 'd:owner': 'x', 'd:doc': '\x1b{', 'd:n': 'x' });
    await raw.put(key.encode(ZED), { 'd:owner': 'x', 'tags:a\nb': 'x' });
    await raw.put('other', { 'd:owner': 'x' });
    const strictly = { ...fields, n: required(codecs.long) };
    const calls = [
      [() => t.get(BOB, { select: ['doc'] }), 'doc of row [bob, 7]'],
      [() => t.scan({ prefix: ['bob'] }).toArray(), '[bob, 7]'],
      [() => t.scan({ start: ['zzz'] }).toArray(), 'other'],
      [() => t.history(BOB, 'n'), '[bob, 7]'],
      [() => t.count({ where: { doc: { eq: { a: 1, b: 2 } } } }), '[bob, 7]'],
      [() => t.get(ZED), '[zed, 2]', String.raw`tags:a\x0Ab`],
      [() => t.increment(BOB, { n: 1 })],
      [() => t.transact({ prefix: ['bob'] }, (tx) => tx.increment(BOB, { n: 1 }))],
      [() => declareTable(db, { ...ACCOUNTS, fields: strictly }), '[ann, 1]'],
    ];
    expect(await unreadable(calls)).toEqual([]);
  });

  test('conflicts, locks and timestamps', async () => {
    const { t, store, raw } = await setUp();
    await raw.put(key.encode(BOB), { 'd:owner': 'x' }, AHEAD);
    const locked = ['ann', 2] as const;
    await t.put(locked, ONE);
    const locking = store.transaction({ label: 'load', isolation: 'snapshot' });
    await store.setKnob('txn_intent_wait_ms', 1);
    await locking.begin();
    await locking.load([
      { table: 'accounts', put: key.encode(locked), values: { 'd:owner': 'x' } },
    ]);
    await locking.prepare();
    const beside = async (tx) => {
      const { owner } = await tx.get(ANN);
      await outsideWork(() => t.put(ANN, { owner: `${owner}x` }));
      tx.put(ANN, ONE);
    };
    const calls = [[() => t.replace(BOB, ONE), '[bob, 7]', 'ahead of the clock']];
    // HBase's client retries a locked row until its timeout, and is not told which row conflicted.
    if (way !== 'native')
      calls.push(
        [() => t.transact({ prefix: ['ann'] }, beside), 'conflicted on row [ann, 1]'],
        [() => t.update(locked, ONE), '[ann, 2]', 'locked'],
      );
    expect(await unreadable(calls)).toEqual([]);
    await locking.rollback();
  });

  test('indexes and deadlines', async () => {
    const { db, store } = await reachStore(way);
    const indexes = { byOwner: { on: ['owner'] } };
    const declaration = { ...ACCOUNTS, indexes, expiry: 'record', ttl: '1h' };
    await declareTable(store, declaration);
    const t = await declareTable(db, { ...declaration, indexes: undefined });
    const calls = [
      [() => t.put(BOB, { owner: 'x'.repeat(40_000) }), '[bob, 7]', 'index byOwner'],
      [() => t.update(BOB, ONE), '[bob, 7]'],
      [() => t.put(BOB, ONE, { ts: 1 })],
    ];
    expect(await unreadable(calls)).toEqual([]);
  });

  test('wrong arguments', async () => {
    const { t } = await setUp();
    const inTx = (work) => () => t.transact({ prefix: ['ann'] }, work);
    const calls = [
      () => t.put(ANN, {}),
      () => t.put(ANN, { owner: 1 }),
      () => t.put(ANN, { ...ONE, 'a\nb': 1 }),
      () => t.put(ANN, ONE, { ttl: -1 }),
      () => t.put(['ann'], ONE),
      () => t.get(['ann', 'one']),
      () => t.get(ANN, { versions: -1 }),
      () => t.getMany([1]),
      () => t.update(ANN, {}, { remove: ['owner'] }),
      () => t.replace(ANN, { n: 1n }),
      () => t.delete(ANN, { columns: [] }),
      () => t.deleteRange({}),
      () => t.increment(ANN, { owner: 1 }),
      () => t.batch([{ put: ANN, values: {} }], { throwOnError: true }),
      () => t.mutateRows([{ put: ANN, values: {} }]),
      () => t.scan({ where: { n: { near: 1 } } }).toArray(),
      () => t.page({ limit: 0 }),
      () => t.deadline(ANN),
      () => t.watch({ row: ANN, prefix: ['ann'] }),
      () => t.transact({ prefix: [1] }, async () => 1),
      inTx((tx) => tx.put(ANN, {})),
      inTx((tx) => tx.update(ANN, {})),
      inTx((tx) => tx.get([1])),
      inTx((tx) => tx.scan({ select: ['x'] })),
    ];
    expect(await unreadable(calls.map((call) => [call]))).toEqual([]);
  });
});

describe.each(WAYS)('on %s', (way) => {
  const declare = async () => {
    const db = await reach(way);
    const fields = { n: required(codecs.long) };
    const table = await declareTable(db, {
      name: 'stock',
      fields,
      indexes: { byN: { on: ['n'] } },
    });
    await table.put('a', { n: 1n });
    return table;
  };

  test.each([
    ['update', (tx) => tx.update('a'.repeat(40_000), { n: 1n })],
    ['update with options', (tx) => tx.update('a', { n: 1n }, { ttl: -1 })],
    ['increment', (tx) => tx.increment('a'.repeat(40_000), { n: 1n })],
    ['get', (tx) => tx.get('a', { unknown: 1 })],
    ['whole get', (tx) => tx.get('a'.repeat(40_000))],
    ['getMany', (tx) => tx.getMany(['a'], { unknown: 1 })],
    ['scan', (tx) => tx.scan({ limit: -1 }).toArray()],
    ['page', (tx) => tx.page({ cursor: 'zz' })],
    ['count', (tx) => tx.count({ unknown: 1 })],
    ['page of an index', (tx) => tx.index('byN').page({ cursor: 'zz' })],
  ])("the rejection of a transaction's %s names the table", async (_, call) => {
    const table = await declare();
    const { value } = await table.transact('a', async (tx) => {
      try {
        return await call(tx);
      } catch (error) {
        return error;
      }
    });
    expect(value).toMatchObject({ message: expect.stringMatching(/table stock\b/) });
  });

  test('an increment that nothing awaits fails its transaction, unless it is caught', async () => {
    const table = await declare();
    const forgotten = table.transact('b', async (tx) => void tx.increment('b', { n: 1n }));
    await expect(forgotten).rejects.toMatchObject({ code: 'RecordNotFoundException' });
    const caught = table.transact('b', async (tx) => {
      const calls = [tx.update('b', { n: 1n }), tx.increment('b', { n: 1n })];
      return Promise.all(calls).catch(() => 'caught');
    });
    expect((await caught).value).toBe('caught');
  });

  test("a call rejects with the program's own reason", async () => {
    const table = await declare();
    await expect(table.count({ signal: AbortSignal.abort('why') })).rejects.toBe('why');
    const frozen: Error = Object.freeze(new IllegalArgumentException('mine'));
    const record = {
      get n(): bigint {
        throw frozen;
      },
    };
    await expect(table.put('a', record)).rejects.toBe(frozen);
  });
});
