/** The row cursor of a memstore. */
import { READY } from '../../../../base/cell/index.ts';
import type { RowCount, RowRun, SeekKey, SourceState } from '../../../../base/cell/index.ts';
import type { Memstore, MemstoreCursor } from '../../memstore/index.ts';
import type { CellBatch } from '../cell_batch.ts';
import type { PlainRows } from '../plain_rows.ts';
import { RowCursor } from './row_cursor.ts';

export class MemoryRows extends RowCursor {
  readonly #cells: MemstoreCursor;

  constructor(memstore: Memstore) {
    super();
    this.#cells = memstore.cursor();
  }

  seek(key: SeekKey): SourceState {
    return this.#moved(this.#cells.seek(key));
  }

  seekBefore({ row, rowAt, rowLength }: SeekKey): SourceState {
    const cells = this.#cells;
    return this.#moved(
      rowLength === 0 ? cells.seekToLastRow() : cells.seekBeforeRow(row, rowAt, rowLength),
    );
  }

  next(): SourceState {
    return this.#moved(this.#cells.passRow());
  }

  previous(): SourceState {
    return this.#moved(this.#cells.seekBeforeRow(this.block, this.rowAt, this.rowLength));
  }

  copyPlain(plain: PlainRows, batch: CellBatch): boolean {
    return plain.copyMemory(this.#cells, batch);
  }

  openRun(): RowRun {
    return this.#cells.openRun();
  }

  countRows(count: RowCount, end: SeekKey | null): SourceState {
    return this.#moved(this.#cells.countRows(count, end));
  }

  hidesNothingOlder(): boolean {
    return this.#cells.hidesNothingOlder();
  }

  load(): Promise<void> {
    return Promise.resolve();
  }

  rest(): void {
    // The region's version keeps the memstore anyway.
  }

  #moved(state: SourceState): SourceState {
    if (state !== READY) return state;
    const { cell } = this.#cells;
    this.block = cell.block;
    this.words = cell.words!;
    this.rowAt = cell.rowAt;
    this.rowLength = cell.rowLength;
    return READY;
  }
}
