/**
 * A running scan of an embedded store: region after region, batch after batch. The iterator is written by hand over
 * batches: an async generator would cost several times more a row.
 */
import { END, WAIT, joinHalves } from '../../cell/index.ts';
import { Mutex } from '../../io/index.ts';
import { IllegalArgumentException, normalizeScan } from '../../model/index.ts';
import { copyArgument } from '../../model/argument_copy.ts';
import { collectResults } from '../../model/conveniences.ts';
import type { AsOf, Result, ScanOptions, ScanSpec, Scanner } from '../../model/index.ts';
import { CellBatch } from '../../region/index.ts';
import type { ResumableScan } from '../read/resumable_scan.ts';
import type { ReadableTable } from '../state/past_tables.ts';
import type { PastHold } from '../state/pins.ts';
import { prepareScan } from '../read/read_filter.ts';
import type { ReadMoment } from '../../region/index.ts';
import type { RegionServer } from '../region_server.ts';
import { RegionWalk } from '../read/region_walk.ts';

const BATCH_ROWS = 1000;
/** Cells looked at in one step: about 2 ms, so that a scan that finds nothing does not hold up others. */
const EXAMINED_MAX = 20_000;

export class EmbeddedScanner implements Scanner {
  readonly #server: RegionServer;
  readonly #tableName: string;
  readonly #asOf: AsOf | undefined;
  readonly #check: () => void;
  readonly #spec: ScanSpec;
  readonly #batch: CellBatch = new CellBatch();
  #moment: ReadMoment | null = null;
  #table: ReadableTable | null = null;
  /** Keeps what it sees until the end. */
  #hold: PastHold | null = null;
  /** Regions still to come, in the direction of the scan. */
  #walk: RegionWalk | null = null;
  #current: ResumableScan | null = null;
  #rowsLeft: number;
  /** A region's filter was done before it let anything through: the regions behind it are not read. */
  #isFilteredOut = false;
  #isClosed = false;
  /** Thrown by every later call, because an empty batch would look like the end of the scan. */
  #failure: { readonly error: unknown } | null = null;
  /** Results fetched and not yet handed out by the iterator. */
  #ready: readonly Result[] = [];
  #readyAt = 0;
  readonly #fetching = new Mutex();

  /** `check` is asked step by step; what it throws ends the scan. */
  constructor(
    server: RegionServer,
    tableName: string,
    options: ScanOptions | undefined,
    check: () => void = () => undefined,
  ) {
    this.#server = server;
    this.#tableName = tableName;
    this.#asOf = copyArgument(options?.asOf);
    this.#check = check;
    this.#spec = prepareScan(normalizeScan(options));
    this.#rowsLeft = this.#spec.limit;
  }

  /** Whether it is known that no row is left. */
  get hasEnded(): boolean {
    return this.#current === null && this.#walk?.isDone === true;
  }

