/**
 * Tests one family's part of a `RowCondition` on a row where it lies, without a merge or a copy.
 *
 * If a row's sources hold only puts that the read shows, a column's value is one of those that
 * they have. So the row is decided if these all pass or all fail. Any other row has to be read.
 */
import { END, READY, compareBytes, compareRanges } from '../../../cell/index.ts';
import type { RowRun } from '../../../cell/index.ts';
import type { ColumnCondition } from '../../../filter/index.ts';
import { BlockCursor } from '../../../hfile/index.ts';
import type { RowShape } from '../../../model/index.ts';
import type { PlainRows } from '../plain_rows.ts';

export const PASSES = 1;
export const FAILS = 2;
/** The union of both bits. */
export const UNDECIDED = 3;
export type Verdict = typeof PASSES | typeof FAILS | typeof UNDECIDED;

/** A longer run is left to readers that can seek and pause. */
const RUN_CELLS_MAX = 256;

/** Serves one scan. Call `judgePlain` for a row, or else `clear`, add its sources and call `decide`. */
export class RowJudge {
  readonly plain: PlainRows;
  /** In byte order. */
  readonly #columns: readonly ColumnCondition[];
  /** For each column, the union of the verdicts on its values; 0 if it has none. */
  readonly #found: number[];
  readonly #cost: number;
  /** For each shape, the cell of each column, or -1. */
  readonly #cellsByShape = new WeakMap<RowShape, number[]>();
  #work = 0;
  #shape: RowShape | null = null;
  #cells: number[] = [];

  constructor(columns: readonly ColumnCondition[], plain: PlainRows) {
    this.plain = plain;
    this.#columns = columns.toSorted((a, b) => compareBytes(a.qualifier, b.qualifier));
    this.#found = columns.map(() => 0);
    this.#cost = columns.reduce((sum, { cost }) => sum + cost, 0);
  }

  /** Returns the verdict on `plain.row`, if no other source has that row. */
  judgePlain(shape: RowShape): Verdict {
    const { row } = this.plain;
    const cells = this.#cellsOf(shape);
    this.#work += row.cells + this.#cost;
    for (let i = 0; i < cells.length; i++) {
      const { test, ifAbsent } = this.#columns[i]!;
      const cell = cells[i]!;
      if (cell < 0 ? !ifAbsent : test !== null && !row.testValue(cell, test)) return FAILS;
    }
    return PASSES;
  }

  clear(): void {
    this.#work += this.#cost;
    for (let i = 0; i < this.#found.length; i++) this.#found[i] = 0;
  }

  /** Adds the values of `plain.row`. */
  addPlain(shape: RowShape): void {
    const { row } = this.plain;
    const cells = this.#cellsOf(shape);
    this.#work += row.cells;
    for (let i = 0; i < cells.length; i++) {
      if (cells[i]! < 0) continue;
      const { test } = this.#columns[i]!;
      this.#found[i]! |= test === null || row.testValue(cells[i]!, test) ? PASSES : FAILS;
    }
  }

  /** Adds the values of a run. Returns false if the row has to be read. */
  addRun(run: RowRun | null): boolean {
    if (run === null) return false;
    const columns = this.#columns;
    for (let cells = 0, next = 0; cells < RUN_CELLS_MAX; cells++) {
      const { cell } = run;
      this.#work++;
      // The tags come with the value.
      if (cell.tagsLength > 0 && run instanceof BlockCursor) run.fillValue();
      if (!this.plain.showsCell(cell)) return false;
      let order = 1;
      for (; next < columns.length; next++) {
        const { qualifier } = columns[next]!;
        order = compareRanges(
          cell.block,
          cell.qualifierAt,
          cell.qualifierLength,
          qualifier,
          0,
          qualifier.length,
        );
        if (order <= 0) break;
      }
      // Family markers come first, so no further cell can affect the tested columns.
      if (order > 0) return true;
      if (order === 0) this.#found[next]! |= this.#judgeValue(columns[next]!, run);
      const state = run.next();
      if (state !== READY) return state === END;
    }
    return false;
  }

  decide(): Verdict {
    let verdict: Verdict = PASSES;
    for (let i = 0; i < this.#found.length; i++) {
      const found = this.#found[i]! || (this.#columns[i]!.ifAbsent ? PASSES : FAILS);
      if (found === FAILS) return FAILS;
      if (found === UNDECIDED) verdict = UNDECIDED;
    }
    return verdict;
  }

  /** Returns the cells and comparisons since the last call, for `CellBatch#examined`. */
  takeWork(): number {
    const work = this.#work;
    this.#work = 0;
    return work;
  }

  #judgeValue({ test, cost }: ColumnCondition, run: RowRun): Verdict {
    if (test === null) return PASSES;
    const { cell } = run;
    this.#work += cost;
    const holds =
      run instanceof BlockCursor && !run.hasValue
        ? test.holds(run.block!.bytes, run.valueAt, cell.valueLength)
        : test.holds(cell.block, cell.valueAt, cell.valueLength);
    return holds ? PASSES : FAILS;
  }

  #cellsOf(shape: RowShape): number[] {
    return shape === this.#shape ? this.#cells : this.#changeShape(shape);
  }

  #changeShape(shape: RowShape): number[] {
    let cells = this.#cellsByShape.get(shape);
    if (cells === undefined) {
      cells = this.#columns.map(({ qualifier }) => shape.indexOf(shape.family, qualifier));
      this.#cellsByShape.set(shape, cells);
    }
    this.#shape = shape;
    return (this.#cells = cells);
  }
}
