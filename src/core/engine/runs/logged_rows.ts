/**
 * Commits staged rows through the WAL, in the order in which they came. Many rows share a commit, and
 * a record is always in the commit of its index entries.
 */
import { copyRange, laterCellEnd, laterCellsAt, sharedSizeOf } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import { MutationBuffer } from '../../../storage/region/index.ts';
import { chooseDurability } from '../commit/commit_options.ts';
import type { CommitPart } from '../commit/commit_queue.ts';
import { NATIVE_TIMING } from '../commit/row_times.ts';
import type { RegionServer } from '../region_server.ts';
import type { TableState } from '../state/table_state.ts';
import { seeTable, type WritePlan } from '../write/locked_commit.ts';
import { GROUP_BYTES } from '../write/put_group.ts';
import { EDIT_HEADER_SIZE, ROW_HEADER_SIZE, editCells, editEnd, editFamily } from './packed_row.ts';
import { keyOf, type PackedRow } from './packed_row.ts';
import type { Piece } from './row_merge.ts';

/** Returns whether the memstores take each commit, if no record and its entries exceed this size. */
export const fitsMemstores = ({ settings }: RegionServer, recordBytesMax: number): boolean =>
  GROUP_BYTES + recordBytesMax <= Math.min(settings.memstoreBytes, settings.regionMemstoreBytes);

/**
 * Commits rows with distinct keys that are new to the table, in which each record follows its entries.
 * `durability` is 0 for that of the families. Returns the number of rows once they are acknowledged.
 * Throws what a put throws; the commits before that stay.
 */
export async function logRows(
  engine: RegionServer,
  table: TableState,
  rows: Piece,
  durability: number,
): Promise<number> {
  let count = 0;
  for (let group; (group = takeGroup(table, rows)).length > 0; count += group.length) {
    const taken = group;
    await engine.rows.commitAfterQueued(() => planCommit(engine, table, taken, durability));
  }
  await engine.rows.acknowledged(engine.readPoint.appliedTso);
  return count;
}

/** Returns the rows of the next commit; none at the end. */
function takeGroup({ families }: TableState, rows: Piece): PackedRow[] {
  const group: PackedRow[] = [];
  let isEntry = false;
  for (let bytes = 0; (bytes < GROUP_BYTES || isEntry) && rows.next();) {
    const { buf, words, at } = rows;
    group.push({ buf, words, at });
    bytes += measureCells(rows);
    isEntry = families[editFamily(words, at + ROW_HEADER_SIZE)]!.settings.index !== undefined;
  }
  invariant(!isEntry, 'an index entry is followed by its record');
  return group;
}

/** Returns the size of a row's cells as KeyValues, by which the limits of a commit count. */
function measureCells({ buf, words, at }: PackedRow): number {
  const end = at + words.getInt32(at);
  let bytes = end - at;
  for (let edit = at + ROW_HEADER_SIZE; edit < end; edit = editEnd(words, edit))
    bytes += (editCells(words, edit) - 1) * sharedSizeOf(buf, edit + EDIT_HEADER_SIZE);
  return bytes;
}

/** Locks no row: nothing else writes the table, and a new row has no old values to read. */
function planCommit(
  engine: RegionServer,
  table: TableState,
  group: readonly PackedRow[],
  requested: number,
): WritePlan<void> {
  const prepare = (): CommitPart[] => {
    const parts: CommitPart[] = [];
    const needsLog = table.current.indexes !== null;
    for (const row of group) {
      const region = table.regionOf(keyOf(row));
      let part = parts.findLast((one) => one.region === region);
      if (part === undefined)
        parts.push((part = { table, region, mutation: new MutationBuffer(), needsLog }));
      unpackRow(row, part.mutation);
    }
    return parts;
  };
  const commit = (parts: readonly CommitPart[]): void => {
    const durability = Math.max(
      ...parts.map((one) => chooseDurability(table, one.mutation, 0, requested, engine.durability)),
    );
    engine.queue.commitParts(parts, engine.rows.sharedOptions.of(durability, NATIVE_TIMING));
  };
  const tables = [seeTable(table)];
  return { tables, rows: [], ownsIntents: false, hasEntries: true, prepare, commit };
}

function unpackRow({ buf, words, at }: PackedRow, edits: MutationBuffer): void {
  const rowEnd = at + words.getInt32(at);
  for (let header = at + ROW_HEADER_SIZE; header < rowEnd; header = editEnd(words, header)) {
    const from = header + EDIT_HEADER_SIZE;
    const end = editEnd(words, header);
    let laterAt = editCells(words, header) === 1 ? end : laterCellsAt(buf, from);
    edits.addKeyValue(editFamily(words, header), buf, from, laterAt - from);
    edits.reserve(end - laterAt);
    copyRange(buf, words, laterAt, edits.buf, edits.words, edits.end, end - laterAt);
    for (const sharedSize = sharedSizeOf(buf, from); laterAt < end;) {
      const size = laterCellEnd(buf, laterAt) - laterAt;
      edits.joinWritten(size, sharedSize);
      laterAt += size;
    }
  }
}
