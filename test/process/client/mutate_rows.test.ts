/** `mutateRows` with conditions, increments and appends, on every backend. HBase is the reference. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { codecs, declareTable } from '../../../src/index.ts';
import type { PortableConnection, PortableTable } from '../../../src/index.ts';
import { BACKENDS, dropAll, uniqueName } from '../../support/backends.ts';
import type { Opened } from '../../support/backends.ts';

const add = (increment: string, amount: number) => ({ increment, amounts: { 'f:n': amount } });
const put = (row: string, value: string) => ({ put: row, values: { 'f:s': value } });

describe.each(BACKENDS)('$name', (backend) => {
  const prefix = uniqueName();
  let opened: Opened, db: PortableConnection, table: PortableTable;
  const balances = async (...rows: string[]) =>
    (await table.getMany(rows)).map((row) => row?.int64('f:n') ?? null);
  const transfer = (from: string, to: string, amount: number) =>
    table.mutateRows([add(from, -amount), add(to, amount)], {
      conditions: [{ row: from, column: 'f:n', operator: 'LESS_OR_EQUAL', value: BigInt(amount) }],
    });

  beforeAll(async () => {
    ({ db } = opened = await backend.open());
    await db.admin.createTable({ name: prefix, families: ['f'], SPLITS: ['m'] });
    table = db.table(prefix);
  });

  afterAll(async () => {
    await dropAll(db, prefix);
    await opened.close();
  });

  test('concurrent transfers never overdraw, and none is retried', async () => {
    await table.put('a1', { 'f:n': 100n });
    const results = await Promise.all(Array.from({ length: 50 }, () => transfer('a1', 'a2', 7)));
    expect(results.filter(({ processed }) => processed)).toHaveLength(14);
    expect(await balances('a1', 'a2')).toEqual([2n, 98n]);
    expect(await transfer('a1', 'a2', 3)).toEqual({ processed: false, tso: null });
    const tso = backend.isNative ? null : expect.any(BigInt);
    expect(await transfer('a1', 'a2', 2)).toEqual({ processed: true, tso });
  });

  test('without conditions it takes every kind of mutation, and returns the TSO', async () => {
    await table.mutateRows([put('b2', 'x'), put('b3', 'x'), put('b4', 'x')]);
    const mutations = [
      add('b1', 5),
      { append: 'b2', values: { 'f:s': 'y' } },
      { delete: 'b3' },
      { delete: 'b4', spec: { versions: ['f:s'] } },
    ];
    const [tso] = await Promise.all([mutations].map(table.mutateRows.bind(table)));
    expect(tso).toEqual(backend.isNative ? null : expect.any(BigInt));
    const [one, two, ...gone] = await table.getMany(['b1', 'b2', 'b3', 'b4']);
    expect([one.int64('f:n'), two.text('f:s'), gone]).toEqual([5n, 'xy', [null, null]]);
  });

  test('all conditions must hold, also those on rows that are not written', async () => {
    await table.put('c0', { 'f:s': 'open' }, { ts: 10 });
    const isOpen = { row: 'c0', column: 'f:s', value: 'open' };
    const append = async (...conditions) =>
      (await table.mutateRows([{ append: 'c1', values: { 'f:s': '+' } }], { conditions }))
        .processed;
    expect([
      await append(isOpen, { row: 'c1', column: 'f:s', value: null }),
      await append(isOpen, { row: 'c1', column: 'f:s', value: null }),
      await append({ ...isOpen, timeRange: { min: 11 } }),
      await append({ row: 'c0', filter: "ValueFilter(=, 'binary:open')" }),
      await append(isOpen, { row: 'c0', filter: "ValueFilter(=, 'binary:shut')" }),
    ]).toEqual([true, false, false, true, false]);
    expect((await table.get('c1')).text('f:s')).toBe('++');
  });

  test('a call that is refused writes nothing', async () => {
    await table.put('e0', { 'f:n': 'text' });
    const absent = { row: 'd1', column: 'f:s', value: null };
    const cases = [
      [[add('e0', 1)], { conditions: [absent] }, 'DoNotRetryIOException'],
      [[add('e0', 1)], undefined, 'DoNotRetryIOException'],
      [[add('z', 1)], { conditions: [absent] }, 'WrongRegionException'],
      [[], { conditions: [{ ...absent, row: 'z' }] }, 'WrongRegionException'],
      [[], { conditions: [{ ...absent, column: 'no:s' }] }, 'NoSuchColumnFamilyException'],
      [[add('d1', -1)], { conditions: [absent] }, 'IllegalArgumentException'],
      [[{ put: 'd1', values: { 'f:n': 1n } }], undefined, 'IllegalArgumentException'],
      [[], { condition: absent }, 'IllegalArgumentException'],
      [[], [absent], 'IllegalArgumentException'],
      [[], absent, 'IllegalArgumentException'],
      [[], { conditions: [absent], durability: 'SYNC_WAL' }, 'IllegalArgumentException'],
      [[], { conditions: absent }, 'IllegalArgumentException'],
      [[], { conditions: [null] }, 'IllegalArgumentException'],
      [[], { conditions: [{ column: 'f:s', value: null }] }, 'IllegalArgumentException'],
    ];
    for (const [i, [more, options, code]] of cases.entries()) {
      const call = table.mutateRows([add('d1', 1), put('d2', 'x'), ...more], options);
      await expect.soft(call, `case ${i}`).rejects.toMatchObject({ code });
    }
    expect(await table.count({ prefix: 'd' })).toBe(0);
  });

  // Over HBase's protocol only typed tables maintain indexes, and not in `mutateRows`.
  test.skipIf(backend.isNative)('indexes follow its mutations', async () => {
    const name = `${prefix}_indexed`;
    const accounts = await declareTable(db, {
      name,
      fields: { tag: codecs.text, balance: codecs.long },
      indexes: { byBalance: { on: ['balance'] }, byTag: { on: ['tag'] } },
    });
    await accounts.put('a', { tag: 'x', balance: 10n });
    await accounts.put('b', { tag: 'y', balance: 5n });
    const move = () =>
      db.table(name).mutateRows(
        [
          { increment: 'a', amounts: { 'd:balance': -8 } },
          { increment: 'b', amounts: { 'd:balance': 8 } },
          { append: 'a', values: { 'd:tag': '!' } },
        ],
        { conditions: [{ row: 'a', column: 'd:tag', value: 'x' }] },
      );
    expect([(await move()).processed, (await move()).processed]).toEqual([true, false]);
    const sorted = await accounts.index('byBalance').scan().toArray();
    expect(sorted.map(({ values }) => values.balance)).toEqual([2n, 13n]);
    const tagged = (tag: string) => accounts.index('byTag').count({ prefix: [tag] });
    expect([await tagged('x'), await tagged('x!')]).toEqual([0, 1]);
  });
});
