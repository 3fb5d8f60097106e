/**
 * Walks a store from a position to its next live column, and records what it passed as dead.
 *
 * A survey has cursors and a matcher of its own. Its result therefore does not depend on the filter,
 * columns or time range of the read that runs it. It sees a transaction's writes only if it records
 * into that transaction's private ranges (own/own_family.ts).
 */
import {
  KeptBytes,
  READY,
  TIMESTAMP_SIZE,
  TYPE_PUT,
  WAIT,
  isLess,
  joinHalves,
  u32,
} from '../../../base/cell/index.ts';
import type { CellSource, CellView, SourceState } from '../../../base/cell/index.ts';
import { ALL_TIME, TTL_FOREVER } from '../../../base/model/index.ts';
import type { FamilySettings } from '../../../base/model/index.ts';
import type { Memstore } from '../memstore/index.ts';
import { compareCellToKey } from '../scan/keys.ts';
import {
  MATCH_NEXT_COLUMN,
  MATCH_PAST_MARKERS,
  MATCH_SKIP,
  StoreMatcher,
} from '../scan/store_matcher.ts';
import { isCellTtlExpired } from '../scan/time_checks.ts';
import type { DeadRanges, Viewpoint, WatchedSpan } from './dead_ranges.ts';
import {
  LAST_POSITION,
  afterColumn,
  ceilRow,
  columnIn,
  floorRow,
  seekKeyOf,
  startOfRow,
} from './position.ts';
import type { Position } from './position.ts';

/** A survey pauses after so many cells. */
const SLICE_CELLS = 4096;
/** So many needless versions of a column are cheaper to step over than a seek is. */
const STEPPED_VERSIONS_MAX = 3;

export interface SurveyOptions {
  /** All cells of the store between `start` and `bound`. The survey closes it. */
  readonly source: CellSource;
  readonly memstores: readonly Memstore[];
  readonly settings: FamilySettings;
  readonly ranges: DeadRanges;
  readonly reader: Viewpoint & { readonly high: number; readonly low: number };
  readonly reversed: boolean;
  readonly start: Position;
  /** The survey ends here at the latest. */
  readonly bound: Position;
}

/** Yields WAIT when the source must load, and READY for a pause. */
type Walk<T> = Generator<typeof WAIT | typeof READY, T, void>;

export class Survey {
  readonly source: CellSource;
  readonly steps: Walk<void>;
  /** The cells that it has examined, and those of them that are in recorded ranges. */
  examined = 0;
  recorded = 0;
  readonly #options: SurveyOptions;
  readonly #matcher: StoreMatcher = new StoreMatcher();
  /** The gap between known ranges that is being walked, less its recorded part. */
  readonly #span: WatchedSpan;
  /** The row that is being judged or, forward, that of the last dead cell. Empty at first. */
  readonly #row: KeptBytes = new KeptBytes();
  readonly #qualifier: KeptBytes = new KeptBytes();
  /** Reversed: the last row that was wholly dead. */
  readonly #deadRow: KeptBytes = new KeptBytes();
  /** The rest of the column does not matter, and is worth a seek. */
  #isColumnDead = false;
  /** The cells of the column after which the matcher would have left it. */
  #needlessCells = 0;
  /** The earliest read point and time at which the cells so far are dead. */
  #sinceHigh = 0;
  #sinceLow = 0;
  #sinceMs: number;

