/**
 * Groups a commit's changed cells into one event for each row, with its values before and after.
 */
import type { ChangeCell, CommitChange } from '../../base/model/change.ts';

/** `c` created, `u` updated (only with what was there before), `d` deleted. */
type RowOp = 'c' | 'u' | 'd';

/** A column as `family:qualifier` in latin1, so that no byte is lost. `family` alone: all its columns, where they are deleted. */
export type ColumnName = string;

/** Values by column; null: deleted, in a row of which the rest is not known. */
export type Columns = ReadonlyMap<ColumnName, Uint8Array | null>;

export interface RowEvent {
  readonly tso: bigint;
  /** Number of the row's first cell within the commit. */
  readonly seq: number;
  readonly label: string | null;
  readonly table: string;
  readonly row: Uint8Array;
  readonly op: RowOp;
  /** Null: not kept, or there was nothing. */
  readonly before: Columns | null;
  readonly after: Columns | null;
}

/** The cells that a commit has for one row, and the row's old cells. */
export interface RowParts {
  readonly table: string;
  readonly row: Uint8Array;
  readonly seq: number;
  readonly cells: ChangeCell[];
  readonly before: ChangeCell[];
}

export const columnOf = (cell: ChangeCell): ColumnName =>
  `${cell.family}:${Buffer.from(cell.qualifier).toString('latin1')}`;

/** The rows of a commit, or of a piece of it, in the order of their first cells. */
export function rowEventsOf(commit: CommitChange): RowEvent[] {
  return groupByRow(commit).map((parts) => eventOf(commit, parts));
}

/** Returns the rows that a commit, or a piece of it, writes, in the order of their first cells. */
export function groupByRow(commit: CommitChange): RowParts[] {
  const rows = new Map<string, RowParts>();
  const partsOf = (cell: ChangeCell, seq: number): RowParts => {
    const key = `${cell.table}\0${Buffer.from(cell.row).toString('latin1')}`;
    const { table, row } = cell;
    return rows.getOrInsertComputed(key, () => ({ table, row, seq, cells: [], before: [] }));
  };
  commit.cells.forEach((cell, i) => partsOf(cell, commit.seq + i).cells.push(cell));
  for (const cell of commit.before ?? []) partsOf(cell, commit.seq).before.push(cell);
  return [...rows.values()].filter(({ cells }) => cells.length > 0);
}

type RowChange = Pick<RowEvent, 'op' | 'before' | 'after'>;

function eventOf(commit: CommitChange, { table, row, seq, cells, before }: RowParts): RowEvent {
  const { tso, label } = commit;
  const { families, hasBefore } = commit.tables.get(table)!;
  const change = hasBefore ? wholeChange(cells, before) : partialChange(cells, families);
  return { tso, seq, label, table, row, ...change };
}

export const isPut = ({ type }: ChangeCell): boolean => type === 'Put';

/** Returns whether the cell deletes a single version, which may uncover an older one. */
export const isVersionMarker = ({ type }: ChangeCell): boolean =>
  type === 'Delete' || type === 'DeleteFamilyVersion';

/**
 * Returns the old cells that a commit's markers leave. The markers do not count against its own
 * puts: in a transaction they are older than the puts that survive.
 */
export function survivorsOf(
  old: readonly ChangeCell[],
  cells: readonly ChangeCell[],
): ChangeCell[] {
  const markers = cells.filter((cell) => !isPut(cell));
  return old.filter((cell) => !markers.some((marker) => hides(marker, cell)));
}

function wholeChange(cells: readonly ChangeCell[], old: readonly ChangeCell[]): RowChange {
  const before = old.length === 0 ? null : newestOf(old);
  const after = newestOf([...survivorsOf(old, cells), ...cells.filter(isPut)]);
  if (after.size === 0) return { op: 'd', before, after: null };
  return { op: before === null ? 'c' : 'u', before, after };
}

/** Without old values only markers for all its families say that a row went. */
function partialChange(cells: readonly ChangeCell[], families: readonly string[]): RowChange {
  const puts = cells.filter(isPut);
  const gone = new Map<ColumnName, null>();
  for (const marker of cells) {
    if (marker.type === 'DeleteFamily') gone.set(marker.family, null);
    if (marker.type === 'DeleteColumn') gone.set(columnOf(marker), null);
  }
  if (puts.length === 0 && families.length > 0 && families.every((family) => gone.has(family))) {
    return { op: 'd', before: null, after: null };
  }
  return { op: 'c', before: null, after: new Map([...gone, ...newestOf(puts)]) };
}

function hides(marker: ChangeCell, cell: ChangeCell): boolean {
  const { type, family, qualifier, ts } = marker;
  const isOfVersion = isVersionMarker(marker);
  if (family !== cell.family || (isOfVersion ? ts !== cell.ts : ts < cell.ts)) return false;
  const isOfFamily = type === 'DeleteFamily' || type === 'DeleteFamilyVersion';
  return isOfFamily || Buffer.compare(qualifier, cell.qualifier) === 0;
}

/** Returns the newest cell of each column. Of equal timestamps the later cell wins. */
export function newestCells(cells: readonly ChangeCell[]): Map<ColumnName, ChangeCell> {
  const newest = new Map<ColumnName, ChangeCell>();
  for (const cell of cells) {
    const column = columnOf(cell);
    if (cell.ts >= (newest.get(column)?.ts ?? cell.ts)) newest.set(column, cell);
  }
  return newest;
}

function newestOf(cells: readonly ChangeCell[]): Columns {
  return new Map([...newestCells(cells)].map(([column, { value }]) => [column, value]));
}
