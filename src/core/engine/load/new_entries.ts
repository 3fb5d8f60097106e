/** Computes the index entries of a record that is new to its table, so that nothing has to be read. */
import { TYPE_PUT, rowIn } from '../../../base/cell/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import { covers } from '../state/table_indexes.ts';
import type { TableIndexes, WatchedColumn } from '../state/table_indexes.ts';
import { EntryCells, sparesOf } from '../write/entry_cells.ts';
import { addErasure, changeOf, isOfVersion, valuesOf, versionOf } from '../write/index_values.ts';
import type { Version } from '../write/index_values.ts';

export class NewEntries {
  readonly #indexes: TableIndexes;
  readonly #nowMs: number;
  readonly #cells = new EntryCells();
  /** The visible version of each indexed column of the current record. */
  readonly #versions: (Version | null)[] = [];

  /** `nowMs` is the timestamp that the entries will get. */
  constructor(indexes: TableIndexes, nowMs: number) {
    this.#indexes = indexes;
    this.#nowMs = nowMs;
  }

  /**
   * Adds the entries of a record, whose cells have their timestamps, to `entries`. It may add markers
   * to the record. Returns false if `IndexWriter` might refuse it, wait, or change the table for it.
   */
  add(record: MutationBuffer, entries: MutationBuffer): boolean {
    const indexes = this.#indexes;
    if (indexes.precedesHorizon(record)) return false;
    for (let edit = 0; edit < record.count; edit++)
      if (indexes.entriesAt(record, edit) !== null) return false;
    const key = rowIn(record.buf, record.at[0]!);
    for (let i = 0; i < indexes.columns.length; i++) {
      const version = findVisible(record, key, indexes.columns[i]!);
      if (version === undefined || (version !== null && version.ts > this.#nowMs)) return false;
      this.#versions[i] = version;
    }
    for (const index of indexes.all) {
      const versions = index.columns.map((at) => this.#versions[at]!);
      const values = valuesOf(versions);
      if (values[0] === null) continue;
      const row = index.entries.storedRowOf(values, key);
      if (row === null) return false;
      this.#cells.put(entries, index, row, key, versions);
      for (const spare of sparesOf(index, key, versions))
        this.#cells.put(entries, index, spare.row, key, spare.versions);
    }
    return true;
  }
}

/**
 * Returns the column's visible version, or null. Returns undefined for a delete of one version,
 * whose outcome depends on how the cells are spread over commits.
 */
function findVisible(
  record: MutationBuffer,
  key: Uint8Array,
  column: WatchedColumn,
): Version | null | undefined {
  const edits: number[] = [];
  for (let edit = 0; edit < record.count; edit++) {
    if (!covers(record, edit, column)) continue;
    if (isOfVersion(record.typeOf(edit))) return undefined;
    edits.push(edit);
  }
  const first = edits[0];
  if (first === undefined) return null;
  if (edits.length === 1 && record.typeOf(first) === TYPE_PUT)
    return versionOf(record, first, column, record.timestampOf(first));
  const { next, eraseTs } = changeOf(record, edits, column, null, false);
  if (eraseTs >= 0) addErasure(record, key, column, eraseTs);
  return next;
}
