/**
 * Serves Scan, the one method that opens, advances, renews and closes a scanner.
 *
 * The batch's chunks become the response's cell block without a copy. A call that finds everything
 * in memory gets its response synchronously. A long search yields to other requests, and sends a
 * heartbeat after half of the client's timeout if the client supports that.
 */
import type { RequestMemory } from '../../memory/index.ts';
import { END, NEWEST, WAIT, highOf, lowOf } from '../../../base/cell/index.ts';
import type { PastHold, ReadMoment, RegionService } from '../../../core/engine/index.ts';
import { yieldToLoop } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { SnapshotTooOld } from '../../../base/model/index.ts';
import type { ScanSpec } from '../../../base/model/index.ts';
import { readScan, ProtoReader } from '../../../protocol/hbase/index.ts';
import type { ScanMessage, UserClasses } from '../../../protocol/hbase/index.ts';
import { SMALL_BUFFER_BYTES } from '../budget.ts';
import { RemoteException } from '../exceptions.ts';
import type { RpcLimits } from '../limits.ts';
import type { BatchScanner, RpcAnswer, RpcCall, SystemRegion } from '../service.ts';
import { isFamilyEssential } from './essential.ts';
import { isServed, isStoreRegion, notServing } from './regions.ts';
import type { FoundRegion, RegionFinder } from './regions.ts';
import { ScanAhead } from './scan_ahead.ts';
import type { AheadRoom } from './scan_ahead.ts';
import { readScanRequest, writeScanResponse, writeScannerId } from './scan_message.ts';
import type { ScanFigures, ScanRequest } from './scan_message.ts';
import type { ClientScanner, Scanners } from './scanners.ts';
import { SpareBatches } from './spare_batches.ts';

/** Cells that one step examines at most, so that a search that finds nothing still yields. */
const EXAMINED_MAX = 20_000;
const HEARTBEAT_MS_MIN = 10;
/** HBase counts a cell's heap size towards `maxResultSize`: ByteBufferKeyValue#heapSize. */
const CELL_OVERHEAD_BYTES = 40;

/** The limits of one call's page. */
interface Fetch {
  readonly resultsMax: number;
  readonly rowsMax: number;
  readonly bytesMax: number;
  readonly cellOverheadBytes: number;
  readonly partsAllowed: boolean;
  readonly cutsEarly: true;
  readonly examinedMax: number;
  /** The monotonic time at which a heartbeat is due; Infinity if the client supports none. */
  readonly untilMs: number;
}

/** How a fetch ended. */
interface Fetched {
  readonly isEnd: boolean;
  readonly isHeartbeat: boolean;
}

export class Scans {
  readonly #engine: RegionService;
  readonly #env: Env;
  readonly #regions: RegionFinder;
  readonly #scanners: Scanners;
  readonly #limits: RpcLimits;
  readonly #classes: UserClasses | undefined;
  readonly #aheadRoom: AheadRoom;
  readonly #spares: SpareBatches = new SpareBatches();

