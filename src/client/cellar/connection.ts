/** A connection to a Cellar server: the asynchronous methods of the embedded API. */
import { markSelf } from '../../io/index.ts';
import {
  ADMIN_CHECKS,
  BackendTable,
  PinnedTable,
  TRANSACTIONS_CHECKS,
  XA_CHECKS,
  afterQueuedWrites,
  checkChanges,
  checkedView,
  followWork,
  sharingWriteQueue,
  toRead,
  toScan,
  toTransact,
  withSummary,
} from '../../base/calls/index.ts';
import type { RecordCommit, TouchedRows, WatchedRows } from '../../records/index.ts';
import { withOption } from '../../base/model/argument_copy.ts';
import type { Change, ChangesOptions } from '../../base/model/change.ts';
import {
  DoNotRetryIOException,
  refuseOptions,
  setMistakes,
  type Mistakes,
} from '../../base/model/index.ts';
import type {
  Admin,
  Connection,
  FileDescription,
  PinDescription,
  PinnedSnapshot,
  PortableConnection,
  ReadOptions,
  RegionDescription,
  SnapshotOptions,
  StoreStatus,
  OperationOutcome,
  TransactResult,
  Transaction,
  TransactionOptions,
  TransactionalConnection,
  Transactions,
  WideTransaction,
  WorkOptions,
  XaResource,
} from '../../base/model/index.ts';
import { TransactionHandle } from '../../base/model/transaction_handle.ts';
import type { ReadableTransactions } from '../../base/model/transaction_handle.ts';
import type { ClusterConnection } from '../hbase/connection.ts';
import { parseLimits } from '../options.ts';
import type { OperationLimits } from '../options.ts';
import { readOptions, scanOptions } from './arguments.ts';
import { checkMaintainOptions } from '../../base/model/admin_arguments.ts';
import { runServerTask, serverBackups } from './backups.ts';
import { commitRecordsRemotely } from './record_commits.ts';
import { changesRemotely, touchedRowsRemotely } from './changes.ts';
import type { Invoker } from './invoker.ts';
import { checkedLoad } from './loads.ts';
import { CellarTable } from './table.ts';
import type { ServerSnapshotTable, ServerTable } from './table.ts';
import { RemoteTransactor } from './transact.ts';

/** A pin on a Cellar server or in a shared store. See {@link PinnedSnapshot}. */
export interface ServerSnapshot extends Omit<PinnedSnapshot, 'table'> {
  /** Returns a read-only handle as of the pin, without I/O. */
  table(name: string): ServerSnapshotTable;
}

/** A connection to a Cellar server. Its methods are those of an embedded store's connection. */
export interface ServerConnection
  extends
    PortableConnection,
    Pick<Connection, 'tso' | 'files' | 'listPins' | 'releasePin' | 'sync'>,
    Omit<TransactionalConnection, 'table'> {
  readonly kind: 'cellar';
  readonly admin: Admin;
  /** The XA interface to two-phase transactions. */
  readonly xa: XaResource;
  /** The same server through HBase's protocol alone, on the same sockets. */
  readonly native: ClusterConnection;
  table(name: string): ServerTable;
  regions(table?: string): Promise<RegionDescription[]>;
  /**
   * Pins the current TSO and returns the pin, as {@link Connection.snapshot} does. A pin without a
   * name lasts no longer than the socket that took it.
   */
  snapshot(options?: SnapshotOptions): Promise<ServerSnapshot>;
  /** Returns a named pin. Throws SnapshotDoesNotExistException if there is none. */
  openSnapshot(name: string): Promise<ServerSnapshot>;
  /** Returns the store's current statistics. */
  status(): Promise<StoreStatus>;
  /** @internal Returns the URL of the server's HTTP API; null if that is off. */
  httpUrl(): Promise<string | null>;
  /** @internal See `EmbeddedConnection#recordExport`. */
  recordExport(
    tables: readonly string[],
  ): Promise<({ storeId: string; createdTso: bigint; purgedTso: bigint } | null)[]>;
  /**
   * Returns the change feed: durable commits in TSO order. Throws ConnectionException if the socket
   * is lost: continue from the last commit's TSO + 1.
   */
  changes(options?: ChangesOptions): AsyncGenerator<Change, void, void>;
  /** Returns a view of the connection whose operations have these limits. It shares the sockets. */
  withOptions(limits: OperationLimits): ServerConnection;
}

const CONNECTION = ['connection'] as const;
const SESSION = ['session'] as const;
const ADMIN = ['admin'] as const;

