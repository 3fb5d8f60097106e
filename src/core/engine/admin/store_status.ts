/** Collects `connection.status()`: the store's read points, memory use, history and counters. */
import { joinHalves } from '../../../base/cell/index.ts';
import type { StoreException } from '../../../io/index.ts';
import type { StoreStatus } from '../../../base/model/index.ts';
import type { LogWriter } from '../../../storage/wal/index.ts';
import type { Background } from '../background/scheduler.ts';
import type { CommitQueue } from '../commit/commit_queue.ts';
import type { Nonces } from '../commit/nonces.ts';
import type { Maintenance } from '../maintenance/maintenance.ts';
import type { Settings } from '../options.ts';
import type { Catalog } from '../state/catalog.ts';
import type { ReadPoint } from '../state/read_point.ts';
import type { StoreFiles } from '../state/store_files.ts';
import type { Watches } from '../watch/watches.ts';
import type { RegionChanges } from './region_changes.ts';
import type { Splitter } from './splitter.ts';

interface StatusSources {
  readonly settings: Settings;
  readonly catalog: Catalog;
  readonly readPoint: ReadPoint;
  readonly queue: CommitQueue;
  readonly log: LogWriter | null;
  readonly nonces: Nonces;
  readonly files: StoreFiles;
  readonly background: Background;
  readonly maintenance: Maintenance;
  readonly regionChanges: RegionChanges;
  readonly splitter: Splitter;
  readonly watches: Watches;
  readonly transactConflicts: number;
  readonly fatal: StoreException | null;
}

/** Returns the current status. `data` is the data folder, or null for a store in memory. */
export function collectStatus(sources: StatusSources, data: string | null): StoreStatus {
  const { settings, catalog, readPoint, queue, log, background } = sources;
  const { lastFailure } = background.flusher;
  const regions = [...catalog.tables()].flatMap((table) => table.regions);
  let cells = 0;
  let bytes = 0;
  const damage = new Set<string>();
  for (const store of regions.flatMap((region) => region.stores)) {
    cells += store.memstoreCells;
    bytes += store.memstoreCellBytes;
    for (const file of store.files) if (file.damage !== null) damage.add(file.damage);
  }
  const logFailure = log?.spaceFailure?.message;
  return {
    data,
    durability: settings.durability,
    readPoint: joinHalves(readPoint.high, readPoint.low),
    durablePoint: joinHalves(readPoint.durableHigh, readPoint.durableLow),
    tables: catalog.tableCount,
    regions: catalog.userTables().flatMap((table) => table.regions).length,
    memstoreCells: cells,
    memstoreBytes: bytes,
    memstoreHeapBytes: queue.memory.heapBytes,
    memstoreLimitBytes: queue.memory.limitBytes,
    logBytes: log === null ? 0 : log.sizeBytes,
    history: background.history.status(),
    ...sources.maintenance.status(),
    fatal: sources.fatal?.message ?? null,
    ...(lastFailure === null ? {} : { flushFailure: lastFailure.message }),
    ...(logFailure === undefined ? {} : { logFailure }),
    ...(damage.size === 0 ? {} : { damagedFiles: [...damage] }),
    counters: collectCounters(sources),
  };
}

function collectCounters(sources: StatusSources): StoreStatus['counters'] {
  const { queue, log, files, regionChanges } = sources;
  const { history, flusher, compactor } = sources.background;
  const cache = files.cache.metrics();
  return {
    history_merges: history.merges,
    history_failures: history.failures,
    commits: queue.commits,
    commits_slowed: queue.pacer.slowed,
    log_records: log?.metrics.records ?? 0,
    log_bytes: log?.metrics.bytes ?? 0,
    log_batches: log?.metrics.batches ?? 0,
    log_syncs: log?.metrics.syncs ?? 0,
    nonces: sources.nonces.size,
    flushes: flusher.flushes,
    flush_failures: flusher.failures,
    compactions: compactor.compactions,
    compaction_failures: compactor.failures,
    compactions_waiting: compactor.waitingCount,
    maintenance_failures: sources.maintenance.failures,
    splits: regionChanges.splits,
    merges: regionChanges.merges,
    split_failures: sources.splitter.failures,
    transact_conflicts: sources.transactConflicts,
    ...sources.watches.counters(),
    block_cache_bytes: files.cache.sizeBytes,
    // These count the files' row indexes.
    row_cache_hits: files.cache.indexes.hits,
    row_cache_bytes: files.cache.indexes.sizeBytes,
    block_cache_hits: cache.hits,
    block_cache_misses: cache.misses,
  };
}
