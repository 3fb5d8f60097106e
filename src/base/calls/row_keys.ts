/**
 * A set of row keys. Most transactions have few, and comparing their bytes is cheaper than making a
 * string of each for a `Map`.
 */
import { mapKeyOf } from '../cell/index.ts';

const COMPARED_ROWS_MAX = 32;

export class RowKeys {
  /** Each row once, in the order of their addition. They must not change. */
  readonly list: Uint8Array[] = [];
  #byKey: Map<string, Uint8Array> | null = null;

  /** The rows by `mapKeyOf`. The map follows later additions. */
  get byKey(): ReadonlyMap<string, Uint8Array> {
    return (this.#byKey ??= new Map(this.list.map((row) => [mapKeyOf(row), row])));
  }

  /** Returns false if it had the row. */
  add(row: Uint8Array): boolean {
    if (this.#isSmall()) {
      if (isListed(this.list, row)) return false;
    } else {
      const { size } = this.byKey;
      if (this.#byKey!.set(mapKeyOf(row), row).size === size) return false;
    }
    this.list.push(row);
    return true;
  }

  hasRow(row: Uint8Array): boolean {
    return this.#isSmall() ? isListed(this.list, row) : this.byKey.has(mapKeyOf(row));
  }

  #isSmall(): boolean {
    return this.#byKey === null && this.list.length <= COMPARED_ROWS_MAX;
  }
}

function isListed(list: readonly Uint8Array[], row: Uint8Array): boolean {
  for (const other of list) {
    if (other.length !== row.length) continue;
    // The rows of one transaction mostly share their prefix.
    let at = row.length - 1;
    while (at >= 0 && other[at] === row[at]) at--;
    if (at < 0) return true;
  }
  return false;
}
