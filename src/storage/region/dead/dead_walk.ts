/** Counts the dead rows that a store scanner walks, and moves its source as a `Skipper` says. */
import { READY, WAIT } from '../../../base/cell/index.ts';
import type { CellSource, SeekKey, SourceState } from '../../../base/cell/index.ts';
import type { MatchSpec } from '../scan/store_matcher.ts';
import { SURVEYING, Skipper, ignoresDeadCells } from './skipper.ts';
import type { RowView, ScannedRows, Skip, Skippable, StepCost } from './skipper.ts';

export class DeadWalk {
  /** Successive rows in which nothing alive was found, the current one included. */
  rows = 0;
  readonly #family: Skippable;
  #spec: MatchSpec | null = null;
  #high = 0;
  #low = 0;
  #nowMs = 0;
  #skipper: Skipper | null | undefined;
  /** What `rows` was at the last `findSkip`. */
  #skippedAt = 0;
  /** Where `skipRows` is moving the source to. */
  #skipTo: SeekKey | null = null;

  constructor(family: Skippable) {
    this.#family = family;
  }

  /** Begins a read at this read point and time. */
  begin(spec: MatchSpec, high: number, low: number, nowMs: number): void {
    this.#spec = spec;
    this.#high = high;
    this.#low = low;
    this.#nowMs = nowMs;
    this.#skipper = undefined;
  }

  /** Forgets the rows that were walked, and a running survey, because the reader seeks. */
  restart(): void {
    this.survey?.stopSurveys();
    this.#skipper = undefined;
    this.foundAlive();
  }

  foundAlive(): void {
    this.rows = this.#skippedAt = 0;
  }

  /** Made when the read first meets dead cells; null if it may not skip them. */
  get skipper(): Skipper | null {
    if (this.#skipper !== undefined) return this.#skipper;
    const { dead, ownWrites, cacheBlocks } = this.#family;
    const spec = this.#spec!;
    if (dead === undefined || !ignoresDeadCells(spec)) return (this.#skipper = null);
    const [high, low, nowMs] = [this.#high, this.#low, this.#nowMs];
    return (this.#skipper = new Skipper({ dead, ownWrites, cacheBlocks, spec, high, low, nowMs }));
  }

  /** The skipper while its survey runs, else null. */
  get survey(): Skipper | null {
    return this.#skipper?.isSurveying === true ? this.#skipper : null;
  }

  /** Whether a dead row was walked since the last `findSkip`. */
  get maySkip(): boolean {
    return this.rows !== this.#skippedAt;
  }

  /** As `Skipper#skipRows`, once for each dead row. */
  findSkip(next: RowView, rows: ScannedRows, work: StepCost): Skip {
    const skip = this.skipper?.skipRows(next, this.rows, rows, work) ?? null;
    if (skip !== WAIT && skip !== SURVEYING) this.#skippedAt = this.rows;
    return skip;
  }

  /**
   * Moves a source that stands at the start of a row past known dead rows, if the last row was dead.
   * Returns its state, or else WAIT or SURVEYING, after which the same call goes on.
   */
  skipRows(source: CellSource, rows: ScannedRows, work: StepCost): SourceState | typeof SURVEYING {
    const skip = this.#skipTo ?? (this.maySkip ? this.findSkip(source.cell, rows, work) : null);
    if (skip === null) return READY;
    if (skip === WAIT || skip === SURVEYING) return skip;
    const state = rows.reversed
      ? source.seekBeforeRow(skip.row, skip.rowAt, skip.rowLength)
      : source.reseek(skip);
    this.#skipTo = state === WAIT ? skip : null;
    return state;
  }
}
