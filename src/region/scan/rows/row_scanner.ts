/**
 * Scans or counts a region with row cursors, for reads without a filter. A row that they cannot
 * read, because it spans blocks, is very wide or reaches a limit of the step, goes to a `RegionScanner`
 * for that row. If such rows are frequent, that scanner takes ever more rows at a time.
 */
import {
  END,
  KeptBytes,
  NO_BYTES,
  READY,
  SeekTarget,
  WAIT,
  rowStart,
} from '../../../cell/index.ts';
import type { SeekKey, SourceState } from '../../../cell/index.ts';
import { CHECKED, invariant } from '../../../io/index.ts';
import { STORE_LIMIT_NONE, justAfter } from '../../../model/index.ts';
import type { ScanSpec } from '../../../model/index.ts';
import { SURVEYING } from '../../dead/skipper.ts';
import type { Work } from '../../dead/skipper.ts';
import type { BatchLimits, CellBatch } from '../cell_batch.ts';
import { checkFastRead, newBatchLike } from '../fast_read_check.ts';
import type { RegionRows, RegionScanner } from '../region_scanner.ts';
import { selectFamily } from '../selection.ts';
import type { ReadMoment } from '../selection.ts';
import { compareCursors } from './row_cursor.ts';
import type { RowCursor } from './row_cursor.ts';
import { releaseCursors } from './row_cursor_pool.ts';
import type { RowCursors } from './row_cursor_pool.ts';
import { lesserRow } from './store_rows.ts';
import type { StoreRows } from './store_rows.ts';

/** Opening a `RegionScanner` costs as much as row cursors save in about this many rows. */
const ROWS_PER_OPENING = 32;
const COUNTED_ROWS_MAX = 20_000;

export interface RowScanOptions {
  /** The scanner releases them. */
  readonly cursors: RowCursors;
  /** Cut to the region, without `filter`. */
  readonly spec: ScanSpec;
  readonly moment: ReadMoment;
  /** Rows need not reach the batch. The spec has a `storeLimit` of 1, and is not reversed. */
  readonly counts: boolean;
  /** Opens cell cursors on the same stores. With `isChecker`, they use only the matcher. */
  readonly openCells: (spec: ScanSpec, isChecker: boolean) => RegionScanner;
}

export class RowScanner implements RegionRows {
  rowsScanned = 0;
  rowsFiltered = 0;
  rowsLeft: number;
  readonly #options: RowScanOptions;
  readonly #spec: ScanSpec;
  readonly #stores: StoreRows[] = [];
  /** The last row that was read. */
  readonly #row: KeptBytes = new KeptBytes();
  #waiting: StoreRows | null = null;
  #cells: RegionScanner | null = null;
  /** The limit of the last `#cells`, and `rowsScanned` at its end. */
  #cellRows = 0;
  #cellsEndedAt = 0;
  /** The end of a forward scan; null if it has none. */
  readonly #end: SeekKey | null;
  /** Made by the first `#countRows`. */
  #otherRow: SeekTarget | null = null;
  #checkedTo: Uint8Array = NO_BYTES;
  #hasEnded: boolean;
  #isClosed = false;
  #isLoading = false;

  constructor(options: RowScanOptions) {
    const { spec, moment, counts } = options;
    this.#options = options;
    this.#spec = spec;
    this.rowsLeft = spec.limit;
    this.#end = spec.to.length === 0 ? null : rowStart(spec.to);
    for (const rows of options.cursors.stores) {
      const selected = selectFamily(spec, rows.store.settings.name);
      if (selected === null) continue;
      rows.begin(spec, selected, moment, counts);
      this.#stores.push(rows);
    }
    this.#hasEnded = spec.limit <= 0;
    this.#seek(spec.reversed ? spec.to : spec.from);
  }

  get isInRow(): boolean {
    return this.#cells?.isInRow === true;
  }

