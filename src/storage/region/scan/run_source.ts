/**
 * The cells of one row in key order, from the runs that a store's sources have of it. `StoreScanner`
 * reads it instead of the merged sources where it can: no move waits, and none compares rows.
 */
import { END, READY, SAME_COLUMN } from '../../../base/cell/index.ts';
import type { CellView, RowRun, RunSink, SeekKey } from '../../../base/cell/index.ts';
import { compareInRow, compareQualifiers } from './keys.ts';

/** Each move compares all runs, so more are left to `MergeSource`. */
const RUNS_MAX = 12;

/** Reusable: `clear`, `add` the runs, `start`. A move returns false after the row's last cell. */
export class RunSource implements RunSink {
  /** After a move that returned true. */
  cell!: CellView;
  readonly #runs: RowRun[] = [];
  #count = 0;
  /** Index of the run that has `cell`. */
  #front = 0;

  clear(): void {
    this.#count = 0;
  }

  /** Of equal cells, that of the run added first comes first. */
  add(run: RowRun): boolean {
    this.#runs[this.#count++] = run;
    return this.#count <= RUNS_MAX;
  }

  /** Moves to the least cell that a run stands on. */
  start(): boolean {
    if (this.#count === 0) return false;
    const runs = this.#runs;
    let front = 0;
    for (let i = 1; i < this.#count; i++) {
      if (compareInRow(runs[i]!.cell, runs[front]!.cell) < 0) front = i;
    }
    const run = runs[(this.#front = front)]!;
    run.fillValue?.();
    this.cell = run.cell;
    return true;
  }

  next(): boolean {
    if (this.#runs[this.#front]!.next() === END) this.#drop(this.#front);
    return this.start();
  }

  nextColumn(): boolean {
    const runs = this.#runs;
    const front = runs[this.#front]!;
    // The front moves last, since the others are compared with its cell.
    for (let i = this.#count - 1; i >= 0; i--) {
      const run = runs[i]!;
      if (run === front || compareQualifiers(run.cell, front.cell) !== 0) continue;
      if (!passColumn(run)) this.#drop(i);
    }
    if (!passColumn(front)) this.#drop(runs.indexOf(front));
    return this.start();
  }

  /** Moves forward to the first cell at or after a key of this row. */
  reseek(key: SeekKey): boolean {
    for (let i = this.#count - 1; i >= 0; i--) {
      if (this.#runs[i]!.reseek(key) === END) this.#drop(i);
    }
    return this.start();
  }

  #drop(at: number): void {
    const runs = this.#runs;
    this.#count--;
    for (let i = at; i < this.#count; i++) runs[i] = runs[i + 1]!;
  }
}

function passColumn(run: RowRun): boolean {
  let state = run.nextColumn();
  while (state === SAME_COLUMN) state = run.nextColumn();
  return state === READY;
}
