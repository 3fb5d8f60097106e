/**
 * Commits staged rows through the WAL, in the order in which they came. Many rows share a commit, and
 * a record is always in the commit of its index entries.
 */
import { copyRange, laterCellEnd, laterCellsAt, sharedSizeOf } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import { chooseDurability } from '../commit/commit_options.ts';
import type { CommitPart } from '../commit/commit_queue.ts';
import { NATIVE_TIMING } from '../commit/row_times.ts';
import type { RegionServer } from '../region_server.ts';
import type { TableState } from '../state/table_state.ts';
import { seeTable } from '../write/locked_commit.ts';
import { GROUP_BYTES } from '../write/put_group.ts';
import { lacksSpace, withKept } from './kept_rows.ts';
import {
  EDIT_HEADER_SIZE,
  ROW_HEADER_SIZE,
  editCells,
  editEnd,
  editFamily,
  keyOf,
  type PackedRow,
} from './packed_row.ts';
import type { Piece } from './row_merge.ts';

/** Returns whether the memstores take each commit, if no record and its entries exceed this size. */
export const fitsMemstores = ({ settings }: RegionServer, recordBytesMax: number): boolean =>
  GROUP_BYTES + recordBytesMax <= Math.min(settings.memstoreBytes, settings.regionMemstoreBytes);

/**
 * Commits rows with distinct keys that are new to the table, in which each record follows its entries.
 * `durability` is 0 for that of the families. Returns the number of rows once they are acknowledged.
 * Throws what a put throws; the commits before that stay, and the error counts their rows.
 */
export async function logRows(
  engine: RegionServer,
  table: TableState,
  rows: Piece,
  durability: number,
): Promise<number> {
  let count = 0;
  let entries = 0;
  try {
    for (let group; (group = takeGroup(table, rows)).length > 0; count += group.length) {
      await commitGroup(engine, table, group, durability);
      for (const row of group) if (findIndexFamily(table, row) >= 0) entries++;
    }
  } catch (error) {
    if (count === 0 && !lacksSpace(error)) throw error;
    throw withKept(error, `Table ${table.name} keeps the first ${count - entries} row(s)`);
  }
  await engine.rows.acknowledged(engine.readPoint.appliedTso);
  return count;
}

/** Returns the rows of the next commit; none at the end. */
function takeGroup(table: TableState, rows: Piece): PackedRow[] {
  const group: PackedRow[] = [];
  let isEntry = false;
  for (let bytes = 0; (bytes < GROUP_BYTES || isEntry) && rows.next();) {
    const { buf, words, at } = rows;
    group.push({ buf, words, at });
    bytes += measureCells(rows);
    isEntry = findIndexFamily(table, rows) >= 0;
  }
  invariant(!isEntry, 'an index entry is followed by its record');
  return group;
}

/** Returns the position of the family if the row is an index entry, and -1 for a record. */
function findIndexFamily({ families }: TableState, { words, at }: PackedRow): number {
  const family = editFamily(words, at + ROW_HEADER_SIZE);
  return families[family]!.settings.index === undefined ? -1 : family;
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
async function commitGroup(
  engine: RegionServer,
  table: TableState,
  group: readonly PackedRow[],
  requested: number,
): Promise<void> {
  const { queue, rows } = engine;
  const buffers: MutationBuffer[] = [];
  const take = (): MutationBuffer => buffers[buffers.push(rows.take()) - 1]!;
  const commit = (parts: readonly CommitPart[]): void => {
    const durability = Math.max(
      ...parts.map((one) => chooseDurability(table, one.mutation, 0, requested, engine.durability)),
    );
    queue.commitParts(parts, rows.sharedOptions.of(durability, NATIVE_TIMING));
  };
  try {
    await rows.commitAfterQueued(() => ({
      tables: [seeTable(table)],
      rows: [],
      ownsIntents: false,
      hasEntries: true,
      prepare: () => buildParts(table, group, take),
      commit,
    }));
  } finally {
    for (const buffer of buffers) rows.release(buffer);
  }
}

/** Each index gets parts of its own, which spares the commit a sort by family. */
function buildParts(
  table: TableState,
  group: readonly PackedRow[],
  take: () => MutationBuffer,
): CommitPart[] {
  const parts: (CommitPart & { readonly indexFamily: number })[] = [];
  for (const row of group) {
    const region = table.regions.length === 1 ? table.regions[0]! : table.regionOf(keyOf(row));
    const indexFamily = findIndexFamily(table, row);
    let part = parts.find((one) => one.region === region && one.indexFamily === indexFamily);
    if (part === undefined) {
      part = { table, region, mutation: take(), indexFamily, needsLog: indexFamily >= 0 };
      parts.push(part);
    }
    unpackRow(row, part.mutation);
  }
  return parts;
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
