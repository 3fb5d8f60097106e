/** The scanners, pins, feeds, tasks and transactions of one client socket. They end with it. */
import { LeaseTable } from '../memory/index.ts';
import type { LeasedResource } from '../memory/index.ts';
import { toRegionTransact, toScan, toTransact } from '../../base/calls/index.ts';
import type { WatchedRows } from '../../records/index.ts';
import { OWN_PEER, onAbort } from '../../io/index.ts';
import type { Peer, Timers } from '../../io/index.ts';
import { ConnectionException } from '../../client/index.ts';
import { Caller } from '../../core/engine/index.ts';
import type { EmbeddedScanner, RegionService } from '../../core/engine/index.ts';
import { changesForCommand } from '../../embedded/index.ts';
import type { Change, ChangesOptions } from '../../core/feed/index.ts';
import {
  DoNotRetryIOException,
  IllegalArgumentException,
  RegionTooBusyException,
  requireArray,
  requireObject,
  toArgumentBytes,
} from '../../base/model/index.ts';
import type {
  Durability,
  Nonce,
  OperationOutcome,
  ScanOptions,
  SnapshotOptions,
  TransactOptions,
  TransactTarget,
} from '../../base/model/index.ts';
import { toDurability } from '../../base/mutation/index.ts';
import { ColumnTexts } from '../../protocol/cellar/index.ts';
import type {
  CallOutcome,
  QueuedWrite,
  ReadyFeeds,
  ScanPage,
  SentRecordCommit,
  TableShapes,
  TaskStep,
  TransactCall,
  TransactStep,
  WorkStep,
} from '../../protocol/cellar/index.ts';
import { grantLease, surveyExport } from '../../tools/export/index.ts';
import type { LeaseRequest, Survey, SurveyRequest } from '../../tools/export/index.ts';
import type { Caller as User } from '../access/auth.ts';
import type { ServerDependencies } from '../rpc/service.ts';
import type { ParkedWrites } from '../rpc/parked_calls.ts';
import { BatchMemory } from './batch_memory.ts';
import { CallLists } from './call_list.ts';
import type { CallMemory } from './call_memory.ts';
import { CallOrder } from './call_order.ts';
import { FoldPages } from './fold_pages.ts';
import { GroupCalls } from './group_calls.ts';
import { commitRecords } from './record_commits.ts';
import { RunningReads } from './running_reads.ts';
import { PolledTask } from './task.ts';
import { DrivenTransaction } from './transact.ts';

const PAGE_ROWS = 10_000;
const PAGE_CHANGES = 1000;
const PAGE_CHANGE_CELLS = 10_000;
const PAGE_CHANGE_BYTES = 4 * 1024 * 1024;
/** The client calls at once for each feed that is reported, which must not stall either side. */
const READY_FEEDS_MAX = 32;
const WAIT_MS_MAX = 10_000;

export type SessionDependencies = Pick<
  ServerDependencies,
  | 'connection'
  | 'env'
  | 'limits'
  | 'memory'
  | 'logger'
  | 'paths'
  | 'checkCall'
  | 'isLocal'
  | 'controls'
>;

interface Resource {
  close(): unknown;
}

interface KeptResource extends LeasedResource {
  readonly resource: Resource;
  readonly table: string | null;
  /** For a scanner or a transaction, the number of the call that opened it. */
  readonly callNumber: unknown;
}

interface Resources {
  readonly leases: LeaseTable<KeptResource>;
  readonly batches: BatchMemory;
  readonly lists: CallLists;
}

/** Returns the budgets that the sessions of one listener share. */
export function createResources({ env, memory, limits }: SessionDependencies): Resources {
  const { scannersMax: countMax, scanMessageBytesMax: bytesMax } = limits;
  return {
    leases: new LeaseTable(env, memory, { countMax, bytesMax }),
    batches: new BatchMemory(memory, env.timers),
    lists: new CallLists(memory, env.timers),
  };
}

/** A page of a scan or of a fold. */
type Page = Omit<ScanPage, 'results'> & { readonly results: readonly unknown[] };

interface Pin {
  readonly id: string;
  readonly tso: bigint;
  readonly name: string | null;
}

/** A change, or a batch of a watch's row keys. */
type FeedItem = Change | Uint8Array[];

interface Feed extends Resource {
  readonly changes: AsyncGenerator<FeedItem, void, void>;
  /** The pending read of a change, for which an earlier call stopped waiting. */
  next: Promise<IteratorResult<FeedItem, void>> | null;
}

