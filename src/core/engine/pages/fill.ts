/** Reads rows into pages: a range by the scanner, and a marked row by the point reader. */
import { END, WAIT, compareBytes, isLess } from '../../../base/cell/index.ts';
import { justAfter } from '../../../base/model/index.ts';
import type { ReadSpec, Result, ScanSpec } from '../../../base/model/index.ts';
import { StoreException } from '../../../io/index.ts';
import { CellBatch, EXPIRING_MARKERS } from '../../../storage/region/index.ts';
import type { ReadMoment, Region, RegionRows } from '../../../storage/region/index.ts';
import type { TableState } from '../state/table_state.ts';
import { specOf } from './layout.ts';
import { PAGE_ROWS, PAGE_ROWS_MIN, ROW_LIMIT_MIN } from './limits.ts';
import type { Page, Point } from './page.ts';
import { PageBuilder } from './page_builder.ts';
import type { PageSet } from './page_set.ts';

const STEP = { resultsMax: 32, bytesMax: Infinity, examinedMax: 20_000 };
/** A fill gives up after so many cells, as among many deleted rows. */
const CELLS_MAX = 40_000;

/** The ordinary reads. They count no request. */
export interface RowSource {
  /** Returns undefined if it would have to wait. */
  get(
    region: Region,
    row: Uint8Array,
    spec: ReadSpec,
    moment: ReadMoment,
  ): Result | null | undefined;
  open(table: TableState, region: Region, spec: ScanSpec, moment: ReadMoment): RegionRows | null;
  /** As `open` for rows of the region, without any fast path. */
  openCells(region: Region, spec: ScanSpec, moment: ReadMoment): RegionRows;
}

/** One store of a region, as a read sees it. */
export interface PageView {
  readonly source: RowSource;
  readonly table: TableState;
  readonly region: Region;
  readonly set: PageSet;
  readonly moment: ReadMoment;
  /** Set if the read passes over the rows before the key that it asks for, whenever it is made. */
  readonly seeks: boolean;
}

type Rows = Pick<ScanSpec, 'from' | 'to' | 'reversed' | 'limit'>;

let builder: PageBuilder | undefined;

/**
 * Tries to add a page to the gap that has the key or, if `isReversed`, the keys just before it. If it meets
 * a row that fits no page, it returns the key after that row, and otherwise null.
 */
export function fill(
  given: PageView,
  key: Uint8Array,
  isReversed: boolean,
  readPoint: Point,
): Uint8Array | null {
  const view = viewToFill(given, readPoint);
  if (view === null) return null;
  const { set, region } = view;
  const before = isReversed ? set.findBefore(key) : set.find(key);
  const previous = set.pages[before];
  const gapFrom = previous?.to ?? region.startKey;
  const to = set.pages[before + 1]?.from ?? region.endKey;
  // Pages that all began at their keys would leave ever smaller gaps. So a gap is also tried from its start.
  const edge = previous ?? set;
  let from: Uint8Array | null = edge.isBeforeLongGap || view.seeks ? key : gapFrom;
  if (isReversed) from = startBefore(view, gapFrom, key);
  const built = from && read(view, { from, to, reversed: false, limit: PAGE_ROWS + 1 });
  edge.isBeforeLongGap = built?.refused !== null;
  if (built === null) return null;
  const unfitEnd = built.isUnfit ? justAfter(built.refused!) : null;
  const isShortOfKey = built.refused !== null && compareBytes(built.refused, key) <= 0;
  if (!built.isUnfit || built.rows >= PAGE_ROWS_MIN)
    set.add(from!, built.refused ?? to, built, isShortOfKey);
  return unfitEnd;
}

/**
 * A fill must see every commit that has no note any more. So a reader that lags fills at the read point,
 * for later readers. Returns null if that lags too.
 */
function viewToFill(view: PageView, readPoint: Point): PageView | null {
  const { set, moment } = view;
  const notes = set.notes!;
  const { high, low } = isLess(moment.high, moment.low, notes.high, notes.low) ? readPoint : moment;
  if (isLess(high, low, notes.high, notes.low) || set.store.hasFileAbove(high, low)) return null;
  notes.markUpTo(high, low);
  return { ...view, moment: { high, low, nowMs: moment.nowMs } };
}

