/** One suite for every backend of the portable API. The embedded store is the model for reads. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { outsideWork } from '../../../src/base/calls/index.ts';
import { BufferedWriter } from '../../../src/client/index.ts';
import { open } from '../../../src/index.ts';
import type {
  FilterInput,
  PortableConnection,
  PortableScanOptions,
  PortableTable,
  Result,
} from '../../../src/index.ts';
import { BACKENDS, dropAll, uniqueName } from '../../support/backends.ts';
import type { Opened } from '../../support/backends.ts';

const FAMILIES = [{ name: 'f', VERSIONS: 3 }, 'g'];
const SPLITS = ['r10', 'r20'];
const rowOf = (i: number) => `r${String(i).padStart(2, '0')}`;
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
const shown = (result: Result | null) =>
  result && [
    result.rowText,
    result.partial,
    result.cells.map((c) => `${c.family}:${hex(c.qualifier)}/${c.ts}/${c.type}=${hex(c.value)}`),
  ];

async function fill(table: PortableTable) {
  const outcomes = await table.batch(
    Array.from({ length: 30 }, (_, i) => [
      {
        put: rowOf(i),
        values: { 'f:a': `old${i}`, 'f:b': 'b', 'g:n': BigInt(i) },
        options: { ts: 10 },
      },
      {
        put: rowOf(i),
        values: { 'f:a': `v${i % 4}`, 'f:c': '', 'g:d': Uint8Array.of(0, 0, 0, 1, i) },
        options: { ts: 20 },
      },
    ]).flat(),
  );
  expect(outcomes.filter((outcome) => !outcome.ok)).toEqual([]);
  await table.delete('r05', { ts: 30 });
  await table.delete('r06', { columns: ['f:a'], families: ['g'], ts: 15 });
  await table.delete('r07', { versions: ['f:a'], familyVersions: ['g'], ts: 20 });
}

async function scanAll(table: PortableTable, options: PortableScanOptions) {
  const results = [];
  for await (const result of table.scan(options)) results.push(shown(result));
  return results;
}

const binary = { type: 'BinaryComparator', value: 'v1' } as const;
const onColumn = (family: string, qualifier: string, comparator: object) =>
  ({
    type: 'SingleColumnValueFilter',
    family,
    qualifier,
    operator: 'GREATER',
    comparator,
    filterIfMissing: true,
  }) as FilterInput;
const FILTERS: FilterInput[] = [
  "PrefixFilter('r1') AND KeyOnlyFilter()",
  "FirstKeyOnlyFilter() OR ColumnPrefixFilter('n')",
  "InclusiveStopFilter('r03')",
  "MultipleColumnPrefixFilter('c', 'a')",
  "ColumnRangeFilter('b', true, 'd', false)",
  'ColumnPaginationFilter(2, 1)',
  'ColumnCountGetFilter(9)',
  'PageFilter(2)',
  'TimestampsFilter(10)',
  "RowFilter(=, 'regexstring:1$') AND FamilyFilter(=, 'binary:f')",
  "QualifierFilter(!=, 'binaryprefix:a') AND ValueFilter(=, 'substring:B')",
  "SKIP ValueFilter(!=, 'binary:v2')",
  "WHILE RowFilter(!=, 'binary:r03')",
  "SingleColumnValueExcludeFilter('f', 'a', =, 'binary:v3')",
  "DependentColumnFilter('f', 'b', true)",
  { type: 'ColumnValueFilter', family: 'f', qualifier: 'a', operator: 'EQUAL', comparator: binary },
  { type: 'ColumnPaginationFilter', limit: 1, columnOffset: 'b' },
  { type: 'FuzzyRowFilter', keys: [{ pattern: 'r?3', mask: [0, 1, 0] }] },
  { type: 'FuzzyRowFilter', keys: [{ pattern: 'r03', mask: [0, 0, 0] }] },
  {
    type: 'MultiRowRangeFilter',
    ranges: [
      { stop: 'r02' },
      { start: 'r19', startInclusive: false, stop: 'r21', stopInclusive: true },
    ],
  },
  { type: 'RandomRowFilter', chance: 2 },
  {
    type: 'RowFilter',
    operator: 'EQUAL',
    comparator: { type: 'BinaryComponentComparator', value: '7', offset: 2 },
  },
  {
    type: 'ValueFilter',
    operator: 'EQUAL',
    comparator: { type: 'BitComparator', value: 'b', bitOperator: 'AND' },
  },
  onColumn('g', 'n', { type: 'LongComparator', value: 25 }),
  onColumn('g', 'd', { type: 'BigDecimalComparator', value: '2.65' }),
];

const SCANS: PortableScanOptions[] = [
  {},
  { reversed: true },
  { start: 'r08', stop: 'r20' },
  { start: 'r10', startInclusive: false, stop: 'r20', stopInclusive: true },
  { start: 'r20', stop: 'r10', reversed: true },
  { start: 'r20', startInclusive: false, stop: 'r10', stopInclusive: true, reversed: true },
  { start: 'r12', stop: 'r12' },
  { start: 'r12', stop: 'r12', stopInclusive: true },
  { prefix: 'r1', reversed: true, limit: 3 },
  { limit: 13 },
  { limit: 0 },
  { batch: 2 },
  { batch: 2, limit: 11, maxResultSizeBytes: 1, reversed: true },
  { maxResultSizeBytes: 1, limit: 12 },
  { raw: true, versions: Infinity },
  { versions: 2, columns: ['f:a', 'g'] },
  { timeRange: { min: 0, max: 20 }, familyTimeRanges: { g: { min: 20 } } },
  { storeLimit: 1, storeOffset: 1, cacheBlocks: false, isolation: 'READ_UNCOMMITTED' },
  ...FILTERS.map((filter) => ({ filter })),
];

describe.each(BACKENDS)('$name', (backend) => {
  const prefix = uniqueName();
  let opened: Opened, db: PortableConnection, reference: PortableConnection;
  let data: PortableTable, model: PortableTable, table: PortableTable;
  const failure = (work: Promise<unknown>) =>
    work.then(
      () => 'no error',
      (error) => error.code ?? error,
    );

  beforeAll(async () => {
    ({ db } = opened = await backend.open());
    reference = await open();
    const create = async (on: PortableConnection, name: string) => {
      await on.admin.createTable({ name, families: FAMILIES, SPLITS });
      return on.table(name);
    };
    [data, table, model] = await Promise.all([
      create(db, `${prefix}_data`),
      create(db, `${prefix}_work`),
      create(reference, 'model'),
    ]);
    await Promise.all([fill(data), fill(model)]);
  });

  afterAll(async () => {
    await dropAll(db, prefix);
    await Promise.all([opened.close(), reference.close()]);
  });

  test('scans and counts agree with the model', async () => {
    for (const [i, options] of SCANS.entries()) {
      expect.soft(await scanAll(data, options), `scan ${i}`).toEqual(await scanAll(model, options));
      expect.soft(await data.count(options), `count ${i}`).toBe(await model.count(options));
    }
    expect(await data.scan().nextBatch(25)).toHaveLength(25);
  });

  test('gets agree with the model', async () => {
    const rows = ['r29', 'r05', 'r06', 'r07', 'none', 'r13', 'x'.repeat(32767)];
    for (const options of [
      undefined,
      { versions: 3 },
      { ts: 10 },
      { families: ['g'] },
      { filter: FILTERS[0]! },
    ]) {
      const wanted = (await model.getMany(rows, options)).map(shown);
      expect((await data.getMany(rows, options)).map(shown)).toEqual(wanted);
      expect((await Promise.all(rows.map((row) => data.get(row, options)))).map(shown)).toEqual(
        wanted,
      );
      expect(await Promise.all(rows.map((row) => data.exists(row, options)))).toEqual(
        wanted.map(Boolean),
      );
    }
  });

  test('counters, appends and conditions', async () => {
    await table.increment('c', { 'g:n': 5 });
    expect((await table.increment('c', { 'g:n': -7n })).result?.int64('g:n')).toBe(-2n);
    expect((await table.increment('c', { 'g:n': 1 }, { returnResults: false })).result).toBeNull();
    expect((await table.append('c', { 'f:s': 'ab' })).result?.text('f:s')).toBe('ab');
    const add = { increment: 'c', amounts: { 'g:n': 10 } };
    expect(await table.checkAndMutate('c', { column: 'f:s', value: null }, add)).toEqual({
      processed: false,
      tso: null,
      result: null,
    });
    const done = await table.checkAndMutate(
      'c',
      { column: 'f:s', operator: 'GREATER', value: 'b' },
      add,
    );
    expect([done.processed, done.result?.int64('g:n')]).toEqual([true, 9n]);
    const put = { put: 'c', values: { 'f:t': '1' } };
    const outcomes = await table.checkAndMutateAll(
      [
        {
          checkAndMutate: 'c',
          condition: { filter: "ValueFilter(=, 'binary:ab')" },
          action: [put, add],
        },
        { checkAndMutate: 'c', condition: { column: 'f:t', value: null }, action: put },
      ],
      { throwOnError: false },
    );
    expect(outcomes.map((one) => one.ok && [one.processed, one.result?.int64('g:n')])).toEqual([
      [true, 19n],
      [false, undefined],
    ]);
    expect((await table.mutateRow('c', [put, add])).result?.int64('g:n')).toBe(29n);
  });

  test('a batch keeps the order of each row and fails one operation at a time', async () => {
    const outcomes = await table.batch(
      [
        { put: 'r15', values: { 'f:s': 'a' } },
        { put: 'r15', values: { 'f:s': 'b' } },
        { put: 'r25', values: { 'nope:s': 'a' } },
        { append: 'r15', values: { 'f:s': 'c' } },
        { put: '', values: { 'f:s': 'a' } },
        { get: 'r15' },
        { delete: 'r15', spec: { versions: ['f:s'] } },
      ],
      { throwOnError: false },
    );
    expect(
      outcomes.map((one) => (one.ok ? (one.result?.text('f:s') ?? null) : one.error.code)),
    ).toEqual([
      null,
      null,
      'NoSuchColumnFamilyException',
      'bc',
      'IllegalArgumentException',
      'bc',
      null,
    ]);
  });

  test('mutateRows is all or nothing, within one region', async () => {
    const put = (row: string, column = 'f:a') => ({ put: row, values: { [column]: '1' } });
    expect(await failure(table.mutateRows([put('m1'), put('m2', 'nope:a')]))).toBe(
      'NoSuchColumnFamilyException',
    );
    expect(await failure(table.mutateRows([put('m1'), put('z')]))).toBe('WrongRegionException');
    expect(await table.count({ prefix: 'm' })).toBe(0);
    await table.mutateRows([put('m2'), put('m1')]);
    expect(await table.count({ prefix: 'm' })).toBe(2);
  });

  test('cells keep their own timestamps and TTLs', async () => {
    const cell = (qualifier: string, more: object) => ({
      family: 'f',
      qualifier,
      value: 'x',
      ts: 1000,
      ...more,
    });
    await table.put('ttl', [cell('gone', { ttl: 1 }), cell('kept', {})]);
    await table.put('ttl', { 'g:gone': 'x' }, { ts: 1000, ttl: 1, durability: 'FSYNC_WAL' });
    expect((await table.get('ttl'))?.toJSON()).toEqual({ 'f:kept': 'x' });
  });

  test('concurrent transactions keep a sum', async () => {
    await table.mutateRows(['a1', 'a2'].map((put) => ({ put, values: { 'g:n': 100n } })));
    const move = () =>
      table.transact('a', async (tx) => {
        const from = (await tx.get('a1'))!.int64('g:n')!;
        tx.put('a1', { 'g:n': from - 1n });
        return (await tx.increment('a2', { 'g:n': 1 }))['g:n'];
      });
    const done = await Promise.all(Array.from({ length: 5 }, move));
    expect(done.map(({ value }) => value).sort()).toEqual([101n, 102n, 103n, 104n, 105n]);
    expect((await table.get('a1'))?.int64('g:n')).toBe(95n);
  });

  test.each([
    ['a changed value', { 'f:a': '2' }, {}],
    ['a new column of the row', { 'g:new': '2' }, {}],
    ['a new column of the family', { 'f:new': '2' }, { families: ['f'] }],
    ['a named column that was absent', { 'g:new': '2' }, { columns: ['g:new'] }],
  ])('a transaction runs again after %s', async (name, values, options) => {
    const row = `b ${name}`;
    await table.put(row, { 'f:a': '1', 'f:empty': '', 'g:b': '1' });
    let runs = 0;
    const { attempts } = await table.transact('b', async (tx) => {
      await tx.get(row, options);
      if (runs++ === 0) await outsideWork(() => table.put(row, values));
      tx.put('b0', { 'f:a': name });
    });
    expect([attempts, (await table.get('b0'))?.text('f:a')]).toEqual([2, name]);
  });

  test('a transaction reads its own writes, and leaves nothing if it fails', async () => {
    await table.put('d1', { 'f:a': '1', 'f:b': '2' });
    const stop = new Error('stop');
    const failing = table.transact('d', async (tx) => {
      tx.delete('d1', { columns: ['f:a'] });
      tx.put('d2', { 'f:s': 'x' });
      expect(Buffer.from((await tx.append('d2', { 'f:s': 'y' }))['f:s']!).toString()).toBe('xy');
      expect((await tx.get('d1'))?.toJSON()).toEqual({ 'f:b': '2' });
      expect(await tx.check('d2', { column: 'f:s', value: 'xy' })).toBe(true);
      throw stop;
    });
    await expect(failing).rejects.toBe(stop);
    expect([await table.exists('d2'), (await table.get('d1'))?.size]).toEqual([false, 2]);
    expect(await failure(table.transact('d', (tx) => tx.get('z')))).toBe('WrongRegionException');
  });

  test('increment and append take lists, also in a transaction', async () => {
    const counter = { family: 'g', qualifier: Uint8Array.of(0xff) };
    const text = { family: 'f', qualifier: Uint8Array.of(0xfe) };
    await table.increment('e1', [{ ...counter, amount: 2 }]);
    await table.append('e1', [{ ...text, value: 'x' }]);
    const { value } = await table.transact('e', async (tx) => ({
      sums: await tx.increment('e1', [{ ...counter, amount: 3n }]),
      texts: (await tx.append('e1', [{ ...text, value: 'y' }])).map((v) =>
        Buffer.from(v).toString(),
      ),
    }));
    expect(value).toEqual({ sums: [5n], texts: ['xy'] });
    expect((await table.get('e1'))?.int64(['g', counter.qualifier])).toBe(5n);
  });

  test('a buffered writer loads rows and reports the writes that failed', async () => {
    const writer = new BufferedWriter(table, { bufferBytes: 4096 });
    const value = new Uint8Array(1);
    for (let i = 0; i < 200; i++) await writer.put(`w${i % 100}`, { 'f:a': value.fill(i) });
    await writer.put('w', { 'nope:a': 'x' });
    await expect(writer.close()).rejects.toMatchObject({
      failures: [{ mutation: { put: 'w' }, error: { code: 'NoSuchColumnFamilyException' } }],
    });
    const values = (await table.scan({ prefix: 'w' }).nextBatch()).map(
      (row) => row.value('f:a')![0]!,
    );
    expect(values.sort((a, b) => a - b)).toEqual(Array.from({ length: 100 }, (_, i) => 100 + i));
  });

  test('errors name their cause', async () => {
    const missing = db.table(`${prefix}_missing`);
    for (const work of [
      () => missing.get('a'),
      () => missing.put('a', { 'f:a': '' }),
      () => missing.count({ limit: 0 }),
      () => db.admin.describeTable(missing.name),
    ]) {
      expect(await failure(work())).toBe('TableNotFoundException');
    }
    expect(await failure(data.get('r01', { families: ['nope'] }))).toBe(
      'NoSuchColumnFamilyException',
    );
    expect(await failure(data.increment('r01', { 'f:b': 1 }))).toBe('DoNotRetryIOException');
    expect(await failure(data.put('a', { 'f:a': 1 as never }))).toBe('IllegalArgumentException');
    expect(await failure(data.count({ batch: 1, filter: 'PageFilter(1)' }))).toBe(
      'IncompatibleFilterException',
    );
    expect(await failure(db.admin.createTable({ name: data.name, families: ['f'] }))).toBe(
      'TableExistsException',
    );
    expect(await failure(db.admin.dropTable(data.name))).toBe('TableNotDisabledException');
    expect(await failure(db.admin.enableTable(data.name))).toBe('TableNotDisabledException');
  });

  test('namespaces, descriptors, splits, merges and snapshots', { timeout: 180_000 }, async () => {
    const { admin } = db;
    const name = `${prefix}:t`;
    const own = db.table(name);
    await admin.createNamespace(prefix);
    await admin.createTable({ name, families: ['f', 'h'] });
    await admin.alterTable({
      name,
      families: [{ name: 'f', VERSIONS: 4 }, 'g', { name: 'h', METHOD: 'delete' }],
    });
    expect(await admin.listTables({ namespace: prefix })).toEqual([name]);
    await fill(own);
    await admin.flush(name);
    await admin.snapshot(prefix, name);
    await admin.cloneSnapshot(prefix, `${prefix}_clone`);
    expect(await db.table(`${prefix}_clone`).count()).toBe(29);
    await own.delete('r01');
    await admin.disableTable(name);
    expect(await failure(own.get('r01'))).toBe('TableNotEnabledException');
    await admin.restoreSnapshot(prefix);
    await admin.enableTable(name);
    expect(await own.count()).toBe(29);
    await admin.split(name, 'r15');
    const { families, splits, enabled } = await admin.describeTable(name);
    expect([
      families.map((one) => one.name),
      families[0]!.attributes['VERSIONS'],
      splits.map(hex),
      enabled,
    ]).toEqual([['f', 'g'], '4', ['', '723135'], true]);
    await admin.compact(name, { major: true });
    expect(await own.count({ reversed: true })).toBe(29);
    await admin.truncateTable(name);
    const [one, other] = await db.regions(name);
    await admin.mergeRegions(name, one!.encodedName, other!.encodedName);
    expect([(await db.regions(name)).length, await own.count()]).toEqual([1, 0]);
    expect(await admin.listSnapshots({ pattern: prefix })).toMatchObject([
      { name: prefix, tables: [name] },
    ]);
    expect(await admin.setSwitch('merge', true)).toBe(await admin.isSwitchOn('merge'));
  });
});
