/**
 * The ranges of a store in which every column is deleted or expired. A survey proves a range
 * (survey.ts), a write cuts its column out, and reads seek past what remains (skipper.ts).
 * Forgetting a range is always correct.
 */
import { invariant } from '../../../io/index.ts';
import { afterColumn, afterRow } from './position.ts';
import type { Position } from './position.ts';

/** The memory of one set of ranges: about 3,000 of them with short keys. */
export const RANGES_BYTES_MAX: number = 512 * 1024;
const RANGE_OVERHEAD_BYTES = 144;
/** A longer chain of adjacent ranges is merged, whatever their TSOs. */
const CHAIN_MAX = 24;

/** A read point, and the time at which TTLs are evaluated. */
export interface Viewpoint {
  readonly tso: bigint;
  readonly nowMs: number;
}

/** The positions [from, to). */
export interface Span {
  from: Position;
  to: Position;
}

/**
 * A range is dead for every reader whose read point and time are at least `tso` and `nowMs`. No
 * memstore has a cell in it with a write number above `tso`.
 */
interface DeadRange extends Readonly<Span>, Viewpoint {
  /** An estimate of its cells. */
  readonly cells: number;
}

/** The span that a running survey has yet to check. A write into it truncates it. */
export interface WatchedSpan extends Span {
  readonly reversed: boolean;
}

interface Entry extends DeadRange {
  lastUse: number;
}

export class DeadRanges {
  /** In key order, without overlaps. */
  #entries: Entry[] = [];
  #bytes = 0;
  #uses = 0;
  readonly #watched: WatchedSpan[] = [];

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  /** While this is false, `cut` need not be called. */
  get needsWrites(): boolean {
    return this.#entries.length + this.#watched.length > 0;
  }

  /** Returns the farthest position in this direction up to which all is dead; `at` if none is. */
  reach(at: Position, reversed: boolean, reader: Viewpoint): Position {
    let reached = at;
    for (let i = this.#indexAhead(at, reversed); ; i += reversed ? -1 : 1) {
      const entry = this.#entries[i];
      if (entry === undefined || !holdsFor(entry, reader)) return reached;
      if (reversed ? entry.to < reached : entry.from > reached) return reached;
      entry.lastUse = ++this.#uses;
      reached = reversed ? entry.from : entry.to;
    }
  }

  /** Returns the near end of the reader's next range in this direction, or null if there is none. */
  nextEdge(at: Position, reversed: boolean, reader: Viewpoint): Position | null {
    for (let i = this.#indexAhead(at, reversed); ; i += reversed ? -1 : 1) {
      const entry = this.#entries[i];
      if (entry === undefined) return null;
      if (holdsFor(entry, reader)) return reversed ? entry.to : entry.from;
    }
  }

  /** Adds a range that `reader` has proved. It replaces what it overlaps. */
  add(range: DeadRange, reader: Viewpoint): void {
    invariant(range.from < range.to, 'a dead range is not empty');
    invariant(holdsFor(range, reader), 'a dead range holds for the reader that proved it');
    this.#remove(range);
    const index = this.#indexAhead(range.from, false);
    this.#replace(index, index, [{ ...range, lastUse: ++this.#uses }]);
    this.#mergeAround(index, reader);
    this.#evict();
  }