/** Returns the start of a page that would end at `end`; null if its rows are not at hand. */
function startBefore(view: PageView, gapFrom: Uint8Array, end: Uint8Array): Uint8Array | null {
  const behind = read(view, { from: gapFrom, to: end, reversed: true, limit: PAGE_ROWS });
  if (behind === null) return null;
  return behind.refused === null && behind.rows < PAGE_ROWS ? gapFrom : behind.lastKey();
}

/** Returns the builder with the first rows of a range; null if they are not at hand, or cannot be read. */
function read(view: PageView, rows: Rows): PageBuilder | null {
  const built = begin(view);
  const batch = new CellBatch();
  batch.passTo(built);
  batch.form = built.needsCells ? 'packed' : 'borrowed';
  batch.rowBytesMax = ROW_LIMIT_MIN;
  // A scanner soon waits to read ahead, but a new one reads its first blocks at once.
  for (let rest = rows; ;) {
    const rowsBefore = built.rows;
    const state = unlessRefused(() => readUntilWait(view, rest, batch, built));
    if (state === END) return built;
    if (state !== WAIT || built.rows === rowsBefore) return null;
    const last = built.lastKey()!;
    const limit = rows.limit - built.rows;
    rest = rows.reversed ? { ...rows, to: last, limit } : { ...rows, from: justAfter(last), limit };
  }
}

/** Returns END once it has enough rows, WAIT, or undefined if the rows cannot be kept. */
function readUntilWait(
  { source, table, region, set, moment }: PageView,
  rows: Rows,
  batch: CellBatch,
  built: PageBuilder,
): typeof END | typeof WAIT | undefined {
  // Its blocks need a place in the cache only for a `getSync` that cannot read the disk.
  const spec = { ...specOf(set.layout!), ...rows, cacheBlocks: !set.budget.mayDisplace };
  let scanner = source.open(table, region, spec, moment);
  if (scanner === null) return END;
  const rowsBefore = built.rows;
  batch.reset();
  try {
    for (let cells = 0; cells < CELLS_MAX; cells += batch.examined) {
      batch.clear();
      const state = scanner.next(batch, STEP);
      if (EXPIRING_MARKERS.isMet) break;
      if (state === END || built.refused !== null) return END;
      if (state !== WAIT) continue;
      // The ordinary read may not need this block, so a later fill would wait for it again.
      if (built.rows === rowsBefore) {
        const loading = scanner;
        void loading
          .load()
          .catch(() => undefined)
          .finally(() => loading.close());
        scanner = null;
      }
      return WAIT;
    }
    return undefined;
  } finally {
    scanner?.close();
  }
}

/** Reads a marked row again. Returns false unless the page is still there, and now has that row. */
export function patch(view: PageView, page: Page, name: string): boolean {
  const { source, region, set, moment } = view;
  const key = Buffer.from(name, 'latin1');
  const built = begin(view);
  const found = unlessRefused(() => source.get(region, key, specOf(set.layout!), moment));
  // Loading a block may have evicted the page.
  if (found === undefined || page.chargedBytes === 0) return false;
  if (found !== null) built.addResult(found);
  if (built.isUnfit || EXPIRING_MARKERS.isMet) set.drop(page);
  else set.patch(page, name, key, built);
  return page.chargedBytes > 0;
}

function begin({ set, moment }: PageView): PageBuilder {
  EXPIRING_MARKERS.isMet = false;
  (builder ??= new PageBuilder()).begin(set.layout!, set.store, moment.nowMs);
  return builder;
}

/** Returns undefined for a damaged file or a row that is too large. A read that needs the row reports that. */
function unlessRefused<T>(readRows: () => T): T | undefined {
  try {
    return readRows();
  } catch (error) {
    if (error instanceof StoreException) return undefined;
    throw error;
  }
}
