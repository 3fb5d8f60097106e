/** Compares an index with its records. */
import { equalBytes } from '../../cell/index.ts';
import { IndexNotReadyException } from '../../model/index.ts';
import type {
  IndexEntries,
  PortableConnection,
  Result,
  SteadyReads,
  Table,
} from '../../model/index.ts';
import type { OnProgress } from './index_admin.ts';
import { openReads } from './index_view.ts';
import { KnownIndexes } from './known_indexes.ts';
import { ownTable } from '../own_table.ts';

const VERIFY_ROWS = 1000;

interface IndexReport {
  /** The rows that have all fields of the index. */
  readonly records: number;
  /** Those among them that lack their entry. Reads through the index would miss them. */
  readonly missing: number;
  /** The entries that no record needs. Reads ignore them. */
  readonly stale: number;
}

/** Compares an index with its records, at one read point if the store has one. */
export async function verifyIndex(
  db: PortableConnection,
  table: string,
  name: string,
  onProgress?: OnProgress,
): Promise<IndexReport> {
  const entries = KnownIndexes.of(db, table, await db.admin.describeTable(table)).entriesOf(name);
  if (entries.index.state !== 'ready')
    throw new IndexNotReadyException(
      `Cannot verify index ${name} of table ${table}: it is ${entries.index.state}`,
    );
  const reads = await openReads(ownTable(db, table) as Table, undefined);
  try {
    let [records, missing, found] = [0, 0, 0];
    const columns = entries.columns.map((column) => column.name);
    for await (const page of pagesOf(reads, { columns })) {
      const whole = page.filter((record) => entries.rowOfRecord(record) !== null);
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
      missing += lacking.length;
      onProgress?.({ index: name, records, isDone: false });
    }
    const all = { ...entries.read, prefix: entries.startOf([]) };
    for await (const page of pagesOf(reads, all)) for (const entry of page) found += entry.size;
    return { records, missing, stale: Math.max(0, found - records + missing) };
  } finally {
    reads.release();
  }
}

async function* pagesOf(reads: SteadyReads, options: object): AsyncGenerator<Result[]> {
  for (let start: Uint8Array | string = ''; ;) {
    const page: Result[] = await reads.scan({
      ...options,
      start,
      startInclusive: false,
      limit: VERIFY_ROWS,
    });
    yield page;
    if (page.length < VERIFY_ROWS) return;
    start = page.at(-1)!.row;
  }
}

async function withoutEntry(
  reads: SteadyReads,
  entries: IndexEntries,
  all: readonly Result[],
): Promise<Result[]> {
  const records = all.filter((record) => entries.rowOfRecord(record) !== null);
  const found = await reads.getMany(
    records.map((record) => entries.rowOfRecord(record)!),
    entries.read,
  );
  return records.filter(
    ({ row }, i) => found[i]?.cells.some(({ value }) => equalBytes(value, row)) !== true,
  );
}
