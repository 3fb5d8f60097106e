/**
 * Commits the puts of one request and region together, to spread the fixed cost of a commit over
 * hundreds of rows. The puts of a commit have distinct rows and the same durability, so the result
 * is the same as with one commit each.
 */
import { hashBytes } from '../../../storage/region/index.ts';
import type { MutationBuffer, Region } from '../../../storage/region/index.ts';
import { NO_FLOOR, addCells, fitsTable } from './encode_cells.ts';
import { MUTATE_PUT } from '../../../base/mutation/index.ts';
import type { ByteMutation } from '../../../base/mutation/index.ts';
import type { CommitOptions } from '../commit/commit_queue.ts';
import type { WriteDependencies } from './dependencies.ts';
import type { TableState } from '../state/table_state.ts';

/** A commit that has reached one of these takes no further put. */
export const GROUP_BYTES: number = 64 * 1024;
const GROUP_CELLS = 512;

/** A group must be used synchronously, from its creation to the call of `end`. */
export class PutGroup {
  /** Puts added since the last commit. */
  count = 0;
  readonly #engine: WriteDependencies;
  readonly #table: TableState;
  readonly #region: Region;
  readonly #optionsOf: (buffer: MutationBuffer, durability: number) => CommitOptions;
  readonly #buffer: MutationBuffer;
  /** Hashes of the rows. A collision only costs an extra commit. */
  readonly #rows: Set<number> = new Set();
  #durability = 0;
  #isDistinct = true;

  constructor(deps: {
    readonly engine: WriteDependencies;
    readonly table: TableState;
    readonly region: Region;
    readonly optionsOf: (buffer: MutationBuffer, durability: number) => CommitOptions;
  }) {
    this.#engine = deps.engine;
    this.#table = deps.table;
    this.#region = deps.region;
    this.#optionsOf = deps.optionsOf;
    this.#buffer = deps.engine.rows.take();
  }

  /** Returns whether the put can be grouped. If not, the caller commits it separately. */
  mayTake(mutation: ByteMutation): boolean {
    return (
      mutation.type === MUTATE_PUT &&
      this.#engine.rows.freeRegionOf(this.#table, mutation.row) === this.#region &&
      fitsTable(this.#table, mutation)
    );
  }

  /** Adds a put that `mayTake` accepted. Returns false if the group must be committed first. */
  add(mutation: ByteMutation): boolean {
    const { row, durability } = mutation;
    const buffer = this.#buffer;
    // Keep the hash signed, because V8 boxes integers from 2^31 on.
    const hash = hashBytes(row, 0, row.length, this.#table.id) | 0;
    if (this.count > 0) {
      const isFull = buffer.size >= GROUP_BYTES || buffer.cellCount >= GROUP_CELLS;
      const fits = !isFull && this.#isDistinct && durability === this.#durability;
      if (!fits || this.#rows.has(hash)) return false;
    }
    this.#rows.add(hash);
    this.#durability = durability;
    this.#isDistinct = addCells(buffer, this.#table, mutation, NO_FLOOR);
    this.count++;
    return true;
  }

  /**
   * Commits the puts and empties the group. The TSO is then the read point's `applied`. Returns
   * false, with nothing written, if the commit would have to wait: the caller then writes each put
   * separately. Throws as `Admission#tryAdmit` does.
   */
  commit(): boolean {
    const buffer = this.#buffer;
    try {
      // In one commit, a put could take a unique value that only a later one frees.
      if (this.#table.current.indexes?.isTouchedBy(buffer) === true) return false;
      const options = this.#optionsOf(buffer, this.#durability);
      if (
        !this.#engine.rows.tryCommit(this.#table, this.#region, buffer, options, this.#isDistinct)
      )
        return false;
      this.#region.writeRequests += this.count - 1;
      return true;
    } finally {
      buffer.clear();
      this.#rows.clear();
      this.#isDistinct = true;
      this.count = 0;
    }
  }

  end(): void {
    this.#engine.rows.release(this.#buffer);
  }
}
