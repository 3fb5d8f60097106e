/** The public interface `Admin`, with its options and results. */
import type { FamilySpec, TableDescription, TableSpec } from './descriptors/schema.ts';
import type { TableSnapshotOptions } from './descriptors/snapshot_options.ts';
import type { MaintainOptions, MaintainResult } from './maintenance.ts';
import type { Bytes } from './requests.ts';
import type { VacuumResult } from './vacuum.ts';

/** The methods of {@link Admin} that also work on Apache HBase. */
export interface PortableAdmin extends Omit<
  Admin,
  'snapshot' | 'listSnapshots' | 'cloneSnapshot' | 'bulkLoad' | 'normalize' | 'vacuum' | 'maintain'
> {
  /** Takes a snapshot of one table. Throws SnapshotExistsException if the name is taken. */
  snapshot(name: string, table: string, options?: TableSnapshotOptions): Promise<void>;
  /** Returns the table snapshots. `pattern` is a regular expression for the whole name. */
  listSnapshots(options?: { pattern?: string }): Promise<PortableSnapshot[]>;
  /** Creates a table from a snapshot. Throws TableExistsException if the table exists. */
  cloneSnapshot(name: string, table: string): Promise<void>;
}

/** The facts about a table snapshot that every kind of connection reports. */
export type PortableSnapshot = Pick<SnapshotDescription, 'name' | 'createdMs' | 'tables'>;

/**
 * Manages namespaces, tables, table snapshots and regions. It is the `admin` of a connection.
 *
 * A method that needs an existing table throws TableNotFoundException if there is none. A malformed
 * name throws IllegalArgumentException.
 */
export interface Admin {
  /** Creates a namespace. Throws NamespaceExistException if the name is taken. */
  createNamespace(name: string, attributes?: Readonly<Record<string, string>>): Promise<void>;
  /**
   * Drops an empty namespace. Throws NamespaceNotFoundException if there is none, and
   * ConstraintException if it has tables or is reserved.
   */
  dropNamespace(name: string): Promise<void>;
  /** Returns the names of all namespaces, including `default` and `hbase`. */
  listNamespaces(): Promise<string[]>;
  /** Returns the attributes of a namespace. Throws NamespaceNotFoundException. */
  describeNamespace(name: string): Promise<Record<string, string>>;
  /** Replaces all attributes of a namespace. Throws NamespaceNotFoundException. */
  alterNamespace(name: string, attributes: Readonly<Record<string, string>>): Promise<void>;
  /**
   * Creates a table, which is enabled at once. Throws TableExistsException if the name is taken and
   * `ifNotExists` is not set, and NamespaceNotFoundException if its namespace does not exist.
   *
   * @example
   * ```js
   * await db.admin.createTable({ name: 'people', families: [{ name: 'info', VERSIONS: 3 }] });
   * ```
   */
  createTable(spec: TableSpec, options?: CreateTableOptions): Promise<void>;
  /**
   * Changes attributes of the table and of the families named, and adds a named family that the
   * table lacks. Other families stay as they are, and null resets an attribute to its default.
   */
  alterTable(spec: TableSpec): Promise<void>;
  /** Adds a column family. Throws InvalidFamilyOperationException if the table already has it. */
  addFamily(table: string, family: FamilySpec | string): Promise<void>;
  /**
   * Changes attributes of a family. Throws InvalidFamilyOperationException if the table has no such
   * family.
   */
  modifyFamily(table: string, family: FamilySpec): Promise<void>;
  /**
   * Drops a family and its cells. Throws InvalidFamilyOperationException if it is unknown or the
   * table's only family, and TableHasPreparedTransactions if a prepared transaction writes to it
   * and `force` is not set.
   */
  dropFamily(table: string, family: string, options?: DropOptions): Promise<void>;
  /** Enables a disabled table. Throws TableNotDisabledException if it is already enabled. */
  enableTable(table: string): Promise<void>;
  /**
   * Flushes and disables a table, which then refuses reads and writes. Throws
   * TableNotEnabledException if it is already disabled.
   */
  disableTable(table: string): Promise<void>;
  /** Returns whether the table is enabled. */
  isEnabled(table: string): Promise<boolean>;
  /**
   * Empties and enables the table. Its old content stays readable with `asOf` for the retention
   * time. Throws TableHasPreparedTransactions.
   */
  truncateTable(table: string, options?: TruncateOptions): Promise<void>;
  /** Drops a disabled table. Throws TableNotDisabledException or TableHasPreparedTransactions. */
  dropTable(table: string, options?: DropOptions): Promise<void>;
  /** Returns whether there is a table of this name, enabled or not. */
  tableExists(table: string): Promise<boolean>;
  /** Returns the table's attributes, families, state and region start keys. */
  describeTable(table: string): Promise<TableDescription>;
  /**
   * Writes the memstores of a table, or of all tables, to store files, and resolves when they are
   * written.
   */
  flush(table?: string): Promise<void>;
  /**
   * Merges the store files that HBase's ratio rules select. With `major`, which is off by default,
   * merges all files of each family and removes deleted and expired cells. Resolves when the
   * compaction has finished.
   */
  compact(table: string, options?: { major?: boolean }): Promise<void>;
  /**
   * Removes the table's deleted data from the disk: flushes all tables, compacts this one, gives up
   * its history, deletes the old WAL segments and rewrites the manifest. Reads of the table as of an
   * earlier time then throw SnapshotTooOld. Keeps what pins, snapshots, backup chains and the feed
   * need, and returns them. Also takes a dropped table whose history is still kept. Throws
   * TableNotFoundException.
   */
  vacuum(table: string): Promise<VacuumResult>;
  /**
   * Does all maintenance that is due, whatever its size: old cells are flushed, old stores are
   * compacted, and expired history is deleted. Returns what was done and what has to wait. Throws
   * InterruptedIOException, or the first failure after trying the other chores.
   */
  maintain(options?: MaintainOptions): Promise<MaintainResult>;
  /**
   * Takes a table snapshot: of one table, or of several at one TSO. Copies no data and blocks no
   * writers. Throws SnapshotExistsException or TableNotFoundException.
   */
  snapshot(
    name: string,
    tables: string | readonly string[],
    options?: TableSnapshotOptions,
  ): Promise<void>;
  /**
   * Returns the table snapshots, sorted by name. `pattern` is a regular expression for the whole
   * name.
   */
  listSnapshots(options?: { pattern?: string }): Promise<SnapshotDescription[]>;
  /**
   * Deletes a table snapshot, and the files that only it needs. Throws
   * SnapshotDoesNotExistException.
   */
  deleteSnapshot(name: string): Promise<void>;
  /**
   * Creates a table from a snapshot without copying data. For a snapshot of several tables, pass
   * the new names by old name, as in `{ people: 'people_copy' }`. Throws
   * SnapshotDoesNotExistException or TableExistsException.
   */
  cloneSnapshot(name: string, table: string | Readonly<Record<string, string>>): Promise<void>;
  /**
   * Restores the content and schema of the snapshot's tables. An existing table must be disabled
   * and stays so; a dropped one comes back enabled. Throws SnapshotDoesNotExistException or
   * TableNotDisabledException.
   */
  restoreSnapshot(name: string): Promise<void>;
  /**
   * Verifies the HFiles `dir/<family>/<file>`, adds them to the table in one commit, and returns
   * its TSO and counts. The files are copied, or moved with `move`. Names that start with `_` or
   * `.` are skipped. Throws CorruptionException for a damaged file.
   */
  bulkLoad(table: string, dir: string, options?: { move?: boolean }): Promise<BulkLoadResult>;
  /**
   * Splits a table or a named region at `row`. Without a row, splits each region at the middle of
   * its largest file. A prefix split policy shortens the row. Throws DoNotRetryIOException if the
   * split is impossible or switched off.
   */
  split(target: string, row?: Bytes): Promise<void>;
  /**
   * Merges two regions, named by their encoded or full names. Throws DoNotRetryIOException if they
   * are not adjacent.
   */
  mergeRegions(table: string, one: string, other: string): Promise<void>;
  /** Returns whether splits, merges or the normalizer are allowed. All are by default. */
  isSwitchOn(name: RegionSwitch): Promise<boolean>;
  /** Sets a switch and returns its previous value. It also applies to manual splits and merges. */
  setSwitch(name: RegionSwitch, on: boolean): Promise<boolean>;
  /**
   * Splits regions of more than twice the average size, merges small neighbours, and returns the
   * counts. It makes one pass over this table, or over all tables that have NORMALIZATION_ENABLED.
   */
  normalize(table?: string): Promise<NormalizeResult>;
  /**
   * Returns the table names, sorted. By default it lists all tables. `namespace` selects those of
   * one namespace, and `pattern` is a regular expression for the whole name.
   */
  listTables(options?: { namespace?: string; pattern?: string }): Promise<string[]>;
}

