/** Counts the work of a filter, so that a scan yields to the event loop in time. */

/** Steps of a regular expression that take about as long as looking at one cell. */
const STEPS_PER_CELL = 32;
/** Steps that one filter of a list, or one pattern of a filter, costs on each cell. */
const STEPS_PER_FILTER = 8;
/** Steps that it costs to copy, check and build one filter or row range of a request. */
const STEPS_PER_BUILT = 320;

export class Meter {
  #steps = 0;
  #fixedSteps = 0;
  #isTaken = false;

  /** Steps spent on the current cell; 0 where no scanner marks the cells by calling `take`. */
  get stepsOnCell(): number {
    return this.#isTaken ? this.#steps : 0;
  }

  add(steps: number): void {
    this.#steps += steps;
  }

  /**
   * Charges the first row for building so many filters or ranges, because the scan does not yield
   * between the two.
   */
  addBuilt(count: number): void {
    this.#steps += count * STEPS_PER_BUILT;
  }

  /** Charges every cell for so many more filters or patterns. */
  addFilters(count: number): void {
    this.#fixedSteps += count * STEPS_PER_FILTER;
  }

  /** Returns the cost since the last call, in cells; fractions are carried on. */
  take(): number {
    const steps = this.#steps + this.#fixedSteps;
    const cells = Math.floor(steps / STEPS_PER_CELL);
    this.#steps = steps - cells * STEPS_PER_CELL;
    this.#isTaken = true;
    return cells;
  }
}
