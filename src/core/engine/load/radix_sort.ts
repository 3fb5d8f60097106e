/** Sorts packed rows in memory by their keys, most significant byte first. */
import { PACKED_KEY_AT, compareRows, keyLengthAt } from './packed_row.ts';

const INSERTION_ROWS_MAX = 12;

/** Puts the offsets of packed rows in `buf` into the order of their keys. */
export function sortRows(buf: Uint8Array, offsets: Int32Array): void {
  const copy = new Int32Array(offsets.length);
  /** For each row, its byte at the current depth plus 1, or 0 if its key has ended. */
  const digits = new Uint16Array(offsets.length);
  const starts = new Int32Array(257);
  /** The unsorted ranges, each as its start, its end, and the bytes that its keys share. */
  const ranges = [0, offsets.length, 0];
  const distribute = (from: number, to: number, depth: number): void => {
    starts.fill(0);
    for (let i = from; i < to; i++) {
      const at = (copy[i] = offsets[i]!);
      const digit = depth < keyLengthAt(buf, at) ? buf[at + PACKED_KEY_AT + depth]! + 1 : 0;
      digits[i] = digit;
      starts[digit]!++;
    }
    for (let digit = 0, at = from; at < to; digit++) {
      const count = starts[digit]!;
      if (count > 1 && digit > 0) ranges.push(at, at + count, depth + 1);
      starts[digit] = at;
      at += count;
    }
    for (let i = from; i < to; i++) offsets[starts[digits[i]!]!++] = copy[i]!;
  };
  while (ranges.length > 0) {
    const depth = ranges.pop()!;
    const to = ranges.pop()!;
    const from = ranges.pop()!;
    if (sortByInsertion(buf, offsets, from, to, depth)) continue;
    distribute(from, to, measurePrefix(buf, offsets, from, to, depth));
  }
}

/** Sorts a short range. Of a long one it only returns whether it is in order already. */
function sortByInsertion(
  buf: Uint8Array,
  offsets: Int32Array,
  from: number,
  to: number,
  depth: number,
): boolean {
  for (let i = from + 1; i < to; i++) {
    const own = offsets[i]!;
    let at = i;
    for (; at > from && compareRows(buf, offsets[at - 1]!, buf, own, depth) > 0; at--) {
      if (to - from > INSERTION_ROWS_MAX) return false;
      offsets[at] = offsets[at - 1]!;
    }
    offsets[at] = own;
  }
  return true;
}

/** Returns how many bytes all keys of a range share, which is at least `depth`. */
function measurePrefix(
  buf: Uint8Array,
  offsets: Int32Array,
  from: number,
  to: number,
  depth: number,
): number {
  const firstAt = offsets[from]! + PACKED_KEY_AT;
  let shared = keyLengthAt(buf, offsets[from]!);
  for (let i = from + 1; i < to && shared > depth; i++) {
    const most = Math.min(shared, keyLengthAt(buf, offsets[i]!));
    const keyAt = offsets[i]! + PACKED_KEY_AT;
    for (shared = depth; shared < most && buf[keyAt + shared] === buf[firstAt + shared];) shared++;
  }
  return shared;
}
