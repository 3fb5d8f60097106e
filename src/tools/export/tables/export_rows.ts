/** Copies the rows of one scan into a part of an export, and counts them. */
import { TIMESTAMP_SIZE, TYPE_PUT, timestampAt, u32 } from '../../../base/cell/index.ts';
import { PACKED_CELL_HEADER, isOnHBase, scanOfRecords } from '../../../base/model/index.ts';
import type {
  PortableConnection,
  Result,
  ScanOptions,
  Scanner,
  TableDescription,
} from '../../../base/model/index.ts';
import { EmbeddedConnection, scanInto } from '../../../core/engine/index.ts';
import { yieldToLoop } from '../../../io/index.ts';
import { scanWithRecordTtls } from '../../../client/index.ts';
import type { RowSink } from '../../../storage/region/index.ts';
import { scanFor } from '../../common/index.ts';
import type { Work } from '../../common/index.ts';
import { SequenceSink } from '../formats/export_sinks.ts';
import type { ExportSink } from '../formats/export_sinks.ts';
import { ChangedCells } from './changed_cells.ts';
import type { ChangeBounds } from './changed_cells.ts';

const PAGE_ROWS = 500;
/** A scan into a sink ends its page at this size, so that the sink can write what it has. */
const PAGE_BYTES: number = 256 * 1024;

/** The rows and cells that a part has so far. A row in several results counts once. */
export interface PartCounts {
  rows: number;
  cells: number;
  puts: number;
}

export interface RowCopy {
  readonly store: PortableConnection;
  readonly work: Work;
  readonly table: TableDescription;
  readonly scan: ScanOptions;
  /** Selects among the scan's cells; null to take all. */
  readonly changes: ChangeBounds | null;
  readonly counts: PartCounts;
}

/** Adds the scan's rows to the sink. Throws InterruptedIOException, and what scan and sink throw. */
export async function copyRows(copy: RowCopy, sink: ExportSink): Promise<void> {
  const { store, work } = copy;
  const scan = scanOfRecords(copy.table, copy.scan);
  // Changes are selected by their write numbers, which only results have.
  if (store instanceof EmbeddedConnection && sink instanceof SequenceSink && copy.changes === null)
    return copyInPlace(copy, store, scan, sink);
  const table = store.table(copy.table.name);
  await using scanner = isOnHBase(store)
    ? scanWithRecordTtls(table, copy.table, scan)
    : scanFor(work, table, scan);
  await copyResults(copy, scanner, sink);
}

async function copyResults(copy: RowCopy, scanner: Scanner, sink: ExportSink): Promise<void> {
  const { store, work } = copy;
  const changes = copy.changes && new ChangedCells(copy.changes);
  for (;;) {
    const results = await scanner.nextBatch(PAGE_ROWS);
    // The next page's request is sent, and its response read, only while the event loop runs.
    if ('kind' in store) await yieldToLoop(work.env.timers);
    for (const result of changes?.select(results) ?? results) {
      const full = sink.add(result);
      if (full !== null) await full;
      countResult(copy, result);
    }
    if (results.length === 0) break;
    work.rows += results.length;
    work.check();
  }
}

/** Lets the engine's scan write each row as a record, from where the row lies. */
async function copyInPlace(
  copy: RowCopy,
  { engine }: EmbeddedConnection,
  scan: ScanOptions,
  sink: SequenceSink,
): Promise<void> {
  const { work, counts } = copy;
  const { records } = sink;
  const counting: RowSink = {
    addPlain(row, shape) {
      records.addPlain(row, shape);
      counts.rows++;
      counts.cells += row.cells;
      counts.puts += row.cells;
      work.rows++;
    },
    addResult(result) {
      records.addResult(result);
      countResult(copy, result);
      work.rows++;
    },
  };
  const options = { ...scan, maxResultSizeBytes: PAGE_BYTES };
  const pages = scanInto(engine, copy.table.name, options, counting, () => work.check());
  try {
    while ((await pages.fetch(PAGE_ROWS)) !== null) {
      await sink.writeIfDue();
      work.check();
    }
  } finally {
    pages.close();
  }
}

function countResult({ counts, scan }: RowCopy, result: Result): void {
  counts.puts += scan.raw === true ? countPuts(result) : result.size;
  counts.cells += result.size;
  if (!result.partial) counts.rows++;
}

function countPuts({ packed }: Result): number {
  let puts = 0;
  for (let at = 0; at < packed.length; at += PACKED_CELL_HEADER + u32(packed, at)) {
    if (packed[timestampAt(packed, at + PACKED_CELL_HEADER) + TIMESTAMP_SIZE] === TYPE_PUT) puts++;
  }
  return puts;
}
