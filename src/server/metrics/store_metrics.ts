/** Metrics of a store's status. */
import type { BackupStatus, HistoryStatus, StoreStatus } from '../../base/model/index.ts';
import { physicalMsOf } from '../../storage/tso/index.ts';
import type { Health } from './health.ts';
import { counter, gauge } from './metric.ts';
import type { Metric } from './metric.ts';

/** The entries of `StoreStatus#counters` that also go down. */
const LEVELS: readonly string[] = [
  'block_cache_bytes',
  'compactions_waiting',
  'nonces',
  'row_cache_bytes',
  'watch_backlog_bytes',
  'watches',
];

/** A TSO has 64 bits and a sample is a double, so only its physical part is reported. */
const physicalSeconds = (tso: bigint): number => physicalMsOf(tso) / 1000;

export function storeMetrics(status: StoreStatus, health: Health['status']): Metric[] {
  const { durability, readPoint, durablePoint } = status;
  return [
    gauge('cellar_info', 'Settings of the store.', [{ labels: { durability }, value: 1 }]),
    gauge(
      'cellar_writable',
      '0 while writes are refused for good.',
      Number(health !== 'read-only'),
    ),
    gauge('cellar_healthy', '1 while /health reports ok.', Number(health === 'ok')),
    gauge('cellar_damaged_files', 'Store files found damaged.', status.damagedFiles?.length ?? 0),
    gauge('cellar_tables', 'Tables.', status.tables),
    gauge('cellar_regions', 'Regions.', status.regions),
    gauge('cellar_memstore_cells', 'Cells in memstores.', status.memstoreCells),
    gauge('cellar_memstore_bytes', 'Bytes of cells in memstores.', status.memstoreBytes),
    gauge('cellar_memstore_heap_bytes', 'Memstores with their indexes.', status.memstoreHeapBytes),
    gauge('cellar_memstore_limit_bytes', 'Size at which writers wait.', status.memstoreLimitBytes),
    gauge('cellar_log_bytes', 'Bytes of the WAL that are still needed.', status.logBytes),
    gauge('cellar_read_point_seconds', 'Newest visible commit.', physicalSeconds(readPoint)),
    gauge('cellar_durable_point_seconds', 'Newest synced commit.', physicalSeconds(durablePoint)),
    ...historyMetrics(status.history),
    ...(status.backup === undefined ? [] : backupMetrics(status.backup)),
    ...counterMetrics(status.counters),
  ];
}

function historyMetrics(history: HistoryStatus): Metric[] {
  const { oldestReadableTso, oldestReaderTso } = history;
  return [
    gauge('cellar_history_bytes', 'Bytes of history files.', history.bytes),
    gauge('cellar_history_files', 'History files.', history.files),
    gauge('cellar_dropped_tables', 'Dropped tables that are still kept.', history.droppedTables),
    gauge('cellar_dropped_tables_bytes', 'Bytes of dropped tables.', history.droppedBytes),
    gauge('cellar_oldest_readable_seconds', 'The GC horizon.', physicalSeconds(oldestReadableTso)),
    gauge(
      'cellar_oldest_reader_seconds',
      'Oldest read timestamp that a scan, pin or hold needs.',
      oldestReaderTso === null ? [] : physicalSeconds(oldestReaderTso),
    ),
  ];
}

/** A time that is not known is 0 rather than absent, so that an alert on its age fires. */
function backupMetrics({ restorableUntilMs, lagMs, checkedMs, warnings }: BackupStatus): Metric[] {
  return [
    gauge(
      'cellar_backup_restorable_until_seconds',
      'Time up to which the store can be restored.',
      (restorableUntilMs ?? 0) / 1000,
    ),
    gauge(
      'cellar_backup_lag_seconds',
      'How long a commit may have waited for its backup.',
      lagMs / 1000,
    ),
    gauge(
      'cellar_backup_checked_seconds',
      'End of the last check of the store and its backups.',
      (checkedMs ?? 0) / 1000,
    ),
    gauge('cellar_backup_warnings', 'Current warnings about backups.', warnings.length),
  ];
}

/** `rowsRead` becomes `cellar_rows_read_total`. */
function counterMetrics(counters: StoreStatus['counters']): Metric[] {
  return Object.entries(counters)
    .map(([name, value]) =>
      LEVELS.includes(name)
        ? gauge(`cellar_${name}`, `Current ${name}.`, value)
        : counter(`cellar_${counterName(name)}`, `Total ${name} since the store opened.`, value),
    )
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function counterName(name: string): string {
  const snake = name
    .replace(/([a-z0-9])([A-Z])/g, '$1_$2')
    .replace(/[^A-Za-z0-9_]/g, '_')
    .toLowerCase();
  return snake.endsWith('_total') ? snake : `${snake}_total`;
}
