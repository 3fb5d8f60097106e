/**
 * The fast path of the hot counter: an embedded increment of one column by a number, without
 * options. It runs from call to commit synchronously, skips the conversion to the byte form and
 * does not read again what the same table handle has just written. The rule is `Delta#apply`. It
 * falls back to rows.ts if it would have to wait, or if the old cell has a TTL or is not a counter.
 */
import {
  CellFields,
  WAIT,
  copyBytes,
  equalBytes,
  timestampAt,
  u32,
} from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';
import { ALL_TIME, TTL_FOREVER } from '../../../base/model/index.ts';
import type { MutationResult, Result } from '../../../base/model/index.ts';
import { CellBatch } from '../../../storage/region/index.ts';
import type { MutationBuffer, Region, RegionVersion } from '../../../storage/region/index.ts';
import type { CommitOptions } from '../commit/commit_queue.ts';
import { COUNTER_SIZE, Delta, OldCell } from './delta.ts';
import { hasSameVersion, seeTable } from './locked_commit.ts';
import type { SeenTable } from './locked_commit.ts';
import type { WriteDependencies } from './dependencies.ts';
import type { ResolvedColumn, TableState } from '../state/table_state.ts';

/** Small, because a result that the caller retains keeps its whole chunk alive. */
const RESULTS_CHUNK_SIZE = 8 * 1024;
const isCounter = (cell: CellView): boolean =>
  cell.valueLength === COUNTER_SIZE && cell.tagsLength === 0;

/** Serves one table handle. Holds scratch space and the counter that it wrote last. */
export class FastIncrement {
  readonly #engine: WriteDependencies;
  readonly #amount: Uint8Array = new Uint8Array(COUNTER_SIZE);
  readonly #delta: Delta = new Delta();
  readonly #old: OldCell = new OldCell();
  readonly #last: LastCounter = new LastCounter();
  readonly #results: CellBatch = new CellBatch(RESULTS_CHUNK_SIZE);
  readonly #written: CellFields = new CellFields();

  constructor(engine: WriteDependencies) {
    this.#engine = engine;
  }

  /**
   * Adds a safe integer to a column's counter. Returns null, with nothing written, if the fast
   * path does not apply. `row` may change after the call. Throws as `Catalog#writable`,
   * `TableState#column`, `Delta#apply` and `Admission#tryAdmit` do.
   */
  run(
    tableName: string,
    row: Uint8Array,
    columnName: string,
    amount: number,
    isExact: boolean,
    optionsOf: (table: TableState, mutation: MutationBuffer) => CommitOptions,
  ): Promise<MutationResult> | null {
    const { catalog, reads, readPoint, rows } = this.#engine;
    const table = catalog.writable(tableName);
    const region = rows.freeRegionOf(table, row);
    if (region === null) return null;
    const column = table.column(columnName);
    const isCached = this.#last.isValidFor(table, region, column, row);
    const cell = isCached ? null : reads.newestCellSync(region, row, column, ALL_TIME);
    if (cell === WAIT || (cell !== null && !isCounter(cell))) return null;
    const old = isCached
      ? this.#lastCell(table, row, column)
      : cell && this.#oldOf(cell, table, row, column);
    const mayCache = isCached || cell?.isUnmarked === true;
    const mutation = rows.take();
    try {
      const delta = this.#delta.setAmount(amount, this.#amount, isExact);
      const sumAt = delta.apply(mutation, table, row, column, old);
      const options = optionsOf(table, mutation);
      if (!rows.tryCommit(table, region, mutation, options, true)) return null;
      if (mayCache) this.#last.note(table, region, column, row, sumAt, mutation);
      const tso = readPoint.appliedTso;
      const result = this.#resultOf(mutation);
      return rows.whenCommitted(options, { tso, result });
    } finally {
      rows.release(mutation);
    }
  }

  /** Returns the one cell, without tags, that has just been committed. */
  #resultOf(mutation: MutationBuffer): Result {
    const cell = this.#written;
    cell.block = mutation.buf;
    cell.at = mutation.at[0]!;
    cell.length = mutation.length[0]!;
    cell.writeHigh = this.#engine.readPoint.appliedHigh;
    cell.writeLow = this.#engine.readPoint.appliedLow;
    this.#results.append(cell, mutation.words);
    return this.#results.takeRow();
  }

  #lastCell(table: TableState, row: Uint8Array, column: ResolvedColumn): OldCell {
    const { sum, timestampHigh, timestampLow } = this.#last;
    const old = this.#old.setValue(sum, 0);
    return old.setTimestamp(
      this.#engine.queue.rowTimes,
      table,
      row,
      column,
      timestampHigh,
      timestampLow,
    );
  }

  #oldOf(cell: CellView, table: TableState, row: Uint8Array, column: ResolvedColumn): OldCell {
    const high = u32(cell.block, cell.timestampAt);
    const low = u32(cell.block, cell.timestampAt + 4);
    return this.#old
      .setView(cell)
      .setTimestamp(this.#engine.queue.rowTimes, table, row, column, high, low);
  }
}

/**
 * The cell that the last increment wrote. The next one need not read it while the region's newest
 * commit and the table version are the same. It is kept only if it is certain to be visible: it
 * does not expire, and its predecessor was read without meeting a delete marker, so no marker lies
 * at or above that cell's timestamp. No new cell is older, so this stays true. For the same reasons
 * no flush or compaction drops it.
 */
class LastCounter {
  readonly sum: Uint8Array = new Uint8Array(COUNTER_SIZE);
  timestampHigh = 0;
  timestampLow = 0;
  #seen: SeenTable | null = null;
  /** A version's memstores only grow, whereas a test fixture repeats the TSOs of its regions. */
  #version: RegionVersion | null = null;
  #newestHigh = 0;
  #newestLow = 0;
  #column: ResolvedColumn | null = null;
  #row: Uint8Array = new Uint8Array(0);

  isValidFor(table: TableState, region: Region, column: ResolvedColumn, row: Uint8Array): boolean {
    return (
      this.#version === region.current &&
      this.#newestLow === region.newestLow &&
      this.#newestHigh === region.newestHigh &&
      this.#seen?.table === table &&
      hasSameVersion(this.#seen) &&
      this.#column === column &&
      equalBytes(this.#row, row)
    );
  }

  /** Takes note of the one cell of `mutation`, which has just been committed. */
  note(
    table: TableState,
    region: Region,
    column: ResolvedColumn,
    row: Uint8Array,
    sumAt: number,
    mutation: MutationBuffer,
  ): void {
    const { settings } = table.families[column.familyIndex]!;
    if (settings.ttlSeconds !== TTL_FOREVER || settings.newVersionBehavior) return;
    const at = timestampAt(mutation.buf, mutation.at[0]!);
    this.timestampHigh = u32(mutation.buf, at);
    this.timestampLow = u32(mutation.buf, at + 4);
    copyBytes(mutation.buf, sumAt, this.sum, 0, COUNTER_SIZE);
    this.#newestHigh = region.newestHigh;
    this.#newestLow = region.newestLow;
    if (this.#seen?.table !== table || !hasSameVersion(this.#seen)) this.#seen = seeTable(table);
    this.#version = region.current;
    if (this.#column === column && equalBytes(this.#row, row)) return;
    this.#column = column;
    this.#row = Uint8Array.from(row);
  }
}
