/**
 * The public interfaces of a connection and of its pins.
 *
 * Here and in table_api.ts and admin_api.ts, the `Portable…` interfaces are what an embedded store,
 * a Cellar server and Apache HBase have in common. `Connection`, `Table` and `Admin` extend them
 * with what only Cellar has: every commit has one TSO (64 bits, `bigint`), and mutations return it.
 */
import type { Admin, PortableAdmin } from './admin_api.ts';
import type { FileDescription, PortableRegion, RegionDescription, StoreStatus } from './status.ts';
import type { PortableTable, Table } from './table_api.ts';
import type { TemporalDuration } from './temporal.ts';

/**
 * The methods that every connection has. A program typed against this interface runs on an embedded
 * store, on a Cellar server and on Apache HBase. The exceptions are a typed table's `watch` and
 * unique indexes, which compile but are refused on Apache HBase.
 */
export interface PortableConnection extends AsyncDisposable {
  /**
   * Returns a handle of a table, without I/O. Its first operation throws TableNotFoundException if
   * there is no such table.
   */
  table(name: string): PortableTable;
  /** Creates, changes and drops tables and namespaces. */
  readonly admin: PortableAdmin;
  /** Returns the regions of a table, or of all tables, in row order. */
  regions(table?: string): Promise<PortableRegion[]>;
  /** Finishes running operations and releases the connection. Idempotent. */
  close(): Promise<void>;
}

/**
 * A connection to a store in this process: its tables, administration, pins and status.
 * {@link open} returns a {@link StoreConnection}, which adds transactions, backups and the change
 * feed.
 */
export interface Connection extends PortableConnection {
  /**
   * Returns a handle, without I/O. Its first operation throws TableNotFoundException if there is no
   * such table.
   */
  table(name: string): Table;
  readonly admin: Admin;
  /**
   * Returns a new TSO, greater than all earlier ones. No commit has this TSO. It resolves once every
   * commit below it is visible, so a read that begins afterwards sees them all.
   */
  tso(): Promise<bigint>;
  /** Returns the store files of a table, or of all tables, newest first within each family. */
  files(table?: string): Promise<FileDescription[]>;
  /**
   * Returns the regions of a table, or of all tables, in row order, with sizes and request counts.
   */
  regions(table?: string): Promise<RegionDescription[]>;
  /**
   * Pins the current TSO: all tables stay readable as of now until the pin is released or its lease
   * ends. Copies and flushes nothing. For HBase's table snapshots, see `admin.snapshot`. Throws
   * SnapshotExistsException.
   */
  snapshot(options?: SnapshotOptions): Promise<PinnedSnapshot>;
  /** Returns a named pin, also one made before a restart. Throws SnapshotDoesNotExistException. */
  openSnapshot(name: string): Promise<PinnedSnapshot>;
  /** Returns the named pins, sorted by name. */
  listPins(): Promise<PinDescription[]>;
  /** Releases a named pin. Throws SnapshotDoesNotExistException. */
  releasePin(name: string): Promise<void>;
  /** Returns the store's current statistics. */
  status(): StoreStatus;
  /** Waits until all earlier commits are on the disk, except those with SKIP_WAL. */
  sync(): Promise<void>;
  /**
   * Waits for running operations, puts every acknowledged write on the disk and releases the folder.
   * Throws IoException if it cannot flush the writes with SKIP_WAL, which are then lost. Idempotent.
   */
  close(): Promise<void>;
}

/** The options of a pin, which {@link Connection.snapshot} creates. */
export interface SnapshotOptions {
  /** A named pin survives a restart. Without a name, the pin ends with the connection. */
  readonly name?: string;
  /** A free text that `listPins` and `status` show. Default: empty. */
  readonly owner?: string;
  /** The pin expires after this time. Default: one hour, or never for a named pin. */
  readonly leaseMs?: number | TemporalDuration;
}

/**
 * A pin, which keeps all tables readable as of one TSO. `await using` releases an unnamed pin; a
 * named one needs `release`.
 */
export interface PinnedSnapshot extends AsyncDisposable {
  /** The pin sees the commits up to this TSO. */
  readonly tso: bigint;
  /** The pin's name, or null if it has none. */
  readonly name: string | null;
  /** Returns a read-only handle as of the pin, without I/O. */
  table(name: string): SnapshotTable;
  /** Releases the pin; later reads through it throw. Idempotent. */
  release(): Promise<void>;
}

/** A read-only table whose reads default to the pin's TSO. */
export type SnapshotTable = Pick<
  Table,
  'name' | 'get' | 'getSync' | 'getMany' | 'exists' | 'scan' | 'count' | 'explain'
>;

/** A named pin. */
export interface PinDescription {
  readonly name: string;
  /** The pin sees the commits up to this TSO. */
  readonly tso: bigint;
  /** The `owner` that the pin was created with, or an empty text. */
  readonly owner: string;
  /** When the pin was created, in Unix milliseconds. */
  readonly createdMs: number;
  /** When its lease ends, in Unix milliseconds; null if it has none. */
  readonly expiresMs: number | null;
}
