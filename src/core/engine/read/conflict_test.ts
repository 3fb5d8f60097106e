/**
 * The conflict test of interactive and two-phase transactions: which of some rows and ranges have a
 * cell with a write number above a TSO? The result is exact. The caller holds the history from that
 * TSO on, because a cell that a flush or a compaction has dropped was written all the same.
 *
 * The commit step cannot wait for the disk, so files with newer cells are read before it. Memstores
 * that are flushed meanwhile are tested as they leave, so the test ends under any load.
 */
import {
  READY,
  WAIT,
  compareBytes,
  compareRanges,
  isLess,
  rowStart,
} from '../../../base/cell/index.ts';
import type { CellSource, CellView, SourceState } from '../../../base/cell/index.ts';
import { yieldToLoop } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import type {
  Memstore,
  Region,
  RegionVersion,
  Store,
  StoreFile,
} from '../../../storage/region/index.ts';
import { rowSetOf } from '../state/row_set.ts';
import type { RowRange, ScannedRange, TableRows } from '../state/row_set.ts';
import type { TableState } from '../state/table_state.ts';
import type { Reads } from './reads.ts';
import { RegionWalk } from '../state/region_walk.ts';

/** Cells that are examined in one iteration of the event loop: a few milliseconds. */
const CELLS_PER_YIELD = 20_000;
/** Asking whether a row lies in a dead range costs as much as testing several rows. */
const ROWS_PER_SKIP = 8;

interface Dependencies {
  readonly env: Pick<Env, 'timers'>;
  readonly reads: Pick<Reads, 'retirementListeners'>;
}

/** A row or a range. */
type Item = Uint8Array | ScannedRange;
type FileItems = Map<StoreFile, { readonly table: TableState; readonly items: Item[] }>;

export class ConflictTest {
  /** The rows and ranges that were found written. It only grows. */
  readonly found: TableRows = new Map();
  readonly #deps: Dependencies;
  readonly #tested: TableRows;
  readonly #high: number;
  readonly #low: number;
  /** Files that hold no conflict beyond those in `found`. */
  #known: Set<StoreFile> | null = null;
  #examined = 0;

  /** `high` and `low` are the halves of the TSO. */
  constructor(deps: Dependencies, tested: TableRows, high: number, low: number) {
    this.#deps = deps;
    this.#tested = tested;
    this.#high = high;
    this.#low = low;
  }

  /**
   * Returns null if `found` is complete as of this synchronous step. Otherwise it returns a read of
   * files, after which it must be called again. That rejects if a file cannot be read.
   */
  update(): Promise<void> | null {
    const files = this.#testMemory();
    return files === null ? null : this.#testFiles(files);
  }

  /** Returns true if there is no conflict, and no file has to be read to know that. */
  findsNoneInMemory(): boolean {
    return this.#testMemory() === null && this.found.size === 0;
  }

