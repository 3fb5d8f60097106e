/** Keys, values and key distributions. They depend only on seeds, so every store gets the same. */

const KEY_LENGTH = 16;
const HEX = Buffer.from('0123456789abcdef');
const POOL_LENGTH = 1024 * 1024;
const POOL_STEP = 10_007;
const WORDS = 4000;
const ZIPF_CONSTANT = 0.99;

/** xorshift32. */
export class Random {
  #state: number;

  constructor(seed: number) {
    this.#state = seed | 0 || 1;
  }

  /** Returns a number in [0, 1). */
  fraction(): number {
    let state = this.#state;
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    this.#state = state;
    return (state >>> 0) / 2 ** 32;
  }

  /** Returns an integer in [0, below). */
  int(below: number): number {
    return Math.floor(this.fraction() * below);
  }
}

/** MurmurHash3's finalizer. It is a bijection on 32 bits, so hashed keys never collide. */
export function hash(n: number): number {
  let h = Math.imul(n ^ (n >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

/** Returns the key of row `n`: `user` and twelve hex digits of its hash. */
export const hashedKey = (n: number): Uint8Array => buildKey(hash(n), hash(~n));

/** Returns the row of a hashed key, by undoing the steps of `hash`. */
export function rowOfKey(key: Uint8Array): number {
  let h = 0;
  for (let i = 4; i < 12; i++) h = (h << 4) | ((key[i]! & 15) + 9 * (key[i]! >> 6));
  h = Math.imul(h ^ (h >>> 16), 0x7ed1b41d);
  h = Math.imul(h ^ (h >>> 13) ^ (h >>> 26), 0xa5cb9243);
  return (h ^ (h >>> 16)) >>> 0;
}

/** Returns a key of the same form that sorts by `n`. */
export const ascendingKey = (n: number): Uint8Array => buildKey(n, 0);

function buildKey(high: number, low: number): Uint8Array {
  const key = Buffer.allocUnsafe(KEY_LENGTH);
  key[0] = 0x75;
  key[1] = 0x73;
  key[2] = 0x65;
  key[3] = 0x72;
  for (let i = 0; i < 8; i++) key[4 + i] = HEX[(high >>> (28 - 4 * i)) & 15]!;
  for (let i = 0; i < 4; i++) key[12 + i] = HEX[(low >>> (12 - 4 * i)) & 15]!;
  return key;
}

/** Returns the split keys that cut the hashed keys into equal regions. */
export const splitKeys = (regions: number): string[] =>
  Array.from({ length: regions - 1 }, (_, i) =>
    Buffer.from(buildKey(Math.floor(((i + 1) / regions) * 2 ** 32), 0)).toString(),
  );

/** Records cut from one pool: of random bytes, which do not compress, or of words. */
export class Records {
  readonly pool: Buffer;

  constructor(length: number, isText = false) {
    const random = new Random(4711);
    this.pool = Buffer.alloc(POOL_LENGTH + length);
    if (isText) this.pool.fill(text(random, POOL_LENGTH));
    else for (let i = 0; i < this.pool.length; i++) this.pool[i] = random.int(256);
  }

  /** Returns where a version of a row's record begins in the pool. Versions count modulo 2^16. */
  at(row: number, version: number): number {
    return (hash(row) + (version & 0xffff) * POOL_STEP) & (POOL_LENGTH - 1);
  }
}

/** Returns words of seven letters, of which some are frequent. */
function text(random: Random, length: number): string {
  const words = Array.from({ length: WORDS }, () =>
    random
      .int(36 ** 7)
      .toString(36)
      .padEnd(7, 'x'),
  );
  const word = (): string => words[Math.floor(random.fraction() ** 3 * WORDS)]!;
  return Array.from({ length: length / 8 }, word).join(' ');
}

/** YCSB's Zipf distribution, by the method of Gray et al. */
export class Zipf {
  readonly #items: number;
  readonly #zeta: number;
  readonly #eta: number;

  constructor(items: number) {
    this.#items = items;
    this.#zeta = zeta(items);
    this.#eta = (1 - (2 / items) ** (1 - ZIPF_CONSTANT)) / (1 - zeta(2) / this.#zeta);
  }

  /** Returns the rank for a uniform `fraction`. Rank 0 is the most frequent. */
  rank(fraction: number): number {
    const scaled = fraction * this.#zeta;
    if (scaled < 1) return 0;
    if (scaled < 1 + 0.5 ** ZIPF_CONSTANT) return 1;
    const share = (this.#eta * fraction - this.#eta + 1) ** (1 / (1 - ZIPF_CONSTANT));
    return Math.min(this.#items - 1, Math.floor(this.#items * share));
  }

  /** Returns a row number. Ranks are scrambled, so that hot rows are not the ones loaded first. */
  row(fraction: number): number {
    return hash(this.rank(fraction) + 1) % this.#items;
  }
}

function zeta(items: number): number {
  let sum = 0;
  for (let i = 1; i <= items; i++) sum += 1 / i ** ZIPF_CONSTANT;
  return sum;
}
