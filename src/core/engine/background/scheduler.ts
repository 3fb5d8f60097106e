/**
 * Schedules the background work of an open store: flushes when memstores or the WAL grow too large,
 * compactions after flushes, and the recycling of WAL segments.
 */
import { DiskFullException, type Env } from '../../../io/index.ts';
import type { DataLayout, Manifest } from '../../../storage/manifest/index.ts';
import { COMPACTION_RULES } from '../../../storage/region/index.ts';
import type { CompactionRules, Region, Store } from '../../../storage/region/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import type { LogWriter } from '../../../storage/wal/index.ts';
import type { Catalog } from '../state/catalog.ts';
import type { ConfirmedClock } from '../state/confirmed_clock.ts';
import type { CommitQueue } from '../commit/commit_queue.ts';
import { flushSizeOf } from '../commit/memstore_budget.ts';
import { findUnlogged, planCloseFlush } from './close_policy.ts';
import type { RequestCause } from './compaction.ts';
import { Compactor } from './compactor.ts';
import { asAutomatic } from '../install/installer.ts';
import type { Installer } from '../install/installer.ts';
import { Flusher } from './flusher.ts';
import { History } from './history.ts';
import type { LateSyncs } from '../install/late_sync.ts';
import type { RegionPlace } from './flusher.ts';
import type { LogArchive } from '../install/log_archive.ts';
import type { Logger } from '../logger.ts';
import type { Nonces } from '../commit/nonces.ts';
import type { Settings } from '../options.ts';
import { isLess, joinHalves } from '../../../base/cell/index.ts';
import type { ReadPoint } from '../state/read_point.ts';
import type { PastTables } from '../state/past_tables.ts';
import type { Pins } from '../state/pins.ts';
import type { Reads } from '../read/reads.ts';
import { isDiskFull, withReserve } from '../state/reserve.ts';
import type { StoreFiles } from '../state/store_files.ts';
import type { TableState } from '../state/table_state.ts';
import type { Watches } from '../watch/watches.ts';

const FLUSHES_MAX = 2;
/** HBase: hbase.server.compactchecker.interval is 10 s. */
const COMPACTION_CHECK_MS = 10_000;
/** A region below this share of the memstore budget is too small to flush alone. */
const SHARE_MIN = 1 / 16;
/**
 * A second concurrent flush needs a region of this share, because the first may free enough. Once
 * all memstores together exceed URGENT_SHARE, SHARE_MIN suffices.
 */
const CONCURRENT_SHARE_MIN = 1 / 4;
const URGENT_SHARE = 0.65;
/**
 * Regions below SHARE_MIN are flushed in a batch, which takes up to BATCH_REGIONS_MAX regions and
 * is complete once it frees BATCH_SHARE of the budget.
 */
const BATCH_REGIONS_MAX = 128;
const BATCH_SHARE = 1 / 3;
/** Regions that one drop may flush out of the disk reserve, which later drops need too. */
const RESERVE_FLUSHES_MAX = 16;

export interface BackgroundDependencies {
  readonly env: Env;
  readonly layout: DataLayout;
  readonly settings: Settings;
  readonly logger: Logger;
  readonly manifest: Manifest;
  readonly catalog: Catalog;
  readonly queue: CommitQueue;
  readonly readPoint: ReadPoint;
  readonly reads: Reads;
  readonly files: StoreFiles;
  readonly nonces: Nonces;
  readonly log: LogWriter | null;
  readonly past: PastTables;
  readonly pins: Pins;
  readonly installer: Installer;
  readonly archive: LogArchive;
  readonly lateSyncs: LateSyncs;
  readonly confirmedClock: ConfirmedClock;
  readonly oracle: Oracle;
  readonly watches: Pick<Watches, 'of'>;
}

export class Background {
  readonly flusher: Flusher;
  readonly compactor: Compactor;
  readonly history: History;
  readonly #deps: BackgroundDependencies;
  #releasing: Promise<void> | null = null;
  #automaticFlushes = 0;
  #isClosing = false;
  #isStopped = false;
  /** Regions whose compaction check is delayed after their flush. See `flushTableOnly`. */
  readonly #compactionDelayed = new Set<Region>();
  /** Regions that maintenance is flushing. It plans their compactions itself. */
  readonly #maintained = new Set<Region>();
  /** A flush or compaction has given a region files: it may be large enough for a split. */
  onNewFiles: ((table: TableState, region: Region) => void) | null = null;

