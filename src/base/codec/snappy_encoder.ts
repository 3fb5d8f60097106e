/**
 * Writes raw snappy chunks (the format is in chunk_decoders.ts): a greedy search for repeats of four
 * bytes through a hash table. Flushes and compactions of a compressed family spend most of their time
 * here, and the libraries without a native build compare byte by byte.
 */
import { copyRange, wordsOf } from '../cell/index.ts';
import { putVarint } from './varlen.ts';

const OFFSET_MAX = 0xffff;
const TABLE_BITS_MAX = 14;
/** After 2^n positions without a match the steps grow, so that random bytes pass quickly. */
const SKIP_BITS = 5;

/** For each hash, the last position that had it. */
const table = new Int32Array(1 << TABLE_BITS_MAX);

/** Returns the chunk, in fresh memory. */
export function encodeSnappy(input: Uint8Array): Uint8Array {
  const size = input.length;
  const words = wordsOf(input);
  const out = new Output(input, words);
  const bits = Math.max(8, Math.min(TABLE_BITS_MAX, 31 - Math.clz32(size)));
  table.fill(0, 0, 1 << bits);
  let written = 0;
  let misses = 1 << SKIP_BITS;
  for (let at = 1; at + 4 <= size;) {
    const word = words.getInt32(at, true);
    const slot = Math.imul(word, 0x1e35a7bd) >>> (32 - bits);
    const from = table[slot]!;
    table[slot] = at;
    if (at - from > OFFSET_MAX || words.getInt32(from, true) !== word) {
      at += misses++ >> SKIP_BITS;
      continue;
    }
    const length = matchLength(words, from, at, size);
    out.literal(written, at - written);
    out.repeat(at - from, length);
    written = at += length;
    misses = 1 << SKIP_BITS;
  }
  out.literal(written, size - written);
  return out.bytes.subarray(0, out.at);
}

/** The first four bytes are known to be equal. */
function matchLength(words: DataView, from: number, at: number, size: number): number {
  let length = 4;
  for (; at + length + 4 <= size; length += 4) {
    const difference = words.getInt32(from + length) ^ words.getInt32(at + length);
    if (difference !== 0) return length + (Math.clz32(difference) >> 3);
  }
  while (at + length < size && words.getUint8(from + length) === words.getUint8(at + length))
    length++;
  return length;
}

class Output {
  readonly bytes: Uint8Array;
  at: number;
  readonly #words: DataView;
  readonly #input: Uint8Array;
  readonly #inputWords: DataView;

  constructor(input: Uint8Array, inputWords: DataView) {
    // The format's own bound for input that does not compress.
    this.bytes = Buffer.allocUnsafe(32 + input.length + Math.ceil(input.length / 6));
    this.#words = wordsOf(this.bytes);
    this.#input = input;
    this.#inputWords = inputWords;
    this.at = putVarint(this.bytes, 0, input.length);
  }

  literal(from: number, length: number): void {
    if (length === 0) return;
    const { bytes } = this;
    let { at } = this;
    if (length <= 60) bytes[at++] = (length - 1) << 2;
    else {
      const lengthBytes = (39 - Math.clz32(length - 1)) >> 3;
      bytes[at] = (59 + lengthBytes) << 2;
      this.#words.setInt32(at + 1, length - 1, true);
      at += 1 + lengthBytes;
    }
    copyRange(this.#input, this.#inputWords, from, bytes, this.#words, at, length);
    this.at = at + length;
  }

  repeat(offset: number, length: number): void {
    const { bytes } = this;
    let { at } = this;
    for (let left = length; left > 0;) {
      const part = Math.min(left, 64);
      left -= part;
      if (part >= 4 && part < 12 && offset < 2048) {
        bytes[at++] = 1 | ((part - 4) << 2) | ((offset >> 8) << 5);
        bytes[at++] = offset;
      } else {
        bytes[at] = 2 | ((part - 1) << 2);
        this.#words.setUint16(at + 1, offset, true);
        at += 3;
      }
    }
    this.at = at;
  }
}
