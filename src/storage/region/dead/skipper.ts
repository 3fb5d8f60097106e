/**
 * Lets one read of a store skip dead rows and columns. The store scanner calls it only while it
 * finds no live cell. It takes seek targets from the store's dead ranges, and first runs a survey
 * if the read has stepped over many dead cells that no range covers.
 */
import { NEWEST, NO_BYTES, READY, WAIT, joinHalves } from '../../../base/cell/index.ts';
import type { CellSource, CellView, SeekKey } from '../../../base/cell/index.ts';
import { CHECKED, StoreException } from '../../../io/index.ts';
import { ALL_TIME } from '../../../base/model/index.ts';
import type { ScanSpec } from '../../../base/model/index.ts';
import { FileWindow } from '../file_window.ts';
import { mergeOf } from '../scan/merge_source.ts';
import type { MatchSpec } from '../scan/store_matcher.ts';
import type { DeadCells } from './dead_cells.ts';
import type { DeadRanges } from './dead_ranges.ts';
import {
  LAST_POSITION,
  afterColumn,
  afterRow,
  ceilRow,
  floorRow,
  positionOf,
  seekKeyOf,
  startOfRow,
} from './position.ts';
import type { Position } from './position.ts';
import { Survey } from './survey.ts';
import type { SurveyOptions } from './survey.ts';

/**
 * Fewer successive dead rows, or dead cells of a row, are cheaper to walk than to remember. With
 * CHECKED, the few rows of the random tests get ranges too.
 */
export const DEAD_STREAK_MIN: number = CHECKED ? 1 : 16;

/** A survey has paused. Repeat the call to resume it. */
export const SURVEYING = 3;

/** The key to seek to, or null for no seek. After WAIT, call `load` and retry. */
export type Skip = SeekKey | null | typeof WAIT | typeof SURVEYING;

type KnownDead = Readonly<Pick<DeadCells, 'store' | 'rangesAt' | 'isRetired'>>;

/** What a reader of a family needs in order to skip its dead cells. */
export interface Skippable {
  /** Absent if the reader does not see the store under its current settings. */
  readonly dead?: KnownDead | undefined;
  /** A transaction's own writes. The ranges do not know them, so no skip passes one. */
  readonly ownWrites?: { cursor(): CellSource } | null | undefined;
  /** False if surveys shall leave the block cache alone. */
  readonly cacheBlocks?: boolean | undefined;
}

interface SkipperOptions extends Skippable {
  readonly dead: KnownDead;
  readonly spec: MatchSpec;
  readonly high: number;
  readonly low: number;
  readonly nowMs: number;
}

/** Counts the cells that a step of a read has examined, so that it can pause. */
export interface StepCost {
  examined: number;
}

/** The key of the row that a cursor stands on. */
export type RowView = Pick<CellView, 'block' | 'rowAt' | 'rowLength'>;

/** The rows of a scan, within its region. */
export type ScannedRows = Pick<ScanSpec, 'from' | 'to' | 'reversed'>;

/** Returns whether a read gives the same result without the cells that a plain read leaves out. */
export function ignoresDeadCells({ raw, tally, timeRange, settings }: MatchSpec): boolean {
  if (raw || (tally ?? null) !== null) return false;
  if (timeRange.isAllTime) return true;
  // In these families, markers outside the time range do not act as they do in a plain read.
  return settings.keepDeletedCells === 'FALSE' && !settings.newVersionBehavior;
}

/** The rows, or cells of a row, that a read has walked since it found something alive. */
class Streak {
  /** Where the next survey starts, and the streak length that triggers it. */
  start: Position | null = null;
  surveyAt = 0;
  /** Doubles after each survey that finds little, as among live rows without the wanted columns. */
  threshold: number = DEAD_STREAK_MIN;

  begin(start: Position, length: number): void {
    this.start = start;
    this.surveyAt = length + this.threshold - 1;
  }
}

export class Skipper {
  readonly #options: SkipperOptions;
  readonly #reader: SurveyOptions['reader'];
  readonly #ranges: DeadRanges;
  readonly #rows: Streak = new Streak();
  readonly #cells: Streak = new Streak();
  #survey: Survey | null = null;
  #maySurvey = true;
  /** The row within which the last `skipColumns` has skipped; null if it has not. */
  #skippedInRow: Position | null = null;

  constructor(options: SkipperOptions) {
    const { dead, high, low, nowMs } = options;
    this.#options = options;
    this.#reader = { high, low, tso: joinHalves(high, low), nowMs };
    this.#ranges = dead.rangesAt(high, low);
  }

  /** Whether a survey is running. If so, the last WAIT came from it. */
  get isSurveying(): boolean {
    return this.#survey !== null;
  }

