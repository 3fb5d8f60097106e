/**
 * Nonces with the TSOs of their commits, 32 bytes each and no object: HBase's client sends one with every increment, so there are
 * as many as half an hour has increments. Records lie in the order of adding, and so in checkpoints, big-endian:
 *
 *     offset  size  field
 *          0    16  group and nonce
 *         16     8  TSO
 *
 * Records of one bucket are chained by their numbers, which count from 1.
 */
import { compareRanges, copyBytes, wordsOf } from '../cell/index.ts';
import { hashBytes } from '../region/index.ts';

export const NONCE_SIZE = 16;
export const NONCE_RECORD_SIZE: number = NONCE_SIZE + 8;
const CAPACITY_MIN = 64;
/** 64 MiB. When that is full the oldest quarter goes before its time. */
const CAPACITY_MAX = 2 ** 21;

export class NonceTable {
  count = 0;
  readonly #seed: number;
  readonly #capacityMax: number;
  #records: Uint8Array = new Uint8Array(CAPACITY_MIN * NONCE_RECORD_SIZE);
  #words: DataView = wordsOf(this.#records);
  #heads: Int32Array = new Int32Array(CAPACITY_MIN);
  #next: Int32Array = new Int32Array(CAPACITY_MIN);

  /** `seed` keeps clients from knowing which nonces share a bucket. `capacityMax`: a power of two. */
  constructor(seed: number, capacityMax: number = CAPACITY_MAX) {
    this.#seed = seed;
    this.#capacityMax = capacityMax;
  }

  /** No record can be added before `makeRoom`. */
  get isFull(): boolean {
    return this.count === this.#next.length;
  }

  /** The TSO that the nonce was last added with; null if it is not known. */
  get(nonce: Uint8Array): bigint | null {
    for (let n = this.#heads[this.#bucketOf(nonce, 0)]!; n > 0; n = this.#next[n - 1]!) {
      const at = (n - 1) * NONCE_RECORD_SIZE;
      if (compareRanges(this.#records, at, NONCE_SIZE, nonce, 0, NONCE_SIZE) === 0)
        return this.#tsoOf(n - 1);
    }
    return null;
  }

  /** Adds a record, whose TSO is not below any here. */
  add(nonce: Uint8Array, tso: bigint): void {
    const at = this.count * NONCE_RECORD_SIZE;
    copyBytes(nonce, 0, this.#records, at, NONCE_SIZE);
    this.#words.setBigUint64(at + NONCE_SIZE, tso);
    this.#link(this.count++);
  }

  /** The records with TSOs from `from` to `to`, both inclusive: a view whose bytes never change. */
  between(from: bigint, to: bigint): Uint8Array {
    const [first, end] = [this.#countBelow(from), this.#countBelow(to + 1n)];
    return this.#records.subarray(first * NONCE_RECORD_SIZE, end * NONCE_RECORD_SIZE);
  }

  /** Drops the records below a TSO, and moves the others to a table of which at least a quarter is free. */
  makeRoom(oldest: bigint): void {
    const count = Math.min(this.count - this.#countBelow(oldest), 0.75 * this.#capacityMax);
    const end = this.count * NONCE_RECORD_SIZE;
    const kept = this.#records.subarray(end - count * NONCE_RECORD_SIZE, end);
    let capacity = CAPACITY_MIN;
    while (count > 0.75 * capacity) capacity *= 2;
    this.#records = new Uint8Array(capacity * NONCE_RECORD_SIZE);
    this.#records.set(kept);
    this.#words = wordsOf(this.#records);
    this.#heads = new Int32Array(capacity);
    this.#next = new Int32Array(capacity);
    this.count = count;
    for (let index = 0; index < count; index++) this.#link(index);
  }

  #link(index: number): void {
    const bucket = this.#bucketOf(this.#records, index * NONCE_RECORD_SIZE);
    this.#next[index] = this.#heads[bucket]!;
    this.#heads[bucket] = index + 1;
  }

  #bucketOf(buf: Uint8Array, at: number): number {
    const hash = hashBytes(buf, at, NONCE_SIZE, this.#seed);
    return (hash ^ (hash >>> 16)) & (this.#heads.length - 1);
  }

  #tsoOf(index: number): bigint {
    return this.#words.getBigUint64(index * NONCE_RECORD_SIZE + NONCE_SIZE);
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
