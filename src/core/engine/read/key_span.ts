/** A `RowSink` for the entries of an index, which finds the keys that they name: their range and hashes. */
import { NO_BYTES, NO_WORDS, wordsOf } from '../../../base/cell/index.ts';
import { spanAt, spanLength, type PlainRow } from '../../../base/codec/index.ts';
import type { Result } from '../../../base/model/index.ts';

const SAMPLE = 32;
/** 64 KiB, which rule most other keys out for up to 200,000 entries. */
const HASH_BITS = 19;

export class KeySpan {
  count = 0;
  readonly #least = new BestKey(-1);
  /** The least of one in `SAMPLE`, and so about the `SAMPLE`th of all. */
  readonly #near = new BestKey(-1);
  readonly #greatest = new BestKey(1);
  readonly #hashes = new Int32Array(2 ** HASH_BITS / 32);

  addPlain({ words, entryAt, spans, cells }: PlainRow): void {
    for (let i = 1; i <= cells; i++)
      this.#add(words, entryAt + spanAt(spans[i]!), spanLength(spans[i]!));
  }

  addResult(entry: Result): void {
    const keys = entry.size === 1 ? [entry.firstValue] : entry.cells.map(({ value }) => value);
    for (const key of keys) this.#add(wordsOf(key), 0, key.length);
  }

  /** Returns false if no entry has named this key. */
  mayHave(words: DataView, at: number, length: number): boolean {
    const hash = hashOf(words, at, length);
    return (this.#hashes[hash >> 5]! & (1 << hash)) !== 0;
  }

  /** Returns the span. Most likely, fewer than `nearCount` of the keys lie before `near`. */
  finish(): Record<'least' | 'near' | 'greatest', Uint8Array> & { nearCount: number } {
    const [least, near, greatest] = [this.#least.key, this.#near.key, this.#greatest.key];
    return { least, near, greatest, nearCount: 2 * SAMPLE };
  }

  #add(words: DataView, at: number, length: number): void {
    const hash = hashOf(words, at, length);
    this.#hashes[hash >> 5]! |= 1 << hash;
    this.#least.offer(words, at, length);
    this.#greatest.offer(words, at, length);
    if (++this.count % SAMPLE === 0) this.#near.offer(words, at, length);
  }
}

const mix = (hash: number, word: number): number =>
  Math.imul(hash ^ (hash >>> 15) ^ word, 0x9e3779b1);

/** Of a long key it takes the last two words and two others. A poor hash only rules fewer keys out. */
function hashOf(words: DataView, at: number, length: number): number {
  let hash = 0;
  if (length < 8) for (let i = 0; i < length; i++) hash = mix(hash, words.getUint8(at + i));
  else {
    hash = mix(hash, words.getInt32(at + (length >> 2), true));
    hash = mix(hash, words.getInt32(at + (length >> 1), true));
    hash = mix(hash, words.getInt32(at + length - 8, true));
    hash = mix(hash, words.getInt32(at + length - 4, true));
  }
  return hash >>> (32 - HASH_BITS);
}

/** Keeps the least key for the sign -1, and the greatest for 1. */
class BestKey {
  readonly #sign: number;
  #bytes: Uint8Array = NO_BYTES;
  #words: DataView = NO_WORDS;
  #length = 0;

  constructor(sign: number) {
    this.#sign = sign;
  }

  get key(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  offer(words: DataView, at: number, length: number): void {
    const own = this.#words;
    const common = Math.min(length, this.#length);
    let same = 0;
    while (same + 4 <= common && words.getInt32(at + same, true) === own.getInt32(same, true))
      same += 4;
    while (same < common && words.getUint8(at + same) === own.getUint8(same)) same++;
    const order =
      same < common ? words.getUint8(at + same) - own.getUint8(same) : length - this.#length;
    if (this.#length > 0 && this.#sign * order <= 0) return;
    if (length > this.#bytes.length)
      this.#words = wordsOf((this.#bytes = Buffer.concat([this.#bytes], 2 * length)));
    // Keys that ascend with the entries mostly differ in their last bytes.
    for (let i = same; i < length; i++) this.#bytes[i] = words.getUint8(at + i);
    this.#length = length;
  }
}
