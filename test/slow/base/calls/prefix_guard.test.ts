/** The target `{ prefix }` covers exactly its rows, and a bare target those of its tenant. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { codecs, declareTable, open, orderedKey, required } from '../../../../src/index.ts';
import { Operation } from '../../../../src/client/rpc/session.ts';
import { WAYS, reach } from '../../../support/ways.ts';

const REFUSED = 'WrongRegionException';
const [SPLITTABLE, OUTSIDE] = ['CELLAR_SPLITTABLE_PREFIX', 'CELLAR_OUTSIDE_PREFIX'];
const STRICT = { strict: true };
const VALUES = { 'f:q': 'x' };
const FIELDS = { state: required(codecs.text), n: codecs.long };
const BY_SLASH = {
  SPLIT_POLICY: 'DelimitedKeyPrefixRegionSplitPolicy',
  METADATA: { 'DelimitedKeyPrefixRegionSplitPolicy.delimiter': '/' },
};
const BY_LENGTH = {
  SPLIT_POLICY: 'KeyPrefixRegionSplitPolicy',
  METADATA: { 'KeyPrefixRegionSplitPolicy.prefix_length': '2' },
};

/** Resolves to the transaction's value, or to the code of its mistake or error. */
const resultOf = (running: Promise<{ value: unknown }>) =>
  running.then(
    ({ value }) => value,
    (error) => error.mistake ?? error.code ?? error,
  );

/** Returns the list to which the codes of the process's warnings are added. */
function warnings() {
  const codes: unknown[] = [];
  const spy = vi.spyOn(process, 'emitWarning');
  spy.mockImplementation((_, options) => void codes.push(options?.['code']));
  onTestFinished(() => spy.mockRestore());
  return codes;
}

async function tableOf(db, name: string, policy: object, rows: (string | Buffer)[] = []) {
  await db.admin.createTable({ name, families: ['f'], ...policy });
  for (const row of rows) await db.table(name).put(row, VALUES);
  return db.table(name);
}

const SCANS = [
  [{}, 'b/,b/1,b/2'],
  [{ reversed: true }, 'b/2,b/1,b/'],
  [{ reversed: true, limit: 1 }, 'b/2'],
  [{ limit: 9 }, 'b/,b/1,b/2'],
  [{ prefix: '' }, 'b/,b/1,b/2'],
  [{ prefix: 'b/1' }, 'b/1'],
  [{ start: 'b/1' }, 'b/1,b/2'],
  [{ stop: 'b/2' }, 'b/,b/1'],
  [{ stop: 'b/' }, ''],
  [{ stop: 'b0' }, 'b/,b/1,b/2'],
  [{ start: 'b/1', reversed: true }, 'b/1,b/'],
  [{ stop: 'b/1', reversed: true }, 'b/2'],
  [{ start: 'b/', startInclusive: false, reversed: true }, ''],
  [{ prefix: 'b' }, REFUSED],
  [{ prefix: 'c/' }, REFUSED],
  [{ start: 'b' }, REFUSED],
  [{ start: 'b0' }, REFUSED],
  [{ stop: 'a/1' }, REFUSED],
  [{ stop: 'b0', stopInclusive: true }, REFUSED],
  [{ stop: 'c', limit: 1 }, REFUSED],
  [{ start: 'c', reversed: true }, REFUSED],
  [{ stop: 'a', reversed: true, limit: 1 }, REFUSED],
] as const;

const UNTYPED_CALLS = {
  get: (tx, row) => tx.get(row),
  exists: (tx, row) => tx.exists(row),
  check: (tx, row) => tx.check(row, { column: 'f:q', value: 'x' }),
  put: (tx, row) => tx.put(row, { 'f:new': 'y' }),
  replace: (tx, row) => tx.replace(row, { 'f:new': 'y' }),
  increment: (tx, row) => tx.increment(row, { 'f:n': 1 }),
  append: (tx, row) => tx.append(row, { 'f:new': 'y' }),
  delete: (tx, row) => tx.delete(row),
};

