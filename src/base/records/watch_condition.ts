/** Tests a written row against the `where` of a watch, in the client. */
import { mapKeyOf } from '../cell/index.ts';
import type { Result } from '../model/index.ts';
import type { ValueTest } from './record_where.ts';
import { passesIfAbsent } from './value_filters.ts';

/** Sorts after every value. Keys and values here are in the form of `mapKeyOf`. */
const HIGHEST = '\u0100';

export class WrittenRow {
  readonly key: string;
  /** Null if the row has none of the tested columns. */
  readonly result: Result | null;
  readonly #values = new Map<string, string | null>();

  constructor(key: Uint8Array, result: Result | null) {
    this.key = mapKeyOf(key);
    this.result = result;
  }

  value(column: string): string | null {
    const known = this.#values.get(column);
    if (known !== undefined) return known;
    const bytes = this.result?.value(column) ?? null;
    // Each watch may test another key of a map, and most of those are absent.
    return bytes && this.#values.set(column, mapKeyOf(bytes)).get(column)!;
  }
}

/** One test and the further ones. Each write meets every watch, so two bounds reject most rows. */
export class WatchCondition {
  readonly #test: ValueTest;
  readonly #column: string;
  readonly #min: string;
  readonly #max: string;
  readonly #rest: WatchCondition | null;

  /** There must be at least one test. */
  constructor([test, ...rest]: readonly ValueTest[]) {
    const { ranges, part } = (this.#test = test!);
    const boundsOf = (relation: RegExp, otherwise: string): string[] =>
      ranges
        .map((all) => all.find(([one]) => relation.test(one))?.[1])
        .map((bytes) => (bytes === undefined ? otherwise : mapKeyOf(bytes)))
        .sort();
    this.#column = part.column;
    this.#min = boundsOf(/^[=>]/, '')[0] ?? HIGHEST;
    this.#max = boundsOf(/^[=<]/, HIGHEST).at(-1) ?? '';
    this.#rest = rest.length === 0 ? null : new WatchCondition(rest);
  }

  /** The columns to read. A map is read whole, because each watch may test another key. */
  get columns(): string[] {
    return [this.#test.part.field.column, ...(this.#rest?.columns ?? [])];
  }

  /** Returns false only if the row does not match. Never throws. */
  mayMatch(row: WrittenRow): boolean {
    const value = row.value(this.#column);
    if (value !== null && (value < this.#min || value > this.#max)) return false;
    if (this.#rest?.mayMatch(row) === false) return false;
    const { ranges, ifAbsent, keeps } = this.#test;
    if (value === null ? !ifAbsent : !passesIfAbsent(ranges, row.result!.value(this.#column)))
      return false;
    try {
      return row.result === null || keeps?.(row.result) !== false;
    } catch {
      // The watch's own read reports a value that cannot be decoded.
      return true;
    }
  }
}
