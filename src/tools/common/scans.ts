/** Scans within a long job. */
import { BackendTable, toScan } from '../../base/calls/index.ts';
import { EmbeddedConnection, EmbeddedTable } from '../../core/engine/index.ts';
import { canonicalTableName } from '../../base/model/index.ts';
import type {
  Connection,
  PortableConnection,
  PortableTable,
  ScanOptions,
  Scanner,
} from '../../base/model/index.ts';
import type { ResultForm } from '../../storage/region/index.ts';
import type { Work } from './work.ts';

/** A scan that a stop ends within a batch, too: a filter may let nothing through for long. */
export function scanFor(
  work: Work,
  table: PortableTable,
  options: ScanOptions,
  form?: ResultForm,
): Scanner {
  const { backend } = BackendTable.own(table);
  if (!(backend instanceof EmbeddedTable)) return table.scan(options);
  // Most long jobs copy whole cells.
  return backend.scan(toScan(options), form ?? 'packed', () => work.check());
}

/** A count that a stop ends. */
export async function countFor(
  work: Work,
  table: PortableTable,
  options: ScanOptions,
): Promise<number> {
  const { backend } = BackendTable.own(table);
  if (!(backend instanceof EmbeddedTable)) return table.count(options);
  return backend.run('count', () => backend.count(toScan(options), () => work.check()));
}

/**
 * Returns whether a table exists and has a row. With `raw`, delete markers and expired cells count
 * too.
 */
export const hasRows = async (
  store: PortableConnection,
  table: string,
  raw: boolean = false,
): Promise<boolean> =>
  (await store.admin.tableExists(table)) &&
  (await store.table(table).scan({ limit: 1, raw }).toArray()).length > 0;

/** About how many bytes a scan of these tables goes through: that of their files. 0 for a store that does not say. */
export function scanBytes(store: Connection, tables: readonly string[]): number {
  if (!(store instanceof EmbeddedConnection)) return 0;
  const { manifest, catalog } = store.engine;
  const ids = new Set(tables.map((name) => catalog.find(canonicalTableName(name))?.id));
  let bytes = 0;
  for (const { tableId, regionId, removedTso, sizeBytes } of manifest.all('file')) {
    if (regionId !== null && removedTso === null && ids.has(tableId)) bytes += sizeBytes;
  }
  return bytes;
}
