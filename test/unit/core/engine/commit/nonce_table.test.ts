import { expect, test } from 'vitest';
import {
  NONCE_RECORD_SIZE,
  NonceTable,
} from '../../../../../src/core/engine/commit/nonce_table.ts';
import { nonceBytes } from '../../../../../src/base/mutation/index.ts';

const nonceOf = (i: number): Uint8Array => nonceBytes({ group: -7n, nonce: BigInt(i) });
const SMALL = { chunkCount: 16, keptCount: 192, numberMax: 2 ** 31 - 1 };

/** Nonce i has TSO i. */
function fill(table: NonceTable, from: number, to: number): void {
  for (let i = from; i < to; i++) table.add(nonceOf(i), BigInt(i));
}

test('every nonce is found until the time of its chunk is over, and no other', () => {
  const table = new NonceTable(1, { ...SMALL, keptCount: 2000 });
  fill(table, 0, 1000);
  table.dropBelow(410n);
  for (let i = 0; i < 1100; i++)
    expect(table.get(nonceOf(i))).toBe(i >= 400 && i < 1000 ? BigInt(i) : null);
  table.dropBelow(1000n);
  fill(table, 1000, 1003);
  for (let i = 0; i < 1100; i++)
    expect(table.get(nonceOf(i))).toBe(i >= 1000 && i < 1003 ? BigInt(i) : null);
});

test.each([SMALL.numberMax, 300])(
  'a flood does not grow the table, and the newest always stay (numbers up to %i)',
  (numberMax) => {
    const table = new NonceTable(2, { ...SMALL, numberMax });
    fill(table, 0, 192);
    for (let i = 192; i < 2000; i++) {
      fill(table, i, i + 1);
      expect(table.count).toBeLessThanOrEqual(192 + 16);
      expect(table.get(nonceOf(i - 192))).toBe(BigInt(i - 192));
      expect(table.get(nonceOf(i - 192 - 16))).toBeNull();
    }
  },
);

test('what a checkpoint took is not changed by later nonces', () => {
  const table = new NonceTable(3, SMALL);
  fill(table, 0, 50);
  const taken = table.between(14n, 16n);
  fill(table, 50, 500);
  expect(taken.map(({ length }) => length / NONCE_RECORD_SIZE)).toEqual([2, 1]);
  expect(Buffer.concat(taken).toString('hex')).toBe(
    ['e', 'f', '10']
      .map((digit) => 'fffffffffffffff9' + digit.padStart(16, '0').repeat(2))
      .join(''),
  );
});
