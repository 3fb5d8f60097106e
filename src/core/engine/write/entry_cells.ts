/** Encodes the cells that add and delete the entries of an index. */
import {
  NO_BYTES,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_PUT,
  equalBytes,
} from '../../../base/cell/index.ts';
import { spareStates } from '../../../base/model/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import type { MaintainedIndex } from '../state/table_indexes.ts';
import { newCellFields } from './encode_cells.ts';
import { valuesOf, type Versions } from './index_values.ts';

/** Covers the lead of a row's time, by which a commit shortens a TTL. */
const TTL_MARGIN_MS = 100;

/** An entry, with the versions that it stands for. */
export interface PlannedEntry {
  readonly row: Uint8Array;
  readonly versions: Versions;
}

const NONE: readonly PlannedEntry[] = [];

/** Returns the spare entries of a record with these versions, without those that do not fit. */
export function sparesOf(
  { entries, hasFamilyTtl }: MaintainedIndex,
  key: Uint8Array,
  current: Versions,
): readonly PlannedEntry[] {
  const states = spareStates(current, hasFamilyTtl);
  if (states.length === 0) return NONE;
  return states.flatMap((versions) => {
    const row = entries.storedRowOf(valuesOf(versions), key);
    return row === null ? [] : { row, versions };
  });
}

/** Returns a record's entry and then its spare ones, without those that do not fit. */
export function storedEntriesOf(
  index: MaintainedIndex,
  key: Uint8Array,
  versions: Versions,
): readonly PlannedEntry[] {
  const row = index.entries.storedRowOf(valuesOf(versions), key);
  return row === null ? NONE : [{ row, versions }, ...sparesOf(index, key, versions)];
}

export const includesRow = (entries: readonly PlannedEntry[], row: Uint8Array): boolean =>
  entries.length > 0 && entries.some((one) => equalBytes(one.row, row));

/** Each method adds one cell, which takes the commit's timestamp, to the index's family. */
export class EntryCells {
  readonly #cell = newCellFields();

  /** The entry has the shortest TTL of its values, and a margin, so it outlives one of them. */
  put(
    buffer: MutationBuffer,
    index: MaintainedIndex,
    row: Uint8Array,
    key: Uint8Array,
    versions: Versions,
  ): void {
    let ttlMs = Infinity;
    for (const version of versions)
      if (version !== null && version.ttlMs > 0)
        ttlMs = Math.min(ttlMs, version.ttlMs + TTL_MARGIN_MS);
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
