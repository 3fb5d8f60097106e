/** Compares a table on two clusters with HBase's HashTable and SyncTable, on Hadoop's local runner. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { withLibraries } from './libraries.ts';

interface Sides {
  readonly table: string;
  /** `host:port` of each side's ZooKeeper. */
  readonly source: string;
  readonly target: string;
  readonly folder: string;
}

/** Hashes the source. The returned function compares the target, and returns SyncTable's counters. */
export async function hashTable({ table, source, target, folder }: Sides) {
  const [lib, ...opens] = await withLibraries(
    `hadoop_conf ${folder}/source-conf ${source}; hadoop_conf ${folder}/target-conf ${target}
    mapreduce_jars; echo $java_opens`,
  );
  const run = async (side: string, tool: string, ...args: string[]) => {
    const { stdout, stderr } = await promisify(execFile)(
      'java',
      [
        ...['-Xmx512m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', ...opens],
        ...['-cp', `${folder}/${side}-conf:${lib}/*`, `org.apache.hadoop.hbase.mapreduce.${tool}`],
        ...args,
      ],
      { cwd: folder, maxBuffer: 1 << 28 },
    );
    return stdout + stderr;
  };
  const hashes = `${folder}/hashes`;
  await run('source', 'HashTable', '--versions=10', table, hashes);
  return async (): Promise<Record<string, number>> => {
    const from = `--sourcezkcluster=${source}:/hbase`;
    const log = await run('target', 'SyncTable', from, '--dryrun=true', hashes, table, table);
    // The job's totals come after those of its tasks.
    const counters = [...log.matchAll(/^\s+(BATCHES|HASHES_\w+|ROWSWITHDIFFS)=(\d+)$/gm)];
    return Object.fromEntries(counters.map(([, name, count]) => [name!, Number(count)]));
  };
}
