/**
 * The rows of hbase:storefiles, one for each file of `connection.files()`. The row key is
 * `<table>,<encoded region>,<family>,<file name>`. All columns are in family `info`. Numbers are
 * decimal text, so that a shell prints them readably.
 */
import { mapKeyOf, toBytes } from '../../base/cell/index.ts';
import type { FileDescription } from '../../base/model/index.ts';
import type { MetaRow } from './meta_rows.ts';

/** Returns the row of a file. A value that is not known has no column. */
export function fileRowOf(file: FileDescription): MetaRow {
  const name = file.path.slice(file.path.lastIndexOf('/') + 1);
  const row = toBytes([file.table, file.region, file.family, name].join(','));
  const columns = {
    TABLE: file.table,
    REGION: file.region,
    FAMILY: file.family,
    PATH: file.path,
    KIND: file.kind,
    SIZE_BYTES: file.sizeBytes,
    CELLS: file.cells,
    LEVEL: file.level,
    FIRST_ROW: file.firstRow,
    LAST_ROW: file.lastRow,
    MIN_TIMESTAMP: file.minTimestamp,
    MAX_TIMESTAMP: file.maxTimestamp,
    MIN_COMMIT_TSO: file.minTso,
    MAX_COMMIT_TSO: file.maxTso,
    DROP_TSO: file.dropTso,
  };
  const values: Record<string, Uint8Array> = {};
  for (const [qualifier, value] of Object.entries(columns)) {
    if (value === null) continue;
    values[`info:${qualifier}`] = typeof value === 'object' ? value : toBytes(String(value));
  }
  return { key: mapKeyOf(row), row, values };
}
