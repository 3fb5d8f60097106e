/** `where`, `select`, required fields, defaults, maps and `history` behave alike on every backend. */
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  codecs,
  declareTable,
  mapOf,
  orderedKey,
  required,
  rowFilter,
  singleColumnValueFilter,
  withDefault,
} from '../../../src/index.ts';
import { BACKENDS, dropAll, uniqueName } from '../../support/backends.ts';

const { boolean, bytes, date, double, int, long, text } = codecs;
const SEED = Number(process.env['CELLAR_SEED'] ?? 1);
const QUERIES = 40 * Number(process.env['CELLAR_ROUNDS'] ?? 1);
const NOT_FOUND = { code: 'RecordNotFoundException' };

const reversed = {
  encode: (value) => Buffer.from(value).reverse(),
  decode: (stored) => Buffer.from(stored).reverse().toString(),
};
const DOCUMENTS = [
  null,
  0,
  'a',
  [1, 2],
  { a: 1 },
  { a: 1, b: 2 },
  { b: 2, a: 1 },
  [{ y: 0, x: 0 }],
  [{ x: 0, y: 0 }],
];
/** Each codec with its extreme values. */
const KINDS = {
  text: [text, ['', 'a', 'a\0', 'ab', 'b', 'Z', 'é', '\uffff', '😀', '😀a']],
  bytes: [
    bytes,
    [[], [0], [0x7f], [0x80], [0xff], [0xff, 0], [0xff, 0xff]].map((one) => Buffer.from(one)),
  ],
  int: [int, [-(2 ** 31), -20, -1, 0, 1, 5, 2 ** 31 - 1]],
  long: [long, [-(2n ** 63n), -(2n ** 32n), -1n, 0n, 1n, 2n ** 53n + 1n, 2n ** 63n - 1n]],
  double: [double, [-Infinity, -Number.MAX_VALUE, -5, -5e-324, -0, 0, 5e-324, 0.1, Infinity, NaN]],
  date: [date, [-8.64e15, -1, 0, 1, 1.7e12, 8.64e15].map((ms) => new Date(ms))],
  boolean: [boolean, [false, true]],
  json: [codecs.json(), DOCUMENTS],
  msgpack: [codecs.msgpack(), DOCUMENTS],
  own: [reversed, ['', 'ab', 'ba']],
};
const ORDERED = ['text', 'bytes', 'int', 'long', 'double', 'date'];

const isBytesLike = (value) => typeof value === 'string' || value instanceof Uint8Array;
/** Text is in the order of its UTF-8 bytes; everything else is compared by JavaScript. */
const sides = (a, b) =>
  isBytesLike(a) ? [Buffer.compare(Buffer.from(a), Buffer.from(b)), 0] : [a, b];
const isEqual = (a, b) => a === b || isDeepStrictEqual(a, b);
const PLAIN = {
  eq: isEqual,
  ne: (...pair) => !isEqual(...pair),
  in: (value, list) => list.some((one) => isEqual(value, one)),
  gt: (...pair) => sides(...pair).reduce((a, b) => a > b),
  gte: (...pair) => sides(...pair).reduce((a, b) => a >= b),
  lt: (...pair) => sides(...pair).reduce((a, b) => a < b),
  lte: (...pair) => sides(...pair).reduce((a, b) => a <= b),
  prefix: (value, start) =>
    Buffer.from(value).toString('hex').startsWith(Buffer.from(start).toString('hex')),
};
const holds = (value, condition) =>
  Object.entries(condition).every(([name, operand]) =>
    name === 'exists'
      ? operand === (value !== undefined)
      : value !== undefined && PLAIN[name](value, operand),
  );