export class ClientSession {
  /**
   * The size of the call that is being dispatched. A scanner that it opens is charged this much.
   */
  requestBytes = 0;
  /** The number of that call. */
  callNumber: unknown;
  /** Counts the rows of that call; null if it cannot return many. */
  memory: CallMemory | null = null;
  caller: Caller;
  /** Empty until the client's `hello`. */
  client: Partial<Peer> = {};
  /** The credentials that were last accepted. */
  login: { readonly header: string | undefined; readonly caller: User } | null = null;
  readonly reads: RunningReads;
  readonly order: CallOrder = new CallOrder();
  /** The memory of each call whose response is not yet sent. */
  readonly claims: Set<CallMemory> = new Set();
  readonly timers: Timers;
  readonly batches: BatchMemory;
  readonly parked: ParkedWrites;
  readonly #deps: SessionDependencies;
  readonly #ended: AbortSignal;
  readonly #resources = new Map<string, KeptResource>();
  readonly #all: LeaseTable<KeptResource>;
  readonly #lists: CallLists;
  /** Makes the ids of another socket unknown here. */
  readonly #prefix: string;
  readonly #columnTexts = new ColumnTexts();
  #count = 0;
  #feedCount = 0;
  /** The feeds that the next `feedWait` reports. */
  readonly #readyFeeds = new Set<string>();
  #endFeedWait: (() => void) | null = null;
  readonly #isDirect: boolean;
  /** Set once the client has asked for an offer. */
  #head: RegionService['head'] | null = null;
  #groups: GroupCalls | null = null;

  /** With `isDirect`, the client is in this process, and its calls are never begun in parts. */
  constructor(
    deps: SessionDependencies,
    ended: AbortSignal,
    all: Resources,
    isDirect: boolean = false,
  ) {
    this.#isDirect = isDirect;
    this.caller = new Caller(deps.connection, 0);
    this.timers = deps.env.timers;
    this.reads = new RunningReads(deps.env, ended);
    this.#all = all.leases;
    this.batches = all.batches;
    this.#lists = all.lists;
    this.parked = deps.connection.service.mutations.parked;
    this.#deps = deps;
    this.#ended = ended;
    this.#prefix = Buffer.from(deps.env.random.bytes(8)).toString('hex');
    // A socket gets a new session whenever a kit's reset replaces the store.
    onAbort(ended, () => {
      this.#head?.leave(this);
      this.#groups?.close();
      for (const claim of this.claims) claim.release();
      for (const id of this.#resources.keys()) void this.release(id);
    });
  }

  /**
   * Notes the client's protocol, and the durability of its writes for which no mutation or table
   * names one. Returns this server's protocol.
   */
  hello(client: Peer, durability: Durability): Peer {
    this.client = { ...client };
    if (this.client.protocol === OWN_PEER.protocol)
      this.caller = new Caller(this.#deps.connection, toDurability(durability));
    return OWN_PEER;
  }

  #newId(kind: string, requestBytes = 0): string {
    const refusal = this.#all.findRefusal(requestBytes);
    if (refusal === null) return `${kind} ${this.#prefix}-${++this.#count}`;
    const { scannersMax } = this.#deps.limits;
    if (this.#resources.size < scannersMax) {
      throw new RegionTooBusyException(
        `cannot open a ${kind}: of the scanners, pins, feeds and transactions of all clients, ${refusal}. Try again later`,
      );
    }
    throw new DoNotRetryIOException(
      `cannot open a ${kind}: the connection has ${scannersMax} scanners, pins, feeds and transactions open. Close some`,
    );
  }

  #keep(id: string, resource: Resource, table: string | null = null, requestBytes = 0): void {
    const callNumber = /^(scan|transaction)/.test(id) ? this.callNumber : null;
    const kept = { id, resource, table, callNumber, requestBytes, isBusy: false, renewedMs: 0 };
    this.#resources.set(id, kept);
    this.#all.add(kept);
    if (this.#ended.aborted) void this.release(id);
  }

  #find<T extends Resource>(kind: string, id: string): T {
    const found = this.#resources.get(id);
    if (found !== undefined && id.startsWith(kind)) return found.resource as T;
    throw new ConnectionException(`the ${kind} ended when its connection to the server was lost`);
  }

  /** Returns the table of a scanner or of a region's transaction, and otherwise null. */
  tableOf(id: unknown): string | null {
    return this.#resources.get(id as string)?.table ?? null;
  }

