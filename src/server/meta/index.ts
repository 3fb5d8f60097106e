/** The cluster that clients see: the identity of its one server, and its system tables. */
export { Cluster, HBASE_VERSION } from './cluster.ts';
export { regionInfosOf } from './meta_rows.ts';
export { compareMetaRows } from './row_order.ts';
export type { SwitchName } from './switches.ts';
export {
  FILES_TABLE,
  META_ENCODED_NAME,
  META_REGION,
  META_REGION_NAME,
  META_TABLE,
  NAMESPACE_TABLE,
} from './system_tables.ts';
