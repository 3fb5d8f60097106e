/**
 * Sorts loaded cells by family and key; among equal keys the last loaded comes first. Cells that
 * were loaded in order cost one comparison each, because the sort detects ascending sequences.
 */
import { ROW_AT, compareKeyValues, rowLengthAt } from '../../../base/cell/index.ts';
import { prefixNumber, sharedLength } from '../../../storage/hfile/index.ts';
import type { LoadBatch } from './staging.ts';

/** The cells of one family. Entry i of the arrays is the i-th cell as it was loaded; `order` has these numbers sorted. */
export interface StoreCells {
  readonly tableId: number;
  readonly familyId: number;
  /** In the order of loading. */
  readonly batches: readonly LoadBatch[];
  readonly batch: Uint32Array;
  /** Number of the cell in its batch. */
  readonly index: Uint32Array;
  /** The cell's offset in its batch's buffer. */
  readonly at: Uint32Array;
  readonly order: readonly number[];
}

/** Returns the cells by table id and family id. `batches` may be in any order. */
export function sortLoaded(batches: readonly LoadBatch[]): StoreCells[] {
  const ordered = [...batches].sort((a, b) => a.seq - b.seq);
  const stores = new Map<string, Gathering>();
  for (const { stores: ofBatch, store } of ordered) {
    const counts = new Uint32Array(ofBatch.length);
    for (let i = 0; i < store.length; i++) counts[store[i]!]!++;
    for (const [i, { tableId, familyId }] of ofBatch.entries()) {
      const key = `${tableId}/${familyId}`;
      stores.getOrInsert(key, { tableId, familyId, count: 0 }).count += counts[i]!;
    }
  }
  return [...stores.values()]
    .sort((a, b) => a.tableId - b.tableId || a.familyId - b.familyId)
    .map((store) => sortStore(store, ordered));
}

interface Gathering {
  readonly tableId: number;
  readonly familyId: number;
  count: number;
}

function sortStore(
  { tableId, familyId, count }: Gathering,
  batches: readonly LoadBatch[],
): StoreCells {
  const batch = new Uint32Array(count);
  const index = new Uint32Array(count);
  const at = new Uint32Array(count);
  let end = 0;
  for (const [b, one] of batches.entries()) {
    const own = one.stores.findIndex(
      (store) => store.tableId === tableId && store.familyId === familyId,
    );
    if (own < 0) continue;
    for (let i = 0; i < one.store.length; i++) {
      if (one.store[i] !== own) continue;
      batch[end] = b;
      index[end] = i;
      at[end++] = one.at[i]!;
    }
  }
  const bufs = batches.map(({ buf }) => buf);
  return { tableId, familyId, batches, batch, index, at, order: orderOf(bufs, batch, at) };
}

function orderOf(bufs: readonly Uint8Array[], batch: Uint32Array, at: Uint32Array): number[] {
  const prefix = prefixesOf(bufs, batch, at);
  const order = Array.from(at, (_, i) => i);
  return order.sort((a, b) => {
    const difference = prefix[a]! - prefix[b]!;
    if (difference !== 0) return difference;
    return compareKeyValues(bufs[batch[a]!]!, at[a]!, bufs[batch[b]!]!, at[b]!) || b - a;
  });
}

/** Returns a numeric sort prefix for each row: its bytes after the common prefix, padded with 0. */
function prefixesOf(
  bufs: readonly Uint8Array[],
  batch: Uint32Array,
  at: Uint32Array,
): Float64Array {
  const prefix = new Float64Array(at.length);
  const common = commonLength(bufs, batch, at);
  for (let i = 0; i < at.length; i++) {
    const buf = bufs[batch[i]!]!;
    prefix[i] = prefixNumber(buf, at[i]! + ROW_AT + common, rowLengthAt(buf, at[i]!) - common);
  }
  return prefix;
}

function commonLength(bufs: readonly Uint8Array[], batch: Uint32Array, at: Uint32Array): number {
  if (at.length === 0) return 0;
  const first = bufs[batch[0]!]!;
  const firstAt = at[0]! + ROW_AT;
  let common = rowLengthAt(first, at[0]!);
  for (let i = 1; i < at.length && common > 0; i++) {
    const buf = bufs[batch[i]!]!;
    const rowLength = rowLengthAt(buf, at[i]!);
    common = sharedLength(first, firstAt, common, buf, at[i]! + ROW_AT, rowLength);
  }
  return common;
}
