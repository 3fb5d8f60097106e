/**
 * hbase:meta for the shell: a copy in memory, built for each read from the regions and table
 * states that the connection reports. It has no columns that name a server.
 */
import { toStringBinary } from '../../base/cell/index.ts';
import { openEmbedded } from '../../embedded/index.ts';
import { mapExistingTables } from '../../base/model/existing_tables.ts';
import type {
  PortableConnection,
  PortableRegion,
  Result,
  ScanOptions,
} from '../../base/model/index.ts';
import { compareMetaRows } from '../../server/meta/row_order.ts';
import { encodeTableState } from '../../protocol/hbase/index.ts';

export const META_TABLE = 'hbase:meta';

/** Returns the matching rows of hbase:meta, in that table's order. Throws as a scan does. */
export async function scanMeta(store: PortableConnection, options: ScanOptions): Promise<Result[]> {
  const { start = '', stop = '', stopInclusive, reversed, limit, ...rest } = options;
  await using copy = await openEmbedded();
  await copy.admin.createTable({ name: 'meta', families: ['info', 'rep_barrier', 'table'] });
  const meta = copy.table('meta');
  await mapExistingTables(await store.admin.listTables(), async (name) => {
    const isEnabled = await store.admin.isEnabled(name);
    const regions = await store.regions(name);
    await meta.put(name, { 'table:state': encodeTableState(isEnabled) });
    for (const region of regions) {
      const state = isEnabled ? 'OPEN' : 'CLOSED';
      await meta.put(region.name, { 'info:regioninfo': regionText(region), 'info:state': state });
    }
  });
  // The copy is in byte order, so the bounds and the limit are applied after sorting.
  const sign = reversed === true ? -1 : 1;
  const order = (row: Uint8Array, bound: Uint8Array | string): number =>
    sign * compareMetaRows(row, Buffer.from(bound));
  const results: Result[] = [];
  for await (const result of meta.scan(rest)) {
    if (start.length > 0 && order(result.row, start) < 0) continue;
    const toStop = stop.length === 0 ? -1 : order(result.row, stop);
    if (toStop < 0 || (toStop === 0 && stopInclusive === true)) results.push(result);
  }
  return results.sort((a, b) => order(a.row, b.row)).slice(0, limit);
}

/** HBase's shell shows a RegionInfo by its `toString`. */
function regionText({ encodedName, name, startKey, endKey }: PortableRegion): string {
  const [full, start, end] = [name, startKey, endKey].map(toStringBinary);
  return `{ENCODED => ${encodedName}, NAME => '${full}', STARTKEY => '${start}', ENDKEY => '${end}'}`;
}
