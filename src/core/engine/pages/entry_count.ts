/**
 * Counts a range of an index by its entries alone, if none is stale. A complete index lacks no entry,
 * and each record has its own. So if it has just as many as the table has records with the bounded
 * fields, it has no other. Pages give both totals without a look at a row.
 */
import { END, afterPrefix, isLess } from '../../../base/cell/index.ts';
import { filterMaker, mustPassAll, singleColumnValueFilter } from '../../../base/filter/index.ts';
import { normalizeScan } from '../../../base/model/index.ts';
import type { IndexEntries, ScanSpec } from '../../../base/model/index.ts';
import type { FoldedRange } from '../../../base/model/fold_spec.ts';
import { bitOf } from '../../../base/model/page_row.ts';
import { CellBatch, type ReadMoment } from '../../../storage/region/index.ts';
import type { TableState } from '../state/table_state.ts';
import { PATCH_CELLS, PageScan } from './page_scan.ts';
import type { PageSet } from './page_set.ts';
import type { Pages } from './pages.ts';

/** A count takes one step of about 2 ms at most. */
const STEP = { resultsMax: Infinity, bytesMax: Infinity, examinedMax: 20_000 };
/** The totals may cost what the lookups of earlier calls have, which is this for each entry. */
const CELLS_PER_ENTRY: number = PATCH_CELLS;
const PROOFS_MAX = 8;
/** The check of an entry costs as much as filling so many rows. */
const ROWS_PER_ENTRY = 4;
const ROW_BYTES_USUAL = 100;

/** Whether an index has stale entries, for the reads that need the same columns. */
interface Proof {
  readonly entries: ScanSpec;
  readonly records: ScanSpec;
  /** What the totals may still cost, in the cells that a scanner looks at meanwhile. */
  allowance: number;
  /** The totals were equal, or not, while these stores had these `changes`, and during this time. */
  holds: boolean;
  sets: readonly WeakRef<PageSet>[];
  changes: readonly number[];
  fromMs: number;
  untilMs: number;
}

interface Counter {
  readonly pages: Pages;
  readonly table: TableState;
  readonly moment: ReadMoment;
  readonly batch: CellBatch;
}

const COUNTED = new CellBatch();
const PROOFS = new WeakMap<IndexEntries, Map<string, Proof>>();

/**
 * Returns the number of records in the range that have the required columns; null if an entry may be
 * stale, or if pages do not tell at once.
 */
export function countEntries(
  { pages, table, moment }: Omit<Counter, 'batch'>,
  entries: IndexEntries,
  range: FoldedRange,
  required: readonly string[],
): number | null {
  const { settings } = table.families[table.knownFamilyIndex(entries.index.family)] ?? {};
  if (entries.columns.length > 1 && settings?.isCompleteIndex !== true) return null;
  const proofs = PROOFS.getOrInsertComputed(entries, () => new Map());
  if (proofs.size > PROOFS_MAX) proofs.clear();
  const proof = proofs.getOrInsertComputed(`${range.bounded}${JSON.stringify(required)}`, () =>
    proofOf(entries, [
      ...entries.columns.slice(0, range.bounded).map(({ name }) => name),
      ...required,
    ]),
  );
  const counter = { pages, table, moment, batch: COUNTED };
  const sets = setsOf(counter, proof);
  const isKnown = sets !== null && isCurrent(proof, sets, moment);
  if (sets === null || (isKnown && !proof.holds)) return null;
  const [from, to] = [range.from, range.to].map((bound) => Buffer.concat([entries.prefix, bound]));
  const inRange = count(counter, { ...proof.entries, from: from!, to: to! })?.rows ?? null;
  if (isKnown || inRange === null) return inRange;
  return prove(counter, entries, proof, sets, inRange) ? inRange : null;
}

/**
 * Lets a count that had to check its records pay towards the pages of the totals, which no other read
 * may need. It does not if those could never fit the cache.
 */