  constructor(deps: BackgroundDependencies) {
    this.#deps = deps;
    const { env, queue, readPoint, files, logger, reads, settings, log } = deps;
    const { installer, lateSyncs, confirmedClock } = deps;
    const { layout, manifest, oracle, archive, pins, past, watches } = deps;
    this.compactor = new Compactor({
      env,
      layout,
      settings,
      logger,
      manifest,
      oracle,
      confirmedClock,
      clock: reads.clock,
      files,
      installer,
      lateSyncs,
      log,
      archive,
      pins,
      past,
      reads,
      watches,
      rules: rulesOf(settings),
      giveUpHistory: (table) => this.history.giveUpFiles(table),
      compacted: (table, region) => {
        this.history.consider(region);
        this.onNewFiles?.(table, region);
      },
    });
    files.onRewriteWanted = () => env.timers.soon(() => this.#considerAll(true));
    this.flusher = new Flusher({
      env,
      queue,
      readPoint,
      files,
      installer,
      lateSyncs,
      manifest,
      archive,
      past,
      reads,
      watches,
      logger,
      nowMs: () =>
        this.#automaticFlushes > 0 || confirmedClock.isUnattended
          ? confirmedClock.workMs()
          : reads.clock.followedMs(),
      syncLog: async () => {
        await log?.sync();
        await deps.archive.recordSkipped();
      },
      flushed: (table, region) => this.#flushed(table, region),
    });
    this.history = new History(deps);
    installer.onLoaded = (table, region) => {
      this.compactor.unwritten.delete(table);
      this.consider(table, region);
    };
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether a flush or compaction is running, which can slow down WAL syncs. */
  get isBusy(): boolean {
    return this.flusher.runningCount > 0 || this.compactor.runningCount > 0;
  }

  /** Flushes the largest memstores. Called when memory is short or a region is over its limit. */
  relieve(): void {
    if (this.#isStopped || this.flusher.runningCount >= FLUSHES_MAX) return;
    const largest = this.#largest();
    if (largest === null) return;
    const { queue, settings } = this.#deps;
    const share = activeHeapBytes(largest.region) / settings.memstoreBytes;
    if (this.flusher.runningCount > 0) {
      const isUrgent = queue.memory.heapBytes > URGENT_SHARE * settings.memstoreBytes;
      if (share < (isUrgent ? SHARE_MIN : CONCURRENT_SHARE_MIN)) return;
    }
    this.compactor.memoryFilled();
    if (share >= SHARE_MIN) this.#requestForWrites(largest);
    else this.#flushSmall();
  }

  /** As `relieve`, and frees the WAL's buffers too, once the current commit has used them. */
  shed(): void {
    const { env, log } = this.#deps;
    if (this.#isClosing) return;
    this.relieve();
    if (this.flusher.runningCount > 0) env.timers.soon(() => log?.trimBuffers());
  }

  #requestForWrites({ table, region }: RegionPlace): void {
    this.compactor.unwritten.delete(table);
    this.flusher.request(table, region);
  }

  /** Flushes the largest of many small regions in one batch. */
  #flushSmall(): void {
    const fullest = [...this.#unflushed()]
      .map((place) => ({ place, bytes: activeHeapBytes(place.region) }))
      .sort((a, b) => b.bytes - a.bytes)
      .slice(0, BATCH_REGIONS_MAX);
    const wanted = BATCH_SHARE * this.#deps.settings.memstoreBytes;
    const places: RegionPlace[] = [];
    let sum = 0;
    for (const { place, bytes } of fullest) {
      if (sum >= wanted) break;
      places.push(place);
      this.compactor.unwritten.delete(place.table);
      sum += bytes;
    }
    this.flusher.requestTogether(places);
  }

  /** The region with the largest active memstores that is not being flushed; null if none holds cells. */
  #largest(): RegionPlace | null {
    let largest: RegionPlace | null = null;
    let most = 0;
    for (const place of this.#unflushed()) {
      const bytes = activeHeapBytes(place.region);
      if (bytes > most) {
        most = bytes;
        largest = place;
      }
    }
    return largest;
  }

  /** Regions that hold cells and are not being flushed. */
  *#unflushed(): Generator<RegionPlace> {
    for (const table of this.#deps.catalog.tables()) {
      for (const region of table.regions) {
        if (!this.flusher.isFlushing(region) && region.memstoreCells > 0) yield { table, region };
      }
    }
  }

  /** Queues the compactions that the region needs, if they are automatic. */
  consider(table: TableState, region: Region): void {
    if (this.#deps.settings.autoCompact) this.compactor.consider(table, region);
  }

  /** Sets `compaction_switch`, and returns its previous value. */
  turnCompactions(isOn: boolean): boolean {
    const wasOn = this.compactor.isOn;
    this.compactor.turn(isOn);
    if (isOn && !wasOn) this.#considerAll(false);
    return wasOn;
  }

  #considerAll(isForReads: boolean): void {
    if (this.#isClosing || (isForReads && this.#deps.confirmedClock.isInDoubt)) return;
    for (const table of this.#deps.catalog.userTables()) {
      if (isForReads) this.compactor.unwritten.add(table);
      for (const region of table.regions) this.consider(table, region);
    }
  }

  #flushed(table: TableState, region: Region): void {
    if (this.#maintained.has(region)) this.compactor.unwritten.add(table);
    if (this.#compactionDelayed.has(region)) this.#considerLater(table, region);
    else if (!this.#isClosing && !this.#maintained.has(region)) this.consider(table, region);
    this.history.consider(region);
    this.onNewFiles?.(table, region);
    void this.releaseLog().catch((error: unknown) =>
      this.#deps.logger.warn({ err: error }, 'failed to recycle WAL segments'),
    );
  }

  /**
   * Releases the WAL segments whose cells are all flushed. If the WAL is still too long, flushes
   * the region with the oldest unflushed cell. Does nothing while a release is running.
   */
  async releaseLog(): Promise<void> {
    const { log } = this.#deps;
    if (log === null || this.#releasing !== null) return;
    this.#releasing = this.#release(log).finally(() => (this.#releasing = null));
    await this.#releasing;
  }

  /** As `releaseLog`, but waits out a running release, which may have missed the last flush. */
  async releaseLogAgain(): Promise<void> {
    while (this.#releasing !== null) await this.#releasing.catch(() => undefined);
    await this.releaseLog();
  }

  /** Returns the size of the WAL segments that `releaseLog` would release. */
  releasableLogBytes(): number {
    const full = this.#deps.log?.segments.slice(0, -1) ?? [];
    if (full.length === 0) return 0;
    const { high, low } = this.#logNeededFrom(this.oldestUnflushed());
    return full
      .filter(({ lastHigh, lastLow }) => isLess(lastHigh, lastLow, high, low))
      .reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  #logNeededFrom(oldestUnflushed: Halves | null): Halves {
    const { readPoint, lateSyncs } = this.#deps;
    const durable = { high: readPoint.durableHigh, low: readPoint.durableLow };
    return earlier(oldestUnflushed ?? durable, lateSyncs.oldest());
  }

  async #release(log: LogWriter): Promise<void> {
    const { readPoint, nonces, manifest, settings, archive } = this.#deps;
    const oldest = this.oldestUnflushed();
    const { high, low } = this.#logNeededFrom(oldest);
    // Recovery reads nonces from the WAL, so save them before their segments are released.
    const durable = joinHalves(readPoint.durableHigh, readPoint.durableLow);
    const edits = nonces.checkpoint([...manifest.all('nonces')], durable);
    if (edits.length > 0) await manifest.commit(edits);
    await archive.release(high, low);
    await archive.prune();
    if (oldest !== null && log.sizeBytes > settings.logBytesMax) {
      this.#requestForWrites(oldest.place);
    }
  }

  /**
   * After a drop on a full disk: the dropped cells may lie in log segments that a few cells of other
   * tables keep alive. Flushes those out of the reserve. Failures are logged, not thrown.
   */
  async freeLogIfFull(): Promise<void> {
    const { env, layout, log, settings, logger } = this.#deps;
    try {
      for (let flushes = 0; flushes < RESERVE_FLUSHES_MAX; flushes++) {
        if (log === null || log.sizeBytes <= settings.logSegmentBytes) return;
        if (!(await isDiskFull(env.fs, layout))) return;
        const place = this.oldestUnflushed()?.place;
        await withReserve(env.fs, layout, async () => {
          if (place !== undefined) await this.flusher.flush(place.table, place.region);
          await this.releaseLog();
        });
        if (place === undefined) return;
      }
    } catch (error) {
      const level = error instanceof DiskFullException ? 'warn' : 'error';
      logger[level]({ err: error }, 'the disk is full, and the log could not be shortened');
    }
  }

  /** Returns the least write number in the memstores, and its region; null if they are empty. */
  oldestUnflushed(): { place: RegionPlace; high: number; low: number } | null {
    let oldest: { place: RegionPlace; high: number; low: number } | null = null;
    for (const table of this.#deps.catalog.tables()) {
      for (const region of table.regions) {
        for (const store of region.stores) {
          for (const { minWriteHigh: high, minWriteLow: low } of unflushed(store)) {
            if (oldest === null || isLess(high, low, oldest.high, oldest.low)) {
              oldest = { place: { table, region }, high, low };
            }
          }
        }
      }
    }
    return oldest;
  }

  /** As `Flusher#flushTogether`, at the time of automatic work. */
  flushAutomatically(...[control, ...rest]: Parameters<Flusher['flushTogether']>): Promise<void> {
    this.#automaticFlushes++;
    return this.flusher
      .flushTogether(asAutomatic(control), ...rest)
      .finally(() => this.#automaticFlushes--);
  }

  /** Flushes the regions and releases their WAL, but starts no compaction. Throws what failed. */
  async flushOnly(places: readonly RegionPlace[]): Promise<void> {
    for (const { region } of places) this.#maintained.add(region);
    try {
      await this.flushAutomatically({ kind: 'flushRegions', count: `${places.length}` }, places);
    } catch (error) {
      // Frozen memstores hold memory that writers need, so the flusher goes on trying.
      for (const { table, region } of places) this.flusher.request(table, region);
      throw error;
    } finally {
      for (const { region } of places) this.#maintained.delete(region);
    }
    await this.releaseLogAgain();
  }

  /** Flushes a region at a user's request. Throws what failed. */
  flushRegion(table: TableState, region: Region): Promise<void> {
    this.#deps.confirmedClock.trust();
    this.compactor.unwritten.delete(table);
    return this.flusher.flush(table, region);
  }

  flushTable(table: TableState): Promise<void> {
    return this.#eachRegion(table, (region) => this.flushRegion(table, region)).then(() =>
      this.#deps.lateSyncs.settled(table),
    );
  }

  /**
   * As `flushTable`, for HBase's clients. The compaction check is delayed, as with HBase's
   * CompactionChecker, so that the client still finds the flushed files.
   */
  async flushTableOnly(table: TableState): Promise<void> {
    const own = table.regions.filter((region) => !this.#compactionDelayed.has(region));
    for (const region of own) this.#compactionDelayed.add(region);
    try {
      await this.flushTable(table);
    } finally {
      for (const region of own) this.#compactionDelayed.delete(region);
    }
  }

  #considerLater(table: TableState, region: Region): void {
    this.#deps.env.timers.after(COMPACTION_CHECK_MS, () => {
      if (!this.#isStopped && table.holdsRegion(region)) this.consider(table, region);
    });
  }

  compactTable(table: TableState, isMajor: boolean, cause?: RequestCause): Promise<void> {
    const { compactor } = this;
    return this.#eachRegion(table, (region) => compactor.compact(table, region, isMajor, cause));
  }

  /** Runs `work` on each region, including those that splits and merges create meanwhile. */
  async #eachRegion(table: TableState, work: (region: Region) => Promise<void>): Promise<void> {
    const done = new Set<Region>();
    for (;;) {
      const regions = table.regions.filter((region) => !done.has(region));
      if (regions.length === 0) break;
      for (const region of regions) {
        done.add(region);
        if (table.regions.includes(region)) await work(region);
      }
    }
    // Wait until the installs are visible, or the caller's next raw scan would see dropped cells.
    await this.#deps.readPoint.whenReadable(undefined);
  }

  /** Flushes the cells that are in no WAL, for a close. Throws what failed. */
  async flushUnlogged(): Promise<void> {
    const places = findUnlogged(this.#deps);
    if (places.length === 0) return;
    this.#isClosing = true;
    await this.flusher.flushTogether({ kind: 'flushAtClose' }, places);
  }

  /**
   * Flushes the memstores if the next open would otherwise have much to replay, and returns whether
   * it did. A failure is logged and not thrown, because the WAL still holds every commit then.
   */
  async flushForClose(): Promise<boolean> {
    const places = planCloseFlush(this.#deps);
    if (places === null) return false;
    this.#isClosing = true;
    try {
      if (places.length > 0) await this.flusher.flushTogether({ kind: 'flushAtClose' }, places);
      await this.releaseLogAgain();
      return true;
    } catch (error) {
      this.#deps.logger.warn(
        { err: error },
        'failed to flush at close: the next open replays the WAL',
      );
      return false;
    }
  }

  /** Stops scheduling work and waits for the running jobs. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.flusher.stop();
    this.compactor.endWithin(0);
    await this.compactor.settled();
    await this.history.stop();
    await this.#deps.lateSyncs.stop();
  }
}

/**
 * Returns rules under which files up to the flush size skip the ratio test (HBase:
 * hbase.hstore.compaction.min.size defaults to the flush size). With HBase's 128 MiB and flushes a
 * tenth of that size, each compaction would rewrite all earlier files.
 */
function rulesOf({ memstoreBytes, regionMemstoreBytes }: Settings): CompactionRules {
  const flushBytes = flushSizeOf({ serverBytes: memstoreBytes, regionBytes: regionMemstoreBytes });
  return { ...COMPACTION_RULES, sizeMin: Math.min(flushBytes, COMPACTION_RULES.sizeMin) };
}

interface Halves {
  readonly high: number;
  readonly low: number;
}

const earlier = (a: Halves, b: Halves | null): Halves =>
  b !== null && isLess(b.high, b.low, a.high, a.low) ? b : a;

function activeHeapBytes(region: Region): number {
  let bytes = 0;
  for (const store of region.stores) bytes += store.memstore.heapBytes;
  return bytes;
}

function unflushed(store: Store): { minWriteHigh: number; minWriteLow: number }[] {
  return store.memstores.filter(({ cellCount }) => cellCount > 0).map(({ stats }) => stats);
}
