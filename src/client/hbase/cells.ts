/** Cells that are copied with their own types and timestamps. */
import {
  LATEST,
  NO_BYTES,
  TYPE_DELETE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
  TYPE_PUT,
  equalBytes,
  highOf,
  joinHalves,
  lowOf,
  putU32,
  writeKeyValue,
  sizeOfParts,
} from '../../base/cell/index.ts';
import type { KeyValueParts } from '../../base/cell/index.ts';
import { IllegalArgumentException, toRow, toTimestamp } from '../../base/model/index.ts';
import type { Cell, CellType } from '../../base/model/index.ts';
import { mutationOfBlock, toByteMutation, ttlTags } from '../../base/mutation/index.ts';
import type { ByteMutation } from '../../base/mutation/index.ts';
import { ResponseCells } from '../../protocol/hbase/client/index.ts';
import { ProtoWriter } from '../../protocol/hbase/index.ts';

/** A cell of a result (with `tags`) or of the change feed (with `ttl`). */
export interface RawCell extends Omit<Cell, 'tags' | 'tso'> {
  /** The cell's encoded tags. If they are given, `ttl` is ignored. */
  readonly tags?: Uint8Array;
  /** The cell's time to live in milliseconds. Default: only the family's TTL applies. */
  readonly ttl?: number | null;
}

const TYPES: Readonly<Record<CellType, number>> = {
  Put: TYPE_PUT,
  Delete: TYPE_DELETE,
  DeleteFamilyVersion: TYPE_DELETE_FAMILY_VERSION,
  DeleteColumn: TYPE_DELETE_COLUMN,
  DeleteFamily: TYPE_DELETE_FAMILY,
};

export function keyValueOf(cell: RawCell): KeyValueParts {
  const { qualifier, value, ttl } = cell;
  const ts = toTimestamp(cell.ts, 'ts');
  return {
    row: toRow(cell.row),
    family: Buffer.from(cell.family),
    qualifier,
    timestampHigh: highOf(ts),
    timestampLow: lowOf(ts),
    type: TYPES[cell.type],
    value,
    tags: cell.tags ?? (typeof ttl === 'number' ? ttlTags(ttl) : NO_BYTES),
  };
}

/** Returns the cells as a cell block: KeyValues with tags, each after its length. */
export function encodeCellBlock(cells: Iterable<RawCell>): Uint8Array {
  const writer = new ProtoWriter();
  for (const cell of cells) {
    const parts = keyValueOf(cell);
    const size = sizeOfParts(parts);
    writer.reserve(4 + size);
    putU32(writer.buf, writer.at, size);
    writer.at = writeKeyValue(writer.buf, writer.at + 4, parts);
  }
  return writer.take();
}

/** Returns a put or a delete of cells of one row, which are all puts or all markers. */
export function mutationOfCells(cells: readonly RawCell[], durability: number = 0): ByteMutation {
  return mutationOfBlock(Buffer.from(cells[0]!.row), encodeCellBlock(cells), durability);
}

/**
 * Returns a mutation for each group of consecutive puts, or markers, of one row. Throws
 * IllegalArgumentException.
 */
export function groupCells(cells: Iterable<RawCell>): ByteMutation[] {
  const groups: RawCell[][] = [];
  for (const cell of cells) {
    if (cell.ts === LATEST)
      throw new IllegalArgumentException('a copied cell needs its own timestamp');
    const first = groups.at(-1)?.[0];
    const isAlike = first !== undefined && (first.type === 'Put') === (cell.type === 'Put');
    if (isAlike && equalBytes(first.row, cell.row)) groups.at(-1)!.push(cell);
    else groups.push([cell]);
  }
  return groups.map((group) => mutationOfCells(group));
}

/** Returns the cells of a mutation. */
export function cellsOf({ cells, from, to }: ByteMutation): Cell[] {
  const block = new ResponseCells(cells.subarray(from, to));
  return block.take(block.count, false)?.cells ?? [];
}

/** Returns the mutation with `ts` in place of the server's time. */
export function stamped(write: ByteMutation, ts: bigint): ByteMutation {
  const cells = cellsOf(write).map((cell) => (cell.ts === LATEST ? { ...cell, ts } : cell));
  if (cells.length > 0) return { ...mutationOfCells(cells, write.durability), ttlMs: write.ttlMs };
  if (joinHalves(write.timestampHigh, write.timestampLow) !== LATEST) return write;
  return toByteMutation({ delete: write.row, spec: { ts } });
}