const TYPED_CALLS = {
  get: (tx, row) => tx.get(row),
  select: (tx, row) => tx.get(row, { select: ['state'] }),
  getMany: (tx, row) => tx.getMany([['bolt', 2], row]),
  exists: (tx, row) => tx.exists(row),
  history: (tx, row) => tx.history(row, 'state'),
  put: (tx, row) => tx.put(row, { state: 'new' }),
  putWithOptions: (tx, row) => tx.put(row, { state: 'new' }, { ttl: '1h' }),
  update: (tx, row) => tx.update(row, { state: 'new' }),
  updateWithOptions: (tx, row) => tx.update(row, { n: 1n }, { ttl: '1h' }),
  replace: (tx, row) => tx.replace(row, { state: 'new' }),
  increment: (tx, row) => tx.increment(row, { n: 1 }),
  count: (tx, row) => tx.count({ prefix: row.slice(0, 1) }),
  page: (tx, row) => tx.page({ start: row }),
  delete: (tx, row) => tx.delete(row),
};

/** Resolves to `done`, or to a code. */
const tryCall = (table, target, call, row) =>
  resultOf(table.transact(target, async (tx) => (await call(tx, row), 'done')));

describe.each(WAYS)('on %s', (way) => {
  test('an untyped transaction covers its prefix, before and after splits', async () => {
    const db = await reach(way, STRICT);
    const others = ['a/1', 'b', 'b0', 'bb/1', 'c/1'];
    const table = await tableOf(db, 'u', BY_SLASH, [...others, 'b/', 'b/1', 'b/2']);
    for (const splits of [[], ['b', 'b0']]) {
      for (const row of splits) await db.admin.split('u', row);
      for (const [options, expected] of SCANS) {
        const work = async (tx) => (await tx.scan(options)).map((one) => one.rowText).join();
        const found = await resultOf(table.transact({ prefix: 'b/' }, work));
        expect(found, JSON.stringify(options)).toBe(expected);
      }
      for (const [name, call] of Object.entries(UNTYPED_CALLS)) {
        expect(await tryCall(table, { prefix: 'b/' }, call, 'b/3'), name).toBe('done');
        for (const row of others)
          expect(await tryCall(table, { prefix: 'b/' }, call, row), name).toBe(REFUSED);
      }
    }
    for (const row of others) expect((await table.get(row)).cells).toHaveLength(1);
  });

  test.each(['value', 'record'] as const)('so does a typed one, with expiry %s', async (expiry) => {
    const db = await reach(way, STRICT);
    const key = orderedKey('text', 'int');
    const indexes = { byState: { on: ['state'] } } as const;
    const declaration = { name: 'notes', key, fields: FIELDS, expiry, ttl: '1d', indexes };
    const notes = await declareTable(db, declaration);
    for (const tenant of ['bol', 'bolt', 'bolton'])
      for (const id of [1, 2]) await notes.put([tenant, id], { state: 'draft' });
    const bolt = { prefix: ['bolt'] } as const;
    const drafts = async (tx) =>
      (await tx.scan({ where: { state: 'draft' } })).map(({ row }) => row.join('/'));
    expect(await resultOf(notes.transact(bolt, drafts))).toEqual(['bolt/1', 'bolt/2']);
    const untyped = notes.raw.transact({ prefix: key.prefix(['bolt']) }, (tx) =>
      drafts(notes.within(tx)),
    );
    expect(await resultOf(untyped)).toEqual(['bolt/1', 'bolt/2']);
    const byIndex = notes.transact(bolt, (tx) => tx.index('byState').scan({ prefix: ['draft'] }));
    await expect(byIndex).rejects.toThrow('cannot read an index');
    for (const [name, call] of Object.entries(TYPED_CALLS)) {
      expect(await tryCall(notes, bolt, call, ['bolt', 1]), name).toBe('done');
      expect(await tryCall(notes, bolt, call, ['bolton', 1]), name).toBe(REFUSED);
      expect(await tryCall(notes, ['bolt'], call, ['bolton', 1]), name).toBe(REFUSED);
    }
    expect(await notes.get(['bolton', 1])).toEqual({ state: 'draft' });
  });

  test('a prefix that a split has cut warns once, and gives no partial result', async () => {
    const codes = warnings();
    const db = await reach(way);
    const table = await tableOf(db, 'u', {}, ['b1', 'b2', 'b3']);
    const count = (options = {}) =>
      resultOf(table.transact({ prefix: 'b' }, async (tx) => (await tx.scan(options)).length));
    expect(await count()).toBe(3);
    await db.admin.split('u', 'b3');
    const scans = [{}, { limit: 3 }, { reversed: true, limit: 1 }, { start: 'b3' }, { limit: 2 }];
    for (const [i, options] of scans.entries())
      expect(await count(options)).toBe(i < 4 ? REFUSED : 2);
    expect(await tryCall(table, { prefix: 'b' }, UNTYPED_CALLS.get, 'b3')).toBe(REFUSED);
    expect(codes).toEqual([SPLITTABLE]);
  });
});

