/** Writes a table snapshot in HBase's own folder layout, as HBase's ExportSnapshot does. */
import { createHash } from 'node:crypto';
import { liveRecords } from '../../../core/engine/index.ts';
import type { BackupHost } from '../../../core/engine/index.ts';
import type { HBaseSnapshot, SnapshotFile } from '../../../storage/rootdir/index.ts';
import type { Env } from '../../../io/index.ts';
import { ONLY } from '../../../storage/manifest/index.ts';
import type { SnapshotRecord } from '../../../storage/manifest/index.ts';
import {
  SnapshotDoesNotExistException,
  familySettings,
  parseTableName,
  recordFamiliesOf,
  withoutEntries,
} from '../../../base/model/index.ts';
import type { TableSchema } from '../../../base/model/index.ts';
import { Work } from '../../common/index.ts';
import type { WorkOptions } from '../../common/index.ts';
import { mergeStore } from './merge_store.ts';
import type { SnapshotStore } from './merge_store.ts';
import { publishSnapshots } from './snapshot_root.ts';

/** One snapshot as HBase sees it. */
export interface ExportedSnapshot {
  readonly name: string;
  readonly table: string;
  readonly regions: number;
  readonly files: number;
  readonly sizeBytes: number;
}

/** The records of one table, read before the first wait: the snapshot may be deleted meanwhile. */
interface TablePlan extends Omit<HBaseSnapshot, 'regions'> {
  /** For each region, a store of each family. */
  readonly regions: readonly (readonly SnapshotStore[])[];
}

/**
 * Exports the snapshot into `root` in the files of `env`, and returns what HBase finds there. HBase
 * has one table in a snapshot, so a snapshot of several becomes `<name>-<namespace>-<table>` for
 * each. Throws SnapshotDoesNotExistException, CorruptionException, and as `publishSnapshots` does.
 */
export async function exportSnapshot(
  host: BackupHost & { readonly isInMemory: boolean },
  env: Env,
  name: string,
  root: string,
  options: WorkOptions = {},
): Promise<ExportedSnapshot[]> {
  const record = host.manifest.get('snapshot', name);
  if (record?.kind !== 'table') {
    throw new SnapshotDoesNotExistException(`Snapshot '${name}' does not exist`);
  }
  const plans = record.schemas.map((_, index) => planTable(host, record, index));
  const inputs = plans.flatMap(({ regions }) => regions.flat()).flatMap(({ files }) => files);
  const sizes = new Map(inputs.map(({ path, sizeBytes }) => [path, sizeBytes]));
  const identity = `${host.manifest.get('store', ONLY)!.storeId} ${record.tso}\n`;
  const work = new Work(env, options);
  for (const size of sizes.values()) work.bytesTotal += size;
  const release = host.files.hold([...sizes.keys()]);
  try {
    const names = plans.map((plan) => plan.name);
    const target = { root, identity, names, source: host.isInMemory ? null : host.layout.dir };
    const snapshots = await publishSnapshots(work, target, async (staging) => {
      const written: HBaseSnapshot[] = [];
      for (const plan of plans) written.push(await writeTable(host, work, plan, identity, staging));
      return written;
    });
    return snapshots.map(summarize);
  } finally {
    await release();
  }
}

function planTable({ manifest }: BackupHost, record: SnapshotRecord, index: number): TablePlan {
  const { createdMs, tso } = record;
  const schema = record.schemas[index]!;
  const { familyIds, regions } = record.tables[index]!;
  const { namespace, qualifier } = parseTableName(schema.name);
  return {
    name: record.schemas.length === 1 ? record.name : `${record.name}-${namespace}-${qualifier}`,
    createdMs,
    schema: withPolicyClass(withoutEntries(schema)),
    regions: regions.map((region) => {
      const records = liveRecords(manifest, region.id);
      return recordFamiliesOf(schema).map((family) => {
        const files = records.filter(({ familyId }) => familyId === familyIds[family.name]);
        return { region, settings: familySettings(family), files, createdMs, tso };
      });
    }),
  };
}

/** Cellar takes a split policy without its package. HBase could not open the regions then. */
function withPolicyClass(schema: TableSchema): TableSchema {
  const policy = schema.attributes['SPLIT_POLICY'];
  if (policy === undefined || policy.includes('.')) return schema;
  const SPLIT_POLICY = `org.apache.hadoop.hbase.regionserver.${policy}`;
  return { ...schema, attributes: { ...schema.attributes, SPLIT_POLICY } };
}

/** Writes the table's HFiles into `staging`. A repeat gives the same names, and so replaces them. */
async function writeTable(
  host: BackupHost,
  work: Work,
  plan: TablePlan,
  identity: string,
  staging: string,
): Promise<HBaseSnapshot> {
  const table = plan.schema.name;
  work.begin(table);
  const regions: HBaseSnapshot['regions'][number][] = [];
  for (const stores of plan.regions) {
    const { id, startKey, endKey } = stores[0]!.region;
    const files: SnapshotFile[] = [];
    for (const store of stores.filter(({ files }) => files.length > 0)) {
      const family = store.settings.name;
      const name = createHash('md5').update(`${identity}${id} ${family}`).digest('hex');
      const sizeBytes = await mergeStore(host, work, store, `${staging}/${name}`);
      if (sizeBytes !== null) files.push({ family, name, sizeBytes });
    }
    regions.push({ info: { table, regionIdMs: plan.createdMs, startKey, endKey }, files });
  }
  return { ...plan, regions };
}

function summarize({ name, schema, regions }: HBaseSnapshot): ExportedSnapshot {
  const files = regions.flatMap((region) => region.files);
  const sizeBytes = files.reduce((sum, file) => sum + file.sizeBytes, 0);
  return { name, table: schema.name, regions: regions.length, files: files.length, sizeBytes };
}
