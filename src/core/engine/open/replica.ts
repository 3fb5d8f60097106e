/**
 * A replica is one process's cache of a store that another process holds: its tables, unflushed
 * cells, open files and blocks. A `Secondary` reads through it, and ends with the holder's next
 * flush or other install. The replica outlasts that, so the next secondary need not start afresh.
 *
 * Only the newest secondary replays the WAL. Unless the caller has set sizes of its own, the cells
 * and the block cache count against the budgets of the process (`process_memory.ts`).
 */
import { highOf, isLess, lowOf } from '../../../base/cell/index.ts';
import { invariant, viewEnv } from '../../../io/index.ts';
import type { Env, HeadReader } from '../../../io/index.ts';
import { BlockCache } from '../../../storage/hfile/index.ts';
import { DataLayout, Manifest } from '../../../storage/manifest/index.ts';
import { FOLLOW_BYTES } from '../../../storage/wal/index.ts';
import { MemstorePool } from '../commit/memstore_pool.ts';
import type { PoolMember } from '../commit/memstore_pool.ts';
import type { Edition, Offer } from '../install/offer.ts';
import { SILENT } from '../logger.ts';
import { settingsOf } from '../options.ts';
import type { OpenOptions } from '../options.ts';
import { processMemoryOf } from '../process_memory.ts';
import { StoreFiles } from '../state/store_files.ts';
import type { TableState } from '../state/table_state.ts';
import { startInMemory } from './in_memory.ts';
import { ReplicaLog } from './replica_log.ts';
import { ReplicaTables } from './replica_tables.ts';
import type { OfferedCatalog } from './replica_tables.ts';
import { Secondary } from './secondary.ts';

/** Each process has its own cache, above the one page cache of the system. */
const CACHE_BYTES_MAX = 32 * 1024 * 1024;
/** So much credit outlasts an offer. It pays for the commits that were made during a flush. */
const KEPT_CREDIT_BYTES_MAX = 4 * 1024 * 1024;

export interface ReplicaDependencies {
  readonly env: Env;
  readonly folder: string;
  readonly options: Pick<OpenOptions, 'blockCacheBytes' | 'memstoreBytes' | 'regionMemstoreBytes'>;
  /** Is called, in the middle of a read, for each block that was not in the cache. */
  onBlockRead(table: string, plainBytes: number, wasCompressed: boolean): void;
  /** Is called when a store that this process holds needs the memory. It should `close` the replica. */
  onShed(): void;
}

export class Replica implements PoolMember {
  /** The tables that it has, which the next offer need not repeat. */
  edition: Edition | null = null;
  /** The bytes of WAL that it may still replay. The caller adds to it. */
  creditBytes = 0;
  /** A replay has failed, so it can follow no further offer. */
  isBroken = false;
  /** The memory of the unflushed cells, when they were last measured. */
  heapBytes = 0;
  readonly #deps: ReplicaDependencies;
  /**
   * A read-only view: it writes only below its root, and no path lies there. It has no
   * `memoryBytes`, so the secondaries' engines do not join the memory pools of the process.
   */
  readonly #env: Env;
  readonly #layout: DataLayout;
  readonly #files: StoreFiles;
  readonly #tables: ReplicaTables;
  readonly #log: ReplicaLog;
  readonly #pool: MemstorePool;
  readonly #memstoreBytes: number;
  readonly #leaveCachePool: (() => void) | undefined;
  /** The newest offer's tables. Null once it is closed. */
  #catalog: OfferedCatalog | null = null;
  /** The newest offer's secondary, which alone may replay. */
  #newest: Secondary | null = null;
  /** The catalogs in use, each with the number of its users: its secondary, and the replica. */
  readonly #users = new Map<OfferedCatalog, number>();
  #logSegmentBytes = 0;
  #describedHigh = 0;
  #describedLow = 0;
  #unmeasuredBytes = 0;

  private constructor(deps: ReplicaDependencies, env: Env, layout: DataLayout, files: StoreFiles) {
    const { sharesMemstores, memstoreBytes } = settingsOf(deps.options, deps.env.memoryBytes);
    const shared = processMemoryOf(deps.env);
    this.#deps = deps;
    this.#env = env;
    this.#layout = layout;
    this.#files = files;
    this.#tables = new ReplicaTables(env, files);
    this.#log = new ReplicaLog(env.fs, layout.wal, this.#tables.expiring);
    this.#memstoreBytes = memstoreBytes;
    this.#pool = shared !== null && sharesMemstores ? shared.memstores : new MemstorePool(Infinity);
    this.#pool.members.add(this);
    if (deps.options.blockCacheBytes === undefined)
      this.#leaveCachePool = shared?.caches.join(files.cache, env.clock);
    files.onBlockRead = (file, plainBytes, wasCompressed) => {
      const table = this.#tables.tableNameOf(file);
      if (table !== undefined) deps.onBlockRead(table, plainBytes, wasCompressed);
    };
  }

