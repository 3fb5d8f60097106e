/** Lists the store files that the manifest references, and checks that they exist. */
import { CorruptionException, type FileSystem } from '../../io/index.ts';
import { isHiddenTable } from '../../base/model/index.ts';
import type { DataLayout } from './layout.ts';
import type { FileRecord } from './records.ts';
import type { ManifestReader } from './state.ts';

/** The number of concurrent `stat` calls. */
const STAT_BATCH = 64;

/** On disk: the setting that marks a store file as written but not yet synced. */
export const UNSYNCED_PREFIX = 'unsynced.';

/**
 * On disk: the name of the setting with a table's GC horizon, or the store's if `tableId` is null.
 */
export const floorSetting = (tableId: number | null): string =>
  tableId === null ? 'history.floor' : `history.floor/${tableId}`;

/**
 * Returns the records by path, relative to the data folder. Unsynced files are left out: a crash
 * may tear them, and open replays their cells from the log.
 */
export function namedFiles(manifest: ManifestReader): Map<string, FileRecord[]> {
  const byPath = new Map<string, FileRecord[]>();
  for (const record of manifest.all('file')) {
    if (manifest.get('setting', `${UNSYNCED_PREFIX}${record.id}`) !== undefined) continue;
    byPath.getOrInsert(record.path, []).push(record);
  }
  return byPath;
}

/** Whether the record stands for all rows of its file, so that size and cell count are exact. */
export const isWholeFile = (record: Pick<FileRecord, 'reference' | 'flags'>): boolean =>
  record.reference === null && !record.flags.includes('part');

/**
 * Returns the size of each file that the records name, by path. After a split or a bulk load, each
 * region's record has only its share, so a size is too small if some of those records are absent.
 */
export function sizesByPath(records: Iterable<FileRecord>): Map<string, number> {
  const sizes = new Map<string, number>();
  const wholeSizes = new Map<string, number>();
  // Clones and snapshots repeat the shares under other table ids, and the archive as another kind.
  const sums = new Map<string, number>();
  for (const record of records) {
    const { path, tableId, kind, sizeBytes } = record;
    const key = `${tableId}/${kind}/${path}`;
    const sum = (sums.get(key) ?? 0) + sizeBytes;
    sums.set(key, sum);
    sizes.set(path, Math.max(sum, sizes.get(path) ?? 0));
    if (isWholeFile(record)) wholeSizes.set(path, sizeBytes);
  }
  return new Map([...sizes, ...wholeSizes]);
}

/** Returns the sum of `sizesByPath`. */
export const sumFileBytes = (records: Iterable<FileRecord>): number =>
  [...sizesByPath(records).values()].reduce((sum, size) => sum + size, 0);

/**
 * Whether the file holds the state or the staged cells of two-phase transactions. Damage there
 * stops the transactions concerned, not the store.
 */
export function isTransactionFile(manifest: ManifestReader, record: FileRecord): boolean {
  const table = manifest.get('table', record.tableId);
  return record.kind === 'staged' || (table !== undefined && isHiddenTable(table.name));
}

/** On disk: the transaction status table (core/two_phase/ledger.ts), in HBase's own namespace. */
export const LEDGER_TABLE = 'hbase:cellar_txn';
export const LEDGER_FAMILIES: readonly string[] = ['p', 'r'];

/** The advice for a damaged file of the transaction status table, which repair does not handle. */
export const LEDGER_REMEDY =
  'restore the file from a copy and reopen the store, or export the tables and import them into a new store';

/** What to do about a damaged file of a transaction that is not committed. */
export const STAGED_REMEDY =
  'restore the file from a copy and reopen the store, or roll the transaction back and load it again';

/** Throws CorruptionException for the first store file that is missing or shorter than recorded. */
export async function requireNamedFiles(
  fs: FileSystem,
  layout: DataLayout,
  manifest: ManifestReader,
): Promise<void> {
  const files = [...namedFiles(manifest).values()].filter(
    (records) => !records.every((record) => isTransactionFile(manifest, record)),
  );
  for (let at = 0; at < files.length; at += STAT_BATCH) {
    const batch = files.slice(at, at + STAT_BATCH);
    const paths = batch.map((records) => layout.resolve(records[0]!.path));
    const stats = await Promise.all(paths.map((path) => fs.stat(path)));
    for (const [i, stat] of stats.entries()) {
      if (stat === null) throw new CorruptionException('store file is missing', paths[i]!, 0);
      const recorded = Math.max(...batch[i]!.map(({ sizeBytes }) => sizeBytes));
      if (stat.sizeBytes >= recorded) continue;
      const what = `store file of ${recorded} bytes is cut short`;
      throw new CorruptionException(what, paths[i]!, stat.sizeBytes);
    }
  }
}
