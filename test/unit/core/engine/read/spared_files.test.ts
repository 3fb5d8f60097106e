/** Files that need not be touched: by a read-modify-write of what memory has, by a compaction of small flushes. */
import { expect, test } from 'vitest';
import type { Table } from '../../../../../src/base/model/index.ts';
import { onStore } from '../../../../support/transactions.ts';

type Write = (table: Table) => Promise<unknown>;
const put =
  (value: bigint, ts: number, column = 'f:n'): Write =>
  (table) =>
    table.put('r', { [column]: value }, { ts });
const marker =
  (ts: number): Write =>
  (table) =>
    table.delete('r', { ts });

test.each<[string, Write, Write[], bigint]>([
  ['an older put', put(10n, 4), [put(20n, 5)], 21n],
  ['a put of the same time', put(10n, 5), [put(20n, 5)], 21n],
  ['a newer put', put(10n, 6), [put(20n, 5)], 11n],
  ['an older marker', marker(4), [put(20n, 5)], 21n],
  ['a marker of the same time', marker(5), [put(20n, 5)], 1n],
  ['a put, and memory a marker', put(10n, 4), [put(20n, 5), marker(5)], 1n],
  ['the column, and memory the next', put(10n, 4), [put(20n, 5, 'f:o')], 11n],
  ['the row, and memory the next', put(10n, 4), [(table) => table.put('s', { 'f:n': 20n })], 11n],
])('an increment where a file has %s', (_, inFile, inMemory, sum) =>
  onStore(1, async (store) => {
    const table = store.table('t');
    await inFile(table);
    await store.admin.flush('t');
    for (const write of inMemory) await write(table);
    expect((await table.increment('r', { 'f:n': 1 })).result?.int64('f:n')).toBe(sum);
  }),
);

test('an increment of a counter in memory opens no file', () =>
  onStore(1, async (store) => {
    await put(10n, 4)(store.table('t'));
    await store.admin.flush('t');
    await put(20n, 5)(store.table('t'));
    await store.table('t').increment('r', { 'f:n': 1 });
    const { files } = store.engine.catalog.get('t').regions[1]!.stores[0]!;
    expect(files.map(({ isOpen }) => isOpen)).toEqual([false]);
  }));

test('a large new file is opened before its first read, and closed if it gets none', () =>
  onStore(1, async (store) => {
    await store.table('t').put('r', { 'f:q': new Uint8Array(5 << 20) });
    await store.admin.flush('t');
    const [file] = store.engine.catalog.get('t').regions[1]!.stores[0]!.files;
    await store.engine.env.timers.sleep(1000);
    expect(file.isOpen).toBe(true);
    await store.close();
    expect(file.isOpen).toBe(false);
  }));

test('among many regions small flushes are merged without the large file before them', () =>
  onStore(1, async (store) => {
    const SPLITS = Array.from({ length: 99 }, (_, i) => `s${100 + i}`);
    await store.admin.createTable({ name: 'u', families: ['f'], SPLITS });
    for (const [i, size] of [1 << 20, 10, 10, 10].entries()) {
      await store.table('u').put(`r${i}`, { 'f:q': new Uint8Array(size) });
      await store.admin.flush('u');
      await store.admin.compact('u');
    }
    expect(await store.files('u')).toMatchObject([
      { cells: 3, level: 1 },
      { cells: 1, level: 0 },
    ]);
  }));
