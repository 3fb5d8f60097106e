/**
 * A hash table from nonces to commit TSOs, at 32 bytes an entry and without objects: HBase's client
 * sends a nonce with every increment, and each is kept for half an hour. Records are stored in the
 * order of adding, here and in checkpoints, big-endian:
 *
 *     offset  size  field
 *          0    16  group and nonce
 *         16     8  TSO
 *
 * Records lie in chunks that never move, because checkpoints keep views of them. The oldest chunk
 * is dropped whole. A bucket chains its records by number, newest first, up to a dropped number.
 */
import { compareRanges, copyBytes, wordsOf } from '../../../base/cell/index.ts';
import { hashBytes } from '../../../storage/region/index.ts';

export const NONCE_SIZE = 16;
export const NONCE_RECORD_SIZE: number = NONCE_SIZE + 8;
const BUCKETS_MIN = 64;

interface NonceLimits {
  /** Records per chunk. */
  readonly chunkCount: number;
  /** This many records are always kept; older ones may be dropped before they expire. */
  readonly keptCount: number;
  /** Records are renumbered before their numbers exceed this. */
  readonly numberMax: number;
}

/** 50 MiB at most. */
const LIMITS: NonceLimits = { chunkCount: 2048, keptCount: 1_572_864, numberMax: 2 ** 31 - 1 };

interface Chunk {
  readonly records: Uint8Array;
  readonly words: DataView;
  /** For each record the number of the one before it in its bucket. */
  readonly next: Int32Array;
}

export class NonceTable {
  count = 0;
  readonly #seed: number;
  readonly #limits: NonceLimits;
  /** The oldest first; all but the last are full. */
  readonly #chunks: Chunk[] = [];
  /** The number of the oldest record. Numbers start at 1, because 0 ends a chain. */
  #first = 1;
  #heads: Int32Array = new Int32Array(BUCKETS_MIN);

  /** `seed` keeps clients from knowing which nonces share a bucket. */
  constructor(seed: number, limits: NonceLimits = LIMITS) {
    this.#seed = seed;
    this.#limits = limits;
  }

  /** The next record begins a chunk. */
  get isAtChunkEnd(): boolean {
    return this.count % this.#limits.chunkCount === 0;
  }

  /** The TSO of the oldest record; null if there is none. */
  get oldest(): bigint | null {
    return this.count === 0 ? null : this.#tsoOf(0);
  }

  /** The TSO that the nonce was last added with; null if it is not known. */
  get(nonce: Uint8Array): bigint | null {
    const { chunkCount } = this.#limits;
    for (let n = this.#heads[this.#bucketOf(nonce, 0)]!; n >= this.#first;) {
      const index = n - this.#first;
      const { records, next } = this.#chunkOf(index);
      const at = (index % chunkCount) * NONCE_RECORD_SIZE;
      if (compareRanges(records, at, NONCE_SIZE, nonce, 0, NONCE_SIZE) === 0)
        return this.#tsoOf(index);
      n = next[index % chunkCount]!;
    }
    return null;
  }

  /** Adds a record. TSOs must be added in non-decreasing order. */
  add(nonce: Uint8Array, tso: bigint): void {
    if (this.isAtChunkEnd) this.#addChunk();
    const { records, words } = this.#chunkOf(this.count);
    const at = (this.count % this.#limits.chunkCount) * NONCE_RECORD_SIZE;
    copyBytes(nonce, 0, records, at, NONCE_SIZE);
    words.setBigUint64(at + NONCE_SIZE, tso);
    this.#link(this.count++);
  }

  /**
   * Returns the records with TSOs in [from, to], in order, as non-empty views of immutable bytes.
   */
  between(from: bigint, to: bigint): Uint8Array[] {
    const { chunkCount } = this.#limits;
    const end = this.#countBelow(to + 1n);
    const views: Uint8Array[] = [];
    for (let index = this.#countBelow(from); index < end;) {
      const first = index % chunkCount;
      const count = Math.min(chunkCount - first, end - index);
      const at = first * NONCE_RECORD_SIZE;
      views.push(this.#chunkOf(index).records.subarray(at, at + count * NONCE_RECORD_SIZE));
      index += count;
    }
    return views;
  }

  /** Drops the chunks whose records are all below a TSO. */
  dropBelow(tso: bigint): void {
    const { chunkCount } = this.#limits;
    while (this.count > 0 && this.#tsoOf(Math.min(chunkCount, this.count) - 1) < tso) {
      this.#dropChunk();
    }
  }

  #dropChunk(): void {
    const count = Math.min(this.#limits.chunkCount, this.count);
    this.#chunks.shift();
    this.#first += count;
    this.count -= count;
  }

  #addChunk(): void {
    const { chunkCount, keptCount, numberMax } = this.#limits;
    if (this.count >= keptCount + chunkCount) this.#dropChunk();
    const records = new Uint8Array(chunkCount * NONCE_RECORD_SIZE);
    this.#chunks.push({ records, words: wordsOf(records), next: new Int32Array(chunkCount) });
    const capacity = this.count + chunkCount;
    const fits = capacity <= this.#heads.length && this.#heads.length <= BUCKETS_MIN + 8 * capacity;
    if (!fits || this.#first + capacity > numberMax) this.#rehash(capacity);
  }

  /**
   * Rebuilds the buckets, usually because their count has doubled. Costs a cache miss per record.
   */
  #rehash(capacity: number): void {
    let buckets = BUCKETS_MIN;
    while (buckets < capacity) buckets *= 2;
    this.#heads = new Int32Array(buckets);
    this.#first = 1;
    for (let index = 0; index < this.count; index++) this.#link(index);
  }

  #link(index: number): void {
    const { records, next } = this.#chunkOf(index);
    const slot = index % this.#limits.chunkCount;
    const bucket = this.#bucketOf(records, slot * NONCE_RECORD_SIZE);
    next[slot] = this.#heads[bucket]!;
    this.#heads[bucket] = this.#first + index;
  }

  #bucketOf(buf: Uint8Array, at: number): number {
    const hash = hashBytes(buf, at, NONCE_SIZE, this.#seed);
    return (hash ^ (hash >>> 16)) & (this.#heads.length - 1);
  }

  #chunkOf(index: number): Chunk {
    return this.#chunks[Math.floor(index / this.#limits.chunkCount)]!;
  }

  #tsoOf(index: number): bigint {
    const at = (index % this.#limits.chunkCount) * NONCE_RECORD_SIZE;
    return this.#chunkOf(index).words.getBigUint64(at + NONCE_SIZE);
  }

  #countBelow(tso: bigint): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#tsoOf(middle) < tso) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
