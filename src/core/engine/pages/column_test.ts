/**
 * Tests one column of many rows of a page. The column's vector decides for most of them, so that their
 * bytes are not touched. For the others, the filter's own test does.
 */
import { edgesOf, valuesOf, type ValueTest } from '../../../base/filter/index.ts';
import { ABSENT, END_MASK, endOf, startOf } from '../../../base/model/page_row.ts';
import { murmur } from '../../../storage/hfile/index.ts';
import type { Digest, Page } from './page.ts';

const FILTER_BITS_MIN = 1024;
const FILTER_BITS_MAX = 1 << 20;
const FILTER_BITS_PER_VALUE = 64;

type Bytes = { readonly bytes: Uint8Array };

/** Equal values have equal hashes. */
const hashOf = ({ bytes }: Bytes, at: number, length: number): number =>
  murmur(bytes, at, length, 0);

/** The first eight bytes, rounded. A lesser rank means a lesser value. */
function rankOf({ bytes }: Bytes, at: number, length: number): number {
  let [high, low] = [0, 0];
  for (let i = 0; i < 4; i++) {
    high = (high << 8) | (i < length ? bytes[at + i]! : 0);
    low = (low << 8) | (i + 4 < length ? bytes[at + i + 4]! : 0);
  }
  return (high >>> 0) * 2 ** 32 + (low >>> 0);
}

export class ColumnTest {
  readonly #column: number;
  readonly #test: ValueTest;
  readonly #ifAbsent: boolean;
  /** Undefined until a page needs it, and null if no vector can help. */
  #digest: Digest | null | undefined;
  /** With `hashOf`: a bit for the hash of each value that passes. */
  #hashes: Int32Array | null = null;
  /** With `rankOf`: the ranks at which the result changes, and the result below the first. */
  #edges: Float64Array | null = null;
  #holdsBelow = false;

  constructor(column: number, test: ValueTest, ifAbsent: boolean) {
    this.#column = column;
    this.#test = test;
    this.#ifAbsent = ifAbsent;
  }

  /** Keeps those of the first `count` positions whose rows pass, and returns their number. */
  narrow(page: Page, positions: Uint16Array, count: number): number {
    if (this.#digest === undefined) this.#digest = this.#prepare();
    // Making a vector costs about as much as testing all rows.
    const vector = this.#digest && page.vectorOf(this.#column, this.#digest, 2 * count > page.rows);
    if (vector !== null && this.#hashes !== null)
      return this.#byHash(page, vector, positions, count);
    if (vector !== null) return this.#byRank(page, vector, positions, count);
    let kept = 0;
    for (let i = 0; i < count; i++)
      if (this.#holds(page, positions[i]!)) positions[kept++] = positions[i]!;
    return kept;
  }

  #byHash(page: Page, vector: Float64Array, positions: Uint16Array, count: number): number {
    const hashes = this.#hashes!;
    const mask = hashes.length - 1;
    const ifAbsent = this.#ifAbsent;
    let kept = 0;
    for (let i = 0; i < count; i++) {
      const position = positions[i]!;
      const hash = vector[position]!;
      const mayHold = hash !== hash ? ifAbsent : (hashes[(hash >> 5) & mask]! & (1 << hash)) !== 0;
      if (mayHold && this.#holds(page, position)) positions[kept++] = position;
    }
    return kept;
  }

  #byRank(page: Page, vector: Float64Array, positions: Uint16Array, count: number): number {
    const edges = this.#edges!;
    const parity = Number(this.#holdsBelow);
    let kept = 0;
    for (let i = 0; i < count; i++) {
      const position = positions[i]!;
      const rank = vector[position]!;
      let passed = 0;
      while (edges[passed]! < rank) passed++;
      const isDecided = edges[passed]! > rank;
      if (isDecided ? (passed & 1) !== parity : this.#holds(page, position))
        positions[kept++] = position;
    }
    return kept;
  }

  #holds({ data: { bytes, words }, starts }: Page, position: number): boolean {
    const at = starts[position]!;
    const end = endOf(words, at, this.#column);
    if (end >= ABSENT) return this.#ifAbsent;
    const start = startOf(words, at, this.#column);
    return this.#test.holds(bytes, at + start, (end & END_MASK) - start);
  }

  #prepare(): Digest | null {
    const values = valuesOf(this.#test);
    if (values !== null) {
      let bits = FILTER_BITS_MIN;
      while (bits < Math.min(FILTER_BITS_PER_VALUE * values.length, FILTER_BITS_MAX)) bits *= 2;
      const hashes = (this.#hashes = new Int32Array(bits / 32));
      for (const bytes of values) {
        const hash = hashOf({ bytes }, 0, bytes.length);
        hashes[(hash >> 5) & (hashes.length - 1)]! |= 1 << hash;
      }
      return hashOf;
    }
    const edges = edgesOf(this.#test);
    if (edges === null) return null;
    const ranks = edges.map((bytes) => rankOf({ bytes }, 0, bytes.length));
    this.#edges = Float64Array.of(...ranks, Infinity);
    this.#holdsBelow = this.#test.holds(new Uint8Array(0), 0, 0);
    return rankOf;
  }
}