  /** Tests the memstores, and returns the files that are still to be read, or null for none. */
  #testMemory(): FileItems | null {
    let files: FileItems | null = null;
    const test = (table: TableState, region: Region, item: Item): void => {
      if (!this.#isNewer(region.newestHigh, region.newestLow)) return;
      if (this.#isInMemory(region.current, item)) return this.#note(table, item);
      for (const store of region.stores) {
        if (!store.hasFileAbove(this.#high, this.#low)) continue;
        for (const file of store.allFiles.filter((one) => this.#mayHold(one, item))) {
          files ??= new Map();
          if (!files.has(file)) files.set(file, { table, items: [] });
          files.get(file)!.items.push(item);
        }
      }
    };
    for (const [table, { list, ranges }] of this.#tested) {
      for (const row of list) test(table, table.regionOf(row), row);
      for (const range of ranges) {
        const walk = new RegionWalk(table, { ...range, reversed: false });
        for (let step = walk.next(); step; step = walk.next()) test(table, step.region, range);
      }
    }
    return files;
  }

  async #testFiles(files: FileItems): Promise<void> {
    const versions = [...this.#tested.keys()].map((table) => [table, table.current] as const);
    const { retirementListeners } = this.#deps.reads;
    const onRetired = (old: RegionVersion): void => this.#testRetired(old);
    // Cursors keep their files, which a compaction may replace during the reads.
    const opened = [...files].map(([file, wanted]) => ({
      ...wanted,
      points: file.pointCursor({ cacheBlocks: true }),
      ranges: file.cursor({ cacheBlocks: false }),
    }));
    retirementListeners.add(onRetired);
    try {
      for (const { table, items, points, ranges } of opened) {
        for (const item of items) {
          const search = isRow(item)
            ? this.#isInFile(points, { from: item, to: Buffer.concat([item], item.length + 1) })
            : this.#isInFile(ranges, item);
          if (await search) this.#note(table, item);
        }
      }
    } finally {
      retirementListeners.delete(onRetired);
      for (const { points, ranges } of opened) [points, ranges].forEach((one) => one.close());
    }
    const known = (this.#known ??= new Set());
    for (const file of files.keys()) known.add(file);
    for (const [table, version] of versions) {
      // Only a bulk load or a staged commit adds cells that were in no memstore.
      if (table.current !== version) continue;
      for (const region of table.regions) for (const file of region.current.files) known.add(file);
    }
  }

  #testRetired(old: RegionVersion): void {
    for (const [table, { list, ranges }] of this.#tested) {
      if (!table.families.some(({ id }) => old.storeOf(id) !== null)) continue;
      for (const item of [...list, ...ranges]) {
        if (this.#isInMemory(old, item)) this.#note(table, item);
      }
    }
  }

  #note(table: TableState, item: Item): void {
    const found = rowSetOf(this.found, table);
    if (isRow(item)) found.add(item);
    else if (!found.ranges.includes(item)) found.ranges.push(item);
  }

  #isNewer(high: number, low: number): boolean {
    return isLess(this.#high, this.#low, high, low);
  }

  #isInMemory({ stores }: RegionVersion, item: Item): boolean {
    for (const store of stores) {
      if (this.#isInMemstore(store, store.memstore, item)) return true;
      for (const older of store.frozen) if (this.#isInMemstore(store, older, item)) return true;
    }
    return false;
  }

  #isInMemstore({ dead }: Store, memstore: Memstore, item: Item): boolean {
    const { cellCount, maxWriteHigh, maxWriteLow } = memstore.stats;
    if (cellCount === 0 || !this.#isNewer(maxWriteHigh, maxWriteLow)) return false;
    if (isRow(item)) return memstore.hasWriteAbove(item, this.#high, this.#low);
    const cursor = memstore.cursor();
    for (let state = seekTo(cursor, item), rows = 1; state === READY; rows++) {
      if (isBeyond(cursor.cell, item)) break;
      if (cursor.rowHasWriteAbove(this.#high, this.#low) && isTestedRow(cursor.cell, item))
        return true;
      const triesSkip = rows % ROWS_PER_SKIP === 0;
      const later = triesSkip ? dead.skipUnwritten(cursor.cell, this.#high, this.#low) : null;
      state = later === null ? cursor.passRow() : cursor.reseek(later);
    }
    return false;
  }

  #mayHold(file: StoreFile, item: Item): boolean {
    const { maxWriteHigh = 0, maxWriteLow = 0, firstRow, lastRow } = file.info;
    if (firstRow === null || lastRow === null || this.#known?.has(file) === true) return false;
    if (!this.#isNewer(maxWriteHigh, maxWriteLow)) return false;
    const { from, to } = isRow(item) ? { from: item, to: item } : item;
    return compareBytes(lastRow, from) >= 0 && (to.length === 0 || compareBytes(firstRow, to) <= 0);
  }

  async #isInFile(source: CellSource, range: ScannedRange): Promise<boolean> {
    let state: SourceState;
    while ((state = seekTo(source, range)) === WAIT) await source.load();
    while (state === READY && !isBeyond(source.cell, range)) {
      const { cell } = source;
      if (this.#isNewer(cell.writeHigh, cell.writeLow) && isTestedRow(cell, range)) return true;
      if (++this.#examined % CELLS_PER_YIELD === 0) await yieldToLoop(this.#deps.env.timers);
      while ((state = source.next()) === WAIT) await source.load();
    }
    return false;
  }
}

const isRow = (item: Item): item is Uint8Array => ArrayBuffer.isView(item);

const isTestedRow = ({ block, rowAt, rowLength }: CellView, { only }: ScannedRange): boolean =>
  only === undefined || only.has(block.subarray(rowAt, rowAt + rowLength));

const seekTo = (source: CellSource, { from }: RowRange): SourceState =>
  from.length === 0 ? source.seekToFirst() : source.seek(rowStart(from));

const isBeyond = ({ block, rowAt, rowLength }: CellView, { to }: RowRange): boolean =>
  to.length > 0 && compareRanges(block, rowAt, rowLength, to, 0, to.length) >= 0;
