/** `mutateRows` of a declared table, on every backend, against a map of plain objects. */
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { codecs, declareTable, mapOf, open, orderedKey, required } from '../../../src/index.ts';
import { typedTable, withDefault } from '../../../src/index.ts';
import type { PortableConnection } from '../../../src/index.ts';
import { overriding } from '../../../src/io/index.ts';
import { seeded } from '../../../src/io/sim/random.ts';
import { BACKENDS, dropAll, uniqueName } from '../../support/backends.ts';
import type { Opened } from '../../support/backends.ts';

/** Generated calls and slips, which the types refuse. */
// oxlint-disable-next-line typescript/no-explicit-any
type Any = any;

const shouted = {
  encode: (text: string) => Buffer.from(`${text}!`),
  decode: (bytes: Uint8Array) => Buffer.from(bytes).toString().slice(0, -1),
};
/** Each optional field with its codec and some values. Those of `ORDERED` ascend. */
const SAMPLES: Readonly<Record<string, readonly [codec: unknown, values: unknown[]]>> = {
  long: [codecs.long, [-(2n ** 63n), -5n, 0n, 30n, 2n ** 63n - 1n]],
  int: [codecs.int, [-(2 ** 31), -1, 0, 7, 300]],
  double: [codecs.double, [-Infinity, -2.5, -1e-9, 0, 0.5, 1e300]],
  date: [codecs.date, [new Date(-1e12), new Date(-1), new Date(0), new Date(1e12)]],
  text: [codecs.text, ['', 'a', 'ab', 'é']],
  bytes: [codecs.bytes, [Buffer.of(), Buffer.of(0), Buffer.of(0, 255), Buffer.of(255)]],
  boolean: [codecs.boolean, [false, true]],
  json: [codecs.json(), [null, 'a', [1, 2], { a: 1 }]],
  msgpack: [codecs.msgpack(), [1, [1, 2], { a: 1 }]],
  own: [shouted, ['a', 'b']],
};
const ORDERED = ['long', 'int', 'double', 'date', 'text', 'bytes'];

/** Whether a value, or undefined for an absent one, passes one comparison. */
function passes(field: string, value: Any, comparison: string, operand: Any): boolean {
  if (comparison === 'exists') return operand === (value !== undefined);
  if (value === undefined) return false;
  const rank = (one: unknown) => SAMPLES[field]![1].findIndex((x) => isDeepStrictEqual(x, one));
  if (comparison === 'in') return operand.map(rank).includes(rank(value));
  if (comparison === 'prefix')
    return Buffer.from(value).toString('hex').startsWith(Buffer.from(operand).toString('hex'));
  const order = rank(value) - rank(operand);
  const holds = { eq: !order, ne: !!order, gt: order > 0, gte: order >= 0, lt: order < 0 };
  return { ...holds, lte: order <= 0 }[comparison]!;
}

