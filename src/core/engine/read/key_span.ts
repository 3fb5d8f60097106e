/**
 * Summarizes the row keys that a range of index entries points to: the least, the greatest and a
 * bitmap of their hashes. An aggregate over an index uses that to decide whether one scan of the
 * records is cheaper than a lookup for each entry.
 */
import { NO_BYTES, NO_WORDS, wordsOf } from '../../../base/cell/index.ts';
import { spanAt, spanLength, type PlainRow } from '../../../base/codec/index.ts';
import type { Result } from '../../../base/model/index.ts';
import { keyLengthOf, startOf, type PageBytes } from '../../../base/model/page_row.ts';

/** 64 KiB, which rule most other keys out for up to 200,000 entries. */
const HASH_BITS = 19;

export class KeySpan {
  count = 0;
  /** As in `RowSink`. The key of a hidden entry only adds a record to those that are tested. */
  readonly values: KeySpan = this;
  readonly #least = new BestKey(-1);
  readonly #greatest = new BestKey(1);
  readonly #hashes = new Int32Array(2 ** HASH_BITS / 32);

  addPlain({ words, entryAt, spans, cells }: PlainRow): void {
    for (let i = 1; i <= cells; i++)
      this.addValue(words, entryAt + spanAt(spans[i]!), spanLength(spans[i]!));
  }

  addPaged({ words }: PageBytes, offsets: Uint16Array, count: number): void {
    for (let i = 0; i < count; i++) {
      const start = startOf(words, offsets[i]!, 0);
      this.addValue(words, offsets[i]! + start, startOf(words, offsets[i]!, 1) - start);
    }
  }

  addResult(entry: Result): void {
    const keys = entry.size === 1 ? [entry.firstValue] : entry.cells.map(({ value }) => value);
    for (const key of keys) this.addValue(wordsOf(key), 0, key.length);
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

  addValue(words: DataView, at: number, length: number): void {
    const hash = hashOf(words, at, length);
    this.#hashes[hash >> 5]! |= 1 << hash;
    this.count++;
    if (this.#least.encloses(this.#greatest, words, at, length)) return;
    this.#least.offer(words, at, length);
    this.#greatest.offer(words, at, length);
  }
}

/** A `RowSink` for a sample of the records, which counts those that the entries may name. */
export class KeyProbe {
  readonly #keys: KeySpan;
  #hits = 0;

  constructor(keys: KeySpan) {
    this.#keys = keys;
  }

  addPlain({ words, entryAt, spans }: PlainRow): void {
    this.#add(words, entryAt + spanAt(spans[0]!), spanLength(spans[0]!));
  }

  addPaged({ words }: PageBytes, offsets: Uint16Array, count: number): void {
    for (let i = 0; i < count; i++) this.#add(words, offsets[i]!, keyLengthOf(words, offsets[i]!));
  }

  addResult({ row }: Result): void {
    this.#add(wordsOf(row), 0, row.length);
  }

  /** Returns whether the sample has spared at least so many lookups. */
  outweighs(lookups: number): boolean {
    return this.#hits >= lookups;
  }

  #add(words: DataView, at: number, length: number): void {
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
    // These products do not wait for each other.
    hash = Math.imul(words.getInt32(at + (length >> 2)), 0x85ebca6b);
    hash ^= Math.imul(words.getInt32(at + (length >> 1)), 0xc2b2ae35);
    hash ^= Math.imul(words.getInt32(at + length - 8), 0x27d4eb2f);
    hash = mix(hash, words.getInt32(at + length - 4));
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

  /** Returns true only if the key lies between this one and `greatest`. Mostly one word tells. */
  encloses(greatest: BestKey, words: DataView, at: number, length: number): boolean {
    const common = Math.min(length, this.#length, greatest.#length);
    for (let i = 0; i + 4 <= common; i += 4) {
      const word = words.getUint32(at + i);
      const low = this.#words.getUint32(i);
      const high = greatest.#words.getUint32(i);
      if (word !== low || word !== high) return low < word && word < high;
    }
    return false;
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
