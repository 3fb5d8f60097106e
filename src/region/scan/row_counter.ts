/**
 * Counts the rows of a region that a scan without a filter would return, and copies no cell. A
 * source counts the rows that it alone has and that nothing can hide (`CellSource#countRows`). The
 * matcher judges each other row up to its first visible cell.
 */
import { END, KeptBytes, READY, SeekTarget, WAIT, isLess, rowStart } from '../../cell/index.ts';
import type { RowCount, SeekKey, SourceState } from '../../cell/index.ts';
import type { ScanSpec } from '../../model/index.ts';
import { SURVEYING } from '../dead/skipper.ts';
import { CellBatch } from './cell_batch.ts';
import { compareCellToKey, compareRows, lesserRow, sameRowAs } from './keys.ts';
import type { ScanStore } from './region_scanner.ts';
import type { ReadMoment } from './selection.ts';
import { ROW_PAUSE, ROW_WAIT, StoreScanner } from './store_scanner.ts';
import { compareToRange, oldestUnexpired } from './time_checks.ts';

const STEP = { resultsMax: Infinity, bytesMax: Infinity, examinedMax: 20_000 };

interface Family {
  readonly scanner: StoreScanner;
  /** Null if only the matcher can tell whether a row has a cell to show. */
  readonly count: RowCount | null;
  isSought: boolean;
}

export class RowCounter {
  rows = 0;
  readonly #spec: ScanSpec;
  readonly #families: readonly Family[];
  readonly #start: SeekKey;
  readonly #end: SeekKey | null;
  readonly #otherRow: SeekTarget = new SeekTarget();
  /** Holds no cells. It only counts the cells that a step examines. */
  readonly #work: CellBatch = new CellBatch();
  /** The row that the matcher is judging, and the family that it has come to; -1 between rows. */
  readonly #row: KeptBytes = new KeptBytes();
  #familyAt = -1;
  #isRowCounted = false;
  #waiting: StoreScanner | null = null;

  /** `spec` is cut to the region, and is not reversed. The counter closes the stores' sources. */
  constructor(stores: readonly ScanStore[], spec: ScanSpec, moment: ReadMoment) {
    const { versions, raw, storeOffset } = spec;
    const read = { versions, raw, storeOffset, storeLimit: 1, filter: null, copiesNothing: true };
    this.#spec = spec;
    this.#start = rowStart(spec.from);
    this.#end = spec.to.length === 0 ? null : rowStart(spec.to);
    this.#families = stores.map((store) => {
      const { source, settings, qualifiers, timeRange } = store;
      const scanner = new StoreScanner(source, this.#row, 'forward', store);
      scanner.begin(
        { settings, qualifiers, timeRange, ...read },
        moment.high,
        moment.low,
        moment.nowMs,
      );
      return {
        scanner,
        count: storeOffset === 0 ? newCount(store, moment) : null,
        isSought: false,
      };
    });
  }

  /** Adds to `rows`. Returns END at the end, READY for a pause, and WAIT if `load` is needed. */
  next(): SourceState {
    this.#work.begin(STEP, Infinity);
    while (this.rows < this.#spec.limit) {
      if (this.#work.isAtExaminedLimit) return READY;
      const state = this.#familyAt < 0 ? this.#toNextRow() : this.#judgeRow();
      if (state !== READY) return state;
    }
    return END;
  }

  /** Fetches what the last WAIT wanted. Rejects with IoException or CorruptionException. */
  async load(): Promise<void> {
    await this.#waiting?.load();
  }

  close(): void {
    for (const { scanner } of this.#families) scanner.close();
  }

  /** Lets a source count from the next row on, or else begins to judge that row. */
  #toNextRow(): SourceState {
    let first: Family | null = null;
    for (const family of this.#families) {
      const state = this.#advance(family);
      if (state === WAIT) return WAIT;
      if (state === SURVEYING) return READY;
      if (state === END) continue;
      const { cell } = family.scanner.source;
      if (first === null || compareRows(cell, first.scanner.source.cell) < 0) first = family;
    }
    if (first === null) return END;
    const { cell } = first.scanner.source;
    if (this.#end !== null && compareCellToKey(cell, this.#end) >= 0) return END;
    this.#work.examined++;
    if (this.#countInSource(first)) return READY;
    this.#row.set(cell.block, cell.rowAt, cell.rowLength);
    this.#familyAt = 0;
    this.#isRowCounted = false;
    return this.#judgeRow();
  }

  #advance(family: Family): SourceState | typeof SURVEYING {
    const { scanner } = family;
    const state = family.isSought ? scanner.advance() : scanner.source.seek(this.#start);
    this.#waiting = scanner;
    if (state === WAIT) return WAIT;
    family.isSought = true;
    scanner.state = state;
    return scanner.skipDeadRows(this.#spec, this.#work);
  }

  /** Counts rows of a family up to the next row of any other. Returns false if it counted none. */
  #countInSource({ scanner, count }: Family): boolean {
    if (count === null) return false;
    let end = this.#end;
    for (const { scanner: other } of this.#families) {
      if (other === scanner || other.state === END) continue;
      end = lesserRow(this.#otherRow, other.source.cell, end);
    }
    const wanted = Math.min(this.#spec.limit - this.rows, STEP.examinedMax);
    count.rowsLeft = wanted;
    scanner.countRows(count, end);
    const counted = wanted - count.rowsLeft;
    this.rows += counted;
    this.#work.examined += counted;
    return counted > 0;
  }

  #judgeRow(): SourceState {
    const { buf, length } = this.#row;
    for (; this.#familyAt < this.#families.length; this.#familyAt++) {
      const { scanner } = this.#families[this.#familyAt]!;
      if (!scanner.isInRow) {
        if (scanner.state === END || !sameRowAs(scanner.source.cell, buf, 0, length)) continue;
        scanner.startRow();
      }
      const state = scanner.readRow(this.#work);
      this.#waiting = scanner;
      if (state === ROW_WAIT) return WAIT;
      if (state === ROW_PAUSE) return READY;
      this.#isRowCounted ||= scanner.hasShownCell;
    }
    if (this.#isRowCounted) this.rows++;
    this.#familyAt = -1;
    return READY;
  }
}

function newCount({ settings, qualifiers, timeRange }: ScanStore, moment: ReadMoment): RowCount {
  const oldest = oldestUnexpired(settings.ttlSeconds, moment.nowMs);
  return {
    rowsLeft: 0,
    readHigh: moment.high,
    readLow: moment.low,
    qualifiers,
    showsTimes: ({ minTimestampHigh, minTimestampLow, maxTimestampHigh, maxTimestampLow }) =>
      !isLess(minTimestampHigh, minTimestampLow, oldest.high, oldest.low) &&
      (timeRange.isAllTime ||
        (compareToRange(timeRange, minTimestampHigh, minTimestampLow) === 0 &&
          compareToRange(timeRange, maxTimestampHigh, maxTimestampLow) === 0)),
  };
}