describe.each(BACKENDS)('$name', (backend) => {
  const prefix = uniqueName();
  let opened: Opened, db: PortableConnection;
  let count = 0;
  const declare = (declaration: object): Promise<Any> =>
    declareTable(db, { name: `${prefix}_${count++}`, ...declaration } as Any);
  const recordsOf = async (scan: Any): Promise<Any> =>
    Object.fromEntries((await scan.toArray()).map(({ row, values }: Any) => [row, values]));
  const ACCOUNT = { balance: required(codecs.long), owner: codecs.text };
  const transfer = (accounts: Any, from: unknown, to: unknown, amount: bigint) =>
    accounts.mutateRows(
      [
        { increment: from, amounts: { balance: -amount } },
        { increment: to, amounts: { balance: amount } },
      ],
      { conditions: [{ row: from, where: { balance: { gte: amount } } }] },
    );

  beforeAll(async () => void ({ db } = opened = await backend.open()));
  afterAll(async () => {
    await dropAll(db, prefix);
    await opened.close();
  });

  test('a transfer declines an overdrawn account, and an absent one on either side', async () => {
    const accounts = await declare({ key: orderedKey('text', 'text'), fields: ACCOUNT });
    const [cash, savings, none] = ['cash', 'savings', 'none'].map((name) => ['ada', name]);
    await accounts.put(savings, { balance: 0n });
    for (const balance of [-5n, 0n, 29n]) {
      await accounts.put(cash, { balance });
      expect(await transfer(accounts, cash, savings, 30n)).toEqual({ processed: false, tso: null });
    }
    await accounts.put(cash, { balance: 30n });
    expect((await transfer(accounts, cash, none, 30n)).processed).toBe(false);
    expect((await transfer(accounts, none, cash, 0n)).processed).toBe(false);
    const tso = backend.isNative ? null : expect.any(BigInt);
    expect(await transfer(accounts, cash, savings, 30n)).toEqual({ processed: true, tso });
    expect(await accounts.getMany([cash, savings])).toEqual([{ balance: 0n }, { balance: 30n }]);
    expect(await accounts.raw.count()).toBe(2);
  });

  test('of 100 concurrent payments with one key, exactly one is processed', async () => {
    const fields = { note: required(codecs.text), ...ACCOUNT };
    const ledger = await declare({ key: orderedKey('text', 'text'), fields });
    const account = ['ada', 'balance'];
    await ledger.put(account, { note: '', balance: 1000n });
    const pay = async (id: string, balance: bigint): Promise<boolean> => {
      const writes = [
        // An empty text would look like an absent one.
        { put: ['ada', id], values: { note: '', balance } },
        { increment: account, amounts: { balance: -balance } },
      ];
      const conditions = [
        { row: ['ada', id], exists: false },
        { row: account, exists: true, where: { balance: { gte: balance } } },
      ];
      return (await ledger.mutateRows(writes, { conditions })).processed;
    };
    const all = await Promise.all(Array.from({ length: 100 }, () => pay('k1', 7n)));
    expect(all.filter(Boolean)).toHaveLength(1);
    expect([await pay('k2', 994n), await pay('k3', 0n), await pay('k3', 0n)]).toEqual([
      false,
      true,
      false,
    ]);
    await ledger.delete(['ada', 'k1']);
    expect(await pay('k1', 993n)).toBe(true);
    expect([(await ledger.get(account)).balance, await ledger.count()]).toEqual([0n, 3]);
  });

  test('exists: false is refused where a record could pass for absent', async () => {
    const insert = (table: Any, values: object, more = {}) =>
      table.mutateRows([{ put: 'a', values }], {
        conditions: [{ row: 'a', exists: false, ...more }],
      });
    const late = await declare({ fields: { s: required(codecs.text) } });
    const cases = [
      [await declare({ fields: { n: codecs.int } }), { n: 1 }],
      [
        await declare({ fields: { s: required(codecs.text), b: required(codecs.bytes) } }),
        { s: '', b: Buffer.of() },
      ],
      [await declare({ fields: { s: required(shouted) } }), { s: '' }],
      [
        await declare({ fields: { n: required(codecs.int) }, ttl: '1d', expiry: 'value' }),
        { n: 1 },
      ],
      // An older version of the program may still write records without `n`.
      [
        await declare({
          name: late.raw.name,
          fields: { s: required(codecs.text), n: required(codecs.int) },
        }),
        { s: '', n: 1 },
      ],
      [typedTable(late.raw, { 'd:n': codecs.int }), { 'd:n': 1 }],
    ];
    for (const [table, values] of cases) {
      await expect(insert(table, values)).rejects.toThrow(
        /cannot test exists: false.*use transact/,
      );
      expect(await table.raw.count()).toBe(0);
    }
    for (const [codec, values] of [
      'long',
      'int',
      'double',
      'date',
      'boolean',
      'json',
      'msgpack',
    ].map((name) => SAMPLES[name]!)) {
      const table = await declare({ fields: { v: required(codec as Any) } });
      await expect(insert(table, { v: values[0] }, { where: { v: values[0] } })).rejects.toThrow(
        'takes no where',
      );
      await expect(insert(table, { v: values[0] }, { exists: 'no' })).rejects.toThrow('exists');
      const outcomes = [
        await insert(table, { v: values[0] }),
        await insert(table, { v: values[1] }),
      ];
      expect([outcomes.map(({ processed }) => processed), await table.get('a')]).toEqual([
        [true, false],
        { v: values[0] },
      ]);
    }
  });

  test.each([true, false])('random calls agree with a map; required: %s', async (isRequired) => {
    const random = seeded(isRequired ? 1 : 2);
    const pick = <T>(list: readonly T[]): T => list[random.int(list.length)]!;
    const table = await declare({
      fields: {
        ...Object.fromEntries(Object.entries(SAMPLES).map(([name, [codec]]) => [name, codec])),
        hits: isRequired ? required(codecs.long) : codecs.long,
      },
      indexes: backend.isNative ? {} : { byHits: { on: ['hits'] } },
    });
    const [rows, names] = [['a', 'b', 'c', 'd'], Object.keys(SAMPLES)];
    const valueOf = (field: string): unknown => pick(SAMPLES[field]![1]);
    const someValues = (): Any =>
      Object.fromEntries(names.filter(() => random.int(4) > 0).map((one) => [one, valueOf(one)]));
    const model = new Map<string, Any>();
    const outcomes = { true: 0, false: 0 };
    for (let step = 0; step < 250; step++) {
      const next = new Map(model);
      let holds = true;
      const first = random.int(3);
      const operations = rows.slice(first, first + 1 + random.int(2)).map((row) => {
        const [old, kind] = [model.get(row), random.int(8)];
        const values = { ...someValues(), hits: BigInt(random.int(9) - 4) };
        if (kind === 0) return (next.delete(row), { delete: row });
        if (kind <= 3) return (next.set(row, { ...old, ...values }), { put: row, values });
        if (kind <= 5) {
          holds &&= old !== undefined || !isRequired;
          next.set(row, { ...old, hits: (old?.hits ?? 0n) + values.hits });
          return { increment: row, amounts: { hits: values.hits } };
        }
        holds &&= old !== undefined;
        const remove = names.filter((name) => !(name in values));
        next.set(row, values);
        return { update: row, values, options: { remove } };
      });
      const conditions = Array.from({ length: 1 + random.int(4) / 3 }, () => {
        const [row, field] = [pick(rows), pick(names)];
        const comparison = pick([
          ...['eq', 'ne', 'in', 'exists'],
          ...(ORDERED.includes(field) ? ['gt', 'gte', 'lt', 'lte'] : []),
          ...(field === 'text' || field === 'bytes' ? ['prefix'] : []),
        ]);
        let operand = comparison === 'exists' ? pick([true, false]) : valueOf(field);
        if (comparison === 'in') operand = [operand, valueOf(field)].slice(random.int(3));
        holds &&= model.has(row) && passes(field, model.get(row)[field], comparison, operand);
        return { row, where: { [field]: { [comparison]: operand } } };
      });
      // Without an unconditional write, an empty table would stay empty.
      const isFree = operations.every((one) => 'put' in one) && model.size < 3;
      if (isFree) await table.mutateRows(operations);
      else {
        const { processed } = await table.mutateRows(operations, { conditions });
        expect(processed, `step ${step}`).toBe(holds);
        outcomes[`${holds}`]++;
      }
      if (!isFree && !holds) continue;
      model.clear();
      for (const [row, record] of next) model.set(row, record);
      expect(await recordsOf(table.scan()), `step ${step}`).toEqual(Object.fromEntries(model));
    }
    expect(Math.min(outcomes.true, outcomes.false)).toBeGreaterThan(30);
    if (backend.isNative) expect(await table.raw.count()).toBe(model.size);
    else expect(await recordsOf(table.index('byHits').scan())).toEqual(Object.fromEntries(model));
  });

  test('conditions see defaults and maps, and take no other row for a record', async () => {
    const fields = {
      level: withDefault(codecs.int, -3),
      note: codecs.text,
      tags: mapOf(codecs.int),
    };
    const table = await declare({ fields });
    await table.put('plain', { note: 'x' });
    await table.put('tagged', { tags: { a: -1 } });
    await table.raw.put('foreign', { 'd:undeclared': 'x' });
    const matching = async (where?: object): Promise<string> => {
      const found: string[] = [];
      for (const row of ['plain', 'tagged', 'foreign', 'absent']) {
        const conditions = [where ? { row, where } : { row }];
        if ((await table.mutateRows([{ delete: 'z' }], { conditions })).processed) found.push(row);
      }
      return found.join();
    };
    expect(await matching()).toBe('plain,tagged');
    expect(await matching({ level: { lt: 0 } })).toBe('plain,tagged');
    expect(await matching({ level: { gte: 0 } })).toBe('');
    expect(await matching({ note: { exists: false } })).toBe('tagged');
    expect(await matching({ tags: { a: { lt: 0 } } })).toBe('tagged');
    expect(await matching({ tags: { a: { exists: false } } })).toBe('plain');
    expect(await matching({ tags: { a: -1 }, level: -3 })).toBe('tagged');
    expect(await matching({ tags: { a: -1 }, note: 'x' })).toBe('');
  });

  test('concurrent transfers are those of some serial order, and never overdraw', async () => {
    const indexes = backend.isNative ? {} : { byBalance: { on: ['balance'] } };
    const accounts = await declare({ fields: ACCOUNT, indexes });
    const model: Any = { a: { balance: 100n }, b: { balance: 20n }, c: { balance: -50n } };
    for (const [row, values] of Object.entries(model)) await accounts.put(row, values);
    const random = seeded(3);
    const rows = ['a', 'b', 'c', 'absent'];
    const results = await Promise.all(
      Array.from({ length: 500 }, async () => {
        const at = random.int(4);
        const [from, to] = [rows[at]!, rows[(at + 1 + random.int(3)) % 4]!];
        const amount = BigInt(1 + random.int(40));
        return { from, to, amount, ...(await transfer(accounts, from, to, amount)) };
      }),
    );
    const paid = results.filter(({ processed }) => processed);
    // HBase's protocol has no TSO, and so shows no order.
    for (const { from, to, amount } of paid.sort((x, y) => (x.tso < y.tso ? -1 : 1))) {
      model[from].balance -= amount;
      model[to].balance += amount;
      if (!backend.isNative) expect(model[from].balance).toBeGreaterThanOrEqual(0n);
    }
    expect(paid.length).toBeGreaterThan(50);
    expect([model.a.balance >= 0n, model.b.balance >= 0n]).toEqual([true, true]);
    expect(await recordsOf(accounts.scan())).toEqual(model);
    if (!backend.isNative)
      expect(await recordsOf(accounts.index('byBalance').scan())).toEqual(model);
  });

  test('a call that is refused writes nothing', async () => {
    const accounts = await declare({ fields: { ...ACCOUNT, extra: codecs.json() } });
    await accounts.put('a', { balance: 1n });
    await accounts.raw.put('leftover', { 'd:owner': 'x' });
    const on = (where: unknown) => ({ conditions: [{ row: 'a', where }] });
    const add = (increment: string) => ({ increment, amounts: { balance: 1 } });
    const cases: [operations: unknown[], options: unknown, message: RegExp][] = [
      [[add('none')], undefined, /record 'none' of table \w+: it does not exist/],
      [[add('a'), { update: 'leftover', values: { owner: 'y' } }], undefined, /does not exist/],
      [[add('a'), add('a')], undefined, /record 'a' twice: use transact/],
      [[{ delete: 'a' }, add('a')], undefined, /twice: use transact/],
      [[add('new')], undefined, /twice: use transact/],
      [[{ replace: 'a', values: { balance: 2n } }], undefined, /replace a record: use transact/],
      [[{ get: 'a' }], undefined, /get a record: use transact/],
      [[{ put: 'b', values: { owner: 'x' } }], undefined, /required field balance/],
      [[{ ...add('a'), where: {} }], undefined, /Unknown option 'where'/],
      [[null], undefined, /must be an object/],
      [[], on({ extra: { eq: { x: 1, y: 2 } } }), /compare extra .*: use transact/],
      [[], on({ balanse: 1n }), /balanse/],
      [[], on({ balance: { gte: undefined } }), /undefined is no value/],
      [[], on(null), /must be a plain object/],
      [[], { conditions: [{ where: { balance: 1n } }] }, /row/i],
      [[], { conditions: [null] }, /must be an object/],
      [[], { conditions: null }, /must be an array/],
      [[], on({ balance: 2n }).conditions, /as \{ conditions/],
      [[], Promise.resolve(on({ balance: 2n })), /as \{ conditions/],
    ];
    for (const [operations, options, message] of cases) {
      const call = accounts.mutateRows(
        [{ put: 'new', values: { balance: 1n } }, ...operations],
        options,
      );
      await expect.soft(call).rejects.toThrow(message);
    }
    expect(await recordsOf(accounts.scan())).toEqual({ a: { balance: 1n } });
    expect(await accounts.raw.count()).toBe(2);
  });

  test('records that a split may separate are a probable mistake', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    onTestFinished(() => warn.mockRestore());
    const codes = () => warn.mock.calls.splice(0).map(([, options]) => (options as Any).code);
    const key = orderedKey('text', 'text');
    const [cash, savings, other] = [
      ['ada', 'cash'],
      ['ada', 'savings'],
      ['adam', 'cash'],
    ];
    const [accounts, guarded] = [
      await declare({ key, fields: ACCOUNT }),
      await declare({ key, fields: ACCOUNT }),
    ];
    const plain = await declare({ fields: ACCOUNT });
    await transfer(accounts, cash, savings, 1n);
    await plain.mutateRows([{ delete: 'ada' }], { conditions: [{ row: 'ada' }] });
    expect(codes()).toEqual([]);
    await transfer(accounts, cash, other, 1n);
    await guarded.mutateRows([{ delete: cash }], { conditions: [{ row: other }] });
    await transfer(plain, 'ada', 'adam', 1n);
    // A remote table first asks for the present policy, and the call does not wait for that.
    await expect.poll(() => warn.mock.calls.length).toBe(3);
    expect(codes()).toEqual(Array(3).fill('CELLAR_OUTSIDE_PREFIX'));

    await using strict = await open(undefined, { inMemory: true, strict: true });
    const own: Any = await declareTable(strict, { name: 't', key, fields: ACCOUNT });
    const puts = [cash, other].map((put) => ({ put, values: { balance: 1n } }));
    await expect(own.mutateRows(puts)).rejects.toMatchObject({ mistake: 'CELLAR_OUTSIDE_PREFIX' });
    expect(await own.count()).toBe(0);
  });

  test('records that expire as a whole need a transaction', async () => {
    const accounts = await declare({ fields: ACCOUNT, expiry: 'record', ttl: '1h' });
    const call = accounts.mutateRows([{ put: 'a', values: { balance: 1n } }]);
    await expect(call).rejects.toThrow("expiry: 'record': use transact");
    expect(await accounts.raw.count()).toBe(0);
  });

  test.runIf(backend.isNative)('indexes that the client maintains are not bypassed', async () => {
    const accounts = await declareTable(overriding<Any>(db, { isCellar: false }), {
      name: `${prefix}_indexed`,
      fields: ACCOUNT,
      indexes: { byOwner: { on: ['owner'] } },
    });
    const call = accounts.mutateRows([{ put: 'a', values: { balance: 1n, owner: 'ada' } }]);
    await expect(call).rejects.toThrow('indexes on Apache HBase: use transact');
    expect(await accounts.count()).toBe(0);
  });

  test.skipIf(backend.isNative)('a unique index refuses the whole call', async () => {
    const indexes = { byOwner: { on: ['owner'], unique: true } };
    const accounts = await declare({ fields: ACCOUNT, indexes });
    const open = (put: string, owner: string) => ({ put, values: { balance: 0n, owner } });
    expect(await accounts.mutateRows([open('a', 'ada')])).toEqual(expect.any(BigInt));
    await expect(accounts.mutateRows([open('b', 'bo'), open('c', 'ada')])).rejects.toMatchObject({
      code: 'DuplicateValueException',
    });
    expect(await accounts.count()).toBe(1);
  });
});