  /** Returns a copy of the ranges that hold for this reader. */
  copyFor(reader: Viewpoint): DeadRanges {
    const copy = new DeadRanges();
    const held = this.#entries.filter((entry) => holdsFor(entry, reader));
    copy.#replace(
      0,
      0,
      held.map((entry) => ({ ...entry, lastUse: 0 })),
    );
    return copy;
  }

  /** Lets writes shorten the span until the returned function is called, once. */
  watch(span: WatchedSpan): () => void {
    this.#watched.push(span);
    return () => void this.#watched.splice(this.#watched.indexOf(span), 1);
  }

  /** Returns false if no `cut` in the row that starts here would change anything. */
  mayCoverRow(row: Position): boolean {
    const next = this.#entries[this.#indexAhead(row, false)];
    return this.#watched.length > 0 || (next !== undefined && next.from < afterRow(row));
  }

  /**
   * Takes a column out of all ranges. Call it in the step that writes a cell of the column. A later
   * `to` may be given only while no survey runs.
   */
  cut(from: Position, to: Position = afterColumn(from)): void {
    for (const span of this.#watched) {
      if (from < span.from || from >= span.to) continue;
      if (span.reversed) span.from = to;
      else span.to = from;
    }
    this.#remove({ from, to });
    this.#evict();
  }

  /** Returns the index of the nearest range with a part beyond `at`. It may be out of bounds. */
  #indexAhead(at: Position, reversed: boolean): number {
    let low = 0;
    for (let high = this.#entries.length; low < high;) {
      const middle = (low + high) >>> 1;
      const { from, to } = this.#entries[middle]!;
      if (reversed ? from < at : to <= at) low = middle + 1;
      else high = middle;
    }
    return reversed ? low - 1 : low;
  }

  #remove({ from, to }: Span): void {
    const start = this.#indexAhead(from, false);
    const end = this.#indexAhead(to, true) + 1;
    if (start >= end) return;
    const first = this.#entries[start]!;
    const last = this.#entries[end - 1]!;
    const rest: Entry[] = [];
    if (first.from < from) rest.push({ ...first, to: from, cells: first.cells / 2 });
    if (last.to > to) rest.push({ ...last, from: to, cells: last.cells / 2 });
    this.#replace(start, end, rest);
  }

  /** Merges among the reader's ranges that form an unbroken chain with the one at `index`. */
  #mergeAround(index: number, reader: Viewpoint): void {
    const entries = this.#entries;
    const areLinked = (left: Entry | undefined, right: Entry | undefined): boolean =>
      left !== undefined &&
      left.to === right?.from &&
      holdsFor(left, reader) &&
      holdsFor(right, reader);
    let start = index;
    let end = index + 1;
    while (areLinked(entries[start - 1], entries[start])) start--;
    while (areLinked(entries[end - 1], entries[end])) end++;
    const chain: Entry[] = [];
    for (let entry of entries.slice(start, end)) {
      while (chain.length > 0 && isWorthMerging(chain.at(-1)!, entry)) {
        entry = merge(chain.pop()!, entry);
      }
      chain.push(entry);
    }
    this.#replace(start, end, chain.length > CHAIN_MAX ? [chain.reduce(merge)] : chain);
  }

  #replace(start: number, end: number, entries: readonly Entry[]): void {
    this.#bytes += bytesOf(entries) - bytesOf(this.#entries.splice(start, end - start, ...entries));
    // A range out of order would escape `cut`, and hide the cells that are written into it.
    const last = Math.min(start + entries.length, this.#entries.length - 1);
    for (let i = Math.max(start, 1); i <= last; i++) {
      invariant(this.#entries[i - 1]!.to <= this.#entries[i]!.from, 'dead ranges are in order', i);
    }
  }

  /** Drops the half of the ranges that was used least recently, until the rest fits. */
  #evict(): void {
    while (this.#bytes > RANGES_BYTES_MAX) {
      const byUse = this.#entries.toSorted((a, b) => b.lastUse - a.lastUse);
      const kept = new Set(byUse.slice(0, byUse.length >> 1));
      this.#entries = this.#entries.filter((entry) => kept.has(entry));
      this.#bytes = bytesOf(this.#entries);
    }
  }
}

const holdsFor = (range: Viewpoint, reader: Viewpoint): boolean =>
  range.tso <= reader.tso && range.nowMs <= reader.nowMs;

/**
 * A merged range holds only from the later of two viewpoints. A large range therefore stays apart
 * from a small, newer one: a transaction or pin that lags a little would lose both.
 */
function isWorthMerging(a: Entry, b: Entry): boolean {
  const [small, large] = a.cells < b.cells ? [a, b] : [b, a];
  return holdsFor(small, large) || large.cells <= 2 * small.cells;
}

const merge = (left: Entry, right: Entry): Entry => ({
  from: left.from,
  to: right.to,
  tso: left.tso > right.tso ? left.tso : right.tso,
  nowMs: Math.max(left.nowMs, right.nowMs),
  cells: left.cells + right.cells,
  lastUse: Math.max(left.lastUse, right.lastUse),
});

const bytesOf = (spans: readonly Span[]): number =>
  spans.reduce((sum, { from, to }) => sum + RANGE_OVERHEAD_BYTES + from.length + to.length, 0);
