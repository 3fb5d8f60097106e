/**
 * The layout of an exported snapshot (HBase: SnapshotManifestV2, ExportSnapshot, Snapshot.proto).
 *
 *     ROOT/.hbase-snapshot/<name>/.snapshotinfo      SnapshotDescription
 *     ROOT/.hbase-snapshot/<name>/data.manifest      SnapshotDataManifest
 *     ROOT/archive/data/<namespace>/<table>/<region>/<family>/<file>
 *
 *     SnapshotDescription       1 name, 2 table, 3 creation_time, 4 type, 5 version
 *     SnapshotDataManifest      1 table_schema, 2 region_manifests
 *     SnapshotRegionManifest    2 region_info, 3 family_files
 *     FamilyFiles               1 family_name, 2 store_files
 *     StoreFile                 1 name, 3 file_size
 */
import { createHash } from 'node:crypto';
import { parseTableName, type TableSchema } from '../../base/model/index.ts';
import {
  MessageWriter,
  encodeRegionInfo,
  encodeTable,
  type RegionInfo,
} from '../../protocol/hbase/index.ts';

export const SNAPSHOTS = '.hbase-snapshot';
export const SNAPSHOT_MANIFEST = 'data.manifest';
const SNAPSHOT_INFO = '.snapshotinfo';
const TYPE_FLUSH = 1;
const LAYOUT_VERSION = 2;

export interface SnapshotFile {
  readonly family: string;
  /** Hex digits. */
  readonly name: string;
  readonly sizeBytes: number;
}

/** A snapshot of one table. */
export interface HBaseSnapshot {
  readonly name: string;
  readonly createdMs: number;
  readonly schema: TableSchema;
  /** Each with at most one file of a family. */
  readonly regions: readonly { info: RegionInfo; files: readonly SnapshotFile[] }[];
}

/** HBase: RegionInfo#encodeRegionName. */
export function encodedNameOf({ table, startKey, regionIdMs }: RegionInfo): string {
  return createHash('md5')
    .update(`${table},`)
    .update(startKey)
    .update(`,${regionIdMs}`)
    .digest('hex');
}

/** Returns the path of a snapshot's HFile, relative to the root. */
export function archivePathOf(region: RegionInfo, { family, name }: SnapshotFile): string {
  const { namespace, qualifier } = parseTableName(region.table);
  return `archive/data/${namespace}/${qualifier}/${encodedNameOf(region)}/${family}/${name}`;
}

/** Returns the files of the snapshot's own folder, by name. */
export function encodeSnapshot(snapshot: HBaseSnapshot): Map<string, Uint8Array> {
  const { name, createdMs, schema, regions } = snapshot;
  const description = new MessageWriter()
    .text(1, name)
    .text(2, schema.name)
    .int(3, createdMs)
    .int(4, TYPE_FLUSH)
    .int(5, LAYOUT_VERSION);
  const manifest = new MessageWriter().bytes(1, encodeTable(schema));
  for (const { info, files } of regions) {
    const region = new MessageWriter().bytes(2, encodeRegionInfo(info));
    manifest.bytes(2, region.allBytes(3, files.map(encodeFamilyFile)).finish());
  }
  return new Map([
    [SNAPSHOT_INFO, description.finish()],
    [SNAPSHOT_MANIFEST, manifest.finish()],
  ]);
}

function encodeFamilyFile({ family, name, sizeBytes }: SnapshotFile): Uint8Array {
  const file = new MessageWriter().text(1, name).int(3, sizeBytes).finish();
  return new MessageWriter().text(1, family).bytes(2, file).finish();
}
