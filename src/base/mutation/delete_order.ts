/**
 * The writes of a transaction share the commit's timestamp. So a delete without a timestamp of its
 * own would also hide the puts that follow it in the same row. This file finds the cells that such
 * deletes cover, for the engine and for the client of Apache HBase.
 */
import { LATEST, TYPE_DELETE_COLUMN, TYPE_DELETE_FAMILY, TYPE_PUT } from '../cell/index.ts';
import { READ_DEFAULT, normalizeRead } from '../model/index.ts';
import type { ReadSpec } from '../model/index.ts';
import { cellKeysOf, columnKey, rowDeleteTs } from './cell_keys.ts';
import type { CellColumn, CellKey } from './cell_keys.ts';
import { toByteMutation } from './from_values.ts';
import { MUTATE_DELETE } from './mutation.ts';
import type { ByteMutation, CallerMutation } from './mutation.ts';

/** The part of one row that deletes without a timestamp cover. */
export class DeletedScope {
  #isRow = false;
  readonly #families = new Set<string>();
  readonly #columns = new Map<string, CellColumn>();

  /** Adds the markers of a write, if it has any. */
  add(write: ByteMutation): this {
    if (write.type !== MUTATE_DELETE) return this;
    this.#isRow ||= rowDeleteTs(write) === LATEST;
    for (const cell of cellKeysOf(write)) {
      const { family, qualifier, ts, code } = cell;
      if (ts !== LATEST) continue;
      if (code === TYPE_DELETE_FAMILY) this.#families.add(family);
      if (code === TYPE_DELETE_COLUMN) this.#columns.set(columnKey(family, qualifier), cell);
    }
    return this;
  }

  covers({ family, qualifier }: CellColumn): boolean {
    if (this.#isRow || this.#families.has(family)) return true;
    return this.#columns.has(columnKey(family, qualifier));
  }

  /** Returns whether the cell is a put without a timestamp within the scope. */
  hides(cell: CellKey): boolean {
    return cell.code === TYPE_PUT && cell.ts === LATEST && this.covers(cell);
  }

  hidesAny(write: ByteMutation): boolean {
    return write.type !== MUTATE_DELETE && cellKeysOf(write).some((cell) => this.hides(cell));
  }

  /** Returns a read of the scope, or null if it is empty. */
  toRead(): ReadSpec | null {
    if (this.#isRow) return READ_DEFAULT;
    if (this.#families.size + this.#columns.size === 0) return null;
    const columns = [...this.#columns.values()]
      .filter(({ family }) => !this.#families.has(family))
      .map(({ family, qualifier }) => [family, qualifier] as const);
    return normalizeRead({ families: [...this.#families], columns });
  }
}

/** A column whose newest cell is ahead of the time that a write without a timestamp gets. */
export interface AheadColumn extends CellColumn {
  readonly ts: bigint;
}

/**
 * Returns a delete for each of these columns that `write` covers, at the column's timestamp. A marker
 * of the whole family at that timestamp would also hide later puts of the other columns.
 */
export function deletesOfAhead(
  write: ByteMutation,
  ahead: Iterable<AheadColumn>,
): CallerMutation[] {
  const scope = new DeletedScope().add(write);
  return [...ahead]
    .filter((column) => scope.covers(column))
    .map(({ family, qualifier, ts }) => ({
      ...toByteMutation({ delete: write.row, spec: { columns: [[family, qualifier]], ts } }),
      durability: write.durability,
    }));
}
