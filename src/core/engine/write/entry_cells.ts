/** Encodes the cells that add and delete the entries of an index. */
import { NO_BYTES, TYPE_DELETE_COLUMN, TYPE_DELETE_FAMILY } from '../../../base/cell/index.ts';
import { TYPE_PUT } from '../../../base/cell/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import type { MaintainedIndex } from '../state/table_indexes.ts';
import { newCellFields } from './encode_cells.ts';
import type { Version } from './index_values.ts';

/** Covers the lead of a row's time, by which a commit shortens a TTL. */
const TTL_MARGIN_MS = 100;

/** Each method adds one cell, which takes the commit's timestamp, to the index's family. */
export class EntryCells {
  readonly #cell = newCellFields();

  /** The entry has the shortest TTL of its values, and a margin, so it outlives one of them. */
  put(
    buffer: MutationBuffer,
    index: MaintainedIndex,
    row: Uint8Array,
    key: Uint8Array,
    versions: readonly Version[],
  ): void {
    let ttlMs = Infinity;
    for (const version of versions)
      if (version.ttlMs > 0) ttlMs = Math.min(ttlMs, version.ttlMs + TTL_MARGIN_MS);
    this.#add(buffer, index, row, qualifierOf(index, key), key, ttlMs < Infinity ? ttlMs : 0);
  }

  delete(buffer: MutationBuffer, index: MaintainedIndex, row: Uint8Array, key: Uint8Array): void {
    this.#add(buffer, index, row, qualifierOf(index, key), null, 0);
  }

  putPosition(buffer: MutationBuffer, index: MaintainedIndex, position: Uint8Array): void {
    this.#add(buffer, index, index.entries.positionRow, NO_BYTES, position, 0);
  }

  /** A null value adds a marker. */
  #add(
    buffer: MutationBuffer,
    { familyIndex, familyBytes }: MaintainedIndex,
    row: Uint8Array,
    qualifier: Uint8Array,
    value: Uint8Array | null,
    ttlMs: number,
  ): void {
    const cell = this.#cell;
    cell.familyIndex = familyIndex;
    cell.family = familyBytes;
    cell.row = row;
    cell.qualifier = qualifier;
    if (value !== null) cell.type = TYPE_PUT;
    else cell.type = qualifier.length > 0 ? TYPE_DELETE_COLUMN : TYPE_DELETE_FAMILY;
    cell.valueLength = value?.length ?? 0;
    cell.ttlMs = ttlMs;
    const at = buffer.add(cell);
    if (value !== null) buffer.buf.set(value, at);
  }
}

const qualifierOf = ({ entries }: MaintainedIndex, key: Uint8Array): Uint8Array =>
  entries.index.isUnique ? key : NO_BYTES;