describe.each([...WAYS, 'native'] as const)('mistakes on %s', (way) => {
  test('strict refuses what depends on the splits, before any write', async () => {
    const db = await reach(way, STRICT);
    const tables = {
      none: await tableOf(db, 'none', {}),
      slash: await tableOf(db, 'slash', BY_SLASH),
      two: await tableOf(db, 'two', BY_LENGTH),
      never: await tableOf(db, 'never', { SPLIT_POLICY: 'DisabledRegionSplitPolicy' }),
    };
    const [{ encodedName: region }] = await db.regions('none');
    for (const [name, target, row, expected] of [
      ['none', { prefix: 'a/' }, 'a/0', SPLITTABLE],
      ['slash', { prefix: 'a' }, 'a/0', SPLITTABLE],
      ['slash', { prefix: 'a/' }, 'a/1', 'done'],
      ['slash', { prefix: 'a/b' }, 'a/b', 'done'],
      ['two', { prefix: 'a' }, 'ab0', SPLITTABLE],
      ['two', { prefix: 'ab' }, 'ab1', 'done'],
      ['never', { prefix: 'a' }, 'a1', 'done'],
      ['none', 'a/', 'a/1', 'done'],
      ['none', 'a/1', 'a/2', REFUSED],
      ['none', 'a/1', 'a/1', 'done'],
      ['none', '', 'b', 'IllegalArgumentException'],
      ['none', { region }, 'c', 'done'],
      ['slash', 'a/1', 'a/2', 'done'],
      ['slash', 'a/', 'b/1', REFUSED],
      ['two', 'ab1', 'ab2', 'done'],
      ['two', 'ab1', 'ac1', REFUSED],
      ['never', 'a', 'b', REFUSED],
    ] as const) {
      const label = JSON.stringify([name, target, row]);
      for (const call of [UNTYPED_CALLS.get, UNTYPED_CALLS.put])
        expect(await tryCall(tables[name], target, call, row), label).toBe(expected);
      expect(await tables[name].exists(row), label).toBe(expected === 'done');
    }
    const put = () => tables.none.transact({ prefix: 'a/' }, async (tx) => tx.put('a/', VALUES));
    await expect(put()).rejects.toThrow('DelimitedKeyPrefixRegionSplitPolicy');
    await db.admin.alterTable({ name: 'none', ...BY_SLASH });
    await put();
    expect(await tables.none.exists('a/')).toBe(true);
  });

  test('no check of a target costs a further call', async () => {
    const codes = warnings();
    const table = await tableOf(await reach(way, {}), 'u', BY_SLASH);
    const callsOf = async (target, row) => {
      const run = () => tryCall(table, target, UNTYPED_CALLS.increment, row);
      expect([await run(), await run()]).toEqual(['done', 'done']);
      using calls = vi.spyOn(Operation.prototype, 'call');
      await run();
      return calls.mock.calls.length;
    };
    const bare = await callsOf('a/', 'a/1');
    expect([await callsOf({ prefix: 'a/' }, 'a/1'), codes]).toEqual([bare, []]);
    expect(await callsOf('a/1', 'a/2')).toBe(bare);
    expect([codes, (await table.get('a/2')).int64('f:n')]).toEqual([[], 3n]);
  });
});

test('the scan under a bare target is refused if its range leaves the rows that stay together', async () => {
  const table = await tableOf(await reach('open', STRICT), 'u', BY_SLASH);
  const scan = (options) => tryCall(table, 'a/1', (tx) => tx.scan(options), null);
  for (const options of [{ start: 'a' }, { stop: 'b' }, { prefix: 'a' }, { prefix: 'b/' }])
    expect(await scan(options), JSON.stringify(options)).toBe(REFUSED);
  for (const options of [{}, { start: 'a/' }, { stop: 'a0' }, { prefix: 'a/1' }, { limit: 0 }])
    expect(await scan(options), JSON.stringify(options)).toBe('done');
});

