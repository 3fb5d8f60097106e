/**
 * The totals of a fold, by group. A group's *name* and its extremes are values in the form of an
 * index's entries, with one character for each byte, so strings sort as the values do. In a name, 0
 * precedes each value, and 1 stands for a missing one.
 *
 * A group's numbers are its count, and then SUM_WIDTH for each sum. An integer is added in limbs of 16
 * bits, the highest first, which stay exact for 2^37 rows. A double has its sum and its rounding error.
 */
import { IllegalArgumentException } from '../../base/model/errors.ts';
import type { FoldSpec, GroupLists } from '../../base/model/fold_spec.ts';

export const SUM_WIDTH = 4;
const GROUPS_BYTES_MAX = 32 * 1024 * 1024;
/** These estimates include the objects that `aggregate` returns. */
const GROUP_BYTES = 200;
const VALUE_BYTES = 32;

/** Returns the number of rows of a fold without `groupBy`. */
export const countOf = ({ numbers }: GroupLists): number => numbers[0] ?? 0;

/** One page of a fold on a server. */
export interface FoldStep extends GroupLists {
  /** The rows that remain begin here. Through an index, their entries begin at `entriesFrom`. */
  readonly from: Uint8Array;
  readonly entriesFrom: Uint8Array | undefined;
  /** As `Fold#refusal`. */
  readonly refusal: string | null;
}

/** Methods throw IllegalArgumentException once the groups take too much memory. */
export class Groups implements GroupLists {
  static #count = 0;
  /** No other instance has it. */
  readonly id: number = ++Groups.#count;
  readonly names: string[] = [];
  readonly numbers: number[] = [];
  readonly extremes: (string | null)[] = [];
  /** For each extreme, the best `FoldValue#numberAt` so far, negated for a minimum. */
  readonly bests: number[] = [];
  /** The groups by `FoldValue#intervalAt`, if that is all of their names. */
  readonly byInterval: Map<number, number> = new Map();
  /** The numbers, and the extremes, of one group. */
  readonly width: number;
  readonly extremeCount: number;
  /** An estimate of their memory. */
  bytes = 0;
  readonly #spec: FoldSpec;
  readonly #byName = new Map<string, number>();

  constructor(spec: FoldSpec) {
    this.#spec = spec;
    this.width = 1 + SUM_WIDTH * spec.sum.length;
    this.extremeCount = spec.min.length + spec.max.length;
  }

  /** Returns the index of a group, which it adds if it is new. */
  find(name: string): number {
    const known = this.#byName.get(name);
    if (known !== undefined) return known;
    const { groupBy, sum } = this.#spec;
    const values = groupBy.length + sum.length + this.extremeCount;
    this.#charge(GROUP_BYTES + VALUE_BYTES * values + name.length);
    this.#byName.set(name, this.names.length);
    for (let i = 0; i < this.width; i++) this.numbers.push(0);
    for (let i = 0; i < this.extremeCount; i++) {
      this.extremes.push(null);
      this.bests.push(-Infinity);
    }
    return this.names.push(name) - 1;
  }

  setExtreme(at: number, value: string): void {
    this.#charge(value.length - (this.extremes[at]?.length ?? 0));
    this.extremes[at] = value;
  }

  /** Adds the groups of other rows. */
  merge({ names, numbers, extremes }: GroupLists): void {
    const { width, extremeCount } = this;
    const { sum, min } = this.#spec;
    for (let other = 0; other < names.length; other++) {
      const own = this.find(names[other]!);
      for (let i = 0; i < width; i++) {
        const number = numbers[other * width + i]!;
        if (i % SUM_WIDTH === 1 && sum[(i - 1) / SUM_WIDTH]!.type === 'double')
          addDouble(this.numbers, own * width + i, number);
        else this.numbers[own * width + i]! += number;
      }
      for (let i = 0; i < extremeCount; i++) {
        const value = extremes[other * extremeCount + i] ?? null;
        const best = this.extremes[own * extremeCount + i] ?? null;
        if (value !== null && (best === null || value < best === i < min.length))
          this.setExtreme(own * extremeCount + i, value);
      }
    }
  }

  #charge(bytes: number): void {
    if ((this.bytes += bytes) <= GROUPS_BYTES_MAX) return;
    throw new IllegalArgumentException(
      `Cannot aggregate: the first ${this.names.length} groups take over ${GROUPS_BYTES_MAX >> 20} MiB. Narrow the range or the where, or group by fewer values`,
    );
  }
}

/** Adds the double, or the integer of `length` bytes, at `at` to the sum at `sumAt`. */
export function addValue(
  numbers: number[],
  sumAt: number,
  isDouble: boolean,
  words: DataView,
  at: number,
  length: number,
): void {
  if (isDouble) return addDouble(numbers, sumAt, words.getFloat64(at));
  let limb = sumAt + SUM_WIDTH - (length >> 1);
  numbers[limb]! += words.getInt16(at);
  for (let i = 2; i < length; i += 2) numbers[++limb]! += words.getUint16(at + i);
}

/** Adds to the sum at `at` by Neumaier's method, as SQLite does. */
function addDouble(numbers: number[], at: number, value: number): void {
  const sum = numbers[at]!;
  const next = (numbers[at] = sum + value);
  numbers[at + 1]! += Math.abs(sum) >= Math.abs(value) ? sum - next + value : value - next + sum;
}