  constructor(deps: {
    readonly engine: RegionService;
    readonly env: Env;
    readonly regions: RegionFinder;
    readonly scanners: Scanners;
    readonly limits: RpcLimits;
    readonly memory: RequestMemory;
    readonly classes?: UserClasses | undefined;
  }) {
    this.#classes = deps.classes;
    this.#engine = deps.engine;
    this.#env = deps.env;
    this.#regions = deps.regions;
    this.#scanners = deps.scanners;
    this.#limits = deps.limits;
    this.#aheadRoom = {
      bytesLeft: deps.limits.scanAheadBytesMax,
      pool: deps.memory.pool('scanners'),
    };
  }

  scan(call: RpcCall): RpcAnswer | Promise<RpcAnswer> {
    this.#engine.checkOpen();
    const request = readScanRequest(call.param);
    if (request.scannerId !== null) return this.#next(call, request, request.scannerId);
    if (request.region === null || request.scan === null) {
      throw new RemoteException(
        'DoNotRetryIOException',
        'Missing required input: scannerId or scan',
      );
    }
    if (request.nextCallSeq !== null && request.nextCallSeq !== 0) throw outOfOrder(0, request);
    const { buf, at, end } = request.scan;
    this.#scanners.checkRoom(end - at);
    const found = this.#regions.find(request.region);
    // Copy the message: the scanner keeps views of its rows, columns and filter.
    const own = new ProtoReader(new Uint8Array(buf.subarray(at, end)));
    const message = readScan(
      own,
      isStoreRegion(found) ? undefined : found.justAfter,
      this.#classes,
    );
    const { client, moment } = this.#open(call, found, message, end - at);
    if (request.nextCallSeq !== null) client.nextCallSeq++;
    const rows = request.numberOfRows ?? (request.closeScanner ? 0 : 1);
    return this.#fetch(call, request, client, rows, moment);
  }

  #open(
    call: RpcCall,
    found: FoundRegion | SystemRegion,
    message: ScanMessage,
    requestBytes: number,
  ): { client: ClientScanner; moment: ReadMoment } {
    const { spec } = message;
    const moment = this.#moment(found, message);
    let hold: PastHold | null = null;
    let scanner: BatchScanner;
    let ahead: ScanAhead | null = null;
    if (isStoreRegion(found)) {
      const { reads } = this.#engine;
      for (const { family } of spec.families ?? []) found.table.familyIndex(family);
      checkEssential(found, message);
      const pin = (hold = reads.hold(moment));
      const open = (rows: ScanSpec): BatchScanner =>
        reads.openScan(found.table, found.region, rows, moment, pin) ?? NO_ROWS;
      try {
        scanner = open(spec);
      } catch (error) {
        pin.release();
        throw error;
      }
      ahead = ScanAhead.of(spec, open, this.#aheadRoom);
    } else scanner = found.open(spec, call.peer);
    const { cellBlocks, cellTags } = call.peer;
    const layout = cellBlocks ? (cellTags ? 'taggedBlock' : 'block') : 'packed';
    const client: ClientScanner = {
      id: this.#scanners.takeId(),
      found,
      scanner,
      ahead,
      batch: this.#spares.take(layout),
      hold,
      maxResultSizeBytes: Math.min(spec.maxResultSizeBytes, this.#limits.scanBytesMax),
      requestBytes,
      needCursor: message.needCursor,
      wantsMetrics: message.wantsMetrics,
      nextCallSeq: 0,
      isBusy: false,
      unsent: 0,
      rowsScannedReported: 0,
      rowsFilteredReported: 0,
      renewedMs: 0,
    };
    if (isStoreRegion(found)) client.batch.rowBytesMax = found.table.settings.maxRowSizeBytes;
    this.#scanners.add(client);
    return { client, moment };
  }

  /**
   * Returns the scan's read point: the current one, the newest for READ_UNCOMMITTED, or that which
   * a client sends to reopen a scan. Throws ScannerResetException if that is too old.
   */
  #moment(found: FoundRegion | SystemRegion, { spec, readPoint }: ScanMessage): ReadMoment {
    const { reads, readPoint: now } = this.#engine;
    const nowMs = reads.clock.followedMs();
    if (spec.readUncommitted) return { high: NEWEST, low: NEWEST, nowMs };
    const current = { high: now.high, low: now.low, nowMs };
    if (readPoint === 0n || !isStoreRegion(found)) return current;
    if (now.hasPassed(highOf(readPoint), lowOf(readPoint))) {
      try {
        this.#engine.checkReadable(found.table, readPoint);
      } catch (error) {
        if (!(error instanceof SnapshotTooOld)) throw error;
        throw new RemoteException('ScannerResetException', error.message, { cause: error });
      }
      return { high: highOf(readPoint), low: lowOf(readPoint), nowMs };
    }
    return current;
  }

  #next(call: RpcCall, request: ScanRequest, id: number): RpcAnswer | Promise<RpcAnswer> {
    if (this.#scanners.wasClosed(id, request.nextCallSeq)) {
      return { message: writeScannerId(id) };
    }
    const client = this.#scanners.get(id);
    if (request.nextCallSeq !== null) {
      if (request.nextCallSeq !== client.nextCallSeq) throw outOfOrder(client.nextCallSeq, request);
      client.nextCallSeq++;
    }
    if (client.isBusy) {
      throw new RemoteException(
        'LeaseException',
        `lease '${id}' does not exist: the scanner is in use`,
      );
    }
    this.#scanners.renew(client);
    const { found } = client;
    if (isStoreRegion(found) && !isServed(found)) {
      this.#scanners.abandon(client);
      throw notServing(Buffer.from(found.region.encodedName));
    }
    if (request.renew) return this.#answer(call, request, client, EMPTY_FETCH, null);
    const rows = request.numberOfRows ?? (request.closeScanner ? 0 : 1);
    if (request.closeScanner && rows === 0) {
      this.#scanners.close(client);
      return { message: writeScannerId(id) };
    }
    return this.#fetch(call, request, client, rows, null);
  }

  #fetch(
    call: RpcCall,
    request: ScanRequest,
    client: ClientScanner,
    rows: number,
    opened: ReadMoment | null,
  ): RpcAnswer | Promise<RpcAnswer> {
    try {
      if (rows === 0) return this.#answer(call, request, client, EMPTY_FETCH, opened);
      if (isStoreRegion(client.found) && client.hold !== null) {
        this.#renewHold(client.found, client.hold);
      }
      const { handlesPartials, handlesHeartbeats, limitOfRows } = request;
      const fetch: Fetch = {
        resultsMax: rows,
        rowsMax: limitOfRows > 0 ? limitOfRows : Infinity,
        bytesMax: Math.min(
          client.maxResultSizeBytes,
          call.budget?.hasFullBuffers === true ? SMALL_BUFFER_BYTES : Infinity,
        ),
        cellOverheadBytes: CELL_OVERHEAD_BYTES,
        partsAllowed: handlesPartials,
        cutsEarly: true,
        examinedMax: EXAMINED_MAX,
        untilMs: handlesPartials && handlesHeartbeats ? this.#patience(call) : Infinity,
      };
      client.ahead?.asked(client, request, fetch);
      const fetched = this.#step(client, fetch);
      if (typeof fetched === 'object') return this.#answer(call, request, client, fetched, opened);
      return this.#fetchSlowly(call, request, client, fetch, fetched, opened);
    } catch (error) {
      this.#scanners.abandon(client);
      throw error;
    }
  }

  #renewHold(found: FoundRegion, hold: PastHold): void {
    try {
      this.#engine.reads.renewHold(found.table, hold);
    } catch (error) {
      if (!(error instanceof SnapshotTooOld)) throw error;
      throw new RemoteException('ScannerResetException', error.message, { cause: error });
    }
  }

  /**
   * Returns the monotonic time at which half of the client's remaining wait, or of its lease, is
   * over.
   */
  #patience({ deadlineMs }: RpcCall): number {
    const nowMs = this.#env.clock.monotonicMs();
    const waitMs = Math.min(deadlineMs - nowMs, this.#limits.scannerLeaseMs);
    return nowMs + Math.max(waitMs / 2, HEARTBEAT_MS_MIN);
  }

  /**
   * Runs one step. Returns how the fetch ended, or that it must load bytes or yield before the
   * next.
   */
  #step(client: ClientScanner, fetch: Fetch): Fetched | 'bytes' | 'yield' {
    const { scanner, batch } = client;
    const state = scanner.next(batch, fetch);
    if (state === END) return { isEnd: true, isHeartbeat: false };
    if (state === WAIT) return 'bytes';
    const isFull =
      batch.size >= fetch.resultsMax ||
      batch.chargedBytes >= fetch.bytesMax ||
      batch.rows >= fetch.rowsMax;
    if (!isFull) return 'yield';
    // If the size ends a page, HBase does not check for more rows, and clients count the calls.
    const looksOn = batch.chargedBytes < fetch.bytesMax;
    return { isEnd: looksOn && scanner.hasMore?.() === false, isHeartbeat: false };
  }

  /** Continues a fetch that must read from the disk or yield to other requests. */
  async #fetchSlowly(
    call: RpcCall,
    request: ScanRequest,
    client: ClientScanner,
    fetch: Fetch,
    why: 'bytes' | 'yield',
    opened: ReadMoment | null,
  ): Promise<RpcAnswer> {
    const { timers, clock } = this.#env;
    const { budget = { hasFullBuffers: false, outputBytes: 0 } } = call;
    let countedBytes = 0;
    client.isBusy = true;
    try {
      for (let wants = why; ;) {
        budget.outputBytes += client.batch.bytes - countedBytes;
        countedBytes = client.batch.bytes;
        // A lower limit ends the page between two rows, where the scanner can release its blocks.
        const soon = client.batch.chargedBytes + SMALL_BUFFER_BYTES;
        if (budget.hasFullBuffers && soon < fetch.bytesMax) fetch = { ...fetch, bytesMax: soon };
        if (wants === 'bytes') await client.scanner.load();
        else await yieldToLoop(timers);
        if (call.signal.aborted) {
          throw new RemoteException('CallDroppedException', 'the client has left');
        }
        const fetched = this.#step(client, fetch);
        if (typeof fetched === 'object') {
          return this.#answer(call, request, client, fetched, opened);
        }
        if (clock.monotonicMs() >= fetch.untilMs) {
          return this.#answer(call, request, client, HEARTBEAT, opened);
        }
        wants = fetched;
      }
    } catch (error) {
      this.#scanners.abandon(client);
      throw error;
    } finally {
      budget.outputBytes -= countedBytes;
      client.isBusy = false;
      this.#scanners.renew(client);
    }
  }

  #answer(
    call: RpcCall,
    request: ScanRequest,
    client: ClientScanner,
    fetched: Fetched,
    opened: ReadMoment | null,
  ): RpcAnswer {
    const { batch, scanner } = client;
    const { cellBlocks } = call.peer;
    const isLimited = request.limitOfRows > 0 && batch.rows >= request.limitOfRows;
    // A filter that is done before any row has passed ends the whole scan. Old clients and HBase's
    // tests rely on that.
    const isFilteredOut = batch.size === 0 && fetched.isEnd && scanner.isFilterDone?.() === true;
    const moreResults = fetched === EMPTY_FETCH || (!isLimited && !isFilteredOut);
    const moreResultsInRegion = !fetched.isEnd;
    const message = writeScanResponse(
      {
        scannerId: client.id,
        moreResults,
        moreResultsInRegion,
        ttlMs: opened === null ? null : this.#limits.scannerLeaseMs,
        isHeartbeat: fetched.isHeartbeat,
        figures: request.tracksMetrics ? figuresOf(client) : null,
        hasQueryMetrics: client.wantsMetrics,
        readPoint: opened,
        cursor: fetched.isHeartbeat && client.needCursor ? (scanner.currentRow?.() ?? null) : null,
      },
      fetched === EMPTY_FETCH ? null : batch,
      cellBlocks,
    );
    const cells = fetched === EMPTY_FETCH || !cellBlocks ? [] : batch.pieces();
    // A call that fetches no rows leaves a prefetched page in the batch.
    if (fetched !== EMPTY_FETCH) {
      client.ahead?.answered(batch);
      batch.clear();
    }
    const isLast = !moreResults || !moreResultsInRegion || request.closeScanner;
    if (isLast) this.#scanners.close(client);
    const hasCells = cells.length > 0;
    if (hasCells) client.unsent++;
    else if (isLast && client.unsent === 0) this.#spares.recycle(batch);
    // Reuse the page's buffer once it is sent. With a new one for each page, garbage collection
    // would cost as much as the scan.
    const sent = (): void => {
      if (!hasCells || --client.unsent > 0) return;
      if (isLast) return this.#spares.recycle(batch);
      batch.rewind();
      client.ahead?.read(client);
    };
    if (!isStoreRegion(client.found)) return { message, cells, sent };
    return { message, cells, sent, table: client.found.table.name };
  }
}

