/** A connection over HBase's native protocol alone. */
import { markSelf } from '../../io/index.ts';
import {
  ADMIN_CHECKS,
  BackendTable,
  afterQueuedWrites,
  checkedView,
  sharingWriteQueue,
  withSummary,
} from '../../base/calls/index.ts';
import { NO_BYTES } from '../../base/cell/index.ts';
import {
  canonicalTableName,
  refuseOptions,
  setMistakes,
  type Mistakes,
} from '../../base/model/index.ts';
import type {
  PortableAdmin,
  PortableConnection,
  PortableRegion,
  PortableTable,
} from '../../base/model/index.ts';
import { notOnHBase } from '../errors.ts';
import { parseLimits } from '../options.ts';
import type { Limits, OperationLimits } from '../options.ts';
import { requestOf } from '../rpc/session.ts';
import { HBaseAdmin } from './admin.ts';
import type { Cluster } from './cluster.ts';
import { ReplicationPeers } from './peers.ts';
import { copyMessage } from './registry.ts';
import { HBaseTable } from './table.ts';
import type { RawCell } from './cells.ts';

/** A region of Apache HBase, with the server that holds it. */
export interface ClusterRegion extends PortableRegion {
  /** `host:port` of its server; null while it is not assigned. */
  readonly server: string | null;
}

/** A table that is reached through HBase's own protocol. */
export interface ClusterTable extends PortableTable {
  /**
   * Writes puts and delete markers with their own timestamps, such as the cells of a raw scan or of
   * the change feed. The call as a whole is not atomic.
   */
  writeCells(cells: Iterable<RawCell>): Promise<void>;
}

/** A call that the API has no method for, such as ReplicateWALEntry. */
export interface ServerCall {
  /** The call goes to the server of this row's region; by default that of the first region. */
  readonly table: string;
  readonly row?: Uint8Array;
  readonly service: 'ClientService' | 'AdminService';
  readonly method: string;
  /** The request, or a function that builds it from the region's RegionSpecifier message. */
  readonly message: Uint8Array | ((region: Uint8Array) => Uint8Array);
  /** The cell block; see `encodeCellBlock`. */
  readonly cells?: Uint8Array;
  /** Whether the call may be repeated after its response was lost. */
  readonly isRepeatable: boolean;
}

/** A connection to Apache HBase: the portable API and nothing that only Cellar has. */
export interface ClusterConnection extends PortableConnection {
  readonly kind: 'hbase';
  table(name: string): ClusterTable;
  regions(table?: string): Promise<ClusterRegion[]>;
  /** Returns a view of the connection whose operations have these limits. It shares the sockets. */
  withOptions(limits: OperationLimits): ClusterConnection;
  /** @internal Makes a call with the usual retries, and returns the response message. */
  callServer(call: ServerCall): Promise<Uint8Array>;
  /** @internal Returns the master's ClusterStatus, or its parts of these Option numbers. */
  clusterStatus(parts?: number[]): ReturnType<HBaseAdmin['clusterStatus']>;
  /** @internal */
  readonly peers: ReplicationPeers;
}

/** Cellar's own methods, with what to use on HBase. Callers without types get a typed refusal. */
const CELLAR_METHODS: Readonly<Record<string, string>> = {
  tso: 'commits have no TSO there',
  files: "list the table's folder in HBase's file system",
  snapshot: 'use admin.snapshot and admin.cloneSnapshot',
  openSnapshot: 'use admin.cloneSnapshot',
  listPins: 'use admin.listSnapshots',
  releasePin: 'use admin.deleteSnapshot',
  status: "use the master's metrics",
  knobs: "read the servers' configuration",
  setKnob: "change the servers' configuration",
  sync: 'write with the durability FSYNC_WAL',
  transact: 'use table.transact within one region',
};

const CELLAR_MEMBERS: Readonly<Record<string, string>> = {
  transaction: 'it has no two-phase transactions',
  transactions: 'it has no two-phase transactions',
  xa: 'it has no two-phase transactions',
  backups: 'use admin.snapshot, or cellar export and import',
  changes: "use HBase's replication",
};

export class HBaseConnection implements ClusterConnection {
  readonly kind = 'hbase' as const;
  readonly admin: PortableAdmin;
  /** @internal */
  readonly peers: ReplicationPeers;
  /** @internal */
  declare readonly mistakes: Mistakes;
  readonly #cluster: Cluster;
  readonly #limits: Limits;

  static {
    withSummary(this.prototype, 'Connection', (self) => ({
      kind: self.kind,
      strict: self.mistakes.isStrict,
      closed: self.#cluster.session.isClosing,
    }));
    for (const [name, remedy] of Object.entries(CELLAR_METHODS)) {
      const value = (): Promise<never> => Promise.reject(notOnHBase(name, remedy));
      Object.defineProperty(this.prototype, name, { value });
    }
    for (const [name, remedy] of Object.entries(CELLAR_MEMBERS)) {
      const get = (): never => {
        throw notOnHBase(name, remedy);
      };
      Object.defineProperty(this.prototype, name, { get });
    }
  }

  constructor(cluster: Cluster, limits: Limits) {
    this.#cluster = cluster;
    this.#limits = limits;
    markSelf(this);
    setMistakes(this, cluster.session.settings.mistakes);
    this.admin = checkedView(new HBaseAdmin(cluster, limits), ADMIN_CHECKS, this);
    this.peers = new ReplicationPeers(cluster, limits);
  }

  withOptions(limits: OperationLimits): ClusterConnection {
    return sharingWriteQueue(
      this,
      new HBaseConnection(this.#cluster, parseLimits(this.#limits, limits)),
    );
  }

  table(name: string, ...rest: []): ClusterTable {
    refuseOptions('table', ...rest);
    return new BackendTable(new HBaseTable(this.#cluster, this.#limits, name), this.mistakes);
  }

  /** @internal Whether the server is Cellar, which maintains indexes itself. */
  get isCellar(): boolean {
    return this.#cluster.isCellar;
  }

  /** @internal See `WatchSource`. */
  touchedRows(): never {
    throw notOnHBase('watch', 'it has no change feed, so read the records again at intervals');
  }

  async regions(table?: string, ...rest: []): Promise<ClusterRegion[]> {
    refuseOptions('regions', ...rest);
    const { session, locator } = this.#cluster;
    const only = table === undefined ? null : canonicalTableName(table);
    const regions = await session.run('regions', this.#limits, (op) => locator.list(op, only));
    return regions.map(({ table, encodedName, name, startKey, endKey, address }) => ({
      table,
      encodedName,
      name,
      startKey,
      endKey,
      server: address?.key ?? null,
    }));
  }

  async callServer(call: ServerCall): Promise<Uint8Array> {
    const { method, message, service, isRepeatable, row = NO_BYTES, cells = NO_BYTES } = call;
    const table = canonicalTableName(call.table);
    return this.#cluster.session.run(method, this.#limits, (op) =>
      this.#cluster.callRegion(op, {
        table,
        row,
        service,
        isRepeatable,
        decode: copyMessage,
        request: ({ specifier }) => ({
          ...requestOf(method, typeof message === 'function' ? message(specifier) : message),
          cells,
        }),
      }),
    );
  }

  /** @internal */
  clusterStatus(parts?: number[]): ReturnType<HBaseAdmin['clusterStatus']> {
    return new HBaseAdmin(this.#cluster, this.#limits).clusterStatus(parts);
  }

  close(): Promise<void> {
    return afterQueuedWrites(this, () => this.#cluster.session.close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