export function fundCount(
  pages: Pages,
  table: TableState,
  entries: IndexEntries,
  rows: number,
): void {
  const last = table.regions.at(-1)!;
  const sets = [
    ...table.regions.map((region) => pages.setOf(table, region, entries.columns[0]!.family)),
    pages.setOf(table, last, entries.index.family),
  ].filter((set) => set !== null);
  const allRows = sets.reduce((sum, { store }) => sum + store.rowsMax, 0);
  if (!pages.budget.couldHold(ROW_BYTES_USUAL * allRows)) return;
  for (const set of sets) pages.earn(set, Math.ceil((ROWS_PER_ENTRY * rows) / sets.length));
}

function proofOf(entries: IndexEntries, needed: readonly string[]): Proof {
  const from = entries.startOf([]);
  const filters = needed.map((column) =>
    singleColumnValueFilter(column as `${string}:${string}`, 'GREATER_OR_EQUAL', '', {
      filterIfMissing: true,
    }),
  );
  const filter = filterMaker({ ...mustPassAll(), filters });
  return {
    entries: { ...normalizeScan(entries.read), from, to: afterPrefix(from), onlyValues: true },
    records: { ...normalizeScan({ columns: needed }), filter, onlyValues: true },
    ...{ allowance: 0, holds: false, sets: [], changes: [], fromMs: 0, untilMs: 0 },
  };
}

/** Returns the stores of the totals; null unless each has pages, and no later commit than the reader. */
function setsOf({ pages, table, moment }: Counter, { entries, records }: Proof): PageSet[] | null {
  if (records.families!.length > 1) return null;
  const sets: PageSet[] = [];
  const first = table.regions.indexOf(table.regionOf(entries.from));
  for (const [i, region] of table.regions.entries()) {
    for (const { families } of i < first ? [records] : [records, entries]) {
      const set = pages.setOf(table, region, families![0]!.family);
      if (set === null || !pages.catchUp(table, region, set, moment)) return null;
      if (isLess(moment.high, moment.low, set.notes!.high, set.notes!.low)) return null;
      sets.push(set);
    }
  }
  return sets;
}

const isCurrent = (proof: Proof, sets: readonly PageSet[], { nowMs }: ReadMoment): boolean =>
  proof.fromMs <= nowMs &&
  nowMs <= proof.untilMs &&
  sets.length === proof.sets.length &&
  sets.every((set, i) => set === proof.sets[i]!.deref() && set.changes === proof.changes[i]);

function prove(
  counter: Counter,
  { columns }: IndexEntries,
  proof: Proof,
  sets: readonly PageSet[],
  inRange: number,
): boolean {
  let cost = 0;
  for (const { pages, markedRows } of sets) cost += pages.length + PATCH_CELLS * markedRows;
  proof.allowance = Math.min(
    proof.allowance + CELLS_PER_ENTRY * (inRange + 1),
    cost + STEP.examinedMax,
  );
  if (proof.allowance < cost) return false;
  const { fills } = counter.pages;
  const totals = [proof.records, proof.entries].map((spec) => {
    const total = count(counter, spec);
    // Fills have their own account.
    if (counter.pages.fills === fills) proof.allowance -= counter.batch.examined;
    return total;
  });
  const [records, entries] = totals;
  if (!records || !entries) return false;
  // A record with a value of another length has no entry, and would make up for a stale one.
  const layout = sets[0]!.layout!;
  const fits = columns.every(({ name, size }) => {
    const column = layout.find(name);
    return column >= 0 && layout.sizes[column] === size && (records.misfits & bitOf(column)) === 0;
  });
  proof.sets = sets.map((set) => new WeakRef(set));
  proof.changes = sets.map(({ changes }) => changes);
  proof.fromMs = counter.moment.nowMs;
  proof.untilMs = Math.min(records.untilMs, entries.untilMs);
  return (proof.holds = fits && records.rows === entries.rows);
}

/** Returns null unless pages have all rows of the scan. */
function count(
  { pages, table, moment, batch }: Counter,
  spec: ScanSpec,
): { rows: number; untilMs: number; misfits: number } | null {
  const scan = new PageScan(pages, table, spec, moment, true, null);
  batch.passedRows = 0;
  if (scan.next(batch, STEP) !== END || scan.isIncomplete) return null;
  return { rows: batch.passedRows, untilMs: scan.untilMs, misfits: scan.misfits };
}
