/** Opens a store without a folder. It has a WAL, also in memory, only for its change feed. */
import { highOf, lowOf } from '../../../base/cell/index.ts';
import { RealFs, folderlessEnv, withOwnFolder } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import type { BlockCache } from '../../../storage/hfile/index.ts';
import { DataLayout, Manifest, logBoundsOf } from '../../../storage/manifest/index.ts';
import { LogWriter, recoverLog } from '../../../storage/wal/index.ts';
import { Nonces } from '../commit/nonces.ts';
import type { Logger } from '../logger.ts';
import type { OpenOptions, Settings } from '../options.ts';
import { RegionServer } from '../region_server.ts';
import { Catalog } from '../state/catalog.ts';
import { ReadPoint } from '../state/read_point.ts';
import { StoreFiles } from '../state/store_files.ts';
import { logListener, logOptionsOf, openOracle } from './wiring.ts';

/** Where a store in memory keeps its files, in a file system of its own. */
const MEMORY_FOLDER = '/store';
/** The defaults that bound the WAL of a store in memory: a segment, the live WAL and the archive. */
const MEMORY_SEGMENT_BYTES = 1024 * 1024;
const MEMORY_LOG_BYTES = 16 * MEMORY_SEGMENT_BYTES;
const MEMORY_ARCHIVE_BYTES = 32 * MEMORY_SEGMENT_BYTES;

/** The dependencies from which `startInMemory` builds an engine. */
export interface MemoryStore extends Pick<RegionServer, 'env' | 'layout' | 'manifest'> {
  readonly settings: Settings;
  readonly logger: Logger;
  readonly hasFeed: boolean;
  /** Default: a new one of the size that `settings` give. */
  readonly cache?: BlockCache;
  /** Default: a new one, with only the manifest's tables. */
  readonly catalog?: Catalog;
}

/** Returns a new, empty store. Its own files never reach the real disk, whatever `env` is given. */
export function openInMemory(
  options: OpenOptions,
  given: Settings,
  logger: Logger,
): Promise<RegionServer> {
  const machine = options.env ?? folderlessEnv();
  const isReal = machine.fs instanceof RealFs;
  const env: Env = isReal ? withOwnFolder(machine, (path) => path.startsWith(layout.dir)) : machine;
  const hasFeed = given.oracle.enable_feature_binlog === true;
  // The guard against a leap of the clock protects stored data, and would defeat a faked `Date`.
  const oracle = { tso_clock_forward_threshold_second: 0, ...given.oracle };
  const settings = hasFeed ? withBoundedLog({ ...given, oracle }, options) : { ...given, oracle };
  const manifest = Manifest.inMemory(env);
  // Stores that share an `env` must not share a WAL, and the folder must not hide a real one.
  const layout: DataLayout = new DataLayout(
    hasFeed || isReal ? `${MEMORY_FOLDER}-${manifest.store.storeId}` : MEMORY_FOLDER,
  );
  return startInMemory({ env, layout, manifest, settings, logger, hasFeed });
}

/** Returns an engine with the manifest's tables and files, and with empty memstores. */
export async function startInMemory(store: MemoryStore): Promise<RegionServer> {
  const { env, layout, manifest, settings, logger } = store;
  const files = await StoreFiles.create(store);
  const { catalog = new Catalog() } = store;
  catalog.load({ manifest, files, settings });
  for (const { families } of catalog.tables())
    for (const one of families) await files.loadCodec(one);
  const readPoint = new ReadPoint();
  const oracle = await openOracle({ env, manifest, readPoint, settings, logger, lastTso: 0n });
  const cursor = oracle.cursor();
  readPoint.start(highOf(cursor), lowOf(cursor));
  const engine: { current: RegionServer | null } = { current: null };
  let log: LogWriter | null = null;
  if (store.hasFeed) {
    const options = { ...logOptionsOf(settings, manifest), archiveDir: layout.archivedWal };
    const bounded = { ...options, ...logBoundsOf(manifest) };
    const found = await recoverLog(env, layout.wal, bounded, () => undefined);
    log = new LogWriter(env, layout.wal, options, found, logListener(readPoint, engine));
  }
  engine.current = new RegionServer({
    ...store,
    lock: null,
    claim: null,
    files,
    readPoint,
    oracle,
    log,
    catalog,
    nonces: new Nonces(() => oracle.nowMs()),
    recovery: { commits: 0, cells: 0, tookMs: 0, cleanClose: true, notes: [] },
  });
  return engine.current;
}

const withBoundedLog = (settings: Settings, options: OpenOptions): Settings => ({
  ...settings,
  logSegmentBytes: options.logSegmentBytes ?? MEMORY_SEGMENT_BYTES,
  logBytesMax: options.logBytesMax ?? MEMORY_LOG_BYTES,
  oracle: {
    ...settings.oracle,
    binlog_max_bytes: settings.oracle.binlog_max_bytes || MEMORY_ARCHIVE_BYTES,
  },
});