const ADMIN_METHODS: Readonly<Record<Exclude<keyof Admin, 'maintain'>, 'read' | 'write'>> = {
  createNamespace: 'write',
  dropNamespace: 'write',
  listNamespaces: 'read',
  describeNamespace: 'read',
  alterNamespace: 'write',
  createTable: 'write',
  alterTable: 'write',
  addFamily: 'write',
  modifyFamily: 'write',
  dropFamily: 'write',
  enableTable: 'write',
  disableTable: 'write',
  isEnabled: 'read',
  truncateTable: 'write',
  dropTable: 'write',
  tableExists: 'read',
  describeTable: 'read',
  flush: 'read',
  compact: 'read',
  vacuum: 'write',
  snapshot: 'write',
  listSnapshots: 'read',
  deleteSnapshot: 'write',
  cloneSnapshot: 'write',
  restoreSnapshot: 'write',
  bulkLoad: 'write',
  split: 'write',
  mergeRegions: 'write',
  isSwitchOn: 'read',
  setSwitch: 'write',
  normalize: 'write',
  listTables: 'read',
};

/** Loads and decisions are idempotent by their sequence numbers and states, so they are repeated. */
const TRANSACTION_METHODS = {
  begin: 'write',
  load: 'read',
  prepare: 'read',
  commit: 'read',
  rollback: 'read',
  status: 'read',
  list: 'read',
  fence: 'write',
} as const;

const XA_METHODS = {
  start: 'write',
  end: 'write',
  load: 'read',
  prepare: 'write',
  commit: 'write',
  rollback: 'write',
  forget: 'write',
  recover: 'read',
} as const;

/** The methods that a connection to a server and one to a shared folder have in common. */
export class ExtensionConnection {
  static {
    withSummary(this.prototype, 'Connection', (self) => {
      const { folder, session } = self.#invoker;
      return {
        ...(folder === null ? { kind: 'cellar' } : { kind: 'shared', folder: folder.path }),
        strict: self.mistakes.isStrict,
        closed: session.isClosing,
      };
    });
  }

  readonly admin: Admin;
  readonly xa: XaResource;
  readonly transactions: ReadableTransactions;
  readonly backups: ServerConnection['backups'];
  /** @internal */
  declare readonly mistakes: Mistakes;
  readonly #invoker: Invoker;
  readonly #transactor: RemoteTransactor;

  constructor(invoker: Invoker, serverId: string, original?: ExtensionConnection) {
    this.#transactor = original === undefined ? new RemoteTransactor() : original.#transactor;
    this.#invoker = invoker;
    markSelf(this);
    setMistakes(this, invoker.session.settings.mistakes);
    this.backups = serverBackups(invoker);
    const admin: Admin = {
      ...invoker.proxy<Omit<Admin, 'maintain'>>(ADMIN, ADMIN_METHODS),
      maintain: async (options = {}) => {
        checkMaintainOptions(options);
        return runServerTask(invoker, { task: 'maintain' }, options);
      },
      createTable: (spec, options) =>
        invoker[options?.ifNotExists === true ? 'read' : 'write'](
          ADMIN,
          'createTable',
          spec,
          options,
        ),
      bulkLoad: (table, dir, options) =>
        invoker.write(ADMIN, 'bulkLoad', table, invoker.pathOf(dir), options),
    };
    const xa = invoker.proxy<XaResource>(['xa'], XA_METHODS);
    this.xa = checkedView({ ...xa, load: checkedLoad(xa.load.bind(xa), 'xa') }, XA_CHECKS, this);
    const transactions = invoker.proxy<Omit<Transactions, 'serverId'>>(
      ['transactions'],
      TRANSACTION_METHODS,
    );
    const readable: ReadableTransactions = {
      ...transactions,
      load: checkedLoad(transactions.load, 'transactions'),
      serverId,
      read: async (name, table, read) =>
        read({
          get: (row, options) =>
            invoker.read(['transactions'], 'get', name, table, row, readOptions(toRead(options))),
          scan: (options) => {
            const sent = scanOptions(toScan(options));
            return invoker
              .withSignal(options?.signal)
              .read(['transactions'], 'scan', name, table, sent);
          },
        }),
    };
    this.admin = checkedView(admin, ADMIN_CHECKS, this);
    this.transactions = checkedView(readable, TRANSACTIONS_CHECKS, this);
  }

