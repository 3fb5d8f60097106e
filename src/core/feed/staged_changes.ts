/**
 * The changes of a transaction that was committed as files, a piece at a time. Its cells come from
 * those files, and its old rows from the tables' history, which is kept as long as the files are
 * (`LogArchive#historyNeededFrom`).
 */
import { WAIT, READY } from '../../base/cell/index.ts';
import { readerStampOf } from '../engine/index.ts';
import type { FeedHost } from '../engine/index.ts';
import { BlockCache, HFileReader } from '../../storage/hfile/index.ts';
import type { FileRecord } from '../../storage/manifest/index.ts';
import type { Change, ChangeCell, ChangedTable, CommitChange } from '../../base/model/change.ts';
import { changeCell } from './change_cell.ts';
import { gapFor, tablesOfFiles } from './gaps.ts';
import type { FeedNames } from './names.ts';
import { PastRows } from './past_rows.ts';
import { isVersionMarker } from './row_events.ts';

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

/** Returns the commit's pieces, or a gap if one of its files was compacted and not archived. */
export async function* stagedChanges(
  engine: FeedHost,
  commit: CommitHead,
  names: FeedNames,
  wanted: ReadonlySet<string> | null,
): AsyncGenerator<Change> {
  const { tso } = commit;
  await engine.installer.whenRecorded();
  const record = await recordedFiles(engine, commit.txnId);
  const all = filesOf(engine, tso);
  const found = new Set(all.map(({ path }) => path));
  if (record === null || record.some((path) => !found.has(path))) {
    const names = record === null ? null : tablesOfFiles(engine.manifest, record);
    const gap = gapFor({ kind: 'gap', first: tso, last: tso, tables: names }, wanted);
    if (gap !== null) yield gap;
    return;
  }
  const files = all.filter(
    ({ tableId, familyId }) => !names.table(tableId, familyId).entries.has(familyId),
  );
  const release = engine.files.hold(files.map(({ path }) => path));
  const hold = engine.pins.hold(tso - 1n, 'change feed');
  const pieces = new Pieces(commit);
  try {
    for (const id of new Set(files.map(({ tableId }) => tableId))) {
      const own = files.filter(({ tableId }) => tableId === id);
      const { name } = names.table(id, own[0]!.familyId);
      if (wanted !== null && !wanted.has(name)) continue;
      const past = names.logsOldRowsAt(id, tso) ? PastRows.open(engine, id, tso - 1n) : null;
      pieces.tables.set(name, { families: names.familiesAt(id, tso), hasBefore: past !== null });
      const cells = byRow(own, (file) => cellsOf(engine, file, names));
      // A part of a row would not give the row after the commit.
      for await (const row of wholeRows(cells, past === null ? ROW_PIECES_MAX : Infinity)) {
        if (pieces.isFull) yield pieces.take(false);
        const versions = 1 + row.filter(isVersionMarker).length;
        pieces.add(row, past === null ? null : await past.read(row[0]!.row, versions));
      }
    }
  } finally {
    hold.release();
    await release();
  }
  if (!pieces.isEmpty) yield pieces.take(true);
}

const sizeOf = ({ row, qualifier, value }: ChangeCell): number =>
  row.length + qualifier.length + value.length;

/** Returns how many pieces so many cells and bytes fill. */
const piecesFilled = (cells: number, bytes: number): number =>
  Math.max(cells / PIECE_CELLS, bytes / PIECE_BYTES);

/** Collects the rows of a commit into pieces. */
class Pieces {
  readonly tables: Map<string, ChangedTable> = new Map();
  readonly #commit: CommitHead;
  #seq = 0;
  #cells: ChangeCell[] = [];
  #before: ChangeCell[] | null = null;
  #bytes = 0;

  constructor(commit: CommitHead) {
    this.#commit = commit;
  }

  get isEmpty(): boolean {
    return this.#cells.length === 0;
  }

  get isFull(): boolean {
    const count = Math.max(this.#cells.length, this.#before?.length ?? 0);
    return piecesFilled(count, this.#bytes) >= 1;
  }

  add(cells: readonly ChangeCell[], before: readonly ChangeCell[] | null): void {
    this.#append(this.#cells, cells);
    if (before !== null) this.#append((this.#before ??= []), before);
  }

  #append(list: ChangeCell[], cells: readonly ChangeCell[]): void {
    for (const cell of cells) {
      list.push(cell);
      this.#bytes += sizeOf(cell);
    }
  }

  take(isLast: boolean): CommitChange {
    const [seq, cells, before] = [this.#seq, this.#cells, this.#before];
    this.#seq += cells.length;
    this.#cells = [];
    this.#before = null;
    this.#bytes = 0;
    return { ...this.#commit, seq, cells, tables: this.tables, before, isLast };
  }
}

/** Groups cells by row. A row that fills `piecesMax` pieces is cut. */
async function* wholeRows(
  cells: AsyncGenerator<ChangeCell>,
  piecesMax: number,
): AsyncGenerator<ChangeCell[]> {
  let row: ChangeCell[] = [];
  let bytes = 0;
  for await (const cell of cells) {
    const isNext = row.length > 0 && Buffer.compare(cell.row, row[0]!.row) !== 0;
    if (isNext || piecesFilled(row.length, bytes) >= piecesMax) {
      yield row;
      row = [];
      bytes = 0;
    }
    row.push(cell);
    bytes += sizeOf(cell);
  }
  if (row.length > 0) yield row;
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
function filesOf(engine: FeedHost, tso: bigint): FileRecord[] {
  const byPath = new Map<string, FileRecord>();
  for (const record of engine.manifest.all('file')) {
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
  engine: FeedHost,
  txnId: bigint | null,
): Promise<readonly string[] | null> {
  if (txnId === null) return null;
  const setting = engine.manifest.get('transaction', txnId);
  return setting === undefined ? null : Buffer.from(setting.detail).toString('utf8').split('\n');
}

async function* cellsOf(
  engine: FeedHost,
  file: FileRecord,
  names: FeedNames,
): AsyncGenerator<ChangeCell, void> {
  const { name: table, families } = names.table(file.tableId, file.familyId);
  const family = families.get(file.familyId) ?? `#${file.familyId}`;
  const stamp = readerStampOf(file);
  const path = engine.layout.resolve(file.path);
  await using reader = await HFileReader.open(engine.env.fs, path, new BlockCache(1 << 20), {
    stamp,
  });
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
}
