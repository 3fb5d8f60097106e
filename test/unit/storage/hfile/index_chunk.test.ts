/** A packed index block behaves as the plain list of its keys. */
import { expect, test } from 'vitest';
import { rowStart } from '../../../../src/base/cell/index.ts';
import { IndexChunk } from '../../../../src/storage/hfile/index_chunk.ts';
import { seeded } from '../../../../src/io/index.ts';

const FIRST_ON_ROW = Buffer.from('007fffffffffffffffff', 'hex');
const CELL = Buffer.from('016671000000000000000504', 'hex');

test.each([
  { shared: '', base: 0 },
  { shared: 'user0000', base: 0 },
  { shared: 'user0000', base: 2 ** 32 - 5000 },
])('rows that begin with "$shared", in blocks from offset $base', ({ shared, base }) => {
  const random = seeded(1);
  const anyRow = () =>
    shared + Array.from({ length: random.int(8) }, () => '\0a\xff'[random.int(3)]).join('');
  const bytes = (row) => Buffer.from(row, 'latin1');
  const rows = [...new Set(Array.from({ length: 300 }, anyRow))].sort();
  const isCell = (i) => i % 10 === 0;
  const keys = rows.map((row, i) =>
    Buffer.concat([Buffer.of(0, row.length), bytes(row), isCell(i) ? CELL : FIRST_ON_ROW]),
  );
  const offsets = rows.map((_, i) => base + 100 * i);
  const entries = {
    count: rows.length,
    offsets,
    sizes: rows.map(() => 100),
    keys: Buffer.concat(keys),
    keysAt: keys.map((_, i) => Buffer.concat(keys.slice(0, i)).length),
    keyLengths: keys.map((key) => key.length),
  };
  const chunk = new IndexChunk(base + 100 * rows.length, entries, null);
  expect(rows.map((_, i) => Buffer.from(chunk.keyOf(i)))).toEqual(keys);
  expect([...chunk.entries.offsets]).toEqual(offsets);
  expect(chunk.sizeBytes / rows.length).toBeLessThan(35);
  for (const row of ['', 'user', 'z', ...rows, ...Array.from({ length: 300 }, anyRow)]) {
    const last = rows.findLastIndex((one, i) => one < row || (one === row && !isCell(i)));
    expect(chunk.search(rowStart(bytes(row)))).toBe(last);
    const i = Math.max(0, last);
    expect(Math.sign(chunk.compareRow(i, bytes(row), 0, row.length))).toBe(
      Buffer.compare(bytes(rows[i]), bytes(row)),
    );
  }
});