  /** Returns a replica without tables. */
  static async open(deps: ReplicaDependencies): Promise<Replica> {
    const { memoryBytes, ...env } = viewEnv(deps.env, '\0');
    const layout = new DataLayout(deps.folder);
    const settings = settingsOf(deps.options, memoryBytes);
    const cache = new BlockCache(Math.min(settings.blockCacheBytes, CACHE_BYTES_MAX));
    const manifest = Manifest.inMemory(env);
    const store = { env, layout, manifest, logger: SILENT, cache };
    const files = await StoreFiles.create({ ...store, settings: settingsOf({}) });
    return new Replica(deps, env, layout, files);
  }

  /** The most memory that its unflushed cells may take now. */
  get limitBytes(): number {
    const { bytesMax, heapBytes } = this.#pool;
    return Math.min(this.#memstoreBytes, bytesMax - heapBytes + this.heapBytes);
  }

  /**
   * Returns the secondary of an offer that was asked for with `edition`, and is of its series. The
   * earlier secondaries must be obsolete. The caller closes `head` after the secondary has become
   * so. Throws if the offer cannot be decoded, and must then be closed.
   */
  async follow(offer: Offer, head: HeadReader): Promise<Secondary> {
    invariant(this.#newest?.isObsolete ?? true, 'only the newest secondary replays');
    const earlier = this.#catalog;
    const { catalog, lacksAfter } = this.#tables.next(offer, earlier);
    this.#users.set(catalog, 2);
    this.#catalog = catalog;
    this.#log.switchTo(catalog, offer.from, lacksAfter);
    this.edition = offer.edition;
    this.creditBytes = Math.min(this.creditBytes, KEPT_CREDIT_BYTES_MAX);
    this.#logSegmentBytes = offer.logSegmentBytes;
    const [high, low] = [highOf(offer.describedTso), lowOf(offer.describedTso)];
    if (isLess(this.#describedHigh, this.#describedLow, high, low)) {
      this.#describedHigh = high;
      this.#describedLow = low;
    }
    if (earlier !== null) void this.#release(earlier);
    const release = (): Promise<void> => this.#release(catalog);
    try {
      const [env, layout, { cache }] = [this.#env, this.#layout, this.#files];
      const settings = settingsOf({ tableDefaults: offer.tableDefaults, autoCompact: false });
      const store = { env, layout, manifest: Manifest.inMemory(env), settings, cache, catalog };
      const engine = await startInMemory({ ...store, logger: SILENT, hasFeed: false });
      // A read could otherwise start a compaction.
      await engine.background.stop();
      this.#newest = new Secondary({ replica: this, engine, offerId: offer.id, head, release });
      return this.#newest;
    } catch (error) {
      await release();
      throw error;
    }
  }

  /**
   * Returns whether the newest offer's tables can now be read at this TSO, given the WAL's end. It
   * replays about `stepBytes` at most, and only once the credit covers the whole backlog. Never throws.
   */
  replayUpTo(high: number, low: number, segment: number, offset: number, step: number): boolean {
    const log = this.#log;
    try {
      while (log.isBehind(high, low, segment, offset)) {
        const end = { segment, offset };
        if (log.bytesBefore(end, this.#logSegmentBytes) > this.creditBytes || step <= 0)
          return false;
        const bytes = log.read(end, this.limitBytes - this.heapBytes);
        // An `ASYNC_WAL` commit is visible before it is written.
        if (bytes === 0) return false;
        this.creditBytes -= bytes;
        step -= bytes;
        if ((this.#unmeasuredBytes += bytes) < FOLLOW_BYTES) continue;
        this.#measure();
        if (this.heapBytes > this.limitBytes) throw new RangeError('too many unflushed cells');
      }
    } catch {
      this.isBroken = true;
      return false;
    }
    return !isLess(high, low, this.#describedHigh, this.#describedLow);
  }

  /** Returns whether the table has a TTL, or a cell that may have one. */
  mayExpire(table: TableState): boolean {
    return this.#tables.expiring.has(table);
  }

  #measure(): void {
    const { heapBytes } = this.#tables;
    this.#pool.heapBytes += heapBytes - this.heapBytes;
    this.heapBytes = heapBytes;
    this.#unmeasuredBytes = 0;
  }

  /** It cannot flush, so it gives up all its cells. */
  shed(): boolean {
    if (this.#catalog === null) return false;
    this.#deps.onShed();
    return true;
  }

  /** Closes the WAL's file, which the holder may delete. */
  closeLogFile(): void {
    this.#log.closeFile();
  }

  /**
   * Releases all that no open secondary has. The rest goes with the last of them. They must be
   * obsolete. Never rejects.
   */
  close(): Promise<void> {
    const catalog = this.#catalog;
    this.#catalog = null;
    this.#log.closeFile();
    return this.#release(catalog);
  }

  async #release(catalog: OfferedCatalog | null): Promise<void> {
    if (catalog !== null && this.#users.get(catalog) === 2) return void this.#users.set(catalog, 1);
    if (catalog !== null && this.#users.delete(catalog)) this.#tables.release(catalog);
    this.#measure();
    if (this.#users.size > 0 || !this.#pool.members.delete(this)) return;
    this.#pool.heapBytes -= this.heapBytes;
    this.#leaveCachePool?.();
    // It has written nothing, so a failure loses nothing.
    await this.#files.close().catch(() => undefined);
  }
}
