/** Exports, imports, backups, restores and forks of an open store, on its connection. */
import { createBackup, limitCalls, restoreIntoServer, summaryOf } from '../tools/backup/index.ts';
import { warnOwner } from '../core/engine/index.ts';
import { exportTables, forkStore, importTables } from '../tools/export/index.ts';
import { managerOf, syncBackups } from '../tools/tasks/index.ts';
import type {
  BackupOptions,
  BackupSummary,
  RestoreOptions,
  RestoreReport,
} from '../tools/backup/index.ts';
import type {
  ExportManifest,
  ExportOptions,
  ForkOptions,
  ForkReport,
  ImportOptions,
  ImportedTable,
} from '../tools/export/index.ts';
import type { EmbeddedConnection } from '../core/engine/index.ts';
import { BACKUPS_CHECKS, checkCall } from '../base/calls/index.ts';
import { machineOf } from '../io/index.ts';

/**
 * Backs up, restores, exports, imports and forks an open store. It is the `backups` of a
 * connection. Writers continue during all of these operations. A backup, restore or fork that fails
 * or is stopped leaves its target unchanged; an import may have written some of its cells.
 */
export class Backups {
  readonly #connection: EmbeddedConnection;

  /** @internal */
  constructor(connection: EmbeddedConnection) {
    this.#connection = connection;
  }

  /**
   * Exports tables (null: all) as of one TSO into the folder `out`, and returns the export's
   * manifest. Its `warnings` are logged too. Throws TableNotFoundException for an unknown table,
   * IoException if `out` holds a finished export or other files, and IllegalArgumentException for a
   * bad option. Throws DoNotRetryIOException if `since` may lack a delete. With `incremental`, throws
   * BackupException after the export if this store began empty in the place of a lost one.
   *
   * @example
   * ```js
   * const { tables } = await db.backups.export(['people'], 'people-export', { format: 'jsonl' });
   * console.log(tables[0]?.rows); // 2
   * ```
   */
  async export(
    tables: readonly string[] | null,
    out: string,
    options: ExportOptions = {},
    ...rest: []
  ): Promise<ExportManifest> {
    checkCall(BACKUPS_CHECKS, 'export', [tables, out, options, ...rest], this.#connection);
    const connection = this.#connection;
    const engine = connection.engine;
    const env = machineOf(engine.env);
    return engine.track(async () => {
      const manifest = await exportTables(connection, env, tables, out, options);
      for (const warning of manifest.warnings ?? []) {
        warnOwner(engine.logger, 'CellarExportWarning', warning);
      }
      return manifest;
    });
  }

  /**
   * Imports an export of Cellar or HBase, or several of Cellar with the oldest first. Returns the
   * counts for each table. Throws FileNotFoundException if there is no such folder,
   * CorruptionException if the export is damaged, TableNotFoundException if a table is missing and
   * `create` is not set, and NoSuchColumnFamilyException if a table lacks a family. Throws
   * DoNotRetryIOException for an increment whose predecessor a table lacks, and for a new chain that
   * may not `replace` an earlier one.
   *
   * @example
   * ```js
   * await db.backups.export(['people'], 'people-export');
   * await db.backups.import('people-export', { create: true, rename: { people: 'people_copy' } });
   * console.log(await db.table('people_copy').count()); // 2
   * ```
   */
  async import(
    dir: string | readonly string[],
    options: ImportOptions = {},
    ...rest: []
  ): Promise<ImportedTable[]> {
    checkCall(BACKUPS_CHECKS, 'import', [dir, options, ...rest], this.#connection);
    const connection = this.#connection;
    const engine = connection.engine;
    const env = machineOf(engine.env);
    return engine.track(async () => {
      const tables = await importTables(connection, env, dir, options);
      for (const warning of tables.flatMap(({ warnings = [] }) => warnings)) {
        warnOwner(engine.logger, 'CellarImportWarning', warning);
      }
      return tables;
    });
  }

  /**
   * Takes a full or incremental backup into the folder `dest`, and returns its summary. Throws
   * BackupException if an incremental one is impossible. Also throws BackupException for a store in
   * memory, and IllegalArgumentException for options that exclude each other. Throws
   * BackupException after the backup if this store began empty in the place of a lost one.
   *
   * @example
   * ```js
   * await db.backups.create('backups');
   * await people.put('cy', { 'd:city': 'Lima' });
   * const { kind } = await db.backups.create('backups', { incremental: true });
   * console.log(kind); // incremental
   * ```
   */
  async create(dest: string, options: BackupOptions = {}, ...rest: []): Promise<BackupSummary> {
    checkCall(BACKUPS_CHECKS, 'create', [dest, options, ...rest], this.#connection);
    const engine = this.#connection.engine;
    return engine.track(async () =>
      summaryOf(await createBackup(limitCalls(engine, dest), dest, options)),
    );
  }

  /**
   * Resolves when all earlier commits are restorable from the target of the option `backup`. It
   * starts a backup at once, which concurrent callers share. Throws BackupException if that fails,
   * or if the store has no such option.
   *
   * @example
   * ```js
   * const shop = await open('shop', { backup: { to: 'shop-backups' } });
   * await shop.admin.createTable({ name: 'orders', families: ['d'] });
   * await shop.table('orders').put('1001', { 'd:state': 'paid' });
   * await shop.backups.sync(); // the order now survives the loss of the folder `shop`
   * await shop.close();
   * ```
   */
  async sync(...rest: []): Promise<void> {
    checkCall(BACKUPS_CHECKS, 'sync', rest, this.#connection);
    return syncBackups(this.#connection);
  }

  /**
   * Restores tables from the backups in `dest` into this store, and returns a report. Throws
   * TableExistsException if one of them exists and `overwrite` is not set. Throws BackupException
   * if no backup covers the requested time or the store is in memory, and CorruptionException for a
   * damaged file.
   *
   * @example
   * ```js
   * await db.backups.create('backups');
   * await people.delete('ada');
   * await db.backups.restore('backups', { tables: ['people'], rename: { people: 'people_old' } });
   * console.log(await db.table('people_old').exists('ada')); // true
   * ```
   */
  async restore(dest: string, options: RestoreOptions = {}, ...rest: []): Promise<RestoreReport> {
    checkCall(BACKUPS_CHECKS, 'restore', [dest, options, ...rest], this.#connection);
    const engine = this.#connection.engine;
    const manager = managerOf(this.#connection);
    return engine.track(() => restoreIntoServer(engine, dest, options, manager));
  }

  /**
   * Creates a writable copy of the store in `dir`, by hard links where possible, and returns a
   * report. Throws IoException unless `dir` is absent or empty, and BackupException for a store in
   * memory.
   *
   * @example
   * ```js
   * await db.backups.fork('trial');
   * const trial = await open('trial');
   * await trial.table('people').delete('ada');
   * await trial.close();
   * console.log(await people.exists('ada')); // true
   * ```
   */
  async fork(dir: string, options: ForkOptions = {}, ...rest: []): Promise<ForkReport> {
    checkCall(BACKUPS_CHECKS, 'fork', [dir, options, ...rest], this.#connection);
    const engine = this.#connection.engine;
    return engine.track(() => forkStore(engine, dir, options));
  }
}