  /** Returns a TSO as of which a read sees what this scan sees. Call it after the first batch. */
  async asOf(): Promise<bigint> {
    const seen = joinHalves(this.#moment!.high, this.#moment!.low);
    if (this.#spec.asOf !== null) return seen;
    // In an idle store the last commit may be older than the history, and than its cells' TTLs.
    const now = await this.#server.tso().catch(() => seen);
    return this.#server.readPoint.appliedTso === seen ? now : seen;
  }

  toArray(): Promise<Result[]> {
    return collectResults(this);
  }

  [Symbol.asyncIterator](): AsyncIterator<Result> {
    return {
      next: (): Promise<IteratorResult<Result>> => {
        if (this.#readyAt < this.#ready.length) {
          return Promise.resolve({ done: false, value: this.#ready[this.#readyAt++]! });
        }
        return this.#nextAfterFetch();
      },
      return: async (): Promise<IteratorResult<Result>> => {
        await this.close();
        return { done: true, value: undefined };
      },
    };
  }

  async #nextAfterFetch(): Promise<IteratorResult<Result>> {
    // Calls of next() that overlap are served one after the other.
    await this.#fetching.run(async () => {
      if (this.#readyAt < this.#ready.length) return;
      this.#ready = await this.nextBatch(BATCH_ROWS);
      this.#readyAt = 0;
    });
    if (this.#readyAt < this.#ready.length) {
      return { done: false, value: this.#ready[this.#readyAt++]! };
    }
    return { done: true, value: undefined };
  }

  async nextBatch(count: number = BATCH_ROWS): Promise<Result[]> {
    if (!Number.isSafeInteger(count) || count < 1) {
      throw new IllegalArgumentException(`a batch has at least 1 result, not ${count}`);
    }
    if (this.#failure !== null) throw this.#failure.error;
    if (this.#isClosed) return [];
    const batch = this.#batch;
    const limits = {
      resultsMax: count,
      bytesMax: this.#spec.maxResultSizeBytes,
      examinedMax: EXAMINED_MAX,
    };
    try {
      this.#server.checkOpen();
      this.#moment ??= await this.#begin();
      if (this.#hold !== null) this.#server.pins.renew(this.#hold);
      batch.takeRoomOf(this.#server.reads.spareRoom);
      for (;;) {
        this.#check();
        const scanner = this.#current ?? this.#nextRegion(this.#moment);
        if (scanner === null || this.#isClosed) break;
        const state = scanner.next(batch, limits);
        const isFull = batch.size >= count || batch.bytes >= limits.bytesMax;
        if (state === WAIT) await scanner.load();
        else if (state === END) {
          this.#isFilteredOut = batch.size === 0 && scanner.isFilterDone();
          this.#endRegion();
        } else if (isFull && this.#spec.filter !== null) this.#lookOn(scanner);
        // Whether a filter has let anything through is told region by region.
        if (isFull || (state === END && batch.size > 0 && this.#spec.filter !== null)) break;
        if (state !== WAIT && (batch.size === 0 || batch.isTired))
          await this.#server.env.timers.sleep(0);
      }
    } catch (error) {
      this.#failure ??= { error };
      await this.close();
    }
    // An overlapping call may have failed while this one waited.
    if (this.#failure !== null) throw this.#failure.error;
    return this.#take();
  }

  /**
   * Behind a full batch: a filter that is done now has let something through in this region, so the next region is read.
   * HBase: RSRpcServices#scan, where a batch is what one call answers.
   */
  #lookOn(scanner: ResumableScan): void {
    if (this.#batch.bytes < this.#spec.maxResultSizeBytes && !scanner.hasMore()) this.#endRegion();
  }

  async #begin(): Promise<ReadMoment> {
    const { reads } = this.#server;
    const moment = await reads.moment(this.#spec, this.#asOf);
    this.#table = reads.table(this.#tableName, this.#spec);
    this.#batch.rowBytesMax = this.#table.settings.maxRowSizeBytes;
    this.#hold = reads.hold(moment);
    this.#walk = new RegionWalk(this.#table, this.#spec);
    return moment;
  }

  #nextRegion(moment: ReadMoment): ResumableScan | null {
    const table = this.#table!;
    const limit = this.#rowsLeft - this.#batch.rows;
    while (limit > 0 && !this.#isFilteredOut) {
      const step = this.#walk!.next();
      if (step === null) return null;
      this.#server.reads.goOn(table, this.#hold!);
      const { region, from, to } = step;
      const whole = this.#spec;
      const isWhole = from === whole.from && to === whole.to && limit === whole.limit;
      const spec = isWhole ? whole : { ...whole, from, to, limit };
      this.#current = this.#server.reads.openScan(table, region, spec, moment, this.#hold!);
      if (this.#current !== null) return this.#current;
    }
    return null;
  }

  #endRegion(): void {
    this.#current?.close();
    this.#current = null;
    if (this.#walk?.isDone === true) this.#hold?.release();
  }

  #take(): Result[] {
    const batch = this.#batch;
    const results = new Array<Result>(batch.size);
    for (let i = 0; i < batch.size; i++) {
      const result = batch.result(i);
      results[i] = result;
      if (!result.partial) this.#rowsLeft--;
    }
    batch.clear();
    this.#server.reads.spareRoom.takeRoomOf(batch);
    return results;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#endRegion();
    this.#hold?.release();
    this.#ready = [];
    this.#readyAt = 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
