/** Keeps deleted cells deleted when a filter leaves out their delete markers. */
import { isBytes } from '../../../io/index.ts';
import {
  TIMESTAMP_SIZE,
  TYPE_DELETE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_PUT,
  compareRanges,
  type CellView,
} from '../../../base/cell/index.ts';
import { parseFilter } from '../../../base/filter/index.ts';
import type { FilterInput } from '../../../base/model/index.ts';
import { PackedCell } from '../../../storage/region/index.ts';

/** Filters that take or leave a whole row, or a whole family of it. */
const WHOLE_ROW_FILTERS: ReadonlySet<string> = new Set([
  'FamilyFilter',
  'FuzzyRowFilter',
  'InclusiveStopFilter',
  'KeyOnlyFilter',
  'MultiRowRangeFilter',
  'PageFilter',
  'PrefixFilter',
  'RandomRowFilter',
  'RowFilter',
  'SingleColumnValueFilter',
  'SkipFilter',
]);

/** Whether a raw scan with this filter returns a marker whenever it returns a put that it hides. */
export function keepsMarkers(filter: FilterInput): boolean {
  if (typeof filter === 'string' || isBytes(filter)) {
    return keepsMarkers(parseFilter(filter));
  }
  if (typeof filter === 'function' || 'filterCell' in filter) return false;
  if (filter.type === 'FilterList') return filter.filters.every(keepsMarkers);
  if (filter.type === 'WhileMatchFilter') return keepsMarkers(filter.filter);
  return WHOLE_ROW_FILTERS.has(filter.type);
}

/** The markers of one row that were left out. In key order a marker precedes the puts it hides. */
export class LeftOutMarkers {
  #markers: PackedCell[] = [];

  /** Starts the next row. */
  reset(): void {
    this.#markers = [];
  }

  /** Notes a KeyValue that was left out, if it is a marker. Its bytes must not change. */
  add(cell: Uint8Array): void {
    const view = new PackedCell();
    view.setKeyValue(cell, 0, cell.length);
    if (typeOf(view) !== TYPE_PUT) this.#markers.push(view);
  }

  /** Whether one of the markers deletes this cell. */
  hides(cell: CellView): boolean {
    return typeOf(cell) === TYPE_PUT && this.#markers.some((marker) => deletes(marker, cell));
  }
}

const typeOf = ({ block, timestampAt }: CellView): number => block[timestampAt + TIMESTAMP_SIZE]!;

function deletes(marker: CellView, put: CellView): boolean {
  const type = typeOf(marker);
  const isOfColumn = type === TYPE_DELETE || type === TYPE_DELETE_COLUMN;
  // The family with its length, and for a marker of a column the qualifier after it.
  const scopeOf = (cell: CellView): [Uint8Array, number, number] => {
    const at = cell.rowAt + cell.rowLength;
    return [cell.block, at, (isOfColumn ? cell.timestampAt : cell.qualifierAt) - at];
  };
  if (compareRanges(...scopeOf(marker), ...scopeOf(put)) !== 0) return false;
  const age = compareRanges(marker.block, marker.timestampAt, 8, put.block, put.timestampAt, 8);
  return type === TYPE_DELETE_COLUMN || type === TYPE_DELETE_FAMILY ? age >= 0 : age === 0;
}