  /**
   * Returns the row that a scan should seek to or, if it is reversed, seek before. `cell` is the
   * first cell of an unread row that follows `deadRows` dead rows.
   */
  skipRows(cell: RowView, deadRows: number, rows: ScannedRows, work: StepCost): Skip {
    const { reversed } = rows;
    const streak = this.#rows;
    if (deadRows === 1) streak.start = null;
    if (streak.start !== null && deadRows < streak.surveyAt && this.#ranges.isEmpty) return null;
    const row = startOfRow(cell.block, cell.rowAt, cell.rowLength);
    const at = reversed ? afterRow(row) : row;
    if (streak.start === null) streak.begin(at, deadRows);
    if (deadRows >= streak.surveyAt) {
      const end = reversed ? rows.from : rows.to;
      const bound = reversed || end.length > 0 ? startOfRow(end, 0, end.length) : LAST_POSITION;
      const state = this.#runSurvey(streak, bound, rows, work);
      if (state !== null) return state;
    }
    const reached = this.#reach(at, reversed);
    // A scan enters a row at its start, where the family's markers stand.
    const target = reversed ? ceilRow(reached) : floorRow(reached);
    return target === at ? null : seekKeyOf(target);
  }

  /**
   * Returns a seek target: a later column of the row, or the start of the next row. `cell` has not
   * been matched yet, and follows `deadCells` dead cells, at least DEAD_STREAK_MIN.
   */
  skipColumns(cell: CellView, deadCells: number, work: StepCost): Skip {
    const streak = this.#cells;
    // A skip leaves the count as it is. A new streak after it would record a range that does not
    // touch the last one, and reads would hop over ever more ranges.
    const hasSkipped =
      this.#skippedInRow !== null && this.#skippedInRow === floorRow(positionOf(cell));
    this.#skippedInRow = null;
    if (deadCells === DEAD_STREAK_MIN && !hasSkipped) streak.start = null;
    // The matcher must see the family's markers.
    if (cell.qualifierLength === 0) return null;
    if (streak.start !== null && deadCells < streak.surveyAt && this.#ranges.isEmpty) return null;
    const at = positionOf(cell);
    const rowEnd = afterRow(at);
    const isNamed = this.#options.spec.qualifiers !== null;
    if (streak.start === null || (isNamed && streak.start !== at)) streak.begin(at, deadCells);
    if (deadCells >= streak.surveyAt) {
      const state = this.#runSurvey(streak, isNamed ? afterColumn(at) : rowEnd, null, work);
      if (state !== null) return state;
    }
    const reached = this.#reach(at, false);
    if (reached === at) return null;
    this.#skippedInRow = floorRow(at);
    return seekKeyOf(reached < rowEnd ? reached : rowEnd);
  }

  /** Fetches what the last WAIT wanted. */
  async load(): Promise<void> {
    try {
      await this.#survey?.source.load();
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Releases the cursors of a running survey, and begins no other. The read may go on. */
  stopSurveys(): void {
    this.#survey?.close();
    this.#survey = null;
    this.#maySurvey = false;
  }

  /** A survey may read blocks that the read does not need, so their errors are not the read's. */
  #fail(error: unknown): void {
    this.stopSurveys();
    if (!(error instanceof StoreException)) throw error;
  }

  /** As `DeadRanges#reach`, but not past an own write. */
  #reach(at: Position, reversed: boolean): Position {
    const reached = this.#ranges.reach(at, reversed, this.#reader);
    const own = reached === at ? undefined : this.#options.ownWrites?.cursor();
    if (own === undefined) return reached;
    const key = seekKeyOf(at);
    const state = reversed ? own.seekBeforeRow(key.row, 0, key.rowLength) : own.seek(key);
    if (state !== READY) return reached;
    const written = reversed ? afterRow(positionOf(own.cell)) : positionOf(own.cell);
    return (reversed ? written > reached : written < reached) ? written : reached;
  }

  /** Runs a slice of the streak's survey, of one row if `rows` is null. Returns null at its end. */
  #runSurvey(
    streak: Streak,
    bound: Position,
    rows: ScannedRows | null,
    work: StepCost,
  ): Exclude<Skip, SeekKey> {
    if (this.#survey === null && (!this.#maySurvey || this.#options.dead.isRetired)) {
      streak.surveyAt = Infinity;
      return null;
    }
    const survey = (this.#survey ??= this.#openSurvey(streak.start!, bound, rows));
    const examinedBefore = survey.examined;
    try {
      const step = survey.steps.next();
      work.examined += survey.examined - examinedBefore;
      if (step.done !== true) return step.value === WAIT ? WAIT : SURVEYING;
    } catch (error) {
      this.#fail(error);
      return null;
    }
    survey.close();
    this.#survey = streak.start = null;
    const foundLittle = survey.recorded < DEAD_STREAK_MIN / 2;
    streak.threshold = foundLittle ? 2 * streak.threshold : DEAD_STREAK_MIN;
    return null;
  }

  #openSurvey(start: Position, bound: Position, rows: ScannedRows | null): Survey {
    const { dead, spec, high, low, nowMs, cacheBlocks = true } = this.#options;
    const { settings } = spec;
    const window = new FileWindow();
    window.setTimes(settings, ALL_TIME, false, nowMs);
    // Files above the read point stay in, because a range serves later readers too.
    window.setRows(rows?.from ?? NO_BYTES, rows?.to ?? NO_BYTES, NEWEST, NEWEST);
    const sources = dead.store.sources({ high, low, points: rows === null, cacheBlocks, window });
    const reversed = rows?.reversed ?? false;
    const source = mergeOf(sources, reversed);
    const [ranges, reader] = [this.#ranges, this.#reader];
    const { memstores } = dead.store;
    return new Survey({ source, memstores, settings, ranges, reader, reversed, start, bound });
  }
}
