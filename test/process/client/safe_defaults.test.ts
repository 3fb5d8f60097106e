/** A call does all that it says, or throws before it changes anything. On every backend. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { codecs, declareTable, mapOf, open, orderedKey, required } from '../../../src/index.ts';
import { BACKENDS, dropAll, uniqueName } from '../../support/backends.ts';
import type { Opened } from '../../support/backends.ts';

/** Slips, which the types refuse. */
// oxlint-disable-next-line typescript/no-explicit-any
type Any = any;

const REFUSED = 'IllegalArgumentException';
const OUTSIDE = 'WrongRegionException';
const MAX = 2n ** 63n - 1n;
const DELIMITED = {
  SPLIT_POLICY: 'org.apache.hadoop.hbase.regionserver.DelimitedKeyPrefixRegionSplitPolicy',
  METADATA: { 'DelimitedKeyPrefixRegionSplitPolicy.delimiter': '/' },
};

const errorOf = async (call: () => unknown): Promise<Any> => {
  try {
    return void (await call());
  } catch (error) {
    return error;
  }
};
const codeOf = async (call: () => unknown) => (await errorOf(call))?.code ?? 'done';

test('a store without a folder must be asked for', async () => {
  for (const options of [undefined, {}, { historyRetentionMs: '7d' }])
    await expect(open(undefined, options)).rejects.toThrow('inMemory: true');
});

