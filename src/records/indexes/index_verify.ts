/** Compares an index with its records. */
import type { OwnTable } from '../../base/calls/index.ts';
import { equalBytes } from '../../base/cell/index.ts';
import { IndexNotReadyException, incompleteIndexesOf } from '../../base/model/index.ts';
import type {
  IndexEntries,
  PortableConnection,
  Result,
  SteadyReads,
} from '../../base/model/index.ts';
import { toError } from '../../io/index.ts';
import type { OnProgress } from './index_admin.ts';
import { openReads } from './index_view.ts';
import { KnownIndexes } from './known_indexes.ts';
import { pagesOf } from './record_places.ts';
import { ownTable } from '../own_table.ts';

interface IndexReport {
  /** The rows that have the first field of the index. */
  readonly records: number;
  /** Those among them that lack their entry, and that reads through the index would miss. */
  readonly missing: number;
  /** The entries that no record needs. Reads ignore them. */
  readonly stale: number;
  /** Why the first record that does not fit the index has no entry. All such are `missing`. */
  readonly refusal?: string;
}

/** Compares an index with its records, at one read point if the store has one. */
export async function verifyIndex(
  db: PortableConnection,
  table: string,
  name: string,
  onProgress?: OnProgress,
): Promise<IndexReport> {
  const described = await db.admin.describeTable(table);
  const entries = KnownIndexes.of(db, table, described).entriesOf(name);
  const isIncomplete = incompleteIndexesOf(described).some((one) => one.name === name);
  if (entries.index.state !== 'ready')
    throw new IndexNotReadyException(
      `Cannot verify index ${name} of table ${table}: it is ${entries.index.state}`,
    );
  const reads = await openReads(ownTable(db, table) as OwnTable, undefined);
  try {
    let [records, entered, missing, found] = [0, 0, 0, 0];
    let refusal: string | undefined;
    const columns = entries.columns.map((column) => column.name);
    for await (const page of pagesOf(reads, { columns })) {
      const whole = page.filter((record) => {
        try {
          return entries.rowOfRecord(record) !== null;
        } catch (error) {
          refusal ??= toError(error).message;
          records++;
          missing++;
          return false;
        }
      });
      let lacking = await withoutEntry(reads, entries, whole);
      // On Apache HBase, a writer may have moved an entry since the scan.
      if (lacking.length > 0) {
        const again = await reads.getMany(
          lacking.map(({ row }) => row),
          { columns },
        );
        lacking = await withoutEntry(
          reads,
          entries,
          again.filter((record) => record !== null),
        );
      }
      records += whole.length;
      entered += whole.length - lacking.length;
      // The reads of an incomplete index find these among the records.
      missing += lacking.filter(
        (record) => !isIncomplete || !entries.valuesOf(record).includes(null),
      ).length;
      onProgress?.({ index: name, records, isDone: false });
    }
    const all = { ...entries.read, prefix: entries.startOf([]) };
    for await (const page of pagesOf(reads, all)) {
      for (const entry of page) found += entry.size;
      found -= await countSpares(reads, entries, page);
    }
    const report = { records, missing, stale: Math.max(0, found - entered) };
    return refusal === undefined ? report : { ...report, refusal };
  } finally {
    reads.release();
  }
}

/** Returns how many of these entries are spare ones, which their records may yet need. */
async function countSpares(
  reads: SteadyReads,
  entries: IndexEntries,
  page: readonly Result[],
): Promise<number> {
  const candidates = page.filter(({ row }) => entries.mayLack(row));
  if (candidates.length === 0) return 0;
  const records = await reads.getMany(
    candidates.map(({ firstValue }) => firstValue),
    { columns: entries.columns.map(({ name }) => name) },
  );
  return candidates.filter(({ row }, i) => {
    const record = records[i];
    return record && entryRowOf(entries, record) !== null && entries.isSpareOf(row, record);
  }).length;
}

const entryRowOf = (entries: IndexEntries, record: Result): Uint8Array | null =>
  entries.storedRowOf(entries.valuesOf(record), record.row);

async function withoutEntry(
  reads: SteadyReads,
  entries: IndexEntries,
  all: readonly Result[],
): Promise<Result[]> {
  const records = all.filter((record) => entryRowOf(entries, record) !== null);
  const found = await reads.getMany(
    records.map((record) => entryRowOf(entries, record)!),
    entries.read,
  );
  return records.filter(
    ({ row }, i) => found[i]?.cells.some(({ value }) => equalBytes(value, row)) !== true,
  );
}
