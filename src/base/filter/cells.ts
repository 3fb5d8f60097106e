/**
 * Helpers for filters: they compare the parts of a `CellView`, and compare and keep seek hints.
 * None of them allocates.
 */
import { KeptBytes, SeekTarget, TIMESTAMP_SIZE, compareRanges, u32 } from '../cell/index.ts';
import type { CellView, SeekKey } from '../cell/index.ts';

/** Offset of the family's bytes; the byte before is their count. */
export function familyAt(cell: CellView): number {
  return cell.rowAt + cell.rowLength + 1;
}

export function familyLength(cell: CellView): number {
  return cell.block[cell.rowAt + cell.rowLength]!;
}

export function isFamily(cell: CellView, family: Uint8Array): boolean {
  const length = familyLength(cell);
  return compareRanges(cell.block, familyAt(cell), length, family, 0, family.length) === 0;
}

export function isColumn(cell: CellView, family: Uint8Array, qualifier: Uint8Array): boolean {
  return (
    cell.qualifierLength === qualifier.length &&
    compareQualifier(cell, qualifier) === 0 &&
    isFamily(cell, family)
  );
}

/** Orders the cell's qualifier against `qualifier`. */
export function compareQualifier(cell: CellView, qualifier: Uint8Array): number {
  const { block, qualifierAt, qualifierLength } = cell;
  return compareRanges(block, qualifierAt, qualifierLength, qualifier, 0, qualifier.length);
}

/** Orders the cell's row against `row`. */
export function compareRow(cell: CellView, row: Uint8Array): number {
  return compareRanges(cell.block, cell.rowAt, cell.rowLength, row, 0, row.length);
}

/**
 * Orders two places to seek to, in the direction of the scan: rows may run backwards, cells of a row never do. Negative:
 * `a` is reached first.
 */
export function compareKeys(a: SeekKey, b: SeekKey, reversed: boolean): number {
  const rows = compareRanges(a.row, a.rowAt, a.rowLength, b.row, b.rowAt, b.rowLength);
  if (rows !== 0) return reversed ? -rows : rows;
  if (a.qualifier === null || b.qualifier === null) {
    return (a.qualifier === null ? 0 : 1) - (b.qualifier === null ? 0 : 1);
  }
  const columns = compareRanges(
    a.qualifier,
    a.qualifierAt,
    a.qualifierLength,
    b.qualifier,
    b.qualifierAt,
    b.qualifierLength,
  );
  return (
    columns ||
    b.timestampHigh - a.timestampHigh ||
    b.timestampLow - a.timestampLow ||
    b.type - a.type
  );
}

/** A place to seek to, kept beyond the cell that named it. */
export class KeptHint extends SeekTarget {
  readonly #row: KeptBytes = new KeptBytes();
  readonly #qualifier: KeptBytes = new KeptBytes();

  keep(key: SeekKey): void {
    this.#row.set(key.row, key.rowAt, key.rowLength);
    this.toRow(this.#row.buf, 0, key.rowLength);
    if (key.qualifier === null) return;
    this.#qualifier.set(key.qualifier, key.qualifierAt, key.qualifierLength);
    this.toColumn(this.#qualifier.buf, key.qualifierLength);
    this.toVersion(key.timestampHigh, key.timestampLow, key.type);
  }

  /** The start of the least row behind the cell's. */
  keepRowAfter({ block, rowAt, rowLength }: CellView): this {
    this.#row.set(block, rowAt, rowLength);
    this.#row.setWithZero(this.#row.buf, rowLength);
    return this.toRow(this.#row.buf, 0, rowLength + 1);
  }

  /** Whether the cell still lies before this place, in the direction of the scan. */
  isBehind(cell: CellView, reversed: boolean): boolean {
    const { block, rowAt, rowLength } = cell;
    const rows = compareRanges(block, rowAt, rowLength, this.row, this.rowAt, this.rowLength);
    if (rows !== 0) return reversed ? rows > 0 : rows < 0;
    if (this.qualifier === null) return false;
    const { qualifierAt, qualifierLength, timestampAt } = cell;
    const columns = compareRanges(
      block,
      qualifierAt,
      qualifierLength,
      this.qualifier,
      0,
      this.qualifierLength,
    );
    if (columns !== 0) return columns < 0;
    const order =
      this.timestampHigh - u32(block, timestampAt) ||
      this.timestampLow - u32(block, timestampAt + 4) ||
      this.type - block[timestampAt + TIMESTAMP_SIZE]!;
    return order < 0;
  }
}
