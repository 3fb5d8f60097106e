/** A `RowSink` for the entries of an index, which finds the keys that they name: their range and hashes. */
import { NO_BYTES, NO_WORDS, wordsOf } from '../../../base/cell/index.ts';
import { spanAt, spanLength, type PlainRow } from '../../../base/codec/index.ts';
import type { Result } from '../../../base/model/index.ts';

/** 64 KiB, which rule most other keys out for up to 200,000 entries. */
const HASH_BITS = 19;

export class KeySpan {
  count = 0;
  readonly #least = new BestKey(-1);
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

  get least(): Uint8Array {
    return this.#least.key;
  }

  get greatest(): Uint8Array {
    return this.#greatest.key;
  }

  #add(words: DataView, at: number, length: number): void {
    const hash = hashOf(words, at, length);
    this.#hashes[hash >> 5]! |= 1 << hash;
    this.#least.offer(words, at, length);
    this.#greatest.offer(words, at, length);
    this.count++;
  }
}

/** A `RowSink` for a sample of the records, which finds the share that the entries may name. */
export class KeyProbe {
  readonly #keys: KeySpan;
  #rows = 0;
  #hits = 0;

  constructor(keys: KeySpan) {
    this.#keys = keys;
  }

  addPlain({ words, entryAt, spans }: PlainRow): void {
    this.#add(words, entryAt + spanAt(spans[0]!), spanLength(spans[0]!));
  }

  addResult({ row }: Result): void {
    this.#add(wordsOf(row), 0, row.length);
  }

  /** Returns whether they name at least one in so many rows. */
  hasOneIn(rows: number): boolean {
    return this.#hits * rows >= this.#rows;
  }

  #add(words: DataView, at: number, length: number): void {
    this.#rows++;
    if (this.#keys.mayHave(words, at, length)) this.#hits++;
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
