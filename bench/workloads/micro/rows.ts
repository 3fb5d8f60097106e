/** Keys and cells for the micro benchmarks: 16-byte rows, 100-byte values, fixed seeds. */
import { Random } from '../../../src/cli/bench/rows.ts';

const ROW_LENGTH = 16;
const ROW_AT = 10;
const KEY_LENGTH = 12 + ROW_LENGTH + 2;
const VALUE_LENGTH = 100;
export const CELL_LENGTH: number = 8 + KEY_LENGTH + VALUE_LENGTH;

/** Writes row key `n`, `user` and twelve digits, at `at`. */
export function writeKey(buf: Uint8Array, at: number, n: number): void {
  buf[at] = 0x75;
  buf[at + 1] = 0x73;
  buf[at + 2] = 0x65;
  buf[at + 3] = 0x72;
  let rest = n;
  for (let i = at + ROW_LENGTH - 1; i >= at + 4; i--) {
    const tenth = Math.floor(rest / 10);
    buf[i] = 0x30 + rest - tenth * 10;
    rest = tenth;
  }
}

/** Returns `count` row keys as views of one buffer; `number` gives the number of each. */
export function keysOf(count: number, number: (i: number) => number): Uint8Array[] {
  const all = Buffer.alloc(count * ROW_LENGTH);
  return Array.from({ length: count }, (_, i) => {
    writeKey(all, i * ROW_LENGTH, number(i));
    return all.subarray(i * ROW_LENGTH, (i + 1) * ROW_LENGTH);
  });
}

/** Returns the numbers below `count` in random order. */
export function shuffled(count: number): Uint32Array {
  const order = Uint32Array.from({ length: count }, (_, i) => i);
  const random = new Random(88172645);
  for (let i = count - 1; i > 0; i--) {
    const j = random.int(i + 1);
    const taken = order[i]!;
    order[i] = order[j]!;
    order[j] = taken;
  }
  return order;
}

/** Returns a buffer that holds one cell. */
export function cellBuffer(): Buffer {
  const buf = Buffer.alloc(CELL_LENGTH, 0x61);
  buf.writeUInt32BE(KEY_LENGTH, 0);
  buf.writeUInt32BE(VALUE_LENGTH, 4);
  buf.writeUInt16BE(ROW_LENGTH, 8);
  writeKey(buf, ROW_AT, 0);
  buf[ROW_AT + ROW_LENGTH] = 1;
  buf.write('fq', ROW_AT + ROW_LENGTH + 1);
  buf.writeBigUInt64BE(1_700_000_000_000n, ROW_AT + ROW_LENGTH + 3);
  buf[ROW_AT + ROW_LENGTH + 11] = 4;
  return buf;
}

/** Writes the row number into a cell made by `cellBuffer`. */
export const writeRow = (cell: Uint8Array, n: number): void => writeKey(cell, ROW_AT, n);
