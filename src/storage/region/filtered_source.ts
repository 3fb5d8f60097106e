/**
 * The cells of a source that pass a test. A move that returns WAIT while it skips cells resumes
 * from there. If it started again, it would never finish with a cache too small for two blocks.
 */
import { END, KeptBytes, READY, WAIT } from '../../base/cell/index.ts';
import type { CellSource, CellView, SeekKey, SourceState } from '../../base/cell/index.ts';
import { sameRowAs } from './scan/keys.ts';

/** A move of the underlying source, which is repeated after WAIT. */
export type Step = () => SourceState;

/** A move of the filtered source, which pauses whenever a block must be loaded. */
type Move = Generator<typeof WAIT, SourceState, void>;

export abstract class FilteredSource implements CellSource {
  /** A copy, because the caller may compare it while a move waits among skipped cells. */
  abstract readonly cell: CellView;
  readonly #source: CellSource;
  readonly #singleRows: boolean;
  /** The row of the last seek. */
  readonly #row = new KeptBytes();
  readonly #next: Step = () => this.#source.next();
  #paused: Move | null = null;

  /** With `singleRows` it is read only within the row of its last `seek`, and looks no further. */
  constructor(source: CellSource, singleRows: boolean) {
    this.#source = source;
    this.#singleRows = singleRows;
  }

  /** Returns true after copying the cell to `cell`. To skip it, returns false or the step to take. */
  protected abstract take(cell: CellView): boolean | Step;

  seek(key: SeekKey): SourceState {
    this.#row.set(key.row, key.rowAt, key.rowLength);
    return this.#run(this.#find(() => this.#source.seek(key), this.#singleRows));
  }

  seekToFirst(): SourceState {
    return this.#run(this.#find(() => this.#source.seekToFirst(), false));
  }

  next(): SourceState {
    return this.#run(this.#find(this.#next, this.#singleRows));
  }

  reseek(key: SeekKey): SourceState {
    return this.#run(this.#find(() => this.#source.reseek(key), this.#singleRows));
  }

  seekBeforeRow(row: Uint8Array, rowAt: number, rowLength: number): SourceState {
    return this.#run(this.#findBack(() => this.#source.seekBeforeRow(row, rowAt, rowLength)));
  }

  seekToLastRow(): SourceState {
    return this.#run(this.#findBack(() => this.#source.seekToLastRow()));
  }

  load(): Promise<void> {
    return this.#source.load();
  }

  loadSync(): boolean {
    return this.#source.loadSync?.() === true;
  }

  /** Also abandons a move that has returned WAIT. */
  rest(): void {
    this.#paused = null;
    this.#source.rest?.();
  }

  close(): void {
    this.#source.close();
  }

  /** True while the caller has to repeat its call, after WAIT. */
  protected get isPaused(): boolean {
    return this.#paused !== null;
  }

  /** Begins the move, or resumes the paused one that it repeats. */
  #run(fresh: Move): SourceState {
    const move = this.#paused ?? fresh;
    this.#paused = null;
    const { value: state } = move.next();
    if (state === WAIT) this.#paused = move;
    return state;
  }

  /** Takes the step, and goes on to the first cell that passes. */
  *#find(step: Step, staysInRow: boolean): Move {
    for (let state; (state = step()) !== END;) {
      if (state === WAIT) {
        yield WAIT;
        continue;
      }
      const { cell } = this.#source;
      if (staysInRow && !sameRowAs(cell, this.#row.buf, 0, this.#row.length)) break;
      const taken = this.take(cell);
      if (taken === true) return READY;
      step = taken === false ? this.#next : taken;
    }
    return END;
  }

  /** Takes the step to a row, and goes back to the first row in which a cell passes. */
  *#findBack(step: Step): Move {
    for (let state; (state = step()) !== END;) {
      if (state === WAIT) {
        yield WAIT;
        continue;
      }
      const { block, rowAt, rowLength } = this.#source.cell;
      this.#row.set(block, rowAt, rowLength);
      if ((yield* this.#find(() => READY, true)) === READY) return READY;
      step = () => this.#source.seekBeforeRow(this.#row.buf, 0, this.#row.length);
    }
    return END;
  }
}
