import { expect, test } from 'vitest';
import { typedTable } from '../../../src/index.ts';
import type { Table } from '../../../src/index.ts';
import { reach } from '../../support/ways.ts';

test('a codec may reuse its buffer between columns and between rows', async () => {
  const buffer = new Uint8Array(1);
  const byte = {
    encode: (value: number) => buffer.fill(value),
    decode: (bytes: Uint8Array) => bytes[0]!,
  };
  const table = typedTable((await reach('open')).table('t') as Table, { 'f:x': byte, 'f:y': byte });
  const point = (x: number) => ({ 'f:x': x, 'f:y': x + 10 });
  await table.put('a', point(1));
  await table.replace('b', point(2));
  await table.batch([
    { put: 'c', values: point(3) },
    { replace: 'd', values: point(4) },
  ]);
  await table.transact('e', async (tx) => tx.put('e', point(5)));
  expect(await table.getMany([...'abcde'])).toEqual([1, 2, 3, 4, 5].map(point));
});