/** The options of {@link Admin.createTable}. */
export interface CreateTableOptions {
  /** Leaves an existing table of this name as it is, whatever its families. Default false. */
  readonly ifNotExists?: boolean;
}

/** The options of {@link Admin.dropTable} and {@link Admin.dropFamily}. */
export interface DropOptions {
  /**
   * Aborts the prepared transactions that write the table or family, instead of throwing. Default
   * false.
   */
  readonly force?: boolean;
}

/** The options of {@link Admin.truncateTable}. */
export interface TruncateOptions extends DropOptions {
  /** False leaves the table with one region. Default true. */
  readonly preserveSplits?: boolean;
}

/** A kind of region change that {@link Admin.setSwitch} allows or forbids. */
export type RegionSwitch = 'split' | 'merge' | 'normalizer';

/** The numbers of splits and merges that {@link Admin.normalize} made. */
export interface NormalizeResult {
  readonly splits: number;
  readonly merges: number;
}

/** A table snapshot, as {@link Admin.listSnapshots} returns it. */
export interface SnapshotDescription {
  readonly name: string;
  /** The snapshot holds the commits up to this TSO. */
  readonly tso: bigint;
  /** When the snapshot was taken, in Unix milliseconds. */
  readonly createdMs: number;
  readonly tables: readonly string[];
  readonly files: number;
  /** The size of its files, including those shared with tables. */
  readonly sizeBytes: number;
  /** Present if it holds a test's fixture. HBase's clients and the shell do not list it. */
  readonly isFixture?: true;
}

/** The result of {@link Admin.bulkLoad}. */
export interface BulkLoadResult {
  /** The commit's TSO; null if there was nothing to load. */
  readonly tso: bigint | null;
  readonly files: number;
  readonly cells: number;
  readonly sizeBytes: number;
  /** Files whose rows lie in more than one region. */
  readonly filesAcrossRegions: number;
}
