/**
 * Reads one store row by row: moves the source as the matcher says and copies what it includes.
 *
 * A row that lies whole in memory is read from its runs (`RunSource`), or copied from them without the
 * matcher if the read is plain (`RunMerge`). The source then leaves the row in one move.
 *
 * A move that returns WAIT is retried by the next call. Its target is copied, because the cell that
 * it came from may be invalid by then. HBase: StoreScanner.
 */
import {
  END,
  KeptBytes,
  LATEST_HIGH,
  READY,
  SeekTarget,
  WAIT,
  compareRanges,
} from '../../../base/cell/index.ts';
import type { CellSource, CellView, SeekKey, SourceState } from '../../../base/cell/index.ts';
import type { CellFilter } from '../../../base/filter/index.ts';
import { CHECKED } from '../../../io/index.ts';
import { DeadWalk } from '../dead/dead_walk.ts';
import { DEAD_STREAK_MIN, SURVEYING } from '../dead/skipper.ts';
import type { ScannedRows, Skippable, Skipper, StepCost } from '../dead/skipper.ts';
import type { CellBatch } from './cell_batch.ts';
import { HIDDEN_FILTER, HIDDEN_READ_POINT, HIDDEN_STORE_LIMIT } from './explain_cells.ts';
import type { CellTally } from './explain_cells.ts';
import { checkFastRead, newBatchLike } from './fast_read_check.ts';
import { compareCellToKey, sameRowAs } from './keys.ts';
import { MergeSource } from './merge_source.ts';
import { RunMerge, readsNewest } from './run_merge.ts';
import { RunSource } from './run_source.ts';
import {
  MATCH_DONE,
  MATCH_HINT,
  MATCH_INCLUDE,
  MATCH_INCLUDE_NEXT_COLUMN,
  MATCH_INCLUDE_NEXT_ROW,
  MATCH_NEXT_COLUMN,
  MATCH_NEXT_ROW,
  MATCH_PAST_MARKERS,
  MATCH_SKIP,
  MATCH_TOO_NEW,
  StoreMatcher,
} from './store_matcher.ts';
import type { StoreScanSpec } from './store_matcher.ts';

/** The results of `readRow`. */
export const ROW_DONE = 0;
export const ROW_WAIT = 1;
/** The batch is full; the row goes on. */
export const ROW_PAUSE = 2;
/** The filter wants nothing more of the store. */
export const ROW_END_OF_SCAN = 3;
export type RowState =
  | typeof ROW_DONE
  | typeof ROW_WAIT
  | typeof ROW_PAUSE
  | typeof ROW_END_OF_SCAN;

/** How far `next` is tried before a seek: a seek costs as much as about this many steps. */
const STEPS_MAX = 8;
/** STEPS_MAX for sources in which a short seek is cheap. Most columns have only one version. */
const STEPS_NEAR = 1;

const RUN_FAILURES_MAX = 3;
const RUN_RETRY_ROWS = 16;

/** The move that is due before the next cell is looked at. */
const STAY = 0;
const NEXT = 1;
const TO_TARGET = 2;
const TO_NEXT_ROW = 3;
/** Only in runs: moves to the next column without a seek target. */
const OFF_COLUMN = 4;
/** The row has just begun, and its runs have not been asked for. */
const OPEN = 5;
type Move =
  | typeof STAY
  | typeof NEXT
  | typeof TO_TARGET
  | typeof TO_NEXT_ROW
  | typeof OFF_COLUMN
  | typeof OPEN;

/**
 * Reversed and point reads seek to each row, so they need not step past the rest of the last one.
 */
export type RowOrder = 'forward' | 'reversed' | 'point';