  table(name: string, ...rest: []): ServerTable {
    refuseOptions('table', ...rest);
    return new BackendTable(this.#backend(name), this.mistakes);
  }

  #backend(name: string): CellarTable {
    return new CellarTable(this.#invoker, this.#transactor, name);
  }

  async tso(...rest: []): Promise<bigint> {
    refuseOptions('tso', ...rest);
    return this.#invoker.read(CONNECTION, 'tso');
  }

  async files(table?: string, ...rest: []): Promise<FileDescription[]> {
    refuseOptions('files', ...rest);
    return this.#invoker.read(CONNECTION, 'files', table);
  }

  async regions(table?: string, ...rest: []): Promise<RegionDescription[]> {
    refuseOptions('regions', ...rest);
    return this.#invoker.read(CONNECTION, 'regions', table);
  }

  async status(...rest: []): Promise<StoreStatus> {
    refuseOptions('status', ...rest);
    return this.#invoker.read(CONNECTION, 'status');
  }

  async knobs(...rest: []): ReturnType<ServerConnection['knobs']> {
    refuseOptions('knobs', ...rest);
    return this.#invoker.read(CONNECTION, 'knobs');
  }

  async setKnob(name: string, value: unknown, options?: { keep?: boolean }): Promise<void> {
    refuseOptions('setKnob', options, ['keep']);
    return this.#invoker.write(CONNECTION, 'setKnob', name, value, options);
  }

  async sync(...rest: []): Promise<void> {
    refuseOptions('sync', ...rest);
    return this.#invoker.read(CONNECTION, 'sync');
  }

  async listPins(...rest: []): Promise<PinDescription[]> {
    refuseOptions('listPins', ...rest);
    return this.#invoker.read(CONNECTION, 'listPins');
  }

  async releasePin(name: string, ...rest: []): Promise<void> {
    refuseOptions('releasePin', ...rest);
    return this.#invoker.write(CONNECTION, 'releasePin', name);
  }

  async snapshot(options?: SnapshotOptions): Promise<ServerSnapshot> {
    // A pin without a name ends with its socket, so asking again does no harm.
    const how = options?.name === undefined ? 'read' : 'write';
    return this.#snapshot(await this.#invoker[how](SESSION, 'pin', options));
  }

  async openSnapshot(name: string, ...rest: []): Promise<ServerSnapshot> {
    refuseOptions('openSnapshot', ...rest);
    return this.#snapshot(await this.#invoker.read(SESSION, 'openPin', name));
  }

  #snapshot({ id, tso, name }: { id: string; tso: bigint; name: string | null }): ServerSnapshot {
    let isReleased = false;
    const asOf = <T extends ReadOptions>(options: T | undefined): T => {
      if (isReleased) throw new DoNotRetryIOException(`the snapshot at ${tso} was released`);
      return withOption(options, 'asOf', tso);
    };
    const release = async (): Promise<void> => {
      if (isReleased) return;
      isReleased = true;
      if (name === null) return this.#invoker.release(id);
      const pins = await this.listPins();
      if (pins.some((pin) => pin.name === name && pin.tso === tso)) await this.releasePin(name);
    };
    const snapshot: ServerSnapshot = {
      tso,
      name,
      table: (table, surplus?: unknown) => {
        refuseOptions('table', surplus);
        return new PinnedTable(this.#backend(table), asOf);
      },
      release,
      [Symbol.asyncDispose]: async () => (name === null ? release() : undefined),
    };
    return withSummary(snapshot, 'Snapshot', () => ({ tso, name }));
  }

  transaction(options: TransactionOptions): Transaction {
    return new TransactionHandle(this.transactions, options);
  }

  async transact<T>(
    work: (tx: WideTransaction) => Promise<T>,
    options?: WorkOptions,
  ): Promise<TransactResult<T>> {
    const request = toTransact(work, options, this.mistakes);
    return followWork(request, work, (own) => this.#transactor.run(this.#invoker, request, own));
  }

  changes(options: ChangesOptions = {}): AsyncGenerator<Change, void, void> {
    checkChanges(options);
    return changesRemotely(this.#invoker, options);
  }

  /** @internal See `RecordCommitter`. */
  commitRecords(table: string, list: readonly RecordCommit[]): Promise<OperationOutcome[]> {
    return commitRecordsRemotely(
      this.#invoker,
      BackendTable.over(this.#backend(table), this.mistakes),
      list,
    );
  }

  /** @internal See `WatchSource`. */
  touchedRows(rows: WatchedRows, signal: AbortSignal): TouchedRows {
    return touchedRowsRemotely(this.#invoker, rows, signal);
  }

  close(): Promise<void> {
    return afterQueuedWrites(this, () => {
      this.#invoker.sendWrites();
      return this.#invoker.session.close();
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

export class CellarConnection extends ExtensionConnection implements ServerConnection {
  readonly kind = 'cellar' as const;
  readonly native: ClusterConnection;
  readonly #invoker: Invoker;

  constructor(
    invoker: Invoker,
    native: ClusterConnection,
    serverId: string,
    original?: CellarConnection,
  ) {
    super(invoker, serverId, original);
    this.#invoker = invoker;
    this.native = native;
  }

  withOptions(limits: OperationLimits): ServerConnection {
    const invoker = this.#invoker.withLimits(parseLimits(this.#invoker.limits, limits));
    const view = new CellarConnection(
      invoker,
      this.native.withOptions(limits),
      this.transactions.serverId,
      this,
    );
    return sharingWriteQueue(this, view);
  }

  httpUrl(): Promise<string | null> {
    return this.#invoker.read(CONNECTION, 'httpUrl');
  }

  recordExport(tables: readonly string[]): ReturnType<ServerConnection['recordExport']> {
    return this.#invoker.read(CONNECTION, 'recordExport', tables);
  }
}