function conditionsOn(kind) {
  const value = fc.constantFrom(...KINDS[kind][1]);
  const all = {
    eq: value,
    ne: value,
    in: fc.array(value, { maxLength: 3 }),
    exists: fc.boolean(),
    ...(ORDERED.includes(kind) ? { gt: value, gte: value, lt: value, lte: value } : {}),
    ...(['text', 'bytes'].includes(kind) ? { prefix: value } : {}),
  };
  return fc
    .subarray(Object.keys(all), { minLength: 1, maxLength: 2 })
    .chain((names) => fc.record(Object.fromEntries(names.map((name) => [name, all[name]]))));
}

describe.each(BACKENDS)('$name', ({ open, isNative }) => {
  const prefix = uniqueName();
  let db, close;
  let tables = 0;
  const declare = (fields, more) =>
    declareTable(db, { name: `${prefix}_${tables++}`, fields, ...more });
  beforeAll(async () => void ({ db, close } = await open()));
  afterAll(() => dropAll(db, prefix).then(close), 120_000);

  test.each(['optional', 'required'])(
    'where and select agree with plain comparisons, id %s',
    async (idKind) => {
      const fields = { id: idKind === 'required' ? required(int) : int };
      const [defaults, kindOf] = [{}, {}];
      for (const [kind, [codec, values]] of Object.entries(KINDS)) {
        defaults[`${kind}Or`] = values.at(-2);
        Object.assign(fields, { [kind]: codec, [`${kind}Or`]: withDefault(codec, values.at(-2)) });
        Object.assign(kindOf, { [kind]: kind, [`${kind}Or`]: kind });
      }
      const table = await declare(
        { ...fields, m: mapOf(double), tags: mapOf(text) },
        { versions: 3 },
      );
      const valueOf = (kind) => fc.constantFrom(...KINDS[kind][1]);
      const some = (members) => fc.record(members, { requiredKeys: [], noNullPrototype: true });
      const records = some({
        ...Object.fromEntries(Object.entries(kindOf).map(([name, kind]) => [name, valueOf(kind)])),
        m: some({ x: valueOf('double'), y: valueOf('double') }),
      });
      const stored = new Map();
      for (const round of [0, 1]) {
        const puts = (await fc.sample(records, { numRuns: 40, seed: SEED + round })).map(
          (values, id) => {
            const row = `r${10 + id}`;
            const old = stored.get(row) ?? { ...defaults, m: {}, tags: {} };
            stored.set(row, { ...old, ...values, id, m: { ...old.m, ...values.m } });
            return { put: row, values: { ...values, id } };
          },
        );
        await table.batch(puts, { throwOnError: true });
        if (round === 0) await db.admin.flush(table.raw.name);
      }
      // An older writer leaves a row without the id, and another program one of its own columns.
      await table.raw.put('r20x', { 'tags:a': 'b' });
      await table.raw.put('r30x', { 'd:other': 'b' });
      if (idKind === 'optional') stored.set('r20x', { ...defaults, m: {}, tags: { a: 'b' } });

      const names = Object.keys(kindOf);
      const queries = fc.record({
        conditions: fc
          .subarray([...names, 'm:x'], { maxLength: 2 })
          .chain((picked) =>
            fc.tuple(
              ...picked.map((name) =>
                fc.tuple(fc.constant(name), conditionsOn(kindOf[name] ?? 'double')),
              ),
            ),
          ),
        select: fc.option(fc.subarray([...names, 'tags', 'm:y'], { maxLength: 3 }), {
          nil: undefined,
          freq: 2,
        }),
        limit: fc.integer({ min: 1, max: 45 }),
        isReversed: fc.boolean(),
      });
      for (const { conditions, select, limit, isReversed } of await fc.sample(queries, {
        numRuns: QUERIES,
        seed: SEED,
      })) {
        const where = Object.fromEntries(
          conditions.map(([name, one]) => (name === 'm:x' ? ['m', { x: one }] : [name, one])),
        );
        const project = ({ m, ...values }) => {
          if (select === undefined) return { ...values, m };
          const picked = Object.entries(values).filter(([name]) => select.includes(name));
          if (select.includes('m:y')) picked.push(['m', 'y' in m ? { y: m.y } : {}]);
          return Object.fromEntries(picked);
        };
        const want = [...stored]
          .sort(([a], [b]) => (a < b === isReversed ? 1 : -1))
          .filter(([, values]) =>
            conditions.every(([name, one]) =>
              holds(name === 'm:x' ? values.m.x : values[name], one),
            ),
          )
          .map(([row, values]) => ({ row, values: project(values) }));
        const options = { where, select, reversed: isReversed };
        const check = async (source) => {
          const seen = (rows) => rows.map(({ row, values }) => ({ row, values }));
          expect([options, seen(await source.scan(options).toArray())]).toEqual([options, want]);
          expect([where, await source.count({ where })]).toEqual([where, want.length]);
          const page = await source.page({ ...options, limit });
          expect([seen(page.records), page.next !== null]).toEqual([
            want.slice(0, limit),
            want.length > limit,
          ]);
        };
        await check(table);
        if (!isNative) await table.transact('r', check);
        const rows = ['r15', 'r20x', 'r30x'];
        const gets = rows.map((row) => (stored.has(row) ? project(stored.get(row)) : null));
        expect(await table.getMany(rows, { select })).toEqual(gets);
        expect((await table.transact('r', (tx) => tx.getMany(rows, { select }))).value).toEqual(
          gets,
        );
      }
    },
    240_000,
  );

  test('a filter tests a field that columns leaves out, and may stand beside where', async () => {
    const table = await declare({ owner: text, note: text, n: int });
    await table.put('a', { owner: 'ada', note: 'A', n: 1 });
    await table.put('b', { owner: 'bo', note: 'B', n: 2 });
    await table.put('c', { owner: 'bo', n: 3 });
    const values = async (options) =>
      (await table.scan(options).toArray()).map((one) => one.values);
    for (const more of [
      { filter: singleColumnValueFilter('d:owner', 'EQUAL', 'bo') },
      { where: { owner: 'bo' } },
    ]) {
      expect(await values({ columns: ['note'], ...more })).toEqual([{ note: 'B' }]);
      expect(await table.count({ columns: ['note'], ...more })).toBe(1);
      expect(await values({ select: ['note'], ...more })).toEqual([{ note: 'B' }, {}]);
    }
    const filter = "SingleColumnValueFilter('d', 'owner', =, 'binary:bo')";
    const rows = ['a', 'b', 'c'];
    expect(
      await Promise.all(rows.map((row) => table.exists(row, { columns: ['note'], filter }))),
    ).toEqual([false, true, false]);
    const where = { n: { lt: 3 } };
    expect(await values({ where, filter, select: ['n'] })).toEqual([{ n: 2 }]);
    expect(await values({ where, filter: rowFilter('LESS', 'b'), select: ['n'] })).toEqual([
      { n: 1 },
    ]);
    await expect(values({ where, filter: "ColumnPrefixFilter('no')" })).rejects.toThrow(
      'use select',
    );
  });

  /** The same writes alone, in a batch and in a transaction. */
  const WAYS = {
    alone: (table, method, ...args) => table[method](...args),
    batch: async (table, method, row, given, options) => {
      const operation = {
        [method]: row,
        [method === 'update' ? 'values' : 'amounts']: given,
        options,
      };
      return (await table.batch([operation], { throwOnError: true }))[0].values;
    },
    transaction: async (table, method, row, ...args) =>
      (await table.transact(row, (tx) => tx[method](row, ...args))).value,
  };

  test.each(Object.keys(WAYS))(
    'update and increment change only a record that exists: %s',
    async (way) => {
      const fields = {
        owner: required(text),
        name: required(text),
        note: text,
        n: withDefault(long, 0n),
        hits: mapOf(long),
      };
      const table = await declare(fields);
      const run = (...args) => WAYS[way](table, ...args);
      await table.put('a', { owner: '', name: 'A', note: 'x', hits: { one: 1n, two: 2n } });
      await table.raw.put('partial', { 'd:owner': 'ada', 'hits:one': 1n });
      await run(
        'update',
        'a',
        { name: 'B', hits: { three: 3n } },
        { remove: ['note', 'hits:one'] },
      );
      expect(await run('increment', 'a', { n: 2, hits: { two: 5, 'x:y': 1n } })).toEqual({
        n: 2n,
        hits: { two: 7n, 'x:y': 1n },
      });
      expect(await table.get('a')).toEqual({
        owner: '',
        name: 'B',
        n: 2n,
        hits: { two: 7n, three: 3n, 'x:y': 1n },
      });
      await run('update', 'a', {}, { remove: ['hits', 'n'] });
      expect(await table.get('a')).toEqual({ owner: '', name: 'B', n: 0n, hits: {} });
      for (const row of ['absent', 'partial']) {
        await expect(run('update', row, { name: 'B' })).rejects.toMatchObject(NOT_FOUND);
        await expect(run('increment', row, { n: 1 })).rejects.toMatchObject(NOT_FOUND);
        expect(await table.exists(row)).toBe(false);
      }
      expect([await table.raw.count(), (await table.raw.get('partial')).size]).toEqual([2, 2]);

      const loose = await declare({ note: text, tags: mapOf(text) });
      await loose.put('tagged', { tags: { a: '' } });
      await loose.raw.put('foreign', { 'd:other': 'x' });
      await WAYS[way](loose, 'update', 'tagged', { note: 'x' });
      await expect(WAYS[way](loose, 'update', 'foreign', { note: 'x' })).rejects.toMatchObject(
        NOT_FOUND,
      );
      expect(await loose.getMany(['tagged', 'foreign'])).toEqual([
        { note: 'x', tags: { a: '' } },
        null,
      ]);
    },
    60_000,
  );

  test('in a transaction, an update keeps its place among calls that are not awaited', async () => {
    const table = await declare({ a: required(text), b: text });
    const { value } = await table.transact('r', async (tx) => {
      const refused = tx.update('r', { b: 'never' }).catch((error) => error.code);
      tx.put('r', { a: '1' });
      void tx.update('r', { a: '2' });
      const seen = tx.get('r');
      tx.put('r', { a: '3' });
      return Promise.all([refused, seen]);
    });
    expect([value, await table.get('r')]).toEqual([[NOT_FOUND.code, { a: '2' }], { a: '3' }]);
    const unawaited = table.transact('s', async (tx) => {
      tx.put('s', { a: '1' });
      void tx.update('s2', { b: '1' });
    });
    await expect(unawaited).rejects.toMatchObject(NOT_FOUND);
    expect(await table.count()).toBe(1);
  });

  test('a map takes any key, and a replace or a delete removes it whole', async () => {
    const table = await declare({ m: mapOf(int) });
    const m = Object.fromEntries(
      ['', '__proto__', 'constructor', 'a:b', 'é'].map((key, i) => [key, i]),
    );
    await table.put('r', { m });
    expect(new Map(Object.entries((await table.get('r')).m))).toEqual(new Map(Object.entries(m)));
    const { m: some } = await table.get('r', { select: ['m:__proto__', 'm:', 'm:none'] });
    expect(Object.entries(some)).toEqual([
      ['__proto__', 1],
      ['', 0],
    ]);
    await table.delete('r', { columns: ['m:a:b', 'm:'] });
    expect(Object.keys((await table.get('r')).m)).toHaveLength(3);
    await table.replace('r', { m: { z: 1 } });
    expect(await table.get('r')).toEqual({ m: { z: 1 } });
    await table.delete('r', { columns: ['m'] });
    expect(await table.get('r')).toBe(null);
  });

  test('history has the versions that the declaration keeps, also of a map that is added later', async () => {
    const name = `${prefix}_history`;
    await declareTable(db, { name, fields: { firmware: text } });
    const kept = { name, ttl: '1d', expiry: 'value' } as const;
    await declareTable(db, { ...kept, versions: 2, fields: { firmware: text } });
    const table = await declareTable(db, { ...kept, fields: { firmware: text, m: mapOf(int) } });
    const now = Date.now();
    for (const i of [1, 2, 3])
      await table.put('r', { firmware: `v${i}`, m: { k: i } }, { ts: now - 10 + i });
    expect(await table.history('r', 'firmware')).toEqual([
      { value: 'v3', time: new Date(now - 7) },
      { value: 'v2', time: new Date(now - 8) },
    ]);
    expect((await table.history('r', 'm:k')).map(({ value }) => value)).toEqual([3, 2]);
    expect(await table.history('r', 'm:k', { versions: 1 })).toHaveLength(1);
    expect(await table.history('absent', 'firmware')).toEqual([]);
    await table.raw.put(
      'old',
      { 'd:firmware': 'v0', 'm:k': Buffer.alloc(4) },
      { ts: now - 86_401_000 },
    );
    expect(await table.get('old')).toBe(null);
  }, 60_000);

  test('a watch yields the typed records of a key or a range, and then their changes', async () => {
    const key = orderedKey('text', 'int');
    const table = await declare({ owner: required(text), temp: double }, { key });
    await table.put(['a', 1], { owner: 'ada', temp: -5 });
    await table.put(['b', 1], { owner: 'bo', temp: -5 });
    const cold = table.watch({ prefix: ['a'], where: { temp: { lt: 0 } }, select: ['owner'] });
    const one = table.watch({ row: ['a', 2] });
    const next = async (watch) => {
      const { key: _, ...event } = (await watch.next()).value;
      return event;
    };
    expect(() => table.watch({ row: undefined })).toThrow('must be an array');
    if (isNative)
      return expect(cold.next()).rejects.toMatchObject({ code: 'UnsupportedOperationException' });
    expect(await next(cold)).toEqual({ kind: 'put', row: ['a', 1], values: { owner: 'ada' } });
    expect([await next(cold), await next(one)]).toEqual([{ kind: 'ready' }, { kind: 'ready' }]);
    await table.update(['a', 1], { temp: 3 });
    expect(await next(cold)).toEqual({ kind: 'delete', row: ['a', 1] });
    await table.put(['a', 2], { owner: 'cy' });
    expect(await next(one)).toEqual({ kind: 'put', row: ['a', 2], values: { owner: 'cy' } });
    await Promise.all([cold.return(), one.return()]);
  });

  test('a field becomes required only if every record has it', async () => {
    const name = `${prefix}_required`;
    const declareWith = (more) => declareTable(db, { name, fields: { a: text, ...more } });
    await (await declareWith({})).put('r', { a: 'x' });
    await expect(declareWith({ b: required(text) })).rejects.toThrow(
      "record 'r' lacks the required field b",
    );
    const between = await declareWith({ b: withDefault(text, 'none') });
    expect(await between.get('r')).toEqual({ a: 'x', b: 'none' });
    await expect(declareWith({ b: required(text) })).rejects.toThrow('lacks the required');
    await between.update('r', { b: 'y' });
    await declareWith({ b: required(text) });
    // After a rollback, the newer program must not hide the older one's record.
    const oldest = await declareWith({});
    await expect(oldest.put('older', { a: 'x' })).rejects.toThrow(
      'leaves out the required field b',
    );
    await (await declareWith({ b: text })).put('older', { a: 'x' });
    await expect(declareWith({ b: required(text) })).rejects.toThrow("'older' lacks");
    await between.delete('older');
    const table = await declareWith({ b: required(text) });
    expect((await table.scan({ limit: 1 }).toArray()).map(({ row }) => row)).toEqual(['r']);
  }, 60_000);
});
