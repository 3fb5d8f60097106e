/**
 * The put of one line. Lines with the same fields share their columns, so the checks and the writers
 * look a column up once, and not for each cell.
 */
import { asText, equalBytes, keyValueSize } from '../../base/cell/index.ts';
import { numberBytes, toValueBytes } from '../../base/model/index.ts';
import type { CellInput, Value, Values } from '../../base/model/index.ts';

/** A value of a put, or a number that is valid in its column's form. Text is well-formed. */
export type LineValue = Value | number;

export interface LineColumn {
  readonly family: string;
  readonly qualifier: Uint8Array;
  /** How a value that is a number is stored. */
  readonly form: 'int' | 'double';
}

export interface LinePut {
  readonly row: Uint8Array;
  /** The row was built from valid parts of the table's key, and needs no further check. */
  readonly hasValidKey: boolean;
  /** In the file's order. If a column is there twice, the later value wins. */
  readonly columns: readonly LineColumn[];
  /** By the position in `columns`; undefined for no cell. */
  readonly values: readonly (LineValue | undefined)[];
  readonly options: { readonly ts?: bigint; readonly ttl?: number } | undefined;
}

/** A cell that has no field of its own, such as the member of a map. */
export interface LineCell extends LineColumn {
  readonly value: LineValue;
}

export const formOf = (type: string | undefined): LineColumn['form'] =>
  type === 'int' ? type : 'double';

const toValue = (value: LineValue, form: LineColumn['form']): Value =>
  typeof value === 'number' ? numberBytes(value, form) : value;

/** Returns the bytes that are stored for a value. */
export const toStoredBytes = (value: LineValue, form: LineColumn['form']): Uint8Array =>
  toValueBytes(toValue(value, form));

/** Returns whether a column has this family and qualifier. */
export const isOf = (
  column: Omit<LineColumn, 'form'>,
  family: string,
  qualifier: Uint8Array,
): boolean => column.family === family && equalBytes(column.qualifier, qualifier);

/** Returns the bytes that a put stores in a column, or null if it has no such cell. */
export function findValue(
  { columns, values }: LinePut,
  { family, qualifier }: Omit<LineColumn, 'form'>,
): Uint8Array | null {
  for (let at = columns.length - 1; at >= 0; at--) {
    const column = columns[at]!;
    if (values[at] !== undefined && isOf(column, family, qualifier))
      return toStoredBytes(values[at]!, column.form);
  }
  return null;
}

export function countCells(values: LinePut['values']): number {
  let count = 0;
  for (let at = 0; at < values.length; at++) if (values[at] !== undefined) count++;
  return count;
}

/** Returns about the size of a put's cells. It counts a byte for a character, which may take three. */
export function estimateSize({ row, columns, values }: LinePut): number {
  let size = 0;
  for (let at = 0; at < values.length; at++) {
    const value = values[at];
    if (value === undefined) continue;
    const { family, qualifier } = columns[at]!;
    const length = typeof value === 'string' || typeof value === 'object' ? value.length : 8;
    size += keyValueSize(row.length, family.length, qualifier.length, length, 0);
  }
  return size;
}

export function listCells({ columns, values }: LinePut): CellInput[] {
  const cells: CellInput[] = [];
  columns.forEach(({ family, qualifier, form }, at) => {
    if (values[at] !== undefined)
      cells.push({ family, qualifier, value: toValue(values[at], form) });
  });
  return cells;
}

/** Returns a function that maps a put's columns by `resolve`, and reuses the result while they stay. */
export function perColumn<T>(resolve: (column: LineColumn) => T): (put: LinePut) => readonly T[] {
  let last: LinePut['columns'] | null = null;
  let resolved: T[] = [];
  return ({ columns }) => {
    if (columns !== last) resolved = columns.map(resolve);
    last = columns;
    return resolved;
  };
}

/** Returns a function that finds each column's `family:qualifier`; null for a `LineCell`, or if that is no text. */
export function namesFinder(): (put: LinePut) => readonly (string | null)[] {
  const known = new WeakMap<LineColumn, string | null>();
  return perColumn((column) => {
    if ('value' in column) return null;
    if (!known.has(column)) {
      const text = asText(column.qualifier);
      known.set(column, text === null ? null : `${column.family}:${text}`);
    }
    return known.get(column) ?? null;
  });
}

/** Returns a function that makes the `values` of `Table#put`. A table caches the columns that have names. */
export function valuesMaker(): (put: LinePut) => Values {
  const namesOf = namesFinder();
  return (put) => {
    const names = namesOf(put);
    const named: Record<string, Value> = {};
    for (let at = 0; at < names.length; at++) {
      const value = put.values[at];
      if (names[at] === null) return listCells(put);
      if (value !== undefined) named[names[at]!] = toValue(value, put.columns[at]!.form);
    }
    return named;
  };
}
