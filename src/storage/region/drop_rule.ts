/**
 * Describes which cells a flush or compaction has dropped, so that a restore can drop the same ones.
 *
 * The WAL has every cell that was ever written, but reads depend on what is left: a purged marker
 * hides no later put, and a dropped version does not return when a newer one is deleted. A list of
 * the dropped cells would be as large as they are. A *drop rule* instead names the cells that the
 * rewrite read, by their rows and write numbers. It also holds every input by which the rewrite's
 * `CompactionMatcher` decided.
 */
import {
  KeptKey,
  NEWEST,
  TIMESTAMP_SIZE,
  TYPE_PUT,
  compareBytes,
  compareRanges,
  greater,
  highOf,
  isLess,
  joinHalves,
  lesser,
  lowOf,
  u32,
} from '../../base/cell/index.ts';
import type { CellView } from '../../base/cell/index.ts';
import { CellCopy } from './drop_tag.ts';
import type { RowRange } from '../hfile/index.ts';
import type { Memstore } from './memstore/index.ts';
import { CompactionMatcher } from './scan/compaction_matcher.ts';
import type { CompactionKind, DropSettings } from './scan/compaction_matcher.ts';
import type { StoreFile } from './store_file.ts';

/** The first and the last write number, both inclusive. */
type WriteRange = readonly [bigint, bigint];

/** The cells of a family that a rewrite judges. */
export interface DropScope extends RowRange {
  readonly writes: WriteRange;
  /**
   * The parts of `writes` in which other files or memstores have cells too, as around a bulk load.
   * A write number does not tell where such a cell lies, so the rewrite keeps them all.
   */
  readonly spared: readonly WriteRange[];
}

/** On disk, in the manifest and in backups: members are never renamed. See `CompactionSpec`. */
export interface DropRule extends DropScope {
  readonly kind: CompactionKind;
  readonly settings: DropSettings;
  readonly nowMs: number;
  readonly earliestPut: bigint;
  /** Absent if no marker was spared for its age. */
  readonly keptMarkersHigh?: number | undefined;
}

type Layer = Memstore | StoreFile;

/** Returns the scope of a rewrite of some of a store's memstores or files, which have cells. */
export function findDropScope(
  region: { readonly startKey: Uint8Array; readonly endKey: Uint8Array },
  store: { readonly memstores: readonly Layer[]; readonly files: readonly Layer[] } | null,
  inputs: readonly Layer[],
  kind: CompactionKind,
): DropScope {
  const ranges = inputs.map(writesOf);
  // Purged markers must take along all that they hide, also what an unrecorded rewrite has dropped.
  const first = kind === 'major' ? 0n : ranges.map(([from]) => from).reduce(lesser);
  const writes: WriteRange = [first, ranges.map(([, to]) => to).reduce(greater)];
  const others = [...(store?.memstores ?? []), ...(store?.files ?? [])].filter(
    (layer) => !inputs.includes(layer),
  );
  const spared = others.map(writesOf).filter((range) => overlap(range, writes));
  return { fromRow: region.startKey, toRow: region.endKey, writes, spared };
}

/** An empty memstore has a range that overlaps no other. */
function writesOf(layer: Layer): WriteRange {
  const bounds = 'info' in layer ? layer.info : layer.stats;
  const { minWriteHigh, minWriteLow, maxWriteHigh = NEWEST, maxWriteLow = NEWEST } = bounds;
  return [joinHalves(minWriteHigh, minWriteLow), joinHalves(maxWriteHigh, maxWriteLow)];
}

const overlap = (a: WriteRange, b: WriteRange): boolean => a[0] <= b[1] && b[0] <= a[1];

/** Returns whether the scope may have cells with these rows and write numbers. */
export function mayJudge(scope: DropScope, rows: RowRange, writes: WriteRange): boolean {
  return (
    overlap(scope.writes, writes) &&
    isBefore(scope.fromRow, rows.toRow) &&
    isBefore(rows.fromRow, scope.toRow)
  );
}

const isBefore = (row: Uint8Array, end: Uint8Array): boolean =>
  end.length === 0 || compareBytes(row, end) < 0;

/** Returns a matcher that decides as the rule's rewrite did, if it gets the same cells. */
function matcherOf(rule: DropRule): CompactionMatcher {
  return new CompactionMatcher({
    settings: rule.settings,
    kind: rule.kind,
    readHigh: NEWEST,
    readLow: NEWEST,
    nowMs: rule.nowMs,
    earliestPutHigh: highOf(rule.earliestPut),
    earliestPutLow: lowOf(rule.earliestPut),
    keptMarkersHigh: rule.keptMarkersHigh ?? Infinity,
  });
}

/** Consecutive write numbers that the same rules judge, up to the next span's first. */
interface Span {
  readonly high: number;
  readonly low: number;
  readonly matchers: readonly CompactionMatcher[];
}

