/**
 * The fast path of the mutations of one row: puts and deletes, with or without a column condition,
 * increments and appends. It runs from call to commit synchronously, without generators and without
 * copying what it reads. It shares its rules with the slow path (read_modify_write.ts), and falls
 * back to that for any wait and any error that depends on stored data.
 */
import { WAIT, u32 } from '../../../base/cell/index.ts';
import { DoNotRetryIOException } from '../../../base/model/index.ts';
import { MUTATE_PUT, isBlind, isDelta } from '../../../base/mutation/index.ts';
import type { ByteCondition, ByteMutation } from '../../../base/mutation/index.ts';
import type { MutationBuffer, Region } from '../../../storage/region/index.ts';
import type { TableState } from '../state/table_state.ts';
import { comparisonHolds } from '../../../base/mutation/condition.ts';
import { Delta, OldCell } from './delta.ts';
import { NO_FLOOR, columnAt, encodeCells, fitsTable, namedColumn } from './encode_cells.ts';
import type { WriteDependencies } from './dependencies.ts';

/** Reusable scratch state. The caller calls `holds` and `encode` and commits, all synchronously. */
export class FastChange {
  readonly #engine: WriteDependencies;
  /** The timestamp of the cell that the condition read, which is the minimum timestamp of puts. */
  readonly #floor = { floorHigh: 0, floorLow: 0 };
  readonly #delta: Delta = new Delta();
  readonly #old: OldCell = new OldCell();

  constructor(engine: WriteDependencies) {
    this.#engine = engine;
  }

  /** Returns whether the condition holds, or null if the slow path has to decide. */
  holds(table: TableState, region: Region, condition: ByteCondition | null): boolean | null {
    const floor = this.#floor;
    floor.floorHigh = 0;
    floor.floorLow = 0;
    if (condition === null) return true;
    const { row, comparison, timeRange } = condition;
    if (comparison === null || comparison.operator === 'NO_OP') return null;
    const familyIndex = table.knownFamilyIndex(comparison.family);
    if (familyIndex < 0) return null;
    const column = namedColumn(table, familyIndex, comparison.qualifier);
    const cell = this.#engine.reads.newestCellSync(region, row, column, timeRange);
    if (cell === WAIT) return null;
    if (cell === null) return comparisonHolds(comparison, null);
    const { block, valueAt, valueLength, timestampAt } = cell;
    floor.floorHigh = u32(block, timestampAt);
    floor.floorLow = u32(block, timestampAt + 4);
    return comparisonHolds(comparison, block, valueAt, valueLength);
  }

  /**
   * Adds the mutation's cells and returns whether their keys are distinct. Returns null if the slow
   * path has to run it; the buffer may then hold some of the cells.
   */
  encode(
    table: TableState,
    region: Region,
    mutation: ByteMutation,
    buffer: MutationBuffer,
  ): boolean | null {
    if (mutation.from === mutation.to || !fitsTable(table, mutation)) return null;
    if (isDelta(mutation)) return this.#addDeltas(table, region, mutation, buffer);
    if (!isBlind(mutation)) return null;
    const floor = mutation.type === MUTATE_PUT ? this.#floor : NO_FLOOR;
    return encodeCells(buffer, table, mutation, floor);
  }

  #addDeltas(
    table: TableState,
    region: Region,
    mutation: ByteMutation,
    buffer: MutationBuffer,
  ): boolean | null {
    const { row, cells, from, to } = mutation;
    const old = this.#old;
    for (let at = from; at < to; at += 4 + u32(cells, at)) {
      const column = columnAt(table, cells, at + 4);
      const cell = this.#engine.reads.newestCellSync(region, row, column, mutation.timeRange);
      if (cell === WAIT) return null;
      if (cell !== null) {
        const high = u32(cell.block, cell.timestampAt);
        const low = u32(cell.block, cell.timestampAt + 4);
        old.setView(cell).setTimestamp(this.#engine.queue.rowTimes, table, row, column, high, low);
      }
      try {
        this.#delta.setKeyValue(mutation, at + 4).apply(buffer, table, row, column, cell && old);
      } catch (error) {
        if (error instanceof DoNotRetryIOException) return null;
        throw error;
      }
    }
    return buffer.count === 1;
  }
}
