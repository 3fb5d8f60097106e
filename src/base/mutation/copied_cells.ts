/** Mutations of cells that were written elsewhere first, and so have their types and timestamps. */
import { LATEST_HIGH, LATEST_LOW, TYPE_PUT, timestampAt } from '../cell/index.ts';
import { ALL_TIME } from '../model/index.ts';
import { MUTATE_DELETE, MUTATE_PUT } from './mutation.ts';
import type { ByteMutation } from './mutation.ts';

/** Returns the mutation that writes `cells`: KeyValues of `row`, each after its length. */
export function mutationOfBlock(
  row: Uint8Array,
  cells: Uint8Array,
  durability: number,
): ByteMutation {
  return {
    type: cells[timestampAt(cells, 4) + 8] === TYPE_PUT ? MUTATE_PUT : MUTATE_DELETE,
    row,
    cells,
    from: 0,
    to: cells.length,
    timestampHigh: LATEST_HIGH,
    timestampLow: LATEST_LOW,
    durability,
    ttlMs: 0,
    timeRange: ALL_TIME,
    returnResults: true,
    nonce: null,
  };
}
