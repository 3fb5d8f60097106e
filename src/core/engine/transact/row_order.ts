/**
 * Preserves the order of a transaction's writes to one row, which a single commit timestamp would
 * lose.
 *
 * Delete markers take the commit's timestamp. Starting with the first put that a marker would hide,
 * the row's puts are "late": they take the next millisecond. A further delete cannot hide late
 * puts, so it removes their cells from the transaction. A column is "ahead" if it was read with a
 * timestamp later than the row's time. It is then written at or above that timestamp.
 */
import { LATEST, TYPE_DELETE_COLUMN } from '../../../base/cell/index.ts';
import {
  DeletedScope,
  cellKeysOf,
  columnKey,
  deletesOfAhead,
  selects,
  withoutCells,
} from '../../../base/mutation/index.ts';
import type {
  AheadColumn,
  CallerMutation,
  CellColumn,
  Replacement,
} from '../../../base/mutation/index.ts';

export interface OrderedWrite {
  /** A later delete or replace may take cells out of it. */
  mutation: CallerMutation;
  isLate: boolean;
  /** Minimum timestamps by `columnKey`; null if the row had no column ahead. */
  floors: Map<string, bigint> | null;
}

const keyOf = ({ family, qualifier }: CellColumn): string => columnKey(family, qualifier);

export class RowOrder<Write extends OrderedWrite> {
  /** The minimum timestamp of the row's writes. A replace raises it above delete markers. */
  leastMs = 0;
  /** Deletes that are not in `#deleted` yet. Most rows get no put after them. */
  readonly #deletes: CallerMutation[] = [];
  #deleted: DeletedScope | null = null;
  #late: Map<string, { readonly column: CellColumn; readonly writes: Write[] }> | null = null;
  #ahead: Map<string, AheadColumn> | null = null;

  /** Makes `ts` the minimum timestamp of the column's later writes. */
  raise({ family, qualifier }: CellColumn, ts: bigint): void {
    // The qualifier may be part of a result, which belongs to the caller.
    const column = {
      family,
      qualifier: Buffer.from(qualifier),
      ts: ts < LATEST ? ts : LATEST - 1n,
    };
    this.#ahead ??= new Map();
    if (ts > (this.#ahead.get(keyOf(column))?.ts ?? 0n)) this.#ahead.set(keyOf(column), column);
  }

  /** Sets the time of a put, increment or append. */
  addPut(write: Write): void {
    for (const deletion of this.#deletes.splice(0)) {
      (this.#deleted ??= new DeletedScope()).add(deletion);
    }
    if (this.#deleted?.hidesAny(write.mutation) === true) this.#late ??= new Map();
    write.isLate = this.#late !== null;
    if (!write.isLate && this.#ahead === null) return;
    for (const column of cellKeysOf(write.mutation)) {
      const key = keyOf(column);
      const ahead = this.#ahead?.get(key);
      if (ahead !== undefined) (write.floors ??= new Map()).set(key, ahead.ts);
      if (this.#late?.has(key) === false) this.#late.set(key, { column, writes: [] });
      this.#late?.get(key)!.writes.push(write);
    }
  }

  /** Records a delete, removes the cells that it covers from late puts, and returns those puts. */
  addDelete(deletion: CallerMutation): Iterable<Write> {
    this.#deletes.push(deletion);
    const late = this.#late;
    if (late === null) return [];
    const scope = new DeletedScope().add(deletion);
    const markers = cellKeysOf(deletion);
    const isOfColumns =
      markers.length > 0 && markers.every(({ code }) => code === TYPE_DELETE_COLUMN);
    const covered = new Set<Write>();
    for (const key of isOfColumns ? markers.map(keyOf) : late.keys()) {
      const entry = late.get(key);
      if (entry === undefined || !scope.covers(entry.column)) continue;
      for (const write of entry.writes) covered.add(write);
      late.delete(key);
    }
    for (const write of covered) {
      write.mutation = withoutCells(write.mutation, (cell) => scope.hides(cell));
    }
    return covered;
  }

  /** Returns the further deletes that this one needs for the columns that are ahead. */
  deleteAhead(deletion: CallerMutation): CallerMutation[] {
    if (this.#ahead === null) return [];
    const deletes = deletesOfAhead(deletion, this.#ahead.values());
    for (const marker of deletes.flatMap(cellKeysOf)) this.raise(marker, marker.ts + 1n);
    return deletes;
  }

  /** Notes a replace, whose time is above every cell that remains in its scope. */
  addReplace({ scope }: Replacement, leastMs: number): void {
    this.leastMs = Math.max(this.leastMs, leastMs);
    for (const [key, column] of this.#ahead ?? []) {
      if (selects(scope.families, column)) this.#ahead!.delete(key);
    }
  }
}
