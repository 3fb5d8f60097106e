/** Turns the groups of a fold into the result of `aggregate`. `groups.ts` describes their form. */
import { nextTurn, realEnv } from '../../io/index.ts';
import { partFormOf } from '../model/column_types/key_parts.ts';
import type { FoldSpec, FoldType } from '../model/records/fold_spec.ts';
import { typeOfPart } from '../model/records/fold_value.ts';
import { SUM_WIDTH, type Groups } from '../model/records/groups.ts';
import { setEntry } from './record_reads.ts';

/** Sorting or decoding so many takes about 5 ms. */
const GROUPS_PER_TURN = 8192;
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
  readonly #groups: Groups;
  /** The offset after the value that was read last. */
  #at = 0;

  constructor(table: string, spec: FoldSpec, names: Names, groups: Groups) {
    this.#table = table;
    this.#spec = spec;
    this.#names = names;
    this.#groups = groups;
  }

  /** Returns the result without `groupBy`. */
  totals(): object {
    const group = this.#groups.find('');
    const [sum, min, max] = [this.#sums(group), this.#extremes(group, 0), this.#extremes(group, 1)];
    return { count: this.#groups.count, sum, min, max };
  }

  /** Returns the groups in the order of their values, and yields to the event loop if they are many. */
  async sortedGroups(): Promise<object[]> {
    const groups = this.#groups;
    const { groupBy, keyParts } = this.#spec;
    const types = groupBy.map((by) =>
      typeof by === 'number' ? typeOfPart(partFormOf(keyParts[by])!) : by.type,
    );
    const all: object[] = [];
    for (const at of await sortedIndexes(groups.names)) {
      if (all.length % GROUPS_PER_TURN === GROUPS_PER_TURN - 1) await pause();
      const name = groups.names[at]!;
      this.#at = 0;
      all.push({
        group: types.map((type) => (name[this.#at++] === '\0' ? this.#read(name, type) : null)),
        count: groups.numbers[at * groups.width],
        sum: this.#sums(at),
        min: this.#extremes(at, 0),
        max: this.#extremes(at, 1),
      });
    }
    return all;
  }

  #sums(group: number): Values {
    const { numbers, width } = this.#groups;
    const sums: Values = {};
    for (let i = 0; i < this.#names.sum.length; i++) {
      const [name, { type }] = [this.#names.sum[i]!, this.#spec.sum[i]!];
      const at = group * width + 1 + SUM_WIDTH * i;
      const first = numbers[at]!;
      if (type !== 'double') setEntry(sums, name, this.#integerSum(name, type, at));
      else setEntry(sums, name, Number.isFinite(first) ? first + numbers[at + 1]! : first);
    }
    return sums;
  }

  #integerSum(name: string, type: FoldType, at: number): number | bigint {
    const { numbers } = this.#groups;
    let sum = 0;
    let areLimbsExact = true;
    for (let i = at; i < at + SUM_WIDTH; i++) {
      sum = sum * LIMB + numbers[i]!;
      areLimbsExact &&= Number.isSafeInteger(numbers[i]);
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
    const { extremes, extremeCount } = this.#groups;
    const list = side === 0 ? 'min' : 'max';
    const first = group * extremeCount + side * this.#spec.min.length;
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
    const high = this.#word(form) ^ SIGN;
    if (type === 'int') return high;
    const low = this.#word(form);
    if (type === 'date') return new Date(high * 2 ** 32 + (low >>> 0));
    const isInverted = type === 'double' && high < 0;
    scratch.setInt32(0, isInverted ? ~high ^ SIGN : high);
    scratch.setInt32(4, isInverted ? ~low : low);
    return type === 'double' ? scratch.getFloat64(0) : scratch.getBigInt64(0);
  }

  #word(form: string): number {
    let word = 0;
    for (let i = 0; i < 4; i++) word = (word << 8) | form.charCodeAt(this.#at++);
    return word;
  }
}

/** Returns the indexes of distinct names in their order. It sorts runs, and merges them in pairs. */
async function sortedIndexes(names: readonly string[]): Promise<number[]> {
  const compare = (a: number, b: number): number => (names[a]! < names[b]! ? -1 : 1);
  const sort = async (from: number, to: number): Promise<number[]> => {
    if (to - from <= GROUPS_PER_TURN)
      return Array.from({ length: to - from }, (_, i) => from + i).sort(compare);
    const middle = (from + to) >> 1;
    const first = await sort(from, middle);
    await pause();
    // V8's sort finds the two runs, and only merges them.
    return first.concat(await sort(middle, to)).sort(compare);
  };
  return sort(0, names.length);
}

const pause = (): Promise<void> => nextTurn(realEnv({ workersMax: 0 }).timers);