const PARTS = {
  text: ['', 'bol', 'bolt', 'bolton', 'ÿ'],
  int: [-(2 ** 31), -1, 0, 255, 256, 2 ** 31 - 1],
  long: [-(2n ** 63n), -1n, 0n, 256n, 2n ** 63n - 1n],
  double: [-Infinity, -1, 0, 0.5, Infinity],
  date: [new Date(-1), new Date(0), new Date(256)],
};

test.each(Object.keys(PARTS).flatMap((type) => [type, `${type} desc`]))(
  'a prefix of the type %s covers only its records',
  async (type) => {
    const db = await reach('open', STRICT);
    const values = PARTS[type.split(' ')[0]!];
    const key = orderedKey(type as 'text', 'int');
    const table = await declareTable(db, { name: 'd', key, fields: FIELDS });
    for (const value of values)
      for (const id of [1, 2]) await table.put([value, id], { state: 'x' });
    for (const splits of [[], values]) {
      // Descending texts of one first letter share a region, and its second split is refused.
      for (const value of splits) await db.admin.split('d', key.encode([value, 2])).catch(() => {});
      for (const value of values) {
        const prefix = [value] as const;
        const ranges = [
          {},
          { reversed: true },
          { start: prefix, stop: prefix, stopInclusive: true },
          { start: prefix, stop: prefix, stopInclusive: true, reversed: true },
          { stop: prefix },
          { start: prefix, startInclusive: false },
        ];
        const work = (tx) =>
          Promise.all(ranges.map(async (one) => (await tx.scan(one)).map(({ row }) => row)));
        const rows = [1, 2].map((id) => [value, id]);
        const expected = [rows, rows.toReversed(), rows, rows.toReversed(), [], []];
        expect(await resultOf(table.transact({ prefix }, work))).toEqual(expected);
      }
    }
    expect((await db.regions('d')).length).toBeGreaterThan(2);
  },
);

test('no split can cut a whole key, or the prefixes of a default policy', async () => {
  const tableDefaults = { 'hbase.regionserver.region.split.policy': 'DisabledRegionSplitPolicy' };
  await using unsplit = await open(undefined, { inMemory: true, strict: true, tableDefaults });
  const plain = await tableOf(unsplit, 'u', {});
  expect(await tryCall(plain, { prefix: 'a' }, UNTYPED_CALLS.put, 'a1')).toBe('done');
  const db = await reach('open', STRICT);
  const users = await declareTable(db, { name: 'd', key: orderedKey('text'), fields: FIELDS });
  expect(await tryCall(users, { prefix: ['ada'] }, TYPED_CALLS.put, ['ada'])).toBe('done');
  expect(await tryCall(users, { prefix: ['ada'] }, TYPED_CALLS.put, ['adam'])).toBe(REFUSED);
});

test('a prefix of 0xFF bytes ends with the table', async () => {
  const rows = [Buffer.of(0xff, 0xfe), Buffer.of(0xff, 0xff), Buffer.of(0xff, 0xff, 0xff)];
  const table = await tableOf(await reach('open', STRICT), 'u', BY_LENGTH, rows);
  const count = table.transact({ prefix: rows[1] }, async (tx) => (await tx.scan()).length);
  expect(await resultOf(count)).toBe(2);
});

test('a wrong target is refused before the work runs', async () => {
  const codes = warnings();
  const db = await reach('open');
  const key = orderedKey('text', 'int');
  const typed = await declareTable(db, { name: 'd', key, fields: FIELDS });
  const work = vi.fn<() => Promise<void>>();
  for (const [table, good, empty] of [
    [db.table('t'), 'a', ''],
    [typed, ['a'], []],
  ]) {
    for (const [target, text] of [
      [{}, /prefix of transact/],
      [{ prefix: undefined }, /prefix of transact/],
      [{ prefix: null }, /prefix of/],
      [{ prefix: 7 }, /prefix of/],
      [{ prefix: empty }, /is empty.*db\.transact/],
      [{ prefx: good }, /did you mean 'prefix'/],
      [{ prefix: good, limit: 1 }, /Unknown option 'limit'/],
      [{ region: undefined }, /region of transact/],
    ])
      await expect(table.transact(target, work)).rejects.toThrow(text);
  }
  expect(work).not.toHaveBeenCalled();
  const [{ encodedName: region }] = await db.regions('t');
  await expect(db.table('t').transact({ prefix: 'a', region }, work)).rejects.toThrow(
    "option 'prefix'",
  );
  expect(codes).toEqual([]);
});

