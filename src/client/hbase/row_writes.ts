/** The buffered writes of one row in a transaction on Apache HBase, which gives them one timestamp. */
import { LATEST, compareCells, equalBytes } from '../../base/cell/index.ts';
import type { Cell, ReadSpec } from '../../base/model/index.ts';
import {
  DeletedScope,
  MUTATE_DELETE,
  columnKey,
  deletesOfAhead,
  hasLostPut,
  isReplacement,
  isVoid,
  rowDeleteTs,
  selects,
  toByteMutation,
  withoutCells,
} from '../../base/mutation/index.ts';
import type { ByteMutation, CellColumn } from '../../base/mutation/index.ts';
import { notOnHBase } from '../errors.ts';
import { cellsOf, mutationOfCells } from './cells.ts';

/**
 * If a delete without a timestamp would hide a later put, returns the scope of all such deletes, and
 * the writes without them and without the puts that they delete. Otherwise `scope` is null.
 */
export function foldDeletes(given: readonly ByteMutation[]): {
  readonly writes: readonly ByteMutation[];
  readonly scope: ReadSpec | null;
} {
  if (!hasLostPut(given)) return { writes: given, scope: null };
  const deleted = new DeletedScope();
  const writes = given.toReversed().map((write) => {
    if (write.type !== MUTATE_DELETE) return withoutCells(write, (cell) => deleted.covers(cell));
    deleted.add(write);
    const isDated = (rowDeleteTs(write) ?? LATEST) !== LATEST;
    return isDated ? write : withoutCells(write, ({ ts }) => ts === LATEST);
  });
  return { writes: writes.filter((write) => !isVoid(write)).reverse(), scope: deleted.toRead() };
}

/**
 * Returns the delete of the versions beneath a put with an `ErasingTtl`, or nothing. HBase does not
 * tell which of them would expire first.
 */
export function erasureOf(put: ByteMutation): ByteMutation[] {
  const cells = put.erases === true ? cellsOf(put) : [];
  const ts = cells[0]?.ts ?? 0n;
  if (ts === 0n) return [];
  const columns = cells.map(({ family, qualifier }) => [family, qualifier] as const);
  const spec = ts === LATEST ? { columns } : { columns, ts: ts - 1n };
  return [{ ...toByteMutation({ delete: put.row, spec }), durability: put.durability }];
}

/** Returns the cells that the writes put within the scope. */
export const putsIn = (writes: readonly ByteMutation[], { families }: ReadSpec): Cell[] =>
  writes.flatMap(cellsOf).filter((cell) => cell.type === 'Put' && selects(families, cell));

/** Returns the newest cell after `nowTs` of each column that has one, by `columnKey`. */
export function aheadOf(cells: readonly Cell[], nowTs: bigint): Map<string, Cell> {
  const ahead = new Map<string, Cell>();
  for (const cell of cells) {
    const key = columnKey(cell.family, cell.qualifier);
    if (cell.ts > (ahead.get(key)?.ts ?? nowTs)) ahead.set(key, cell);
  }
  return ahead;
}

/** Returns the writes that have the effect of this one, also on the columns that are ahead. */
export function raiseAhead(write: ByteMutation, ahead: ReadonlyMap<string, Cell>): ByteMutation[] {
  if (ahead.size === 0 || isReplacement(write)) return [write];
  if (write.type === MUTATE_DELETE) return [write, ...deletesOfAhead(write, ahead.values())];
  const cells = cellsOf(write).map((cell) => {
    const ts = ahead.get(columnKey(cell.family, cell.qualifier))?.ts;
    return ts !== undefined && cell.ts === LATEST ? { ...cell, ts } : cell;
  });
  return [{ ...mutationOfCells(cells, write.durability), ttlMs: write.ttlMs }];
}

/**
 * Returns the newest version of each column after a commit of the writes at `nowTs`. Throws
 * UnsupportedOperationException if they delete single versions.
 */
export function overlay(
  writes: readonly ByteMutation[],
  stored: readonly Cell[],
  nowTs: bigint,
): Cell[] {
  const stamp = (ts: bigint): bigint => (ts === LATEST ? nowTs : ts);
  const own = writes.flatMap(cellsOf).map((cell) => ({ ...cell, ts: stamp(cell.ts) }));
  if (own.some(({ type }) => type === 'Delete' || type === 'DeleteFamilyVersion')) {
    throw notOnHBase(
      'Reading a row after deleting single versions of it in a transaction',
      'read it first',
    );
  }
  const rowDeletes = writes.flatMap((write) => rowDeleteTs(write) ?? []).map(stamp);
  const isHidden = (cell: Cell): boolean =>
    rowDeletes.some((ts) => cell.ts <= ts) ||
    own.some(
      (marker) =>
        marker.type !== 'Put' &&
        cell.ts <= marker.ts &&
        (marker.type === 'DeleteFamily'
          ? marker.family === cell.family
          : isSameColumn(marker, cell)),
    );
  // The sort is stable: among equal keys the latest write comes first.
  return [...own.toReversed(), ...stored]
    .filter((cell) => cell.type === 'Put' && !isHidden(cell))
    .sort(compareCells)
    .filter((cell, i, cells) => i === 0 || !isSameColumn(cells[i - 1]!, cell));
}

export const isSameColumn = (a: CellColumn, b: CellColumn): boolean =>
  a.family === b.family && equalBytes(a.qualifier, b.qualifier);