describe.each(BACKENDS)('$name', (backend) => {
  const prefix = uniqueName();
  let opened: Opened, db: Any;
  let count = 0;
  const declare = (declaration: object): Promise<Any> =>
    declareTable(db, { name: `${prefix}_${count++}`, ...declaration } as Any);
  const create = async (attributes = {}): Promise<Any> => {
    const name = `${prefix}_${count++}`;
    await db.admin.createTable({ name, families: ['f'], ...attributes });
    return db.table(name);
  };
  const tenants = async (more = {}) => {
    const key = orderedKey('text', 'int');
    const table = await declare({ key, fields: { n: required(codecs.long) }, ...more });
    for (const [i, name] of ['acme', 'acme', 'globex'].entries())
      await table.put([name, i], { n: BigInt(i) });
    return table;
  };

  beforeAll(async () => void ({ db } = opened = await backend.open()));
  afterAll(() => dropAll(db, prefix).then(opened.close));

  test('a batch tries every operation, and throws the first failure', async () => {
    const table = await create();
    const put = (row: string, family: string) => ({ put: row, values: { [`${family}:q`]: 'v' } });
    const operations = [put('a', 'f'), put('b', 'none'), { put: 'c', values: {} }, put('d', 'f')];
    const error = await errorOf(() => table.batch(operations));
    expect(error.code).toBe('NoSuchColumnFamilyException');
    expect(error.outcomes.map(({ ok }: Any) => ok)).toEqual([true, false, false, true]);
    expect(error.outcomes[1].error).not.toHaveProperty('outcomes');
    expect(await table.count()).toBe(2);
    expect(await table.batch(operations, { throwOnError: false })).toHaveLength(4);
    expect(await codeOf(() => table.batch([put('e', 'f')], { throwOnError: 'true' }))).toBe(
      REFUSED,
    );

    const condition = { column: 'f:q', value: null };
    const checks = [put('a', 'f'), put('g', 'none'), put('h', 'f')].map((action) => ({
      checkAndMutate: action.put,
      condition,
      action,
    }));
    const { outcomes } = await errorOf(() => table.checkAndMutateAll(checks));
    expect(outcomes.map(({ processed }: Any) => processed)).toEqual([false, undefined, true]);
    expect(await table.checkAndMutateAll(checks, { throwOnError: false })).toHaveLength(3);
    expect(await table.exists('e')).toBe(false);
  });

  test.each([{}, { ttl: '1d', expiry: 'record' }])('so does a typed one: %o', async (more) => {
    const table = await tenants(more);
    const operations = [7, 0].map((i) => ({ update: ['acme', i], values: { n: 9n } }));
    const error = await errorOf(() => table.batch(operations));
    expect([error.code, error.outcomes[1].ok]).toEqual(['RecordNotFoundException', true]);
    expect(await table.get(['acme', 0])).toEqual({ n: 9n });
  });

  test('a put after a delete of its row in a batch stays', async () => {
    const table = await create();
    const rows = Array.from({ length: 50 }, (_, i) => `r${i}`);
    const rewrite = (row: string, column: string) => [
      { delete: row },
      { put: row, values: { [column]: 'v' } },
    ];
    await table.batch(rows.flatMap((row) => [...rewrite(row, 'f:a'), ...rewrite(row, 'f:b')]));
    const found = await table.getMany(rows);
    expect(found.map((one: Any) => one?.toObject())).toEqual(rows.map(() => ({ 'f:b': 'v' })));
  });

  test('an unset prefix or an empty list widens no read', async () => {
    const table = await tenants(backend.isNative ? {} : { indexes: { byN: { on: ['n'] } } });
    const { raw } = table;
    const unset = { prefix: undefined };
    const calls: (() => unknown)[] = [
      ...[unset, { columns: [] }, { families: [] }].flatMap((options) =>
        [table, raw].flatMap((one) => [
          () => one.scan(options).toArray(),
          () => one.count(options),
        ]),
      ),
      ...[{ columns: [] }, { families: [] }].flatMap((options) => [
        () => table.get(['acme', 0], options),
        () => raw.getMany(['r'], options),
        () => raw.exists('r', options),
        () => raw.batch([{ get: 'r', options }]),
        () => raw.transact('r', (tx: Any) => tx.get('r', options)),
      ]),
      () => table.page(unset),
      () => table.watch(unset),
      () => raw.deleteRange({ ...unset, start: 'a', stop: 'z' }),
    ];
    if (!backend.isNative) {
      calls.push(
        () => table.index('byN').count(unset),
        () => db.changes(unset).next(),
        () => db.changes({ from: '7' }).next(),
        () => raw.explain({ scan: unset }),
        () => db.transact((tx: Any) => table.within(tx).scan(unset)),
      );
    }
    for (const call of calls) expect(await codeOf(call), String(call)).toBe(REFUSED);
    const open = { start: undefined, stop: undefined, cursor: undefined };
    expect((await table.page({ ...open, prefix: [], select: [] })).records).toHaveLength(3);
    expect(await raw.count({ prefix: '', columns: [], families: ['d'] })).toBe(3);
  });

  test('a record survives an empty replace, a ts ahead and an unset exists', async () => {
    const table = await tenants();
    const [row, ahead] = [['acme', 1], { ts: Date.now() + 60_000 }];
    const writes = [
      (to: Any) => to.replace(row, {}),
      (to: Any) => to.put(row, { n: 5n }, ahead),
      (to: Any) => to.increment(row, { n: 5n }, ahead),
      (to: Any) => to.delete(row, ahead),
    ];
    const put = { put: row, values: { n: 5n } };
    for (const call of [
      ...writes.map((write) => () => write(table)),
      ...writes.map((write) => () => table.transact(row, async (tx: Any) => write(tx))),
      () => table.batch([{ replace: row, values: {} }]),
      () => table.batch([{ ...put, options: ahead }]),
      () => table.mutateRows([{ ...put, options: ahead }]),
      () => table.mutateRows([put], { conditions: [{ row, exists: undefined }] }),
    ])
      expect(await codeOf(call), String(call)).toBe(REFUSED);
    expect(await table.get(row)).toEqual({ n: 1n });
    await table.put(row, { n: 6n }, { ts: Date.now() + 500 });
    await table.raw.put('untyped', { 'd:x': 'v' }, ahead);
  });

  test('the writes of one call do not lose each other', async () => {
    const table = await create();
    await table.put('r', { 'f:n': 100n });
    const put = (n: bigint) => ({ put: 'r', values: { 'f:n': n } });
    const add = { increment: 'r', amounts: { 'f:n': 1 } };
    const append = { append: 'r', values: { 'f:s': 'x' } };
    const holds = { column: 'f:none', value: null };
    const gone = { delete: 'r' };
    const lists = [
      [gone, put(7n)],
      [gone, add],
      [add, add],
      [put(7n), add],
      [append, append],
    ];
    for (const list of lists) {
      for (const call of [
        () => table.mutateRow('r', list),
        () => table.mutateRows(list),
        () => table.checkAndMutate('r', holds, list),
        () => table.batch([{ mutateRow: 'r', mutations: list }]),
      ])
        expect(await codeOf(call), String(call)).toBe(REFUSED);
    }
    expect((await table.get('r')).int64('f:n')).toBe(100n);
    await table.mutateRow('r', [put(1n), put(2n), append]);
    expect((await table.get('r')).int64('f:n')).toBe(2n);
  });

  test.each([{}, { SPLIT_ENABLED: false }])(
    'a bare target reaches its tenant: %o',
    async (more) => {
      const table = await create({ ...DELIMITED, ...more });
      const move = (to: string) => () =>
        table.transact('ann/cash', async (tx: Any) => {
          await tx.increment('ann/cash', { 'f:n': -1 });
          tx.put(to, { 'f:n': 1n });
        });
      expect(await codeOf(move('bob/cash'))).toBe(OUTSIDE);
      expect(await table.count()).toBe(0);
      expect(await codeOf(move('ann/savings'))).toBe('done');
      let seen = false;
      const peek = async (tx: Any) => void (await tx.get('bob/cash'), (seen = true));
      expect([await codeOf(() => table.transact('ann/cash', peek)), seen]).toEqual([
        OUTSIDE,
        false,
      ]);
    },
  );

  test('a bare target follows a change of the split policy', async () => {
    const table = await create();
    const reach = () => table.transact('ann/a', async (tx: Any) => tx.put('ann/b', { 'f:q': 'v' }));
    expect(await codeOf(reach)).toBe(OUTSIDE);
    await db.admin.alterTable({ name: table.name, ...DELIMITED });
    expect(await codeOf(reach)).toBe('done');
  });

  test.skipIf(backend.isNative)('a scan under a bare target has one tenant', async () => {
    const table = await tenants();
    for (const target of [['acme'], ['acme', 1]])
      expect((await table.transact(target, (tx: Any) => tx.count())).value).toBe(2);
    const other = (tx: Any) => tx.count({ prefix: ['globex'] });
    expect(await codeOf(() => table.transact(['acme'], other))).toBe(OUTSIDE);
  });

  test
    .skipIf(backend.isNative)
    .each([
      { fields: { n: codecs.long } },
      { fields: { n: required(codecs.long), m: mapOf(codecs.long) }, versions: 3 },
      { fields: { n: codecs.long }, ttl: '1d', expiry: 'record' },
    ])('a declared counter does not overflow: %#', async (declaration) => {
    const table = await declare(declaration);
    for (const [n, step] of [
      [MAX, 1],
      [-MAX - 1n, -1],
      [1n, MAX],
    ] as const) {
      await table.put('r', { n });
      const amounts = { n: step };
      const calls = [
        () => table.increment('r', amounts),
        () => table.increment('r', amounts, { durability: 'SYNC_WAL' }),
        () => table.batch([{ increment: 'r', amounts }]),
        () => table.transact('r', (tx: Any) => tx.increment('r', amounts)),
        () => db.transact((tx: Any) => table.within(tx).increment('r', amounts)),
      ];
      if (!('expiry' in declaration))
        calls.push(() => table.mutateRows([{ increment: 'r', amounts }]));
      for (const call of calls)
        expect((await errorOf(call))?.message, String(call)).toContain('does not fit');
      expect((await table.get('r')).n).toBe(n);
    }
    expect(await table.increment('r', { n: MAX - 1n })).toEqual({ n: MAX });
    // As Java's long does in HBase.
    const { result } = await table.raw.increment('r', { 'd:n': 1 });
    expect(result.int64('d:n')).toBe(-MAX - 1n);
  });

  test('a bigint in a condition is ordered as a signed number', async () => {
    const table = await create();
    const numbers = [-MAX - 1n, -5n, 0n, 30n];
    // Nothing is ordered against an absent column, whatever else the row has.
    for (const stored of [undefined, ...numbers]) {
      await table.put('r', { 'f:m': 1n, ...(stored !== undefined && { 'f:n': stored }) });
      for (const value of numbers) {
        const expected = {
          LESS: value < stored!,
          LESS_OR_EQUAL: value <= stored!,
          GREATER: value > stored!,
          GREATER_OR_EQUAL: value >= stored!,
        };
        for (const [operator, holds] of Object.entries(expected)) {
          const condition = { column: 'f:n', operator, value };
          const put = { put: 'r', values: { 'f:q': 'v' } };
          expect([
            (await table.checkAndMutate('r', condition, put)).processed,
            (await table.mutateRows([put], { conditions: [{ row: 'r', ...condition }] })).processed,
            (await table.transact('r', (tx: Any) => tx.check('r', condition))).value,
          ]).toEqual([holds, holds, holds]);
        }
      }
    }
  });
});
