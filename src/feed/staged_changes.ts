/** The cells of a transaction that was committed as files: read from those, a piece at a time. */
import { WAIT, READY } from '../cell/index.ts';
import { readerStampOf } from '../engine/index.ts';
import type { RegionServer } from '../engine/index.ts';
import { BlockCache, HFileReader } from '../hfile/index.ts';
import type { FileRecord } from '../manifest/index.ts';
import type { Change, ChangeCell, ChangedTable } from '../model/change.ts';
import { changeCell } from './change_cell.ts';
import { gapFor, tablesOfFiles } from './gaps.ts';
import type { FeedNames } from './names.ts';

const PIECE_CELLS = 5_000;
const PIECE_BYTES: number = 4 * 1024 * 1024;
/** A row may make a piece so many times as large. */
const ROW_PIECES_MAX = 16;

interface CommitHead {
  readonly kind: 'commit';
  readonly tso: bigint;
  readonly label: string | null;
  readonly txnId: bigint | null;
}

/** A gap if a file has gone: a compaction has taken its cells over, and nobody kept it for the feed. */
export async function* stagedChanges(
  server: RegionServer,
  commit: CommitHead,
  names: FeedNames,
  wanted: ReadonlySet<string> | null,
): AsyncGenerator<Change> {
  const { tso } = commit;
  await server.installer.whenRecorded();
  const record = await recordedFiles(server, commit.txnId);
  const files = filesOf(server, tso);
  const found = new Set(files.map(({ path }) => path));
  if (record === null || record.some((path) => !found.has(path))) {
    const names = record === null ? null : tablesOfFiles(server.manifest, record);
    const gap = gapFor({ kind: 'gap', first: tso, last: tso, tables: names }, wanted);
    if (gap !== null) yield gap;
    return;
  }
  const release = server.files.hold(files.map(({ path }) => path));
  const tables = new Map<string, ChangedTable>();
  let seq = 0;
  let piece: ChangeCell[] = [];
  let bytes = 0;
  try {
    for (const id of new Set(files.map(({ tableId }) => tableId))) {
      const own = files.filter(({ tableId }) => tableId === id);
      const { name } = names.table(id, own[0]!.familyId);
      if (wanted !== null && !wanted.has(name)) continue;
      tables.set(name, { families: names.familiesAt(id, tso), hasBefore: false });
      for await (const cell of byRow(own, (file) => cellsOf(server, file, names))) {
        if (endsBefore(cell, piece, bytes)) {
          yield { ...commit, seq, cells: piece, tables, before: null, isLast: false };
          seq += piece.length;
          piece = [];
          bytes = 0;
        }
        piece.push(cell);
        bytes += cell.row.length + cell.qualifier.length + cell.value.length;
      }
    }
  } finally {
    await release();
  }
  if (piece.length > 0) yield { ...commit, seq, cells: piece, tables, before: null, isLast: true };
}

/** Events of rows are made of a piece, so it ends with a row, unless that is huge. */
function endsBefore(cell: ChangeCell, piece: readonly ChangeCell[], bytes: number): boolean {
  const fill = Math.max(piece.length / PIECE_CELLS, bytes / PIECE_BYTES);
  return fill >= ROW_PIECES_MAX || (fill >= 1 && Buffer.compare(cell.row, piece.at(-1)!.row) !== 0);
}

/** The cells of a table's files in the order of their rows. A file is open only while the rows are its own. */
async function* byRow(
  files: readonly FileRecord[],
  read: (file: FileRecord) => AsyncGenerator<ChangeCell, void>,
): AsyncGenerator<ChangeCell> {
  const heads: { row: Uint8Array; cell?: ChangeCell; rest: AsyncGenerator<ChangeCell, void> }[] =
    files.map((file) => ({ row: file.firstRow ?? EMPTY, rest: read(file) }));
  heads.sort((a, b) => Buffer.compare(a.row, b.row));
  try {
    for (let head = heads[0]; head !== undefined; head = heads[0]) {
      if (head.cell !== undefined) yield head.cell;
      const next = await head.rest.next();
      heads.shift();
      if (next.done === true) continue;
      const { row } = next.value;
      const at = heads.findIndex((other) => Buffer.compare(other.row, row) >= 0);
      heads.splice(at < 0 ? heads.length : at, 0, { row, cell: next.value, rest: head.rest });
    }
  } finally {
    for (const { rest } of heads) await rest.return();
  }
}

/** Each physical file of the commit once, by table, family and first row. */
function filesOf(server: RegionServer, tso: bigint): FileRecord[] {
  const byPath = new Map<string, FileRecord>();
  for (const record of server.manifest.all('file')) {
    if (record.stamp?.writeNumber !== tso || record.kind === 'staged') continue;
    // A file is read whole, also where a split has left references to its halves.
    const known = byPath.get(record.path);
    if (
      known === undefined ||
      Buffer.compare(record.firstRow ?? EMPTY, known.firstRow ?? EMPTY) < 0
    ) {
      byPath.set(record.path, record);
    }
  }
  return [...byPath.values()].sort(
    (a, b) =>
      a.tableId - b.tableId ||
      a.familyId - b.familyId ||
      Buffer.compare(a.firstRow ?? EMPTY, b.firstRow ?? EMPTY) ||
      (a.path < b.path ? -1 : 1),
  );
}

const EMPTY: Uint8Array = new Uint8Array(0);

/** The paths that the transaction was made of, from its record; null: the record was forgotten. */
async function recordedFiles(
  server: RegionServer,
  txnId: bigint | null,
): Promise<readonly string[] | null> {
  if (txnId === null) return null;
  const setting = server.manifest.get('transaction', txnId);
  return setting === undefined ? null : Buffer.from(setting.detail).toString('utf8').split('\n');
}

async function* cellsOf(
  server: RegionServer,
  file: FileRecord,
  names: FeedNames,
): AsyncGenerator<ChangeCell, void> {
  const { name: table, families } = names.table(file.tableId, file.familyId);
  const family = families.get(file.familyId) ?? `#${file.familyId}`;
  const stamp = readerStampOf(file);
  const path = server.layout.resolve(file.path);
  const reader = await HFileReader.open(server.env.fs, path, new BlockCache(1 << 20), { stamp });
  try {
    const cursor = reader.cursor({ cacheBlocks: false, sequential: true });
    let state = cursor.seekToFirst();
    for (; state === WAIT; state = cursor.seekToFirst()) await cursor.load();
    while (state === READY) {
      const { block, at, length } = cursor.cell;
      yield changeCell(block, at, length, table, family);
      state = cursor.next();
      for (; state === WAIT; state = cursor.next()) await cursor.load();
    }
    cursor.close();
  } finally {
    await reader.close();
  }
}
