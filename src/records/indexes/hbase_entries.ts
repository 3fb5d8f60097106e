/** The entries that a record has on Apache HBase, whose clients cannot read the TTL of a cell. */
import { NO_BYTES, equalBytes } from '../../base/cell/index.ts';
import { spareStates } from '../../base/model/index.ts';
import type {
  IndexEntries,
  IndexedColumn,
  Lifetime,
  Operation,
  Result,
} from '../../base/model/index.ts';
import { HBASE_TTL_MARGIN_MS } from './index_declaration.ts';

export interface Entry {
  readonly index: IndexEntries;
  readonly row: Uint8Array;
  readonly token: Uint8Array;
  /** The shortest TTL that its values are known to have; Infinity for none. */
  readonly ttlMs: number;
}

interface EntryOptions {
  /** Throws as `IndexEntries#rowOf` does. Otherwise values that do not fit have no entry. */
  readonly isStrict: boolean;
  /** Returns the lifetime of a value that the current write gives, or null. */
  readonly written?: (column: IndexedColumn) => Lifetime | null;
}

export const tokenColumn = ({ index }: IndexEntries): string => `${index.family}:`;

export const readOf = (indexes: readonly IndexEntries[]): { columns: string[] } => ({
  columns: indexes.flatMap((one) => [tokenColumn(one), ...one.columns.map(({ name }) => name)]),
});

/** Returns a record's entry and then its spare ones, with the token that the record has. */
export function entriesOf(
  index: IndexEntries,
  record: Result | null,
  { isStrict, written }: EntryOptions,
): Entry[] {
  if (record === null) return [];
  const token = record.value(tokenColumn(index)) ?? NO_BYTES;
  const versions = index.columns.map((column) => {
    const cell = record.cells.find(
      ({ family, qualifier }) =>
        family === column.family && equalBytes(qualifier, column.qualifier),
    );
    if (cell === undefined) return null;
    return { value: cell.value, ...(written?.(column) ?? { ts: Number(cell.ts), ttlMs: NaN }) };
  });
  // Any client may give the family a TTL later.
  return [versions, ...spareStates(versions, true)].flatMap((state) => {
    const values = state.map((version) => version && version.value);
    const row = isStrict ? index.rowOf(values, record.row) : index.storedRowOf(values, record.row);
    const ttlMs = Math.min(...state.map((version) => version?.ttlMs || Infinity));
    return row === null ? [] : { index, row, token, ttlMs };
  });
}

/** Returns the options of a put that must outlive values of this TTL. */
export const outliving = (ttlMs: number): { ttl?: number } =>
  ttlMs === Infinity ? {} : { ttl: ttlMs + HBASE_TTL_MARGIN_MS };

export const putOf = ({ index, row, token, ttlMs }: Entry, key: Uint8Array): Operation => ({
  put: row,
  values: [{ family: index.index.family, qualifier: token, value: key }],
  options: outliving(ttlMs),
});