/**
 * Applies any number of rules in one pass. A cell goes through the matchers of the rules that judge
 * it, the oldest first, until one drops it. Each matcher thus sees the cells that its rewrite saw.
 * The methods are those of `CompactionMatcher`.
 */
export class RuleMatcher {
  readonly keepsPlainRows: boolean;
  readonly #rules: readonly { readonly rule: DropRule; readonly matcher: CompactionMatcher }[];
  readonly #keepsPutsFromMs: number;
  /** The first key of the current column. */
  readonly #column = new KeptKey();
  #hasFamilyMarker = false;
  /** The column's first cell, while it is kept without asking the matchers. */
  #unjudged: CellView | null = null;
  readonly #copy = new CellCopy();
  /** The rows at which a rule's region begins or ends, in order, each with the spans after it. */
  readonly #borders: { readonly row: Uint8Array; spans?: readonly Span[] }[];
  /** The number of borders up to the current row. */
  #passed = 0;
  /** For the rows up to the next border. */
  #spans: readonly Span[] = [];

  /** `rules` are in the order in which their rewrites were installed. */
  constructor(rules: readonly DropRule[]) {
    this.#rules = rules.map((rule) => ({ rule, matcher: matcherOf(rule) }));
    this.keepsPlainRows = this.#rules.every(({ matcher }) => matcher.keepsPlainRows);
    this.#keepsPutsFromMs = this.#rules.reduce(
      (ms, one) => Math.max(ms, one.matcher.keepsPutsFromMs),
      0,
    );
    const borders = rules.flatMap(({ fromRow, toRow }) => [fromRow, toRow]);
    this.#borders = borders.sort(compareBytes).map((row) => ({ row }));
  }

  /** Lets the next cell begin any row, also an earlier one. */
  restart(): void {
    this.#column.clear();
    for (const { matcher } of this.#rules) matcher.restart();
  }

  startsRow(cell: CellView): boolean {
    return !this.#column.hasRowOf(cell);
  }

  keeps(cell: CellView): boolean {
    const startsRow = this.startsRow(cell);
    if (startsRow) this.#enterRow(cell);
    const startsColumn = startsRow || !this.#column.hasQualifierOf(cell);
    if (!startsColumn && this.#unjudged !== null) this.#judge(this.#unjudged);
    this.#unjudged = null;
    const { block, timestampAt } = cell;
    const isPut = block[timestampAt + TIMESTAMP_SIZE] === TYPE_PUT;
    this.#hasFamilyMarker ||= !isPut && cell.qualifierLength === 0;
    if (!startsColumn) return this.#judge(cell);
    this.#column.set(cell);
    // Most columns have one put, which every rule keeps. So the time does not grow with the rules.
    const ms = u32(block, timestampAt) * 2 ** 32 + u32(block, timestampAt + 4);
    const isPlain = isPut && cell.tagsLength === 0 && ms >= this.#keepsPutsFromMs;
    if (!isPlain || this.#hasFamilyMarker) return this.#judge(cell);
    this.#copy.set(cell, 0);
    this.#unjudged = this.#copy;
    return true;
  }

  #judge(cell: CellView): boolean {
    const spans = this.#spans;
    let after = 0;
    for (let end = spans.length; after < end;) {
      const middle = (after + end) >>> 1;
      const { high, low } = spans[middle]!;
      if (isLess(cell.writeHigh, cell.writeLow, high, low)) end = middle;
      else after = middle + 1;
    }
    if (after === 0) return true;
    for (const matcher of spans[after - 1]!.matchers) if (!matcher.keeps(cell)) return false;
    return true;
  }

  #enterRow(cell: CellView): void {
    this.#hasFamilyMarker = false;
    const { block, rowAt, rowLength } = cell;
    const isPassed = ({ row }: { row: Uint8Array }): boolean =>
      compareRanges(block, rowAt, rowLength, row, 0, row.length) >= 0;
    const borders = this.#borders;
    while (this.#passed < borders.length && isPassed(borders[this.#passed]!)) this.#passed++;
    while (this.#passed > 0 && !isPassed(borders[this.#passed - 1]!)) this.#passed--;
    const last = borders[this.#passed - 1];
    this.#spans = last === undefined ? [] : (last.spans ??= this.#buildSpans(last.row));
  }

  #buildSpans(row: Uint8Array): Span[] {
    const rules = this.#rules.filter(
      ({ rule }) => compareBytes(rule.fromRow, row) <= 0 && isBefore(row, rule.toRow),
    );
    const ranges = rules.flatMap(({ rule }) => [rule.writes, ...rule.spared]);
    const firsts = new Set(ranges.flatMap(([first, last]) => [first, last + 1n]));
    return Array.from(BigUint64Array.from(firsts).sort(), (first) => {
      const has = (range: WriteRange): boolean => range[0] <= first && first <= range[1];
      const judging = rules.filter(({ rule }) => has(rule.writes) && !rule.spared.some(has));
      const matchers = judging.map(({ matcher }) => matcher);
      return { high: highOf(first), low: lowOf(first), matchers };
    });
  }
}
