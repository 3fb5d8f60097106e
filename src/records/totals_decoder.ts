/** Turns the groups of a fold into the result of `aggregate`. `groups.ts` describes their form. */
import { yieldToLoop, realEnv } from '../io/index.ts';
import type { FoldSpec, FoldType, GroupLists } from '../base/model/fold_spec.ts';
import { SUM_WIDTH, countOf } from './types/groups.ts';
import { setEntry } from './record_reads.ts';

/** Decoding so many takes about 5 ms, as does a pass of the sort over four times as many. */
const GROUPS_PER_ITERATION = 8192;
/** More groups than `Groups` can hold. */
const INDEXES = 2 ** 20;
const LIMB = 2 ** 16;
const SIGN = 1 << 31;
const scratch = new DataView(new ArrayBuffer(8));

type Names = Readonly<Record<'sum' | 'min' | 'max', readonly string[]>>;
type Values = Record<string, unknown>;

/** Methods throw RangeError for a sum that would not be exact. */
export class TotalsDecoder {
  readonly #table: string;
  readonly #spec: FoldSpec;
  readonly #names: Names;
  readonly #groups: GroupLists;
  readonly #width: number;
  /** The offset after the value that was read last. */
  #at = 0;

  constructor(table: string, spec: FoldSpec, names: Names, groups: GroupLists) {
    this.#table = table;
    this.#spec = spec;
    this.#names = names;
    this.#groups = groups;
    this.#width = 1 + SUM_WIDTH * spec.sum.length;
  }

  /** Returns the result without `groupBy`. The lists are empty if there was no row. */
  totals(): object {
    const [sum, min, max] = [this.#sums(0), this.#extremes(0, 0), this.#extremes(0, 1)];
    return { count: countOf(this.#groups), sum, min, max };
  }

  /** Returns the groups in the order of their values, and yields to the event loop if they are many. */
  async sortedGroups(): Promise<object[]> {
    const groups = this.#groups;
    const types = this.#spec.groupBy.map(({ type }) => type);
    const all: object[] = [];
    for (const at of await sortedIndexes(groups.names)) {
      if (all.length % GROUPS_PER_ITERATION === GROUPS_PER_ITERATION - 1) await pause();
      const name = groups.names[at]!;
      this.#at = 0;
      all.push({
        group: types.map((type) => (name[this.#at++] === '\0' ? this.#read(name, type) : null)),
        count: groups.numbers[at * this.#width],
        sum: this.#sums(at),
        min: this.#extremes(at, 0),
        max: this.#extremes(at, 1),
      });
    }
    return all;
  }

  #sums(group: number): Values {
    const { numbers } = this.#groups;
    const sums: Values = {};
    for (let i = 0; i < this.#names.sum.length; i++) {
      const [name, { type }] = [this.#names.sum[i]!, this.#spec.sum[i]!];
      const at = group * this.#width + 1 + SUM_WIDTH * i;
      const first = numbers[at] ?? 0;
      if (type !== 'double') setEntry(sums, name, this.#integerSum(name, type, at));
      else setEntry(sums, name, Number.isFinite(first) ? first + (numbers[at + 1] ?? 0) : first);
    }
    return sums;
  }

  #integerSum(name: string, type: FoldType, at: number): number | bigint {
    const { numbers } = this.#groups;
    let sum = 0;
    let areLimbsExact = true;
    for (let i = at; i < at + SUM_WIDTH; i++) {
      sum = sum * LIMB + (numbers[i] ?? 0);
      areLimbsExact &&= Number.isSafeInteger(numbers[i] ?? 0);
    }
    if (areLimbsExact && Number.isSafeInteger(sum)) return type === 'long' ? BigInt(sum) : sum;
    if (areLimbsExact && type === 'long')
      return numbers.slice(at, at + SUM_WIDTH).reduce((all, one) => (all << 16n) + BigInt(one), 0n);
    throw new RangeError(
      `The sum of ${name} in table ${this.#table} is about ${sum}, and would not be exact: aggregate a part of the range at a time`,
    );
  }

  /** Returns the least values for `side` 0, and the greatest for 1. */
  #extremes(group: number, side: 0 | 1): Values {
    const { extremes } = this.#groups;
    const { min, max } = this.#spec;
    const list = side === 0 ? 'min' : 'max';
    const first = group * (min.length + max.length) + side * min.length;
    const values: Values = {};
    for (let i = 0; i < this.#names[list].length; i++) {
      const form = extremes[first + i] ?? null;
      this.#at = 0;
      setEntry(values, this.#names[list][i]!, form && this.#read(form, this.#spec[list][i]!.type));
    }
    return values;
  }

  /** Returns the value at `#at`, which has the form that `entries.ts` describes. */
  #read(form: string, type: FoldType): unknown {
    if (type === 'boolean') return form[this.#at++] !== '\0';
    if (type === 'text' || type === 'binary') {
      const escaped = form.slice(this.#at, (this.#at = form.indexOf('\0', this.#at) + 1) - 1);
      if (type === 'text' && !/[^ -~]/.test(escaped)) return escaped;
      const plain = escaped.replaceAll('\x01\x01', '\0').replaceAll('\x01\x02', '\x01');
      const bytes = Buffer.from(plain, 'latin1');
      return type === 'text' ? bytes.toString() : bytes;
    }
    const high = wordAt(form, (this.#at += 4) - 4) ^ SIGN;
    if (type === 'int') return high;
    const low = wordAt(form, (this.#at += 4) - 4);
    if (type === 'date') return new Date(high * 2 ** 32 + (low >>> 0));
    const isInverted = type === 'double' && high < 0;
    scratch.setInt32(0, isInverted ? ~high ^ SIGN : high);
    scratch.setInt32(4, isInverted ? ~low : low);
    return type === 'double' ? scratch.getFloat64(0) : scratch.getBigInt64(0);
  }
}

/**
 * Returns the indexes of names in their order. No name begins with another. It sorts numbers that have
 * four characters and an index, and then each range of equal characters by the next four.
 */
async function sortedIndexes(names: readonly string[]): Promise<number[]> {
  const keys = Float64Array.from(names.keys());
  const ranges = names.length < 2 ? [] : [{ from: 0, to: names.length, depth: 0 }];
  let work = 0;
  for (let range; (range = ranges.pop()) !== undefined;) {
    const { from, to, depth } = range;
    for (let i = from; i < to; i++) {
      const index = keys[i]! % INDEXES;
      keys[i] = (wordAt(names[index]!, depth) >>> 0) * INDEXES + index;
    }
    keys.subarray(from, to).sort();
    for (let first = from, next = from; first < to; first = next) {
      const end = (Math.floor(keys[first]! / INDEXES) + 1) * INDEXES;
      while (next < to && keys[next]! < end) next++;
      if (next - first > 1) ranges.push({ from: first, to: next, depth: depth + 4 });
    }
    if ((work += to - from) < 4 * GROUPS_PER_ITERATION) continue;
    work = 0;
    await pause();
  }
  return Array.from(keys, (key) => key % INDEXES);
}

/** Characters beyond the end count as 0. */
function wordAt(form: string, at: number): number {
  let word = 0;
  for (let i = at; i < at + 4; i++) word = (word << 8) | (i < form.length ? form.charCodeAt(i) : 0);
  return word;
}

const pause = (): Promise<void> => yieldToLoop(realEnv({ workersMax: 0 }).timers);