export class StoreScanner {
  /** READY: the source stands on a cell of the row being read or of one still to come. */
  state: SourceState = END;
  readonly source: CellSource;
  /** A point reader fills it itself before `startRuns`. */
  readonly runs: RunSource = new RunSource();
  readonly #merge: MergeSource | null;
  readonly #matcher: StoreMatcher = new StoreMatcher();
  readonly #order: RowOrder;
  #filter: CellFilter | null = null;
  /** The filter, if it reports its work through `takeWork`. */
  #meteredFilter: CellFilter | null = null;
  #tally: CellTally | null = null;
  #storeLimitEnd = 0;
  #storeOffset = 0;
  #copies = true;
  #readHigh = 0;
  #readLow = 0;
  /** The row being read: bytes shared with the region's scanner. */
  readonly #row: KeptBytes;
  #inRow = false;
  /** The row is read from `runs`; the source has not moved since it began. */
  #inRuns = false;
  /** A hint has led the source into the middle of a row. */
  #isMidRow = false;
  #move: Move = STAY;
  #steps = 0;
  #countInRow = 0;
  readonly #target: SeekTarget = new SeekTarget();
  readonly #targetQualifier: KeptBytes = new KeptBytes();
  readonly #targetRow: KeptBytes = new KeptBytes();
  /** Reversed: the filter's hint names an earlier row, which `#targetRow` holds. */
  #hasEarlierRow = false;
  /** Set if the read is plain enough for `#copyRuns`. */
  #copier: RunMerge | null = null;
  /** Attempts of `#copyRuns` since it last took a row. */
  #runAttempts = 0;
  /** With CHECKED, it reads the rows of the fast paths again; see fast_read_check.ts. */
  #checker: StoreScanner | null = null;
  readonly #dead: DeadWalk;

  constructor(source: CellSource, row: KeptBytes, order: RowOrder, family: Skippable = {}) {
    this.#dead = new DeadWalk(family);
    this.source = source;
    this.#merge = source instanceof MergeSource ? source : null;
    this.#row = row;
    this.#order = order;
  }

  /** Sets what to read. May be called again. Cells with a write number above (readHigh, readLow) are not seen. */
  begin(spec: StoreScanSpec, readHigh: number, readLow: number, nowMs: number): void {
    this.#matcher.begin(spec, nowMs);
    this.#dead.begin(spec, readHigh, readLow, nowMs);
    this.#filter = spec.filter;
    this.#meteredFilter = spec.filter?.takeWork === undefined ? null : spec.filter;
    this.#tally = spec.tally ?? null;
    this.#storeOffset = spec.storeOffset;
    this.#copies = spec.copiesNothing !== true;
    // HBase checks the limit after it has added a cell, so 0 acts as 1.
    this.#storeLimitEnd = Math.max(1, spec.storeLimit) + spec.storeOffset;
    this.#readHigh = readHigh;
    this.#readLow = readLow;
    this.#inRow = this.#inRuns = false;
    this.#move = STAY;
    this.#hasEarlierRow = false;
    this.#copier =
      this.#order !== 'point' && readsNewest(spec) && spec.isChecker !== true
        ? new RunMerge()
        : null;
    this.#copier?.begin(spec, readHigh, readLow, nowMs);
    if (CHECKED && this.#copier !== null) {
      this.#checker = new StoreScanner(this.source, new KeptBytes(), 'point');
      this.#checker.begin(spec, readHigh, readLow, nowMs);
    }
  }

