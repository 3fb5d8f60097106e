/**
 * Everything of the engine that `server/` may use, beside `Admin` and the public `Connection`.
 * Each member lists the methods that are allowed. The commit queue, the installer, the WAL, store
 * files and manifest edits are left out, so a protocol handler cannot bypass their rules.
 */
import type { RegionServer } from './region_server.ts';
import { ByteRows } from './write/rows.ts';
import type { TableState } from './state/table_state.ts';
import type { RowTimes } from './commit/row_times.ts';
import { withReserve } from './state/reserve.ts';

/** The named members of one of the engine's components. */
type Part<C extends keyof RegionServer, M extends keyof RegionServer[C]> = Readonly<
  Pick<RegionServer[C], M>
>;

/** Reads and writes in byte form, for HBase's ClientService. */
interface DataService {
  readonly mutations: Pick<
    ByteRows,
    'parked' | 'writeNow' | 'write' | 'putGroup' | 'mutateRow' | 'mutateRows'
  >;
  readonly reads: Part<
    'reads',
    | 'table'
    | 'getIn'
    | 'openRegion'
    | 'openScan'
    | 'scans'
    | 'moment'
    | 'hold'
    | 'renewHold'
    | 'clock'
  >;
  readonly readPoint: Part<'readPoint', 'high' | 'low' | 'hasPassed' | 'whenReadable'>;
  readonly rowTimes: Pick<RowTimes, 'share'>;
  /** Resolves to `answer` once every commit so far may be acknowledged. Rejects if the WAL fails. */
  readonly whenCommitsVisible: <T>(answer: T) => Promise<T>;
  /** Returns whether the store has stopped taking writes: it is closed or has failed. */
  readonly isStopped: () => boolean;
  /** Throws SnapshotTooOld if the table can no longer be read as of this TSO. */
  readonly checkReadable: (table: TableState, tso: bigint) => void;
}

/** Administration that HBase's master offers and `Admin` does not, or not in this form. */
interface MasterService {
  readonly schema: Part<
    'schema',
    | 'namespaces'
    | 'createNamespace'
    | 'modifyNamespace'
    | 'dropNamespace'
    | 'createTable'
    | 'alterTable'
    | 'redescribe'
    | 'addFamily'
    | 'modifyFamily'
    | 'dropFamily'
    | 'setEnabled'
    | 'servers'
    | 'truncateTable'
    | 'dropTable'
  >;
  readonly splitter: Part<
    'splitter',
    'split' | 'merge' | 'normalize' | 'region' | 'tableOfRegion' | 'isOn' | 'turn'
  >;
  readonly regionChanges: Part<'regionChanges', 'truncate'>;
  readonly snapshots: Part<'snapshots', 'create' | 'list' | 'clone' | 'restore' | 'delete'>;
  readonly bulkLoad: Part<'bulkLoad', 'loadFiles'>;
  readonly background: Part<
    'background',
    'flushRegion' | 'flushTable' | 'flushTableOnly' | 'compactTable' | 'turnCompactions'
  > & {
    readonly compactor: Pick<RegionServer['background']['compactor'], 'compact'>;
  };
}

export interface RegionService
  extends
    DataService,
    MasterService,
    Pick<
      RegionServer,
      | 'env'
      | 'layout'
      | 'settings'
      | 'logger'
      | 'checkOpen'
      | 'track'
      | 'countRunning'
      | 'status'
      | 'describeRegions'
      | 'describeFiles'
    > {
  /** The store has no folder. */
  readonly isInMemory: boolean;
  readonly catalog: Part<'catalog', 'find' | 'get' | 'enabled' | 'tables' | 'userTables'>;
  readonly manifest: Part<'manifest', 'get' | 'store'>;
  readonly oracle: Part<'oracle', 'allocate' | 'snapshot' | 'metrics' | 'refusal'>;
  readonly head: Part<'head', 'offer' | 'leave'>;
  readonly feed: Pick<RegionServer['archive']['feed'], 'warnings'>;
  /** Runs a small write, and retries it from the disk reserve while the disk is full. */
  withReserve<T>(write: () => Promise<T>): Promise<T>;
}

/** Returns the service of an open engine. It is a view: there is nothing to close. */
export function createRegionService(engine: RegionServer): RegionService {
  const { env, layout, settings, logger, catalog, manifest, oracle, reads, readPoint } = engine;
  const { schema, splitter, regionChanges, snapshots, bulkLoad, background } = engine;
  return {
    env,
    layout,
    settings,
    logger,
    isInMemory: engine.isInMemory,
    catalog,
    manifest,
    oracle,
    head: engine.head,
    feed: engine.archive.feed,
    withReserve: (write) => withReserve(env.fs, layout, write),
    checkOpen: () => engine.checkOpen(),
    track: (operation) => engine.track(operation),
    countRunning: () => engine.countRunning(),
    status: () => engine.status(),
    describeRegions: (name) => engine.describeRegions(name),
    describeFiles: (name) => engine.describeFiles(name),
    mutations: new ByteRows(engine, { isHBase: true }),
    reads,
    readPoint,
    rowTimes: engine.queue.rowTimes,
    whenCommitsVisible: (answer) => engine.rows.whenReadsVisible(answer),
    isStopped: () => engine.queue.admission.stopped !== null,
    checkReadable: (table, tso) => engine.past.floors.check(table.id, tso, table.name),
    schema,
    splitter,
    regionChanges,
    snapshots,
    bulkLoad,
    background,
  };
}
