/** Typed tables, `replace` and `deleteRange` behave alike on every backend. */
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  codecs,
  connect,
  orderedKey,
  parseFilter,
  realEnv,
  startServer,
  typedTable,
} from '../../../src/index.ts';
import type { TransactTable } from '../../../src/index.ts';
import { BACKENDS, HBASE_URL, dropAll, uniqueName } from '../../support/backends.ts';
import { outcomeOf } from '../../support/ways.ts';

const ILLEGAL = 'IllegalArgumentException';
const COLUMNS = { 'f:name': codecs.text, 'f:n': codecs.long, 'g:at': codecs.date };
const KEY = orderedKey('text', 'date desc', 'int');
const [A, B] = [
  { 'f:a': 'a', 'g:a': 'a' },
  { 'f:b': 'b', 'g:a': 'b' },
];

describe.each(BACKENDS)('$name', ({ open, isNative }) => {
  const name = uniqueName();
  let db, close, table, events;
  let rows = 0;
  const newRow = () => `row${rows++}`;
  const read = async (row, from = table) => (await from.get(row))?.toObject() ?? {};
  const REPLACES = {
    alone: (...args) => table.replace(...args),
    batch: (replace, values, options) =>
      table.batch([{ replace, values, options }], { throwOnError: true }),
    transaction: (row, ...args) => table.transact(row, async (tx) => tx.replace(row, ...args)),
  };
  beforeAll(async () => {
    ({ db, close } = await open());
    await db.admin.createTable({
      name,
      families: ['f', { name: 'g', VERSIONS: 3 }],
      SPLITS: ['d5'],
    });
    table = db.table(name);
    events = typedTable(table, COLUMNS, { key: KEY });
  });
  afterAll(() => dropAll(db, name).then(close));

  test('in a transaction the later write wins, and so does a put after it', async () => {
    const columns = ['f:a', 'f:b', 'g:a', 'g:b'];
    const kinds = fc.constantFrom('put', 'append', 'replace', 'row', 'families', 'columns', 'get');
    const steps = fc.array(fc.tuple(kinds, fc.subarray(columns, { minLength: 1 })), {
      minLength: 3,
    });
    const property = fc.property(steps, async (list) => {
      const row = newRow();
      await table.put(row, A);
      let want;
      await table.transact(row, async (tx) => {
        want = { ...A };
        for (const [i, [kind, named]] of list.entries()) {
          const [first] = named;
          const family = columns.filter((column) => column[0] === first[0]);
          const gone = { row: columns, families: family, columns: named, replace: named }[kind];
          for (const column of gone ?? []) delete want[column];
          const written = { put: named, append: named, replace: [first] }[kind] ?? [];
          for (const one of written)
            want[one] = `${kind === 'append' ? (want[one] ?? '') : ''}${i}`;
          const values = Object.fromEntries(written.map((column) => [column, `${i}`]));
          if (kind === 'get') expect(await read(row, tx)).toEqual(want);
          else if (kind === 'replace') tx.replace(row, values, { columns: named });
          else if (kind in tx) await tx[kind](row, values);
          else
            tx.delete(
              row,
              { families: { families: [first[0]] }, columns: { columns: named } }[kind],
            );
        }
      });
      expect(await read(row)).toEqual(want);
      // Between commits, Apache HBase needs its clock to move on.
      if (isNative) await realEnv().timers.sleep(2);
      await table.put(row, B);
      expect(await read(row)).toEqual({ ...want, ...B });
    });
    await fc.assert(property, { numRuns: 60 });
  });

  test.each(['put', 'delete'])(
    "a transaction's %s covers a column that it read ahead of the clock, and takes no other along",
    async (kind) => {
      const row = newRow();
      const ts = Date.now() + 3_600_000;
      await table.put(row, { 'f:a': 'ahead' }, { ts });
      await table.transact(row, async (tx) => {
        await tx.get(row);
        tx[kind](row, kind === 'put' ? { ...A, 'f:b': 'a' } : {});
      });
      if (isNative) await realEnv().timers.sleep(2);
      await table.put(row, B);
      expect(await read(row)).toEqual(kind === 'put' ? { ...A, ...B } : B);
      await table.delete(row, { ts });
    },
  );

  describe.each(Object.entries(REPLACES))('replace: %s', (_, replace) => {
    test('leaves exactly its values, and a later write wins', async () => {
      const row = newRow();
      for (let i = 0; i < 5; i++) {
        await table.put(row, A);
        await replace(row, B);
        const result = await table.get(row, { versions: 3 });
        expect([result.size, result.toObject()]).toEqual([2, B]);
        await table.delete(row);
        await replace(row, A);
        await replace(row, B);
        await table.put(row, A);
        expect(await read(row)).toEqual({ ...B, ...A });
      }
      await replace(row, {}, { columns: ['g', 'f:b'] });
      expect(await read(row)).toEqual({ 'f:a': 'a' });
      await replace(row, {});
      await replace(row, {});
      expect(await table.get(row)).toBeNull();
    });

    test('waits for timestamps just ahead, and refuses those far ahead', async () => {
      const [row, marked] = [newRow(), newRow()];
      await table.delete(row, { ts: Date.now() + 30 });
      await replace(row, A);
      expect(await read(row)).toEqual(A);
      await table.put(row, A, { ts: Date.now() + 30 });
      await replace(row, B);
      const ts = Date.now() + 3_600_000;
      await table.put(row, { 'f:z': 'z' }, { ts });
      await expect(replace(row, A)).rejects.toThrow(/f:z .* ahead of the clock/);
      expect(await read(row)).toEqual({ ...B, 'f:z': 'z' });
      await replace(row, A, { columns: ['g', 'f:a', 'f:b'] });
      expect(await read(row)).toEqual({ ...A, 'f:z': 'z' });
      await table.delete(row, { versions: ['f:z'], ts });
      await replace(row, { 'f:z': 'now' });
      expect(await read(row)).toEqual({ 'f:z': 'now' });
      await table.delete(marked, { columns: ['g:a'], ts });
      await expect(replace(marked, A)).rejects.toThrow(/marker .* ahead of the clock/);
      expect(await read(marked)).toEqual({});
    });

    test('refuses wrong arguments, and keeps the row', async () => {
      const row = newRow();
      await table.put(row, A);
      const dated = [{ family: 'f', qualifier: 'a', value: '', ts: 1 }];
      for (const args of [
        [],
        [null],
        [new Map()],
        [Promise.resolve(B)],
        [dated],
        [B, { ts: 1 }],
        [B, { columns: ['f'] }],
        [{}, { columns: [] }],
        [B, { colums: ['f'] }],
      ]) {
        expect(await outcomeOf(replace(row, ...args))).toBe(ILLEGAL);
      }
      expect(await outcomeOf(replace(row, { 'no:a': '' }))).toBe('NoSuchColumnFamilyException');
      expect(await read(row)).toEqual(A);
    });

    test('of concurrent ones, one stays whole', async () => {
      const row = newRow();
      for (const options of [{}, {}, { columns: ['f', 'g:a'] }]) {
        await Promise.all(
          [...'01234'].map((n) => replace(row, { 'g:a': n, [`f:${n}`]: n }, options)),
        );
        const found = await read(row);
        expect(found).toEqual({ 'g:a': found['g:a'], [`f:${found['g:a']}`]: found['g:a'] });
      }
    });
  });

  test('concurrent replaces of a new row do not mix, even without a common column', async () => {
    const row = newRow();
    await Promise.all([...'01234'].map((n) => table.replace(row, { [`f:${n}`]: n })));
    expect((await table.get(row)).size).toBe(1);
  });

  test('a replace supersedes the writes before it, in a batch and in a transaction', async () => {
    const all = ['f:a', 'f:b', 'g:a', 'g:b'];
    const some = fc.subarray(all, { minLength: 1 });
    const before = fc.array(fc.tuple(fc.constantFrom('put', 'append', 'replace'), some), {
      maxLength: 3,
    });
    const deleted = fc.constantFrom(null, {}, { families: ['f'] }, { columns: ['f:a', 'g:b'] });
    const fill = (columns, value) => Object.fromEntries(columns.map((column) => [column, value]));
    const property = fc.property(
      before,
      deleted,
      some,
      fc.boolean(),
      async (writes, spec, columns, isBatch) => {
        // In HBase, an append to `g` may get a timestamp ahead of the batch's later puts.
        const isHidden = ([kind, names], i) =>
          kind === 'put' &&
          names.some((one) => one.startsWith('g:') && !columns.includes(one)) &&
          writes.slice(0, i).some(([earlier]) => earlier === 'append');
        fc.pre(!isNative || !isBatch || !writes.some(isHidden));
        const row = newRow();
        let want = fill(all, '0');
        await table.put(row, want);
        const operations = writes.map(([kind, names], i) => {
          if (kind === 'replace') want = {};
          for (const one of names) want[one] = `${kind === 'append' ? (want[one] ?? '') : ''}${i}`;
          return { [kind]: row, values: fill(names, `${i}`) };
        });
        // In HBase's batch, an append may get a timestamp ahead of the clock, which a delete misses.
        if (spec && !(isNative && isBatch && writes.some(([kind]) => kind === 'append'))) {
          operations.push({ delete: row, spec });
          for (const one of spec.columns ?? all.slice(0, spec.families ? 2 : 4)) delete want[one];
        }
        const [values, later] = [fill(columns.slice(2), 'new'), fill([columns[0]], 'later')];
        operations.push(
          { replace: row, values, options: { columns } },
          { put: row, values: later },
        );
        for (const one of columns) delete want[one];
        Object.assign(want, values, later);
        const work = async (tx) => {
          for (const one of operations) void tx[Object.keys(one)[0]](...Object.values(one));
          expect(await read(row, tx)).toEqual(want);
          if (!isNative) expect((await tx.scan({ prefix: row }))[0].toObject()).toEqual(want);
        };
        await (isBatch
          ? table.batch(operations, { throwOnError: true })
          : table.transact(row, work));
        expect(await read(row)).toEqual(want);
      },
    );
    await fc.assert(property, { numRuns: 40 });
  });

  test('deleteRange deletes its rows across pages and regions, and needs bounds', async () => {
    const keys = ['c', 'e', ...Array.from({ length: 1200 }, (_, i) => `d${i}`)];
    await table.batch(keys.map((put) => ({ put, values: A })));
    for (const range of [
      undefined,
      'd',
      {},
      { prefix: '' },
      { prefix: undefined },
      { prefix: Buffer.of() },
      { start: 'd' },
      { stop: 'e' },
      { start: 'd', stop: '' },
      { all: 'no' },
      { prefx: 'd', all: true },
      { prefix: undefined, all: true },
      { start: undefined, all: true },
      { start: 'd', stop: null, all: true },
    ]) {
      expect(await outcomeOf(table.deleteRange(range))).toBe(ILLEGAL);
    }
    for (const cutoff of [{ stop: undefined }, { stop: '' }, { start: undefined }, { asOf: 1n }]) {
      expect(await outcomeOf(table.deleteRange({ prefix: 'd', ...cutoff }))).toBe(ILLEGAL);
    }
    expect(await table.deleteRange({ start: 'e', stop: 'c' })).toBe(0);
    expect(await table.deleteRange({ start: 'c', stop: 'c' })).toBe(0);
    expect(await table.deleteRange({ start: 'd2', stop: 'd3' })).toBe(111);
    expect(await table.deleteRange({ prefix: 'd', reversed: true, limit: 1 })).toBe(1);
    expect(await table.exists('d999')).toBe(false);
    expect(await table.deleteRange({ prefix: 'd' })).toBe(1088);
    expect(await table.deleteRange({ prefix: 'd' })).toBe(0);
    expect(await table.count({ start: 'c', stop: 'f' })).toBe(2);
    const left = await table.count();
    expect([await table.deleteRange({ all: true }), await table.count()]).toEqual([left, 0]);
  });

  test('an unset or misplaced argument removes nothing', async () => {
    const typed = typedTable(table, { 'f:a': codecs.text, 'f:b': codecs.text });
    const stored = { 'f:a': 'a', 'f:b': 'b', 'f:undeclared': 'u' };
    await table.put('kept', stored);
    const calls = [
      (t) => t.replace('kept', { 'f:a': 'x' }, { columns: undefined }),
      (t) => t.raw.replace('kept', { 'f:a': 'x' }, { columns: undefined }),
      (t) => t.replace('kept', { 'f:a': 'x' }, { columns: ['f'] }),
      (t) => t.replace('kept', { 'f:a': undefined }),
      ...['columns', 'families', 'versions', 'familyVersions'].flatMap((name) =>
        [[], undefined].map((list) => (t) => t.delete('kept', { [name]: list })),
      ),
    ];
    for (const call of calls) {
      expect(await outcomeOf(call(typed))).toBe(ILLEGAL);
      expect(await outcomeOf(typed.transact('kept', call))).toBe(ILLEGAL);
    }
    for (const one of [table, typed]) {
      expect(await outcomeOf(one.deleteRange({ prefix: 'kept' }, { limit: 0 }))).toBe(ILLEGAL);
    }
    expect((await table.get('kept')).toObject()).toEqual(stored);
    await table.delete('kept');
  });

  test('a typed batch refuses such arguments, and runs its other operations', async () => {
    const typed = typedTable(table, { 'f:a': codecs.text, 'f:b': codecs.text }, { key: KEY });
    const row = ['kept', new Date(0), 1];
    await typed.put(row, { 'f:a': 'a', 'f:b': 'b' });
    const refused = [
      { replace: row, values: { 'f:a': 'x' }, options: { columns: undefined } },
      { replace: row, values: { 'f:a': undefined } },
      { delete: row, spec: { columns: [] } },
      { delete: row, spec: { families: undefined } },
    ];
    const operations = [...refused, { put: row, values: { 'f:a': 'new' } }];
    const outcomes = await typed.batch(operations, { throwOnError: false });
    const codes = outcomes.map(({ error }) => error?.code);
    expect(codes).toEqual([...refused.map(() => ILLEGAL), undefined]);
    expect(await outcomeOf(typed.deleteRange({ prefix: ['kept'] }, { limit: 0 }))).toBe(ILLEGAL);
    expect(await typed.get(row)).toEqual({ 'f:a': 'new', 'f:b': 'b' });
    await typed.delete(row);
  });

  test('a typed table writes, counts and deletes records', async () => {
    const typed = typedTable(table, COLUMNS);
    const record = { 'f:name': 'Ada', 'g:at': new Date(-5) };
    await table.batch(['p1', 'p2'].map((put) => ({ put, values: A })));
    await typed.put('p1', record);
    expect(await typed.getMany(['p1', 'p2'])).toEqual([record, null]);
    expect([await typed.count({ prefix: 'p' }), await typed.exists('p2')]).toEqual([1, false]);
    expect(await typed.increment('p1', { 'f:n': 2 })).toEqual({ 'f:n': 2n });
    expect(await outcomeOf(typed.increment('p1', { 'g:at': 1 }))).toBe(ILLEGAL);
    for (const columns of [[], undefined]) {
      expect(await outcomeOf(typed.delete('p1', { columns }))).toBe(ILLEGAL);
    }
    expect(await outcomeOf(typed.replace('p1', typed.get('p1')))).toBe(ILLEGAL);
    await typed.replace('p1', { 'f:name': 'Bo', 'f:n': undefined });
    expect(await read('p1')).toEqual({ ...A, 'f:name': 'Bo' });
    await table.put('p3', { 'f:n': 'no long' });
    const outcomes = await typed.batch(
      [
        { put: 'p1', values: { 'f:n': 'x' } },
        { replace: 'p1', values: {} },
        { increment: 'p1', amounts: { 'f:n': 3n } },
        { get: 'p1' },
        { get: 'p3' },
        { delete: 'p2' },
      ],
      { throwOnError: false },
    );
    expect(outcomes.map((one) => (one.ok ? one.values : one.error.name))).toEqual([
      ILLEGAL,
      null,
      { 'f:n': 3n },
      { 'f:n': 3n },
      'RangeError',
      null,
    ]);
    await expect(typed.scan({ prefix: 'p' }).toArray()).rejects.toThrow(RangeError);
    await typed.delete('p1', { columns: ['f:n'] });
    expect([await read('p1'), await read('p2')]).toEqual([A, {}]);
  });

  test("a typed table's filter sees the undeclared column that it tests", async () => {
    const typed = typedTable(table, COLUMNS);
    for (const state of ['live', 'dead'])
      await table.put(`s/${state}`, { 'f:name': state, 'g:state': state });
    const text = "SingleColumnValueFilter('g', 'state', =, 'binary:dead')";
    for (const filter of [text, parseFilter(`PrefixFilter('s') AND ${text}`)]) {
      const found = await typed.scan({ prefix: 's/', filter }).toArray();
      expect(found.map(({ values }) => values)).toEqual([{ 'f:name': 'dead' }]);
      expect(await typed.get('s/live', { filter })).toBeNull();
    }
  });

  test('the first parts of a key bound scans and ranges', async () => {
    const keys = ['a', 'ab'].flatMap((tenant) =>
      [2, 1, 0].flatMap((ms) => [-1, 1].map((id) => [tenant, new Date(ms), id])),
    );
    await events.batch(keys.map((put) => ({ put, values: { 'f:n': 1n } })));
    const found = async (options) =>
      (await events.scan({ prefix: ['a'], ...options }).toArray()).map(({ row }) => row);
    expect(await found({})).toEqual(keys.slice(0, 6));
    for (const [bound, from, to] of [
      [keys[2].slice(0, 2), 2, 4],
      [keys[3], 3, 4],
    ]) {
      for (const has of [true, false]) {
        const [above, below] = [keys.slice(has ? from : to, 6), keys.slice(0, has ? to : from)];
        const start = { start: bound, startInclusive: has };
        const stop = { stop: bound, stopInclusive: has };
        expect([await found(start), await found(stop)]).toEqual([above, below]);
        expect(await found({ ...start, reversed: true })).toEqual(below.toReversed());
        expect(await found({ ...stop, reversed: true })).toEqual(above.toReversed());
      }
    }
    for (const prefix of [[], [undefined], undefined, 'a']) {
      expect(await outcomeOf(events.deleteRange({ prefix }))).toBe(ILLEGAL);
    }
    expect(await outcomeOf(events.deleteRange({ prefix: ['a'], stop: undefined }))).toBe(ILLEGAL);
    expect(await events.deleteRange({ prefix: ['a'] })).toBe(6);
    expect(await events.count({ prefix: ['ab'] })).toBe(6);
  });

  test('a typed transaction sees its writes, and a wrong value aborts it', async () => {
    const [one, two] = [1, 2].map((id) => ['tx', new Date(0), id]);
    await events.put(one, { 'f:name': 'old', 'f:n': 9n });
    const { value } = await events.transact(['tx'], async (tx) => {
      tx.delete(one);
      tx.replace(one, { 'f:n': 1n });
      tx.put(two, await tx.increment(one, { 'f:n': 1 }));
      return tx.getMany([one, two]);
    });
    const careless = async (tx) => void (tx.delete(one), tx.put(two, { 'f:n': 1 }));
    expect(await outcomeOf(events.transact(['tx'], careless))).toBe(ILLEGAL);
    expect([...value, ...(await events.getMany([one, two]))]).toEqual(Array(4).fill({ 'f:n': 2n }));
  });

  test.skipIf(isNative)('typed tables work within pins and wide transactions', async () => {
    const row = ['pin', new Date(0), 1];
    const range = { prefix: ['pin'] };
    await events.put(row, { 'f:n': 1n });
    await using pin = await db.snapshot();
    await db.transact(async (tx) => {
      const own = typedTable(tx.table(name) as TransactTable, COLUMNS, { key: KEY });
      events.within(tx).replace(row, { 'f:name': 'new' });
      const want = [{ row, key: KEY.encode(row), values: { 'f:name': 'new' } }];
      const seen = [...(await own.scan(range)), ...(await own.scan(range).toArray())];
      for await (const one of own.scan(range)) seen.push(one);
      expect(seen.map((one) => ({ ...one, key: Buffer.from(one.key) }))).toEqual([
        ...want,
        ...want,
        ...want,
      ]);
      expect(await own.count(range)).toBe(1);
    });
    const past = events.within(pin);
    expect([await past.get(row), await past.count(range)]).toEqual([{ 'f:n': 1n }, 1]);
    const scan = past.scan(range);
    expect(await Promise.all([scan.next(), scan.return()])).toMatchObject([
      { value: { row, values: { 'f:n': 1n } } },
      { done: true },
    ]);
    await expect(past.delete(row)).rejects.toThrow('through a pin');
    expect(() => events.within(db.table('other'))).toThrow(`has table ${name}`);
  });
});

test("over HBase's protocol, a replace keeps its values if the client's clock is ahead", async () => {
  await using server = await startServer();
  const real = realEnv({ workersMax: 0 });
  const clock = { nowMs: () => Date.now() + 20_000, monotonicMs: () => real.clock.monotonicMs() };
  const options = { native: true, env: { ...real, clock } };
  await using db = await connect(HBASE_URL ?? `hbase+rpc://${server.addresses.rpc}`, options);
  const name = uniqueName();
  await db.admin.createTable({ name, families: ['f', 'g'] });
  const table = db.table(name);
  await table.put('r', A, { ts: clock.nowMs() });
  await table.replace('r', B);
  expect((await table.get('r'))?.toObject()).toEqual(B);
  await table.transact('r', async (tx) => tx.replace('r', A));
  expect((await table.get('r'))?.toObject()).toEqual(A);
  await dropAll(db, name);
});
