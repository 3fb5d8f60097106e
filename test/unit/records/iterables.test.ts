/** `batch` and `getMany` take any iterable, `in` takes a Set, and typed scans `await using`. */
import { describe, expect, test } from 'vitest';
import { codecs, declareTable, orderedKey } from '../../../src/index.ts';
import { reach, transactRegion } from '../../support/ways.ts';

async function filled(way) {
  const fields = { n: codecs.int };
  const table = await declareTable(await reach(way), { name: 'r', key: orderedKey('int'), fields });
  await table.batch([1, 2, 3].map((n) => ({ put: [n], values: { n } })));
  return table;
}

describe.each(['open', 'shared', 'connect', 'native'] as const)('on %s', (way) => {
  test('batch and getMany copy an iterable at the call', async () => {
    const table = await filled(way);
    const puts = new Set([4, 5].map((n) => ({ put: [n], values: { n } })));
    const writing = table.batch(puts);
    puts.clear();
    expect(await writing).toHaveLength(2);
    const keys = new Set([[5], [9], [4]]);
    const reading = table.getMany(keys);
    keys.clear();
    expect(await reading).toEqual([{ n: 5 }, null, { n: 4 }]);
    const { value } = await transactRegion(table, (tx) => tx.getMany([[2], [1]].values()));
    expect(value).toEqual([{ n: 2 }, { n: 1 }]);
  });

  test('an untyped table takes them too, and checks each operation', async () => {
    const table = (await reach(way, { strict: true })).table('t');
    await table.batch(['a', 'b'].values().map((put) => ({ put, values: { 'f:q': put } })));
    const unset = [{ delete: 'a', spec: { columns: [] } }];
    await expect(table.batch(unset.values())).rejects.toThrow('columns');
    const found = await table.getMany(new Set(['b', 'a']));
    expect(found.map((one) => one.text('f:q'))).toEqual(['b', 'a']);
  });

  test('in takes a Set', async () => {
    const table = await filled(way);
    expect(await table.count({ where: { n: { in: new Set([1, 3, 7]) } } })).toBe(2);
    expect(await table.count({ where: { n: { in: new Set() } } })).toBe(0);
  });

  test('await using takes the scan of a table and of a transaction', async () => {
    const table = await filled(way);
    const scan = table.scan();
    {
      await using closing = scan;
      expect((await closing.next()).value.row).toEqual([1]);
    }
    expect(await scan.toArray()).toEqual([]);
    if (way === 'native') return;
    const { value } = await transactRegion(table, async (tx) => {
      await using own = tx.scan();
      return await own.toArray();
    });
    expect(value).toHaveLength(3);
  });
});

test.each([
  ['a string', 'ab'],
  ['bytes', Buffer.from('ab')],
  ['a Map', new Map([['a', 'b']])],
  ['an async iterable', (async function* () {})()],
])('batch and getMany refuse %s', async (_, given) => {
  const typed = await filled('open');
  for (const table of [typed, typed.raw]) {
    await expect(table.getMany(given)).rejects.toThrow('rows must be an array or another iterable');
    await expect(table.batch(given)).rejects.toThrow('operations must be an array or another');
  }
});

test('a batch whose iterable throws writes nothing', async () => {
  const typed = await filled('open');
  function* failing(operation) {
    yield operation;
    throw new Error('no more');
  }
  await expect(typed.batch(failing({ delete: [1] }))).rejects.toThrow('no more');
  const [{ key }] = await typed.scan().toArray();
  await expect(typed.raw.batch(failing({ delete: key }))).rejects.toThrow('no more');
  expect(await typed.count()).toBe(3);
});

test('a generator may reuse the keys and values that it yields', async () => {
  const table = await declareTable(await reach('open'), { name: 'r', fields: { at: codecs.date } });
  const [key, at] = [Buffer.alloc(1), new Date(0)];
  function* reusing(first, itemOf) {
    for (key[0] = first; key[0] < first + 2; key[0]++) yield (at.setTime(key[0]), itemOf());
  }
  await table.batch(reusing(1, () => ({ put: key, values: { at } })));
  await table.raw.batch(reusing(3, () => ({ put: key, values: { 'd:x': key } })));
  expect(await table.getMany(reusing(1, () => key))).toEqual([
    { at: new Date(1) },
    { at: new Date(2) },
  ]);
  const rows = await table.raw.getMany(reusing(3, () => key));
  expect(rows.map((row) => row.value('d:x')[0])).toEqual([3, 4]);
});