describe.each([...WAYS, 'native'] as const)('the present split policy on %s', (way) => {
  const writes = (...rows: string[]) => rows.map((put) => ({ put, values: { state: 'x' } }));
  const mutate = (table, ...rows: string[]) =>
    resultOf(table.mutateRows(writes(...rows)).then(() => ({ value: 'done' })));

  test('decides about mutateRows', async () => {
    const db = await reach(way, STRICT);
    const table = await declareTable(db, { name: 'wallets', fields: FIELDS });
    expect(await mutate(table, 'a/1', 'a/2')).toBe(OUTSIDE);
    expect(await table.count()).toBe(0);
    await db.admin.alterTable({ name: 'wallets', ...BY_SLASH });
    const key = Buffer.from('a/1');
    const first = mutate(table, key, 'a/2');
    key.write('a/9');
    expect([await first, await mutate(table, 'a/1', 'b/1')]).toEqual(['done', OUTSIDE]);
    expect((await table.scan().toArray()).map(({ row }) => row)).toEqual(['a/1', 'a/2']);
  });

  test('is no reason to warn if the table cannot split', async () => {
    const db = await reach(way, STRICT);
    const table = await declareTable(db, { name: 'wallets', fields: FIELDS });
    await db.admin.alterTable({ name: 'wallets', SPLIT_ENABLED: false });
    const outcomes = [
      await mutate(table, 'a', 'b'),
      await resultOf(table.transact({ prefix: 'c' }, (tx) => tx.exists('c'))),
      await resultOf(table.transact('a', (tx) => tx.exists('ab'))),
    ];
    expect(outcomes).toEqual(['done', false, false]);
  });
});

test('an embedded store notices a policy that no longer keeps the rows together', async () => {
  const db = await reach('open', STRICT);
  await tableOf(db, 'wallets', BY_SLASH);
  const table = await declareTable(db, { name: 'wallets', family: 'f', fields: FIELDS });
  await db.admin.alterTable({ name: 'wallets', SPLIT_POLICY: 'SteppingSplitPolicy' });
  const call = table.mutateRows([{ delete: 'a/1' }, { delete: 'a/2' }]);
  await expect(call).rejects.toMatchObject({ mistake: OUTSIDE });
});

describe.each(WAYS)('a strict mutateRows that must ask for the policy on %s', (way) => {
  const fields = { data: codecs.bytes };
  const both = (data: Buffer) => ['a', 'b'].map((put) => ({ put, values: { data } }));

  test('keeps its place among the writes of its rows, and its arguments', async () => {
    const db = await reach(way, STRICT);
    const table = await declareTable(db, { name: 'wallets', fields });
    await db.admin.alterTable({ name: 'wallets', SPLIT_ENABLED: false });
    const data = Buffer.from('1');
    const first = table.mutateRows(both(data));
    data.write('9');
    await Promise.all([first, db.table('wallets').put('a', { 'd:data': '2' })]);
    const found = await table.getMany(['a', 'b']);
    expect(found.map((one) => Buffer.from(one.data).toString())).toEqual(['2', '1']);
  });

  test('writes nothing if it is refused, and lets the later writes pass', async () => {
    const db = await reach(way, STRICT);
    const table = await declareTable(db, { name: 'wallets', fields });
    const data = Buffer.from('1');
    const calls = [
      table.mutateRows(both(data)),
      table.mutateRows([{ put: 'c', values: { data } }]),
      table.mutateRows(both(data), { conditions: [{ row: 'c' }] }),
      table.delete('c'),
      table.put('d', { data }),
    ];
    const outcomes = calls.map((call) => resultOf(call.then(() => ({ value: 'done' }))));
    expect(await Promise.all(outcomes)).toEqual([OUTSIDE, 'done', OUTSIDE, 'done', 'done']);
    expect((await table.scan().toArray()).map(({ row }) => row)).toEqual(['d']);
  });

  test('is waited for by close', async () => {
    const db = await reach(way, STRICT);
    const table = await declareTable(db, { name: 'wallets', fields });
    await db.admin.alterTable({ name: 'wallets', SPLIT_ENABLED: false });
    const [tso] = await Promise.all([table.mutateRows(both(Buffer.from('1'))), db.close()]);
    expect(tso).toBeTypeOf('bigint');
  });
});
