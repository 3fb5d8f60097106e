/** The keys of a mutation's cells as objects, for the rules that are not on a hot path. */
import { TIMESTAMP_SIZE, joinHalves, mapKeyOf, timestampAt, u32, u64 } from '../cell/index.ts';
import type { Cell } from '../model/index.ts';
import { MUTATE_DELETE } from './mutation.ts';
import type { ByteMutation } from './mutation.ts';
import { familyNameOf, qualifierOf } from './table_shape.ts';

export type CellColumn = Pick<Cell, 'family' | 'qualifier'>;

export interface CellKey extends CellColumn {
  readonly ts: bigint;
  /** The type byte of the KeyValue. */
  readonly code: number;
  /** The KeyValue and the length before it are the mutation's `cells[from, to)`. */
  readonly from: number;
  readonly to: number;
}

/** Returns a string that is equal for equal columns. */
export const columnKey = (family: string, qualifier: Uint8Array): string =>
  `${family}:${mapKeyOf(qualifier)}`;

/** Returns the keys in the order of the cells. Their qualifiers are views. */
export function cellKeysOf({ cells, from, to }: ByteMutation): CellKey[] {
  const keys: CellKey[] = [];
  for (let at = from; at < to; at += 4 + u32(cells, at)) {
    const stampAt = timestampAt(cells, at + 4);
    keys.push({
      family: familyNameOf(cells, at + 4),
      qualifier: qualifierOf(cells, at + 4),
      ts: u64(cells, stampAt),
      code: cells[stampAt + TIMESTAMP_SIZE]!,
      from: at,
      to: at + 4 + u32(cells, at),
    });
  }
  return keys;
}

/** Returns the timestamp of a delete of the whole row, and null for any other mutation. */
export function rowDeleteTs(mutation: ByteMutation): bigint | null {
  const { type, from, to, timestampHigh, timestampLow } = mutation;
  return type === MUTATE_DELETE && from === to ? joinHalves(timestampHigh, timestampLow) : null;
}
