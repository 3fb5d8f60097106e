/** The public types that describe a store: its status, its regions and its files. */
import type { BackupStatus } from './backup_status.ts';
import type { Chore, DiskUse } from './maintenance.ts';

/** The name and key range of a region, which every kind of connection reports. */
export type PortableRegion = Pick<
  RegionDescription,
  'table' | 'encodedName' | 'name' | 'startKey' | 'endKey'
>;

/** A region's key range, sizes and request counts, as {@link Connection.regions} returns them. */
export interface RegionDescription {
  readonly table: string;
  /** The region's short name of 32 hex digits, which also names its folder. */
  readonly encodedName: string;
  /** `<table>,<start key>,<region id>.<encoded>.` */
  readonly name: Uint8Array;
  /** The inclusive start of the region's key range. It is empty for the first region. */
  readonly startKey: Uint8Array;
  /** Empty for the last region. */
  readonly endKey: Uint8Array;
  readonly storeFiles: number;
  /** An estimate for files that are shared with other regions. */
  readonly storeFileBytes: number;
  readonly storeFileCells: number;
  /** The number of store files that are ranges of a parent region's file. */
  readonly references: number;
  readonly historyFiles: number;
  readonly historyBytes: number;
  readonly memstoreCells: number;
  /** The memory that the region's memstores occupy. */
  readonly memstoreHeapBytes: number;
  /** The number of reads since the region was opened, split or merged. */
  readonly readRequests: number;
  /** The number of writes since the region was opened, split or merged. */
  readonly writeRequests: number;
}

/** A store file, as {@link Connection.files} returns it. */
export interface FileDescription {
  readonly table: string;
  /** The encoded name of the file's region. */
  readonly region: string;
  readonly family: string;
  /** Relative to the data folder. */
  readonly path: string;
  /** `store`, `history` (cells that left the live files at `dropTso`), `staged` or `reference`. */
  readonly kind: string;
  readonly sizeBytes: number;
  readonly cells: number;
  /**
   * The compaction depth: 0 for a flushed or loaded file, and otherwise one more than the highest
   * level of the files that were merged into it.
   */
  readonly level: number;
  readonly firstRow: Uint8Array | null;
  readonly lastRow: Uint8Array | null;
  /** The oldest cell timestamp in the file, in Unix milliseconds. */
  readonly minTimestamp: bigint;
  /** The newest cell timestamp in the file, in Unix milliseconds. */
  readonly maxTimestamp: bigint;
  /** The TSO of the oldest commit that has cells in the file. */
  readonly minTso: bigint;
  /** The TSO of the newest commit that has cells in the file. */
  readonly maxTso: bigint;
  /** For a history file, the TSO at which its cells left the live files. Otherwise it is null. */
  readonly dropTso: bigint | null;
  /** The file's marks in the manifest, such as `tags` or `bulk`. */
  readonly flags: readonly string[];
}

/** The sizes, counters and failures of a store, as {@link Connection.status} returns them. */
export interface StoreStatus {
  /** Folder, or null for a store in memory. */
  readonly data: string | null;
  /** The durability of commits whose mutation, family and table set none. */
  readonly durability: string;
  /** Reads see the commits up to this TSO. */
  readonly readPoint: bigint;
  /** The WAL is synced up to this TSO. */
  readonly durablePoint: bigint;
  readonly tables: number;
  readonly regions: number;
  readonly memstoreCells: number;
  /** The size of the cells in all memstores. */
  readonly memstoreBytes: number;
  /** The memory that the memstores occupy, which counts against `memstoreLimitBytes`. */
  readonly memstoreHeapBytes: number;
  /** The memory of the memstores at which writers wait for a flush. */
  readonly memstoreLimitBytes: number;
  /** The size of the WAL. */
  readonly logBytes: number;
  readonly history: HistoryStatus;
  /** Where the disk space went. */
  readonly disk: readonly DiskUse[];
  /** The maintenance that is due, and what it waits for. */
  readonly chores: readonly Chore[];
  /** The undecided two-phase transactions. A store that is open without them has no such member. */
  readonly transactions?: PendingTransactions;
  /** The reason why the store refuses writes until it is reopened; null while it accepts them. */
  readonly fatal: string | null;
  /** The error of the last flush, such as a full disk, while flushes are being retried. */
  readonly flushFailure?: string;
  /** Set while the WAL cannot grow, on a full disk for example: the last error. Each write tries again. */
  readonly logFailure?: string;
  /** The errors of live store files that a read or a compaction found damaged or missing. */
  readonly damagedFiles?: readonly string[];
  /** The state of scheduled backups, if the store was opened with the option `backup`. */
  readonly backup?: BackupStatus;
  /** The engine's metrics by name, such as `commits` and `log_bytes`. */
  readonly counters: Readonly<Record<string, number>>;
}

/** Transactions that are not decided. */
export interface PendingTransactions {
  readonly open: number;
  readonly prepared: number;
  /** For how long the oldest prepared one has waited; null when none does. */
  readonly oldestPreparedMs: number | null;
  /** Describes damage to the transaction status table. The counts may then be too low. */
  readonly damage?: string;
}

/** Statistics of the history that reads with `asOf` use. */
export interface HistoryStatus {
  /** The size of all history files. */
  readonly bytes: number;
  readonly files: number;
  /** The number of merges of history files since the store was opened. */
  readonly merges: number;
  /** The number of dropped or truncated tables that are still kept. */
  readonly droppedTables: number;
  /** The size of the store files of those dropped or truncated tables that are still kept. */
  readonly droppedBytes: number;
  /** The oldest readable TSO, unless `tables` gives another for a table. */
  readonly oldestReadableTso: bigint;
  /** The oldest TSO that a scan, pin, backup or feed still needs; null if there is none. */
  readonly oldestReaderTso: bigint | null;
  /** Names the reader that needs `oldestReaderTso`; null if there is none. */
  readonly oldestReader: string | null;
  readonly tables: readonly TableHistory[];
}

/** The size and reach of one table's history. */
export interface TableHistory {
  readonly table: string;
  readonly bytes: number;
  readonly files: number;
  /** Reads as of an older TSO throw SnapshotTooOld. */
  readonly oldestReadableTso: bigint;
}