  /** Returns the source's row as the matcher reads it, without a move; null if it has no runs. */
  #matchRow(like: CellBatch): CellBatch | null {
    const { source, runs } = this;
    runs.clear();
    if (source.openRow?.(runs) !== true || !runs.start()) return null;
    const matched = newBatchLike(like);
    this.#row.set(runs.cell.block, runs.cell.rowAt, runs.cell.rowLength);
    this.startRuns();
    this.readRow(matched);
    return matched;
  }

  /** Whether `readRow` has found a cell of the row to return. */
  get hasShownCell(): boolean {
    return this.#countInRow > this.#storeOffset;
  }

  /** Appends the row without moving the source. Returns false, with the batch as it was, if it needs the matcher. */
  #copyRuns(batch: CellBatch): boolean {
    const copier = this.#copier;
    if (copier === null) return false;
    // After several successive rows have needed the matcher, try the fast path only occasionally.
    const attempt = this.#runAttempts++;
    if (attempt >= RUN_FAILURES_MAX && attempt % RUN_RETRY_ROWS !== 0) return false;
    const { openBytes, openCells } = batch;
    const matched = this.#checker === null ? null : this.#checker.#matchRow(batch);
    copier.clear();
    if (this.source.openRow?.(copier) !== true || !copier.copyTo(batch)) return false;
    if (matched !== null) checkFastRead(batch, openBytes, matched.openRowView());
    if (batch.wouldCut) {
      batch.setOpenRow(openBytes, openCells);
      return false;
    }
    this.#runAttempts = 0;
    if (batch.openCells > openCells) this.#dead.foundAlive();
    batch.examined += batch.openCells - openCells;
    return true;
  }

  #isVisible({ writeHigh, writeLow }: CellView): boolean {
    return (
      writeHigh < this.#readHigh || (writeHigh === this.#readHigh && writeLow <= this.#readLow)
    );
  }

  /** Whether cells of the row may be left to read. */
  get isInRow(): boolean {
    return this.#inRow;
  }

  /** Begins to read the row whose first cell the source stands on. */
  startRow(): void {
    this.#matcher.startRow();
    this.#dead.rows++;
    this.#inRow = true;
    // An explanation counts the moves of the sources.
    const hasRuns = this.#order !== 'point' && this.#tally === null && !this.#isMidRow;
    this.#move = hasRuns ? OPEN : STAY;
    this.#inRuns = this.#isMidRow = false;
    this.#countInRow = 0;
  }

  /** As `startRow`, for a point reader that has filled and started `runs`. The source is not used. */
  startRuns(): void {
    this.startRow();
    this.#inRuns = true;
  }

  /** Gives the row up without reading on. */
  skipRow(): void {
    this.#matcher.startRow();
    this.#dead.rows++;
    this.#inRow = true;
    this.#inRuns = false;
    if (this.#tally !== null) {
      this.#tally.beginCell(this.source.cell);
      this.#tally.hide(HIDDEN_FILTER);
    }
    this.#leaveRow();
  }

  /** Call it between rows, before the source seeks. */
  restart(): void {
    this.#isMidRow = false;
    this.#dead.restart();
  }

  /** Reads no further rows. */
  end(): void {
    this.state = END;
    this.#inRow = this.#inRuns = false;
    this.#move = STAY;
  }

  /**
   * Ends the row where it is, for a reader that seeks each of its rows: END if the source is known to have no more cells,
   * else READY.
   */
  leave(): SourceState {
    if (this.#inRow) this.state = READY;
    this.#inRow = false;
    this.#move = STAY;
    return this.state;
  }

  /** Moves past the row that was read or skipped. Returns the new `state`, or WAIT. */
  advance(): SourceState {
    if (!this.#inRow) return this.state;
    const state = this.#order === 'forward' ? this.#finishRow() : this.#toEarlierRow();
    if (state === WAIT) return WAIT;
    this.#inRow = false;
    this.#move = STAY;
    this.state = state;
    return state;
  }

  /**
   * After `advance`: moves on past rows that are known to be dead, if the last row was. Returns the
   * new `state`, or else WAIT or SURVEYING, after which the same call goes on.
   */
  skipDeadRows(rows: ScannedRows, work: StepCost): SourceState | typeof SURVEYING {
    if (this.#matcher.metLivePut) this.#dead.foundAlive();
    if (this.state === END || this.#isMidRow) return this.state;
    const state = this.#dead.skipRows(this.source, rows, work);
    if (state === END) this.state = END;
    return state;
  }

  /**
   * Schedules a seek past dead columns. Returns END if there is none, and the cell must be matched.
   */
  #skipDeadColumns(cell: CellView, work: StepCost): SourceState {
    const skip = this.#dead.skipper?.skipColumns(cell, this.#matcher.deadCells, work) ?? null;
    if (skip === null) return END;
    if (skip === WAIT) return WAIT;
    if (skip === SURVEYING) return READY;
    if (this.#isKeyInRow(skip)) this.#seekHint(skip, cell);
    else this.#leaveRow();
    return READY;
  }

  /** The skipper while its survey runs, else null. If set, the last WAIT came from the survey. */
  get survey(): Skipper | null {
    return this.#dead.survey;
  }

  /** Fetches what the last WAIT wanted. */
  load(): Promise<void> {
    return (this.survey ?? this.source).load();
  }

  /** Closes the source. Idempotent. */
  close(): void {
    this.survey?.stopSurveys();
    this.source.close();
  }

  /** The row's read so far met a put that is neither deleted nor expired. */
  get metLivePut(): boolean {
    return this.#matcher.metLivePut;
  }

  /** The row's read so far met some delete marker. */
  get metMarker(): boolean {
    return this.#matcher.metMarker;
  }

  /** Copies what the matcher includes of the row into `batch`. */
  readRow(batch: CellBatch): RowState {
    const tally = this.#tally;
    if (this.#move === OPEN) {
      if (this.#copyRuns(batch)) return this.#leaveRuns();
      this.runs.clear();
      this.#inRuns = this.source.openRow?.(this.runs) === true && this.runs.start();
      this.#move = STAY;
    }
    for (;;) {
      if (this.#inRuns && !this.#moveInRuns()) return this.#leaveRuns();
      if (this.#move !== STAY) {
        if (this.#move === TO_NEXT_ROW && this.#order !== 'forward')
          return this.#checkFilterAtRowEnd();
        const state = this.#makeMove();
        if (state === WAIT) return ROW_WAIT;
        if (state === END || !this.#isInRow(this.source.cell)) return this.#rowDone(state);
        this.#move = STAY;
      }
      if (batch.isAtExaminedLimit) return ROW_PAUSE;
      batch.examined++;
      const cell = this.#inRuns ? this.runs.cell : this.source.cell;
      if (!this.#isVisible(cell)) {
        this.#move = NEXT;
        tally?.hide(HIDDEN_READ_POINT);
        continue;
      }
      if (batch.cutsEarly && batch.cut()) return ROW_PAUSE;
      if (this.#matcher.deadCells >= DEAD_STREAK_MIN) {
        const state = this.#skipDeadColumns(cell, batch);
        if (state === WAIT) return ROW_WAIT;
        if (state === READY) continue;
      }
      if (tally !== null) tally.beginCell(cell);
      const match = this.#matcher.match(cell);
      if (this.#meteredFilter !== null) batch.examined += this.#meteredFilter.takeWork!();
      if (match <= MATCH_INCLUDE_NEXT_ROW) {
        this.#countInRow++;
        // Set the move first, because its target is read from the cell's bytes. At the store limit,
        // leave the row at once, so that the filter does not see the remaining cells.
        this.#setMove(this.#countInRow < this.#storeLimitEnd ? match : MATCH_NEXT_ROW, cell);
        const isWanted =
          this.#countInRow > this.#storeOffset && this.#countInRow <= this.#storeLimitEnd;
        if (tally !== null) this.#countKept(tally, isWanted);
        if (isWanted && this.#copies && this.#keep(cell, batch)) return ROW_PAUSE;
      } else if (match === MATCH_DONE) return ROW_END_OF_SCAN;
      else this.#setMove(match, cell);
    }
  }

  /** Makes the move that is due, unless it leads out of the runs. Returns false if that ends the row. */
  #moveInRuns(): boolean {
    const { runs } = this;
    const move = this.#move;
    if (move === TO_TARGET && !this.#isKeyInRow(this.#target)) {
      this.#inRuns = false;
      return true;
    }
    if (move === TO_NEXT_ROW) return false;
    this.#move = STAY;
    if (move === OFF_COLUMN) return runs.nextColumn();
    if (move === NEXT) return runs.next();
    return move === STAY || runs.reseek(this.#target);
  }

  #leaveRuns(): RowState {
    this.#inRuns = false;
    return this.#rowDone(this.#order === 'forward' ? this.source.passRow!() : END);
  }

  #countKept(tally: CellTally, isWanted: boolean): void {
    if (!isWanted) tally.hide(HIDDEN_STORE_LIMIT);
    else tally.kept++;
    if (this.#countInRow >= this.#storeLimitEnd) tally.setSkipReason(HIDDEN_STORE_LIMIT);
  }

  #keep(cell: CellView, batch: CellBatch): boolean {
    if (this.#filter === null) return batch.append(cell);
    // A user's filter may copy this cell's fields but replace `block`, which leaves `words` stale.
    const shown = this.#filter.transformCell(cell);
    return batch.append(shown, shown === cell ? cell.words : null);
  }

  #isInRow(cell: CellView): boolean {
    return sameRowAs(cell, this.#row.buf, 0, this.#row.length);
  }

  #rowDone(state: SourceState): RowState {
    if (this.#order === 'forward') {
      this.state = state;
      this.#inRow = false;
      this.#move = STAY;
    }
    return this.#checkFilterAtRowEnd();
  }

  /**
   * As in HBase, checks `filterAllRemaining` once more at the row's end, before the filter's reset.
   */
  #checkFilterAtRowEnd(): RowState {
    const isCut = this.#countInRow >= this.#storeLimitEnd;
    return !isCut && this.#filter?.filterAllRemaining() === true ? ROW_END_OF_SCAN : ROW_DONE;
  }

  #setMove(match: number, cell: CellView): void {
    switch (match) {
      case MATCH_INCLUDE:
      case MATCH_SKIP:
        this.#move = NEXT;
        return;
      case MATCH_INCLUDE_NEXT_COLUMN:
      case MATCH_NEXT_COLUMN:
        this.#leaveColumn(cell);
        return;
      case MATCH_INCLUDE_NEXT_ROW:
      case MATCH_NEXT_ROW:
        this.#leaveRow();
        return;
      case MATCH_PAST_MARKERS:
        this.#moveToColumn(cell, null);
        return;
      case MATCH_HINT:
        this.#followHint(cell);
        return;
      case MATCH_TOO_NEW:
        this.#passNewer(cell);
        return;
    }
  }

  /** One seek passes the versions above the time range, unless a marker among them could hide those within. */
  #passNewer(cell: CellView): void {
    const { maxHigh, maxLow } = this.#matcher.timeRange;
    // `MergeSource` would take a seek key at LATEST for the start of the column.
    if (maxHigh === LATEST_HIGH || this.source.hidesNothingOlder?.() !== true) {
      this.#move = NEXT;
      return;
    }
    const kept = this.#targetQualifier;
    kept.set(cell.block, cell.qualifierAt, cell.qualifierLength);
    this.#target.toRow(this.#row.buf, 0, this.#row.length);
    this.#target.toColumn(kept.buf, kept.length).afterVersion(maxHigh, maxLow);
    this.#move = TO_TARGET;
    this.#steps = STEPS_MAX;
  }

  #leaveColumn(cell: CellView): void {
    if (cell.qualifierLength === 0) {
      // Markers of the family may stand below cells of the empty column (HBASE-18471).
      this.#move = NEXT;
      return;
    }
    this.#moveToColumn(cell, this.#matcher.nextColumn);
  }

  /** Sets a move to the wanted column or, for null, to the one after the cell's. */
  #moveToColumn(cell: CellView, wanted: Uint8Array | null): void {
    if (wanted === null && this.#inRuns) {
      this.#move = OFF_COLUMN;
      return;
    }
    const target = this.#target;
    target.toRow(this.#row.buf, 0, this.#row.length);
    if (wanted !== null) target.toColumn(wanted, wanted.length);
    else {
      const kept = this.#targetQualifier;
      kept.set(cell.block, cell.qualifierAt, cell.qualifierLength);
      target.toColumn(kept.buf, kept.length).afterColumn();
    }
    this.#move = TO_TARGET;
    this.#steps = 0;
  }

  #leaveRow(): void {
    this.#move = TO_NEXT_ROW;
    this.#steps = 0;
    if (this.#order !== 'forward' || this.#inRuns) return;
    // The least row after this one has one more byte, 0.
    const kept = this.#targetRow;
    kept.setWithZero(this.#row.buf, this.#row.length);
    this.#target.toRow(kept.buf, 0, kept.length);
  }

  #followHint(cell: CellView): void {
    const hint = this.#filter!.nextCellHint(cell);
    if (hint === null) {
      this.#move = NEXT;
      return;
    }
    if (this.#tally !== null) this.#tally.hintsGiven++;
    const { row, rowAt, rowLength } = hint;
    const { buf, length } = this.#row;
    const order = compareRanges(row, rowAt, rowLength, buf, 0, length);
    if (order === 0 || (order > 0 && this.#order === 'forward')) {
      this.#seekHint(hint, cell);
      if (this.#tally !== null && this.#move === TO_TARGET) this.#tally.hintsFollowed++;
      return;
    }
    if (this.#order === 'forward') {
      this.#move = NEXT; // Ignore a hint that points backwards.
      return;
    }
    this.#leaveRow();
    if (order < 0 && this.#order === 'reversed') {
      this.#targetRow.setWithZero(row.subarray(rowAt, rowAt + rowLength), rowLength);
      this.#hasEarlierRow = true;
      if (this.#tally !== null) this.#tally.hintsFollowed++;
    }
  }

  #seekHint(hint: SeekKey, cell: CellView): void {
    // At the empty qualifier, ignore hints within the row, because a family marker may still follow
    // (see `#leaveColumn`). HBase follows such a hint, and returns the deleted cells.
    const staysInRow = cell.qualifierLength === 0 && this.#isKeyInRow(hint);
    if (staysInRow || compareCellToKey(cell, hint) >= 0) {
      this.#move = NEXT;
      return;
    }
    const target = this.#target;
    this.#targetRow.set(hint.row, hint.rowAt, hint.rowLength);
    target.toRow(this.#targetRow.buf, 0, hint.rowLength);
    if (hint.qualifier !== null) {
      this.#targetQualifier.set(hint.qualifier, hint.qualifierAt, hint.qualifierLength);
      target.toColumn(this.#targetQualifier.buf, hint.qualifierLength);
      target.timestampHigh = hint.timestampHigh;
      target.timestampLow = hint.timestampLow;
      target.type = hint.type;
      this.#isMidRow = !this.#isKeyInRow(hint);
    }
    this.#move = TO_TARGET;
    this.#steps = STEPS_MAX;
  }

  #isKeyInRow({ row, rowAt, rowLength }: SeekKey): boolean {
    const { buf, length } = this.#row;
    return compareRanges(row, rowAt, rowLength, buf, 0, length) === 0;
  }

  #makeMove(): SourceState {
    const { source } = this;
    if (this.#move === NEXT) return source.next();
    const stepsMax = source.seeksNear === true ? STEPS_NEAR : STEPS_MAX;
    while (this.#steps < stepsMax) {
      // A step could force the lazy seek of an older file, which a reseek can avoid.
      if (this.#merge !== null && this.#merge.isNextLazy) break;
      const state = source.next();
      if (state !== READY) return state;
      this.#steps++;
      if (compareCellToKey(source.cell, this.#target) >= 0) return READY;
      this.#tally?.passOver(source.cell, this.#move === TO_NEXT_ROW);
    }
    return source.reseek(this.#target);
  }

  /** Moves a forward scan past the rest of the current row. */
  #finishRow(): SourceState {
    for (;;) {
      if (this.#move !== TO_NEXT_ROW) this.#leaveRow();
      const state = this.#makeMove();
      if (state !== READY || !this.#isInRow(this.source.cell)) return state;
      this.#steps = STEPS_MAX;
    }
  }

  #toEarlierRow(): SourceState {
    const row = this.#hasEarlierRow ? this.#targetRow : this.#row;
    const state = this.source.seekBeforeRow(row.buf, 0, row.length);
    if (state !== WAIT) this.#hasEarlierRow = false;
    return state;
  }
}
