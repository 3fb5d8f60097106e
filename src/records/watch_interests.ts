/** Finds the watches with a `where` that a written row concerns, without a visit of the others. */
import { NO_STOP, RangeIndex, mapKeyOf, type TextRange } from '../base/cell/index.ts';
import { splitColumn, type Result } from '../base/model/index.ts';
import { columnKey } from '../base/mutation/index.ts';
import type { KnownKeys } from './known_keys.ts';
import type { FieldTest } from './record_where.ts';
import { passesIfAbsent } from './value_filters.ts';

/** Known keys are indexed by a hash, which bounds the memory that a watch takes here. */
const KEY_BUCKETS = 4096;

export interface WrittenRow {
  /** In the form of `mapKeyOf`. */
  readonly key: string;
  /** Null if the row has none of the tested columns. */
  readonly result: Result | null;
}

export interface RowInterest {
  readonly tests: readonly FieldTest[];
  readonly known: KnownKeys;
}

/** Returns whether the row may pass the tests, or the reader may have its record. Never throws. */
export function concerns({ tests, known }: RowInterest, { key, result }: WrittenRow): boolean {
  const passes = ({ part, ranges, keeps }: FieldTest): boolean =>
    passesIfAbsent(ranges, result?.value(part.column) ?? part.field.defaultBytes) &&
    (result === null || keeps?.(result) !== false);
  try {
    return known.mayHave(key) || tests.every(passes);
  } catch {
    // The watch's own read reports a value that cannot be decoded.
    return true;
  }
}

export class InterestIndex<I extends RowInterest> {
  /** By `columnKey`. Each interest is here for at most one of its columns. */
  readonly #byValue = new Map<string, RangeIndex<TextRange & { readonly interest: I }>>();
  readonly #byKey = new Map<number, Set<I>>();
  /** Those that any row may concern. True for one that `#byValue` finds once its keys are complete. */
  readonly #general = new Map<I, boolean>();

  /** The reader must have no record yet. Returns the function that removes the interest. */
  add(interest: I): () => void {
    const rivals = ([column, { start }]: [string, TextRange]): number =>
      this.#byValue.get(column)?.find([start]).length ?? 0;
    const [column, bounds] = [...boundsOf(interest.tests)].sort(
      (a, b) => rivals(a) - rivals(b),
    )[0] ?? [''];
    const range = bounds && { start: bounds.start, stop: bounds.stop, interest };
    const index = this.#byValue.get(column) ?? new RangeIndex();
    if (range !== undefined) this.#byValue.getOrInsert(column, index).add(range);
    this.#general.set(interest, range !== undefined);
    const buckets = new Set<Set<I>>();
    interest.known.onAdd = (key) => {
      buckets.add(this.#byKey.getOrInsertComputed(bucketOf(key), () => new Set()).add(interest));
    };
    return () => {
      interest.known.onAdd = null;
      for (const bucket of [...buckets, this.#general]) bucket.delete(interest);
      if (range !== undefined) index.delete(range);
      if (index.size === 0) this.#byValue.delete(column);
    };
  }

  /** Returns all that the rows concern, and some others. */
  find(rows: readonly WrittenRow[]): Set<I> {
    const found = new Set(this.#general.keys());
    for (const [interest, isIndexed] of this.#general)
      if (isIndexed && interest.known.isComplete) this.#general.delete(interest);
    for (const { key, result } of rows) {
      for (const interest of this.#byKey.get(bucketOf(key)) ?? []) found.add(interest);
      for (const { family, qualifier, value } of result?.cells ?? []) {
        const ranges = this.#byValue.get(columnKey(family, qualifier))?.find([mapKeyOf(value)]);
        for (const { interest } of ranges ?? []) found.add(interest);
      }
    }
    return found;
  }
}

/** Returns, for each column that a matching row must have, a range that contains its value. */
function boundsOf(tests: readonly FieldTest[]): Map<string, TextRange> {
  const bounds = new Map<string, TextRange>();
  for (const { part, ranges } of tests.filter(({ ifAbsent }) => !ifAbsent)) {
    const operands = (relation: RegExp, none: string): string[] =>
      ranges
        .map((all) => all.find(([one]) => relation.test(one))?.[1])
        .map((bytes) => (bytes === undefined ? none : mapKeyOf(bytes)));
    const { family, qualifier } = splitColumn(part.column);
    const column = columnKey(family, qualifier);
    const old = bounds.get(column) ?? { start: '', stop: NO_STOP };
    const start = operands(/^[=>]/, '').sort()[0] ?? '';
    const stop = `${operands(/^[=<]/, NO_STOP).sort().at(-1) ?? ''}\0`;
    bounds.set(column, {
      start: start > old.start ? start : old.start,
      stop: stop < old.stop ? stop : old.stop,
    });
  }
  return bounds;
}

function bucketOf(key: string): number {
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return (hash >>> 8) % KEY_BUCKETS;
}