  constructor(options: SurveyOptions) {
    const { source, settings, reader, reversed, start } = options;
    this.source = source;
    this.#options = options;
    this.#span = { from: start, to: start, reversed };
    this.#sinceMs = settings.ttlSeconds === TTL_FOREVER ? 0 : reader.nowMs;
    this.#matcher.begin(
      { settings, qualifiers: null, timeRange: ALL_TIME, versions: 1, raw: false, filter: null },
      reader.nowMs,
    );
    this.steps = this.#walkGaps();
  }

  /** Ends the survey wherever it is. Its recorded ranges stay. */
  close(): void {
    this.steps.return();
    this.source.close();
  }

  *#walkGaps(): Walk<void> {
    const { ranges, reader, reversed, start, bound } = this.#options;
    const isWithin = (at: Position): boolean => (reversed ? at > bound : at < bound);
    const span = this.#span;
    for (let at = ranges.reach(start, reversed, reader); isWithin(at);) {
      const edge = ranges.nextEdge(at, reversed, reader);
      const end = edge !== null && isWithin(edge) ? edge : bound;
      [span.from, span.to] = reversed ? [end, at] : [at, end];
      this.#row.length = this.#deadRow.length = 0;
      const unwatch = ranges.watch(span);
      try {
        const isDead = yield* reversed ? this.#walkBackward() : this.#walkForward();
        // The space after the last dead cell is left out, or each put to a queue would cut it.
        if (!isDead || end === bound) return;
        this.#record(end);
      } finally {
        unwatch();
      }
      at = ranges.reach(end, reversed, reader);
    }
  }

  /** Records the dead columns at the start of the span. Returns whether it has no others. */
  *#walkForward(): Walk<boolean> {
    const { source } = this;
    const { from, to } = this.#span;
    const first = seekKeyOf(from);
    const end = to === LAST_POSITION ? null : seekKeyOf(to);
    // The row's family markers stand at its start, and may be what hides the columns.
    const row = seekKeyOf(floorRow(from));
    let state = yield* this.#move(() => source.seek(row));
    while (state === READY && compareCellToKey(source.cell, first) < 0) {
      if (source.cell.qualifierLength > 0) state = yield* this.#move(() => source.reseek(first));
      else if (!this.#isStable(source.cell)) return false;
      else {
        this.#isHidden(source.cell);
        this.#keepColumn(source.cell);
        state = yield* this.#step(this.#isColumnDead);
      }
    }
    while (state === READY && (end === null || compareCellToKey(source.cell, end) < 0)) {
      const { cell } = source;
      if (!this.#isStable(cell) || !this.#isHidden(cell)) {
        this.#recordProgress(!this.#isInRow(cell) || !this.#hasQualifier(cell));
        return false;
      }
      this.#keepColumn(cell);
      state = this.#tryStep() ?? (yield* this.#step());
    }
    this.#recordProgress(true);
    return true;
  }

  /** Records the dead rows at the end of the span. Returns whether it has no others. */
  *#walkBackward(): Walk<boolean> {
    const { source } = this;
    const end = seekKeyOf(floorRow(this.#span.from));
    const row = this.#row;
    const after = seekKeyOf(ceilRow(this.#span.to)).row;
    const toEarlierRow = (): SourceState => source.seekBeforeRow(row.buf, 0, row.length);
    let state = yield* this.#move(() => source.seekBeforeRow(after, 0, after.length));
    while (state === READY && compareCellToKey(source.cell, end) >= 0) {
      do {
        if (!this.#isStable(source.cell) || !this.#isHidden(source.cell)) {
          this.#recordProgress(false);
          return false;
        }
        this.#keepColumn(source.cell);
        state = this.#tryStep() ?? (yield* this.#step());
      } while (state === READY && this.#isInRow(source.cell));
      this.#deadRow.set(row.buf, 0, row.length);
      state = yield* this.#move(toEarlierRow);
    }
    this.#recordProgress(false);
    return true;
  }

  /**
   * Returns whether the cell, and those it hides, stay dead for later readers if they are dead now.
   */
  #isStable(cell: CellView): boolean {
    const { reader, settings } = this.#options;
    const { block, timestampAt: at, writeHigh, writeLow } = cell;
    if (isLess(reader.high, reader.low, writeHigh, writeLow)) return false;
    if (cell.tagsLength === 0) return true;
    if (isCellTtlExpired(cell, u32(block, at), u32(block, at + 4), reader.nowMs)) {
      this.#sinceMs = reader.nowMs;
      return true;
    }
    // When a marker expires, or a put that counts towards VERSIONS, older puts come back.
    return block[at + TIMESTAMP_SIZE] === TYPE_PUT && !settings.newVersionBehavior;
  }

  /** Shows the matcher the next cell, and returns whether it leaves the cell out. */
  #isHidden(cell: CellView): boolean {
    const isInRow = this.#isInRow(cell);
    if (!isInRow) this.#matcher.startRow();
    const match = this.#matcher.match(cell);
    if (!isInRow || !this.#hasQualifier(cell)) this.#needlessCells = 0;
    // The rest of the empty column may still have markers of the family.
    const isNeedless = match === MATCH_NEXT_COLUMN && cell.qualifierLength > 0;
    // The seek is tried once, because `#mayPassColumn` would refuse it at the older versions too.
    this.#isColumnDead = isNeedless
      ? this.#needlessCells++ === STEPPED_VERSIONS_MAX
      : match === MATCH_PAST_MARKERS;
    this.examined++;
    return match >= MATCH_SKIP;
  }

  #isInRow({ block, rowAt, rowLength }: CellView): boolean {
    return this.#row.equals(block, rowAt, rowLength);
  }

  #hasQualifier({ block, qualifierAt, qualifierLength }: CellView): boolean {
    return this.#qualifier.equals(block, qualifierAt, qualifierLength);
  }

  /** Returns the position of the last dead cell's column. */
  #column(): Position {
    const row = startOfRow(this.#row.buf, 0, this.#row.length);
    return columnIn(row, this.#qualifier.buf, 0, this.#qualifier.length);
  }

  #keepColumn(cell: CellView): void {
    this.#row.set(cell.block, cell.rowAt, cell.rowLength);
    this.#qualifier.set(cell.block, cell.qualifierAt, cell.qualifierLength);
    if (!isLess(this.#sinceHigh, this.#sinceLow, cell.writeHigh, cell.writeLow)) return;
    this.#sinceHigh = cell.writeHigh;
    this.#sinceLow = cell.writeLow;
  }

  /** Makes the usual step without the cost of a generator. Returns null if `#step` is needed. */
  #tryStep(): SourceState | null {
    if (this.#isColumnDead || this.examined % SLICE_CELLS === 0) return null;
    const state = this.source.next();
    return state === WAIT ? null : state;
  }

  /** Returns whether the rest of the column is dead, and has no write to raise the TSO. */
  #mayPassColumn(): boolean {
    if (!this.#isColumnDead) return false;
    const row = this.#row.buf.subarray(0, this.#row.length);
    const { memstores } = this.#options;
    return !memstores.some((one) => one.hasWriteAbove(row, this.#sinceHigh, this.#sinceLow));
  }

  *#step(passesColumn: boolean = this.#mayPassColumn()): Walk<SourceState> {
    const { source } = this;
    if (this.examined % SLICE_CELLS === 0) {
      this.#recordProgress(false);
      yield READY;
    }
    if (!passesColumn) return yield* this.#move(() => source.next());
    const key = seekKeyOf(afterColumn(this.#column()));
    return yield* this.#move(() => source.reseek(key));
  }

  *#move(move: () => SourceState): Walk<SourceState> {
    for (;;) {
      const state = move();
      if (state !== WAIT) return state;
      this.#recordProgress(false);
      yield WAIT;
    }
  }

  /** Records the range up to the last dead cell's column, inclusive if `isColumnOver`. */
  #recordProgress(isColumnOver: boolean): void {
    const { reversed } = this.#span;
    const { buf, length } = reversed ? this.#deadRow : this.#row;
    if (length === 0) return;
    if (reversed) return this.#record(startOfRow(buf, 0, length));
    const column = this.#column();
    this.#record(isColumnOver ? afterColumn(column) : column);
  }

  /** Records the span from its near end to `reached`, or to a nearer column that was written. */
  #record(reached: Position): void {
    const span = this.#span;
    const from = span.reversed && reached > span.from ? reached : span.from;
    const to = !span.reversed && reached < span.to ? reached : span.to;
    if (from >= to) return;
    const { ranges, reader } = this.#options;
    const tso = joinHalves(this.#sinceHigh, this.#sinceLow);
    const cells = this.examined - this.recorded;
    ranges.add({ from, to, tso, nowMs: this.#sinceMs, cells }, reader);
    this.recorded = this.examined;
    if (span.reversed) span.to = from;
    else span.from = to;
  }
}
