import { expect, test } from 'vitest';
import { NONCE_RECORD_SIZE, NonceTable } from '../../src/engine/nonce_table.ts';
import { nonceBytes } from '../../src/engine/nonces.ts';

const nonceOf = (i: number): Uint8Array => nonceBytes({ group: -7n, nonce: BigInt(i) });

/** Nonce i has TSO i. */
function fill(table: NonceTable, from: number, to: number): void {
  for (let i = from; i < to; i++) {
    if (table.isFull) table.makeRoom(0n);
    table.add(nonceOf(i), BigInt(i));
  }
}

test('every nonce is found until its time is over, and no other', () => {
  const table = new NonceTable(1);
  fill(table, 0, 1000);
  table.makeRoom(400n);
  for (let i = 0; i < 1100; i++)
    expect(table.get(nonceOf(i))).toBe(i >= 400 && i < 1000 ? BigInt(i) : null);
});

test('a flood does not grow the table, and the newest three quarters always stay', () => {
  const table = new NonceTable(2, 256);
  fill(table, 0, 192);
  for (let i = 192; i < 2000; i++) {
    fill(table, i, i + 1);
    expect(table.count).toBeLessThanOrEqual(256);
    expect(table.get(nonceOf(i - 192))).toBe(BigInt(i - 192));
  }
});

test('what a checkpoint took is not changed by later nonces', () => {
  const table = new NonceTable(3, 64);
  fill(table, 0, 50);
  const taken = table.between(10n, 12n);
  fill(table, 50, 500);
  expect(taken).toHaveLength(3 * NONCE_RECORD_SIZE);
  expect(Buffer.from(taken).toString('hex')).toBe(
    ['a', 'b', 'c'].map((digit) => 'fffffffffffffff9' + digit.padStart(16, '0').repeat(2)).join(''),
  );
});
