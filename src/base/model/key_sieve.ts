/**
 * Conditions on the parts of a row key, which tell a scan where to seek.
 *
 * No encoded part begins with another, so a part compares with a bound as the rest of its key does. A
 * condition is therefore a sorted list of *edges*: a key passes if an odd number of them are at or
 * before that rest.
 */
import {
  NO_BYTES,
  ROW_LENGTH_MAX,
  afterPrefix,
  compareBytes,
  compareRanges,
  endsBy,
} from '../cell/index.ts';
import { isBytes } from '../../io/index.ts';
import { IllegalArgumentException } from './errors.ts';
import { locateParts, partFormOf, type KeyPart, type PartForm } from './saved_types/key_parts.ts';

export type Edges = readonly Uint8Array[];

/** The plain data of a sieve, as it travels to a server. */
export interface KeyConditions {
  readonly parts: readonly KeyPart[];
  /** For each part up to the last that has a condition: its edges, or null. */
  readonly edges: readonly (Edges | null)[];
  /**
   * If above 0, the keys that share so many first parts are a group. A scan that has returned a row may
   * skip the rest of its group, but need not.
   */
  readonly groupParts: number;
}

/** Returns the option `keys` of a scan. Throws IllegalArgumentException if it is something else. */
export function checkKeyConditions(given: unknown): KeyConditions | undefined {
  if (given === undefined) return undefined;
  const { parts, edges, groupParts } = Object(given) as Record<string, unknown>;
  const isEdges = (one: unknown): boolean =>
    one === null || (Array.isArray(one) && one.every((edge) => isBytes(edge) && edge.length > 0));
  const isValid =
    Array.isArray(parts) &&
    parts.every((part) => partFormOf(part) !== null) &&
    Array.isArray(edges) &&
    edges.length <= parts.length &&
    edges.every(isEdges) &&
    Number.isInteger(groupParts) &&
    (groupParts as number) < parts.length;
  if (isValid) return given as KeyConditions;
  throw new IllegalArgumentException('keys is no option of a scan: give the parts in where');
}

/**
 * Each key is the `length` bytes at `at`. A *bound* is the `from` of the rows that remain in a forward
 * scan, or the `to` of those in a reversed one. It is empty if none remain.
 */
export class KeySieve {
  /** After `passes`: the bound up to which all keys have the same result. */
  bound: Uint8Array = NO_BYTES;
  readonly hasGroups: boolean;
  readonly #forms: readonly PartForm[];
  readonly #conditions: KeyConditions;
  readonly #places: Int32Array;

  constructor(conditions: KeyConditions) {
    this.#conditions = conditions;
    this.#forms = conditions.parts.map((part) => partFormOf(part)!);
    this.#places = new Int32Array(2 * conditions.parts.length);
    this.hasGroups = conditions.groupParts > 0;
  }

  /** A key that lacks a tested part, or one before it, does not pass. */
  passes(bytes: Uint8Array, at: number, length: number, reversed: boolean): boolean {
    const [{ edges: all }, places, end] = [this.#conditions, this.#places, at + length];
    this.bound = NO_BYTES;
    const lastAt = locateParts(this.#forms, all.length - 1, bytes, at, end, places);
    if (lastAt < 0) {
      this.bound = joined(bytes, at, end, reversed ? NO_BYTES : ZERO);
      return false;
    }
    for (let i = 0; i < all.length; i++) {
      const edges = all[i]!;
      if (edges === null) continue;
      const partAt = i === all.length - 1 ? lastAt : places[2 * i]! - 1;
      const passed = countUpTo(edges, bytes, partAt, end);
      if (passed % 2 === 1 && i < all.length - 1) continue;
      const edge = edges[reversed ? passed - 1 : passed];
      this.bound = edge ? joined(bytes, at, partAt, edge) : past(bytes, at, partAt, reversed);
      return passed % 2 === 1;
    }
    return true;
  }

  /** Returns the bound beyond the key's group. A key of another form is a group of its own. */
  pastGroup(bytes: Uint8Array, at: number, length: number, reversed: boolean): Uint8Array {
    const { groupParts } = this.#conditions;
    const end = locateParts(this.#forms, groupParts, bytes, at, at + length, this.#places);
    if (end >= 0) return past(bytes, at, end, reversed);
    return joined(bytes, at, at + length, reversed ? NO_BYTES : ZERO);
  }
}

/** Sifts the keys that one scan meets, in its order. */
export class KeyWalk {
  /** The bound up to which the keys after the last one pass too; null if the next needs a test. */
  passingTo: Uint8Array | null = null;
  readonly #sieve: KeySieve;
  readonly #reversed: boolean;
  #groupBound: Uint8Array | null = null;

  constructor(conditions: KeyConditions, reversed: boolean) {
    this.#sieve = new KeySieve(conditions);
    this.#reversed = reversed;
  }

  /** Returns null if the scan should read the row, and otherwise the bound to which it may seek. */
  skip(bytes: Uint8Array, at: number, length: number): Uint8Array | null {
    if (this.#isBefore(bytes, at, length, this.#groupBound)) return this.#groupBound;
    if (this.#isBefore(bytes, at, length, this.passingTo)) return null;
    const sieve = this.#sieve;
    const passes = sieve.passes(bytes, at, length, this.#reversed);
    this.passingTo = passes && !sieve.hasGroups ? sieve.bound : null;
    return passes ? null : sieve.bound;
  }

  /** Call it for each row that the scan returns. */
  took(bytes: Uint8Array, at: number, length: number): void {
    if (this.#sieve.hasGroups)
      this.#groupBound = this.#sieve.pastGroup(bytes, at, length, this.#reversed);
  }

  #isBefore(bytes: Uint8Array, at: number, length: number, bound: Uint8Array | null): boolean {
    if (bound === null || bound.length === 0) return bound !== null;
    return compareRanges(bytes, at, length, bound, 0, bound.length) < 0 !== this.#reversed;
  }
}

/** Returns whether no row of a scan remains beyond a bound. */
export const endsScan = (
  { from, to, reversed }: { from: Uint8Array; to: Uint8Array; reversed: boolean },
  bound: Uint8Array,
): boolean => (reversed ? compareBytes(bound, from) <= 0 : endsBy(to, bound));

const ZERO: Uint8Array = Uint8Array.of(0);

/** Returns the number of edges at or before `bytes[at, end)`. */
function countUpTo(edges: Edges, bytes: Uint8Array, at: number, end: number): number {
  let low = 0;
  for (let high = edges.length; low < high;) {
    const middle = (low + high) >>> 1;
    const edge = edges[middle]!;
    if (compareRanges(edge, 0, edge.length, bytes, at, end - at) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** No row lies between a longer bound and its first ROW_LENGTH_MAX + 1 bytes. */
function joined(bytes: Uint8Array, at: number, end: number, tail: Uint8Array): Uint8Array {
  const bound = new Uint8Array(Math.min(end - at + tail.length, ROW_LENGTH_MAX + 1));
  for (let i = 0; i < bound.length; i++)
    bound[i] = at + i < end ? bytes[at + i]! : tail[at + i - end]!;
  return bound;
}

/** Returns the bound beyond all keys that begin with `bytes[at, end)`. */
const past = (bytes: Uint8Array, at: number, end: number, reversed: boolean): Uint8Array =>
  reversed ? joined(bytes, at, end, NO_BYTES) : afterPrefix(joined(bytes, at, end, NO_BYTES));