  next(batch: CellBatch, limits: BatchLimits): SourceState {
    batch.begin(limits, this.#spec.batch);
    while (!this.#hasEnded) {
      if (this.#cells !== null) {
        const state = this.#readCells(this.#cells, batch, limits);
        if (state !== END) return state;
        continue;
      }
      if (batch.isFull) return READY;
      const state = this.#advance(batch);
      if (state === WAIT) return WAIT;
      if (state === SURVEYING) continue;
      const front = this.#front();
      if (front === null) this.#hasEnded = true;
      else if (!this.#options.counts || !this.#countRows(front, batch)) this.#readRow(front, batch);
    }
    return END;
  }

  hasMore(): boolean {
    if (this.#hasEnded) return false;
    if (this.#cells !== null) return this.#cells.hasMore();
    if (this.#row.length === 0) return true;
    return this.#advance({ examined: 0 }) !== READY || this.#front() !== null;
  }

  isFilterDone(): boolean {
    return false;
  }

  currentRow(): Uint8Array {
    const row = this.#cells?.currentRow();
    return row !== undefined && row.length > 0 ? row : this.#row.buf.slice(0, this.#row.length);
  }

  async load(): Promise<void> {
    if (this.#isClosed) return;
    this.#isLoading = true;
    try {
      await (this.#cells ?? this.#waiting)?.load();
    } finally {
      this.#isLoading = false;
    }
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = this.#hasEnded = true;
    this.#cells?.close();
    for (const store of this.#stores) store.rest();
    // A load under way would leave its block and its read-ahead to the next scan.
    if (!this.#isLoading) releaseCursors(this.#options.cursors);
  }

  #seek(row: Uint8Array): void {
    const key = rowStart(row);
    this.#checkedTo = row;
    for (const store of this.#stores) store.seek(key);
  }

  #advance(work: Work): SourceState | typeof SURVEYING {
    const stores = this.#stores;
    for (let i = 0; i < stores.length; i++) {
      const state = stores[i]!.advance(this.#spec, work);
      if (state === WAIT) this.#waiting = stores[i]!;
      if (state === WAIT || state === SURVEYING) return state;
    }
    return READY;
  }

  /** Returns a cursor on the scan's next row, or null at its end. */
  #front(): RowCursor | null {
    const stores = this.#stores;
    const { from, to, reversed } = this.#spec;
    let first: RowCursor | null = null;
    for (let i = 0; i < stores.length; i++) {
      const { front } = stores[i]!;
      if (front === null) continue;
      if (first === null || compareCursors(front, first) < 0 !== reversed) first = front;
    }
    if (first === null) return null;
    if (reversed) return first.compareTo(from, 0, from.length) < 0 ? null : first;
    return to.length > 0 && first.compareTo(to, 0, to.length) >= 0 ? null : first;
  }

  #readRow(first: RowCursor, batch: CellBatch): void {
    const stores = this.#stores;
    let isRead = true;
    let isShown = false;
    batch.holdCuts(stores.length === 1);
    for (let i = 0; isRead && i < stores.length; i++) {
      const store = stores[i]!;
      const { front } = store;
      if (front !== first && (front === null || compareCursors(front, first) !== 0)) continue;
      isRead = store.readRow(batch);
      isShown ||= store.hasShownCell;
    }
    isRead &&= !batch.refusesHeldRow;
    batch.releaseCuts();
    batch.examined++;
    if (!isRead) {
      batch.dropRow();
      this.#openCells(first);
      return;
    }
    this.#endRow(first, batch, isShown);
    if (isShown && this.#options.counts) batch.passedRows++;
    else if (isShown && stores.length === 1 && !this.#spec.reversed)
      this.#readFollowing(first, batch);
    this.#row.set(first.block, first.rowAt, first.rowLength);
  }

  /** Reads on in the block of the only store's cursor, for as long as its rows are plain. */
  #readFollowing(cursor: RowCursor, batch: CellBatch): void {
    const store = this.#stores[0]!;
    let count = store.countFollowing(this.#end);
    if (count === 0) return;
    batch.holdCuts(true);
    for (; count > 0 && !this.#hasEnded && !batch.isFull && store.readFollowing(batch); count--) {
      batch.examined += batch.openCells + 1;
      this.#endRow(cursor, batch, true);
    }
    batch.releaseCuts();
  }

  #endRow(cursor: RowCursor, batch: CellBatch, isShown: boolean): void {
    if (CHECKED) {
      const row = keyOf(cursor);
      this.#check(batch, Number(isShown), row, this.#spec.reversed ? row : justAfter(row));
    }
    this.rowsScanned++;
    if (!isShown) this.rowsFiltered++;
    else if (--this.rowsLeft === 0) this.#hasEnded = true;
    if (batch.openCells > 0) batch.closeHeldRow();
  }

  /** Lets one store count rows up to the next row of any other. Returns false if it counted none. */
  #countRows(first: RowCursor, batch: CellBatch): boolean {
    const { to } = this.#spec;
    let end = this.#end;
    let own: StoreRows | null = null;
    for (const store of this.#stores) {
      const { front } = store;
      if (front === first) own = store;
      else if (front !== null) end = lesserRow((this.#otherRow ??= new SeekTarget()), front, end);
    }
    const row = CHECKED ? keyOf(first) : null;
    const rows = own!.countRows(Math.min(this.rowsLeft, COUNTED_ROWS_MAX), end);
    if (row !== null && rows > 0) {
      const next = this.#front();
      this.#check(batch, rows, row, next === null ? to : keyOf(next));
    }
    batch.examined += rows;
    batch.passedRows += rows;
    this.rowsScanned += rows;
    if ((this.rowsLeft -= rows) === 0) this.#hasEnded = true;
    return rows > 0;
  }

  /** Leaves the rows from this one on to cell cursors. */
  #openCells(first: RowCursor): void {
    const spec = this.#spec;
    const row = keyOf(first);
    const isFrequent = this.rowsScanned - this.#cellsEndedAt < ROWS_PER_OPENING;
    this.#cellRows = Math.min(isFrequent ? 4 * this.#cellRows || 1 : 1, this.rowsLeft);
    const range = spec.reversed ? { to: justAfter(row) } : { from: row };
    this.#cells = this.#options.openCells({ ...spec, ...range, limit: this.#cellRows }, false);
  }

  /** Returns END once the cell cursors have read their rows. */
  #readCells(cells: RegionScanner, batch: CellBatch, limits: BatchLimits): SourceState {
    const { rowsScanned, rowsFiltered, rowsLeft } = cells;
    const { examined } = batch;
    const state = cells.next(batch, limits);
    batch.examined += examined;
    this.rowsScanned += cells.rowsScanned - rowsScanned;
    this.rowsFiltered += cells.rowsFiltered - rowsFiltered;
    this.rowsLeft -= rowsLeft - cells.rowsLeft;
    if (state !== END) return state;
    const row = this.currentRow();
    this.#row.set(row, 0, row.length);
    this.#hasEnded = this.rowsLeft === 0 || cells.rowsLeft > 0;
    this.#cellsEndedAt = this.rowsScanned;
    this.#cells = null;
    cells.close();
    this.#seek(this.#spec.reversed ? row : justAfter(row));
    return END;
  }

  /**
   * Checks that the matcher finds so many rows from the last check up to `edge`, and the cells of the
   * batch's open row. See fast_read_check.ts.
   */
  #check(batch: CellBatch, rows: number, first: Uint8Array, edge: Uint8Array): void {
    const { reversed, readUncommitted } = this.#spec;
    // An uncommitted read need not see the rows that were written behind its cursors.
    const start = readUncommitted ? (reversed ? justAfter(first) : first) : this.#checkedTo;
    const range = reversed ? { from: edge, to: start } : { from: start, to: edge };
    this.#checkedTo = edge;
    const whole = { ...this.#spec, ...range, limit: Infinity, batch: STORE_LIMIT_NONE };
    const cells = this.#options.openCells(whole, true);
    const matched = newBatchLike(batch);
    const state = cells.next(matched, { resultsMax: Infinity, bytesMax: Infinity });
    cells.close();
    if (state !== END || (readUncommitted && this.#options.counts)) return;
    invariant(
      matched.size === rows,
      'row cursors find the rows of the matcher',
      rows,
      matched.size,
    );
    if (batch.openCells > 0) checkFastRead(batch, 0, matched.pieces()[0]!);
  }
}

const keyOf = ({ block, rowAt, rowLength }: RowCursor): Uint8Array =>
  new Uint8Array(block.subarray(rowAt, rowAt + rowLength));