  /** Stops the read of this call, and releases what it has opened: the client never got that id. */
  cancel(number: unknown): void {
    if (typeof number !== 'number') return;
    this.reads.cancel(number);
    for (const [id, kept] of this.#resources) if (kept.callNumber === number) void this.release(id);
  }

  async release(id: string): Promise<void> {
    const kept = this.#resources.get(id);
    if (kept === undefined) return;
    this.#resources.delete(id);
    this.#all.delete(kept);
    try {
      await kept.resource.close();
    } catch (error) {
      this.#deps.logger.warn({ err: error, id }, "failed to release a client's resource");
    }
  }

  /**
   * Opens a scan and returns its first page. With `wantsAsOf`, a page that is not the last has the
   * TSO at which to resume the scan. With a `FoldSpec`, each page has the groups of its rows.
   */
  async scanOpen(
    table: string,
    options: ScanOptions,
    wantsAsOf?: boolean,
    fold?: unknown,
  ): Promise<Page> {
    const id = this.#newId('scan', this.requestBytes);
    const { scanBytesMax } = this.#deps.limits;
    const isTooLarge = (options.maxResultSizeBytes ?? 0) > scanBytesMax;
    const bounded = isTooLarge ? { ...options, maxResultSizeBytes: scanBytesMax } : options;
    const scanner =
      fold === undefined
        ? this.caller.scan(table, toScan(bounded))
        : new FoldPages(this.#deps.memory, this.caller, table, bounded, fold, this.#isDirect);
    this.#keep(id, scanner, table, this.requestBytes);
    const page = await this.scanNext(id);
    return wantsAsOf === true && page.id !== null ? { ...page, asOf: await scanner.asOf() } : page;
  }

  /** Returns the next page. If the scan is known to have ended, it is closed and `id` is null. */
  async scanNext(id: string): Promise<Page> {
    try {
      const scanner = this.#find<EmbeddedScanner | FoldPages>('scan', id);
      const results = (await scanner.fetch(PAGE_ROWS)) ?? [];
      // A scan that was released during the fetch has ended, but not at its last row.
      this.#find('scan', id);
      if (!scanner.hasEnded) return { id, results };
      await this.release(id);
      return { id: null, results };
    } catch (error) {
      await this.release(id);
      throw error;
    }
  }

  async pin(options?: SnapshotOptions): Promise<Pin> {
    const id = this.#newId('pin');
    const pin = await this.#deps.connection.snapshot(options);
    if (pin.name === null) this.#keep(id, { close: () => pin.release() });
    return { id, tso: pin.tso, name: pin.name };
  }

  /** Returns the survey of a client's export, and the id of the pin on its TSO. */
  async surveyExport(request: SurveyRequest): Promise<Survey & { readonly id: string }> {
    requireObject(request, 'The request of a survey');
    if (typeof request.tso !== 'bigint') throw new IllegalArgumentException('a survey needs a TSO');
    if (request.tables !== null) requireArray(request.tables, 'The tables of a survey');
    const id = this.#newId('pin');
    const { connection } = this.#deps;
    const work = { isStopped: () => this.#ended.aborted };
    const { release, ...survey } = await connection.service.track(() =>
      surveyExport(connection, request, work),
    );
    this.#keep(id, { close: release });
    return { ...survey, id };
  }

  /** Pins the history that a client's export reads for one lease, and returns the pin's id. */
  leaseExport(request: LeaseRequest): string {
    requireObject(request, 'The request of a lease');
    const id = this.#newId('pin');
    this.#keep(id, { close: grantLease(this.#deps.connection, request) });
    return id;
  }

  async openPin(name: string): Promise<Pin> {
    const { tso } = await this.#deps.connection.openSnapshot(name);
    return { id: '', tso, name };
  }

  feedOpen(options: ChangesOptions): string {
    const { connection, controls } = this.#deps;
    const own = { ...options, signal: this.#ended };
    return this.#keepFeed(controls ? changesForCommand(connection, own) : connection.changes(own));
  }

  /** Opens a feed of `WatchSource#touchedRows`, whose pages have one batch each. */
  watchOpen(rows: WatchedRows): string {
    requireObject(rows, 'The rows of a watch');
    const [start, stop] = [
      toArgumentBytes(rows.start, 'start'),
      toArgumentBytes(rows.stop, 'stop'),
    ];
    // The arguments are views of the request's buffer.
    const own = { table: rows.table, start: Buffer.from(start), stop: Buffer.from(stop) };
    return this.#keepFeed(this.#deps.connection.touchedRows(own, this.#ended));
  }

  #keepFeed(changes: Feed['changes']): string {
    const id = this.#newId('feed');
    this.#feedCount++;
    const close = (): Promise<unknown> => {
      this.#readyFeeds.delete(id);
      if (--this.#feedCount === 0) this.#endFeedWait?.();
      return changes.return();
    };
    const feed: Feed = { changes, next: null, close };
    this.#keep(id, feed);
    return id;
  }

  /**
   * Returns the changes that are ready, waiting at most `waitMs` for the first; null at the end.
   * With `reportsNext`, `feedWait` reports the feed once it has more.
   */
  async feedNext(id: string, waitMs: number, reportsNext?: boolean): Promise<FeedItem[] | null> {
    const feed = this.#find<Feed>('feed', id);
    const page: FeedItem[] = [];
    let cells = 0;
    let bytes = 0;
    while (page.length < PAGE_CHANGES && cells < PAGE_CHANGE_CELLS && bytes < PAGE_CHANGE_BYTES) {
      feed.next ??= feed.changes.next();
      const step = await this.#within(
        feed.next,
        page.length === 0 ? Math.min(waitMs, WAIT_MS_MAX) : 0,
      ).catch(
        // Send the changes before a failure first. The next call gets the same rejection.
        (error: unknown) => (page.length === 0 ? Promise.reject(error as Error) : null),
      );
      if (step === null) break;
      if (step.done === true && page.length === 0) return null;
      if (step.done === true) break;
      feed.next = null;
      page.push(step.value);
      if (Array.isArray(step.value)) break;
      if (step.value.kind !== 'commit') continue;
      cells += step.value.cells.length;
      for (const list of [step.value.cells, step.value.before ?? []])
        for (const { value } of list) bytes += value.length;
    }
    const report = (): void => {
      if (!this.#resources.has(id)) return;
      this.#readyFeeds.add(id);
      this.#endFeedWait?.();
    };
    if (reportsNext === true) Promise.resolve(feed.next).then(report, report);
    return page;
  }

  /** Returns the feeds that have become ready, waiting at most `waitMs` for the first. */
  async feedWait(waitMs: number): Promise<ReadyFeeds> {
    const idPrefix = `feed ${this.#prefix}-`;
    if (this.#readyFeeds.size === 0 && this.#feedCount > 0) {
      let end!: () => void;
      const woken = new Promise<void>((resolve) => (this.#endFeedWait = end = resolve));
      await this.#within(woken, Math.min(waitMs, WAIT_MS_MAX));
      // The client has given up this call and made another, which must get the report.
      if (this.#endFeedWait !== end) return { idPrefix, ids: [] };
    }
    const ids: string[] = [];
    for (const id of this.#readyFeeds) {
      this.#readyFeeds.delete(id);
      if (ids.push(id) === READY_FEEDS_MAX) break;
    }
    return { idPrefix, ids };
  }

  taskOpen(request: unknown): string {
    const id = this.#newId('task');
    const paths = this.#deps.paths.of(this.client);
    this.#keep(id, new PolledTask({ ...this.#deps, paths }, request));
    return id;
  }

  /** Waits at most `waitMs` for the task to end or to fill a page of items. Throws the task's error. */
  async taskNext(id: string, waitMs: number, stop: boolean): Promise<TaskStep> {
    const task = this.#find<PolledTask>('task', id);
    if (stop) task.stop();
    await this.#within(task.whenReady(), Math.min(waitMs, WAIT_MS_MAX));
    return task.takeStep();
  }

  async #within<T>(work: Promise<T>, ms: number): Promise<T | null> {
    let expire!: (value: null) => void;
    const expired = new Promise<null>((resolve) => (expire = resolve));
    const timer = this.#deps.env.timers.after(ms, () => expire(null));
    return Promise.race([work, expired]).finally(() => timer.cancel());
  }

  /** Returns the state from which a caller of a shared folder can read for itself, or null. */
  secondaryOffer(request: unknown): unknown {
    if (this.#deps.isLocal !== true || this.#isDirect || this.#ended.aborted) return null;
    return (this.#head = this.#deps.connection.service.head).offer(this, request);
  }

  get groups(): GroupCalls {
    return (this.#groups ??= new GroupCalls(this.caller.groups(this), this.batches));
  }

  tableShapes(): TableShapes {
    return this.caller.tableShapes();
  }

  commitRecords(table: string, list: SentRecordCommit[]): Promise<OperationOutcome[]> {
    return commitRecords(this.#deps.connection, this.caller.table(table), list);
  }

  /**
   * Begins a transaction over one region of `table`, or over all tables if `table` is null, and runs
   * `calls` in it as `transactCalls` does.
   */
  transactBegin(
    table: string | null,
    target: TransactTarget,
    given: TransactOptions = {},
    nonce?: Nonce,
    calls?: TransactCall[],
  ): Promise<TransactStep> {
    requireObject(given, 'Options of transact');
    const options = nonce === undefined ? given : { ...given, nonce };
    const id = this.#newId('transaction');
    const { caller, memory } = this;
    const transaction = new DrivenTransaction(id, this.#columnTexts, () => ({
      shapesVersion: `${this.#prefix}-${caller.catalogVersion}`,
      nowMs: caller.nowMs,
    }));
    this.#keep(id, transaction, table);
    const step = transaction.begin(async (work) => {
      const request =
        table === null ? toTransact(work, options) : toRegionTransact(table, target, work, options);
      const lost = request.nonce === null ? undefined : this.#groups?.lossOf(request.nonce);
      const client = { id, session: this, meterOf: transaction.meterOf, lost };
      return caller.transact(request, client, work);
    });
    const withOutcomes = async (): Promise<TransactStep> => {
      // Reads that begin within the call take its time, by which the connection paces its calls.
      if (!transaction.isWorking && (await step).state !== 'work') return step;
      const outcomes = await this.#callAll(id, calls!, memory);
      // The client advances the store's time from the response on, and the calls may have taken long.
      return { ...((await step) as WorkStep), outcomes, nowMs: caller.nowMs };
    };
    return this.#step(id, calls === undefined ? step : withOutcomes());
  }

  /** Returns the outcome of each operation, or of the first ones. */
  transactCalls(id: string, calls: TransactCall[]): Promise<CallOutcome[]> {
    return this.#callAll(id, calls, this.memory);
  }

  #callAll(id: string, calls: TransactCall[], memory: CallMemory | null): Promise<CallOutcome[]> {
    return this.#find<DrivenTransaction>('transaction', id).callAll(calls, this.#lists, memory);
  }

  transactCall(
    id: string,
    writes: QueuedWrite[],
    table: string | null,
    method: string,
    args: unknown[],
  ): unknown {
    return this.#find<DrivenTransaction>('transaction', id).call(
      [writes, table, method, args],
      this.memory,
    );
  }

  /** Ends the work of an attempt, and returns as `transactWait` does. */
  transactEnd(
    id: string,
    writes: QueuedWrite[] | null,
    nonces?: Nonce[],
    waitMs?: number,
  ): Promise<TransactStep> {
    if (this.#resources.has(id)) void this.#find<DrivenTransaction>('transaction', id).end(writes);
    return this.transactWait(id, nonces, waitMs);
  }

  /**
   * Returns the transaction's next step, or `waiting` if it still waits for a turn after `waitMs`.
   * `nonces` are all that the commit may have used. They let a client repeat this call on a new
   * socket.
   */
  transactWait(id: string, nonces?: Nonce[], waitMs?: number): Promise<TransactStep> {
    if (nonces !== undefined && !this.#resources.has(id)) return this.#outcomeOf(nonces);
    const { step } = this.#find<DrivenTransaction>('transaction', id);
    if (typeof waitMs !== 'number' || this.#isDirect) return this.#step(id, step);
    const poll = async (): Promise<TransactStep> =>
      (await this.#within(step, Math.min(waitMs, WAIT_MS_MAX))) ??
      (this.caller.waitsForTurn(id) ? { state: 'waiting' } : step);
    return this.#step(id, poll());
  }

  async #outcomeOf(nonces: readonly Nonce[]): Promise<TransactStep> {
    for (const nonce of nonces) {
      const tso = await this.#deps.connection.commitOf(nonce);
      if (tso !== null) return { state: 'committed', tso, attempts: 0 };
    }
    return { state: 'lost' };
  }

  async #step(id: string, next: Promise<TransactStep>): Promise<TransactStep> {
    let step: TransactStep | null = null;
    try {
      return (step = await next);
    } finally {
      if (step?.state !== 'work' && step?.state !== 'waiting') await this.release(id);
    }
  }
}