function outOfOrder(expected: number, { nextCallSeq, scannerId }: ScanRequest): RemoteException {
  const scanner = scannerId === null ? '' : `; request=scanner_id: ${scannerId}`;
  return new RemoteException(
    'OutOfOrderScannerNextException',
    `Expected nextCallSeq: ${expected} But the nextCallSeq got from client: ${nextCallSeq}${scanner}`,
  );
}

/** The outcome of a call that asked for no rows. */
const EMPTY_FETCH: Fetched = { isEnd: false, isHeartbeat: false };
const HEARTBEAT: Fetched = { isEnd: false, isHeartbeat: true };

/** A scanner of a range without rows. */
const NO_ROWS: BatchScanner = {
  next: () => END,
  load: () => Promise.resolve(),
  close: () => undefined,
};

/**
 * Throws DoNotRetryIOException for a reversed scan whose families HBase would load on demand, which
 * is its default.
 */
function checkEssential({ table }: FoundRegion, message: ScanMessage): void {
  const { filter, spec, loadFamiliesOnDemand } = message;
  if (!spec.reversed || filter === null || loadFamiliesOnDemand === false) return;
  const families =
    spec.families?.map(({ family }) => family) ??
    table.families.flatMap(({ settings }) => (settings.index === undefined ? settings.name : []));
  if (families.every((family) => isFamilyEssential(filter, family))) return;
  throw new RemoteException(
    'DoNotRetryIOException',
    'Reverse scan with loading CFs on demand is not supported',
  );
}

/** Returns the scanner's counts since they were last reported, and marks them as reported. */
function figuresOf(client: ClientScanner): ScanFigures {
  const { rowsScanned = 0, rowsFiltered = 0 } = client.scanner;
  const figures = {
    rowsScanned: rowsScanned - client.rowsScannedReported,
    rowsFiltered: rowsFiltered - client.rowsFilteredReported,
  };
  client.rowsScannedReported = rowsScanned;
  client.rowsFilteredReported = rowsFiltered;
  return figures;
}
