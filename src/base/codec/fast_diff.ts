/** The numbers of HBase's FAST_DIFF encoding (hfile/block_decoding.ts). All are on disk. */

/** A cell's flags. The low three bits count the leading timestamp bytes that are as before. */
export const FAST_SHARED_TIMESTAMP = 7;
export const FAST_SAME_KEY_LENGTH = 8;
export const FAST_SAME_VALUE_LENGTH = 16;
export const FAST_SAME_TYPE = 32;
export const FAST_SAME_VALUE = 64;

/** The first byte of a vlong with eight more bytes, which every TSO since 1978 needs. */
export const VLONG_OF_EIGHT = 0x88;
export const VLONG_OF_EIGHT_SIZE = 9;

/** Returns the varint at `at`; -1 if it is not in its shortest form or has more than 28 bits. */
export function varintAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  return first <= 0x7f ? first : longVarintAt(bytes, at);
}

function longVarintAt(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let i = 0; i < 4; i++) {
    const byte = bytes[at + i] ?? 0;
    value |= (byte & 0x7f) << (7 * i);
    if (byte <= 0x7f) return byte === 0 && i > 0 ? -1 : value;
  }
  return -1;
}

export const varintSize = (value: number): number =>
  value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : 4;
