/**
 * The transactions of one server: their operations and state transitions.
 *
 * OPEN transactions live in memory. Prepares, commits and aborts are commits to the status table
 * (ledger.ts). Operations on one label run one at a time. A forced drop does not wait for them, so
 * a state changes only in the commit step, which checks it once more: the first to reach the commit
 * queue wins.
 */
import { ownTableOf, hiddenName } from '../engine/index.ts';
import { joinHalves } from '../../base/cell/index.ts';
import type { RegionServer } from '../engine/index.ts';
import { TRANSACTIONS_CHECKS, asBadRequest, checkCall } from '../../base/calls/index.ts';
import { KeyedMutex, StoreException } from '../../io/index.ts';
import { copyArgument } from '../../base/model/argument_copy.ts';
import { TransactionException, type Mistakes } from '../../base/model/index.ts';
import type {
  CommitRequestOptions,
  FenceAnswer,
  LoadOperation,
  LoadOptions,
  LoadResult,
  PendingTransactions,
  PrepareOptions,
  RollbackAnswer,
  RollbackOptions,
  TransactionAnswer,
  TransactionFilter,
  TransactionName,
  TransactionOptions,
  TransactionStatus,
  Transactions,
} from '../../base/model/index.ts';
import { Adopter } from './adoption.ts';
import type { AdoptedName, Adoption } from './adoption.ts';
import { answerOf, isEmpty, statusOf } from './answers.ts';
import { digestOf } from './cells.ts';
import { Decider } from './decider.ts';
import type { DecidedBy } from './decider.ts';
import { alreadyDecided, labelExists, refusalOf, sealed } from './errors.ts';
import { Expiry } from './expiry.ts';
import { Fences } from './fences.ts';
import { foldBatches } from './staging/fold.ts';
import { IncomingLoad } from './incoming_load.ts';
import type { LoadDependencies, LoadStream } from './incoming_load.ts';
import { changeTransactionKnob, checkTransactionKnobs } from './knobs.ts';
import type { GivenTransactionKnobs, TransactionKnobs } from './knobs.ts';
import { LEDGER_TABLE, Ledger } from './ledger.ts';
import { LedgerDamage } from './ledger_damage.ts';
import { LoadBuffers, encodeAtCall } from './load.ts';
import type { LoadPiece } from './load.ts';
import { TransactionMetrics } from './metrics.ts';
import { Registry, keyOf } from './registry.ts';
import { badRequest, checkBegin, checkLabel, checkSeq, toPreparedTimeout } from './requests.ts';
import type { CheckedBegin } from './requests.ts';
import { jobSinkOf } from './jobs/job_sink.ts';
import { JobSinks } from './jobs/job_sinks.ts';
import { readSnapshot } from './snapshot_reads.ts';
import type { SnapshotRead } from './snapshot_reads.ts';
import { IndexesChanged, LoadedIndexes } from './staging/loaded_indexes.ts';
import { SharedMemory } from './staging/staging.ts';
import { Stager } from './staging/stager.ts';
import { Txn, statusOfRecord } from './txn.ts';
import { eraseDecided, listUndecided } from './vacuum.ts';

export interface ManagerOptions {
  readonly knobs?: GivenTransactionKnobs;
  /** That of the store's connection. */
  readonly mistakes?: Mistakes;
}

/** @internal */
export class TransactionManager implements Transactions {
  readonly engine: RegionServer;
  readonly serverId: string;
  readonly metrics: TransactionMetrics = new TransactionMetrics();
  readonly ledger: Ledger;
  readonly registry: Registry;
  readonly decider: Decider;
  readonly expiry: Expiry;
  readonly #damage: LedgerDamage;
  readonly #adopter: Adopter;
  readonly #fences: Fences;
  readonly #jobSinks: JobSinks;
  readonly #stager: Stager;
  readonly #queue: KeyedMutex = new KeyedMutex();
  readonly #memory: SharedMemory = new SharedMemory();
  readonly #loading: LoadDependencies;
  readonly #options: ManagerOptions;
  #knobs: TransactionKnobs;
  #operationCount = 0;

  private constructor(engine: RegionServer, knobs: TransactionKnobs, options: ManagerOptions) {
    this.engine = engine;
    this.#options = options;
    this.serverId = engine.manifest.store.serverId;
    this.#knobs = knobs;
    this.ledger = new Ledger(engine, ownTableOf(engine, hiddenName(LEDGER_TABLE)));
    this.registry = new Registry(engine, this.ledger);
    const memory = this.#memory;
    this.#stager = new Stager({ engine, ledger: this.ledger, memory, knobs: () => this.#knobs });
    const deps = {
      memory,
      engine,
      ledger: this.ledger,
      registry: this.registry,
      metrics: this.metrics,
      stager: this.#stager,
      knobs: () => this.#knobs,
    };
    this.#loading = { ...deps, buffers: new LoadBuffers() };
    this.#damage = new LedgerDamage(deps);
    this.decider = new Decider(deps);
    this.#fences = new Fences(engine, this.ledger);
    const deciding = { ...deps, decider: this.decider, queue: this.#queue };
    this.#adopter = new Adopter(deciding);
    this.#jobSinks = new JobSinks({
      ...deciding,
      fences: this.#fences,
      fence: (producer, epochMin) =>
        this.#queue.run(`@${producer}`, () => this.#fence(producer, epochMin)),
    });
    this.expiry = new Expiry({
      ...deps,
      decider: this.decider,
      jobSinks: this.#jobSinks,
      exclusively: this.#exclusively,
    });
  }

  /** Recovers the prepared transactions, and starts to enforce time-outs. */
  static async open(
    engine: RegionServer,
    options: ManagerOptions = {},
  ): Promise<TransactionManager> {
    const manager = new TransactionManager(
      engine,
      checkTransactionKnobs(options.knobs ?? {}),
      options,
    );
    await manager.#damage.guard((downSinceMs) => manager.decider.recover(downSinceMs));
    engine.schema.dropGuard = (table, familyIds, force) => {
      if (!force) manager.#damage.check();
      return manager.decider.guardDrop(table, familyIds, force);
    };
    engine.vacuum.listTransactions = () => listUndecided(manager.registry);
    engine.vacuum.eraseTransactions = () => {
      manager.#damage.check();
      return eraseDecided(manager.ledger, manager.registry);
    };
    if (manager.#damage.refusal === null) manager.expiry.start();
    return manager;
  }

  /** Returns the counts of undecided transactions, and any damage of the status table. */
  pending(): PendingTransactions {
    const counts = this.registry.pending(this.engine.oracle.nowMs());
    const { damage } = this.ledger;
    return damage === null ? counts : { ...counts, damage };
  }

  /** Those of a backup's transactions that this store knows by label or id. */
  async known(names: readonly AdoptedName[]): Promise<AdoptedName[]> {
    this.#damage.check();
    return this.#adopter.known(names);
  }

  /** Brings prepared transactions of a backup into this store, with their tables (adoption.ts). */
  async adopt(adoption: Adoption): Promise<void> {
    this.#damage.check();
    return this.#adopter.adopt(adoption);
  }

  get knobs(): TransactionKnobs {
    return this.#knobs;
  }

  /** Throws IllegalArgumentException naming the knob. */
  setKnob(name: string, value: unknown): void {
    this.#knobs = changeTransactionKnob(this.#knobs, name, value);
    this.#operationCount++;
  }

  /**
   * A number that changes whenever the manager's memory may. It is NaN, which equals nothing, while
   * a transaction is undecided, because that can time out.
   */
  get version(): number {
    const isIdle = this.registry.all().next().done === true;
    return isIdle ? this.#operationCount + this.metrics.labelsForgotten : NaN;
  }

  /** Stops the time-outs and waits for running operations. OPEN transactions are lost. */
  async close(): Promise<void> {
    await this.expiry.stop();
    await this.#queue.idle();
    await this.#stager.close();
  }

  readonly #exclusively = <T>(txn: Txn, work: () => Promise<T>): Promise<T> =>
    this.#queue.run(keyOf(txn.facts.namespace, txn.facts.label), work);

  /** Runs an operation after the earlier ones with the same key. */
  #verb<T>(key: string, work: () => Promise<T>): Promise<T> {
    return this.#tracked(() => this.#queue.run(key, work));
  }

  #tracked<T>(work: () => Promise<T>): Promise<T> {
    this.#damage.check();
    this.#operationCount++;
    return this.engine.track(work);
  }

  /** Converts errors to those of transactions, and counts them. */
  async #counted<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      const refusal = refusalOf(asBadRequest(error));
      if (refusal instanceof StoreException) this.metrics.rejected(refusal.code);
      throw refusal;
    }
  }

  #named<T>(name: TransactionName, work: () => Promise<T>): Promise<T> {
    return this.#counted(async () => this.#verb(await this.#keyOf(name), work));
  }

  /** Returns the queue key of the operations on this transaction. */
  async #keyOf(name: TransactionName): Promise<string> {
    if (name.label !== undefined) {
      return keyOf(name.namespace ?? 'default', checkLabel(name.label));
    }
    if (typeof name.txnId !== 'bigint') throw badRequest('name a transaction by label or txn_id');
    const known = await this.registry.byId(name.txnId);
    return known === null ? `#${name.txnId}` : keyOf(known.namespace, known.label);
  }

  // ---- begin --------------------------------------------------------------------------------------------------------

  begin(options: TransactionOptions): Promise<TransactionAnswer> {
    return this.#counted(async () => {
      const asked = checkBegin(options, this.#knobs);
      if (jobSinkOf(asked.producer) === null) return this.#begin(asked);
      return this.#tracked(() => this.#jobSinks.guardBegin(asked, () => this.#begin(asked)));
    });
  }

  #begin(asked: CheckedBegin): Promise<TransactionAnswer> {
    return this.#verb(keyOf(asked.namespace, asked.label), async () => {
      this.registry.checkNamespace(asked.namespace);
      await this.#fences.check(asked.producer, asked.epoch);
      const active = this.registry.active(asked.namespace, asked.label);
      if (active !== undefined) {
        const isRepeat = asked.requestId !== null && active.facts.requestId === asked.requestId;
        if (isRepeat && active.state === 'OPEN') return answerOf(active.status(), true);
        throw labelExists(active.status());
      }
      const record = await this.ledger.byLabel(asked.namespace, asked.label);
      const isFree =
        record === null ||
        (record.state === 'ABORTED' && record.reason !== 'TOMBSTONE' && record.heuristic !== true);
      if (!isFree) throw labelExists(statusOfRecord(record));
      this.#checkRunning(asked.namespace);
      const { first: id } = await this.engine.oracle.allocate(1);
      const startTso = asked.isolation === 'blind' ? null : this.#readPoint();
      const txn = new Txn({ ...asked, id, startTso, createdMs: this.engine.oracle.nowMs() });
      if (startTso !== null) {
        const owner = `transaction ${asked.label}`;
        const lease = asked.timeoutMs + asked.preparedTimeoutMs;
        txn.hold = this.engine.pins.hold(startTso, owner, lease);
      }
      this.registry.add(txn);
      this.metrics.begins++;
      return answerOf(txn.status());
    });
  }

  #readPoint(): bigint {
    const { high, low } = this.engine.readPoint;
    return joinHalves(high, low);
  }

  #checkRunning(namespace: string): void {
    const limit = this.#knobs.max_running_txn_num_per_db;
    if (this.registry.runningIn(namespace) < limit) return;
    throw new TransactionException(
      'TOO_MANY_TRANSACTIONS',
      `namespace ${namespace} has max_running_txn_num_per_db = ${limit} transactions that are not decided`,
    );
  }

  // ---- load ---------------------------------------------------------------------------------------------------------

  /** A `seq` of null is the one after the greatest so far. */
  async load(
    name: TransactionName,
    seq: number | null,
    operations: readonly LoadOperation[] | (() => readonly LoadOperation[]),
    options: LoadOptions = {},
  ): Promise<LoadResult> {
    checkCall(TRANSACTIONS_CHECKS, 'load', [name, seq, operations, options], this.#options);
    // A function parses a body that the caller will not change, so it can run later, in the queue.
    if (typeof operations !== 'function') return this.#loadNow(name, seq, { operations }, options);
    return this.streamLoad(name, seq, options).finish({ operations });
  }

  /** As `load`, for KeyValues of `options.table` that each follow their u32 length. */
  loadCells(
    name: TransactionName,
    seq: number | null,
    block: Uint8Array,
    options: LoadOptions,
  ): Promise<LoadResult> {
    return this.#loadNow(name, seq, { cells: block, bytesBefore: 0 }, options);
  }

  #loadNow(
    name: TransactionName,
    seq: number | null,
    piece: LoadPiece,
    options: LoadOptions,
  ): Promise<LoadResult> {
    const { txn_max_request_bytes: bytesMax, txn_max_rows_per_request: rowsMax } = this.knobs;
    const limits = { bytesMax, rowsMax, bytesBefore: 0, rowsBefore: 0 };
    const encoded = encodeAtCall(this.engine, piece, options, limits, this.#loading.buffers);
    return this.streamLoad(copyArgument(name), seq, copyArgument(options ?? {})).finish(encoded);
  }

  /**
   * Starts a load that comes in pieces. Each piece is an operation of its own, so that a slow
   * client never blocks a rollback, a fence or a time-out. Pieces throw as `load` does.
   */
  streamLoad(name: TransactionName, seq: number | null, options: LoadOptions): LoadStream {
    let incoming: IncomingLoad | null = null;
    const step = <T>(work: (load: IncomingLoad) => Promise<T>): Promise<T> =>
      this.#named(name, async () => {
        if (seq !== null) checkSeq(seq);
        // The id keeps later pieces out of a new transaction with the same label.
        const txn = await this.#find(
          incoming === null ? name : { ...name, txnId: incoming.txn.facts.id },
        );
        if (!(txn instanceof Txn)) throw alreadyDecided(txn);
        if (txn.state !== 'OPEN' || txn.isEnded) throw sealed(txn.status(), txn.isEnded);
        await this.#fences.check(txn.facts.producer, options.epoch ?? txn.facts.epoch);
        try {
          incoming ??= new IncomingLoad(this.#loading, txn, seq, options);
          return await work(incoming);
        } catch (error) {
          if (options.abortOnError === true) await this.decider.abort(txn, 'USER');
          throw error;
        }
      });
    return {
      add: (piece: LoadPiece) => step((load) => load.add(piece)),
      finish: (piece: LoadPiece) => step((load) => load.finish(piece)),
      discard: async () => incoming?.discard(),
    };
  }

  // ---- prepare ------------------------------------------------------------------------------------------------------

  async prepare(name: TransactionName, options: PrepareOptions = {}): Promise<TransactionAnswer> {
    checkCall(TRANSACTIONS_CHECKS, 'prepare', [name, options], this.#options);
    [name, options] = copyArgument([name, options] as const);
    return this.#named(name, async () => {
      const txn = await this.#find(name);
      if (!(txn instanceof Txn)) {
        if (isEmpty(txn)) return answerOf(txn, true);
        if (txn.state === 'COMMITTED') return answerOf(txn, true);
        throw alreadyDecided(txn);
      }
      if (txn.state === 'PREPARED') return answerOf(txn.status(), true);
      // A forced drop has aborted it, and has not removed it from the registry yet.
      if (txn.state === 'ABORTED') throw alreadyDecided(txn.status());
      await this.#fences.check(txn.facts.producer, options.epoch ?? txn.facts.epoch);
      const startedMs = this.engine.env.clock.monotonicMs();
      this.#checkCounts(txn, options);
      if (txn.requests.size === 0 || txn.cells === 0) {
        await this.decider.abort(txn, 'EMPTY');
        return answerOf(txn.status());
      }
      const timeoutMs = toPreparedTimeout(options.preparedTimeoutMs ?? txn.facts.preparedTimeoutMs);
      this.#checkPrepared();
      await this.#sealThen(txn, () => this.decider.prepare(txn, timeoutMs));
      await this.#stager.prepared(txn);
      this.metrics.prepareLatency.observe(this.engine.env.clock.monotonicMs() - startedMs);
      return answerOf(txn.status());
    });
  }

  #checkPrepared(): void {
    const limit = this.#knobs.txn_max_prepared;
    if (this.registry.preparedCount < limit) return;
    throw new TransactionException(
      'TOO_MANY_PREPARED',
      `the server holds txn_max_prepared = ${limit} prepared transactions`,
    );
  }

  #checkCounts(txn: Txn, { expect }: PrepareOptions): void {
    for (const what of ['rows', 'cells'] as const) {
      const wanted = expect?.[what];
      if (wanted === undefined || wanted === txn[what]) continue;
      // Clients of release 0.1 count each cell of a binary load as a row.
      if (what === 'rows' && wanted === txn.operations) continue;
      throw new TransactionException(
        'COUNT_MISMATCH',
        `transaction ${txn.facts.label} holds ${txn[what]} ${what}, not ${wanted} as expected`,
        { status: txn.status() },
      );
    }
  }

  /** Seals the transaction and runs `next`. Repeats both if an index was added or dropped meanwhile. */
  async #sealThen(txn: Txn, next: () => Promise<void>): Promise<void> {
    for (;;) {
      const stores = [...txn.batches.flatMap((one) => one.stores), ...(txn.staged?.spills ?? [])];
      const indexes = (txn.indexes = new LoadedIndexes(this.engine, stores));
      try {
        await this.#seal(txn, indexes);
        return await next();
      } catch (error) {
        // A read or a file may have failed on the dropped index, before the commit step noticed it.
        if (txn.state !== 'OPEN' || (indexes.areCurrent && !(error instanceof IndexesChanged)))
          throw error;
        txn.touched.clear();
      } finally {
        txn.indexes = null;
      }
    }
  }

  /** Folds the loaded cells into those that will be committed, in memory or in files. */
  async #seal(txn: Txn, indexes: LoadedIndexes): Promise<void> {
    txn.readable = null;
    // Entries are derived from files only, so that there is one path.
    if (txn.staged !== null || !indexes.isEmpty || this.#stager.isLarge(txn)) {
      await this.#stager.seal(txn, indexes);
      return;
    }
    const { block, groups, cells, isFresh } = foldBatches(txn.batches, txn.facts.timestamps);
    txn.block = block;
    txn.groups = groups;
    txn.isFresh = isFresh;
    txn.cells = cells;
    txn.digest = digestOf(block);
  }

  // ---- commit -------------------------------------------------------------------------------------------------------

  async commit(
    name: TransactionName,
    options: CommitRequestOptions = {},
    by: DecidedBy = 'other',
  ): Promise<TransactionAnswer> {
    checkCall(TRANSACTIONS_CHECKS, 'commit', [name, options], this.#options);
    [name, options] = copyArgument([name, options] as const);
    return this.#named(name, async () => {
      const txn = await this.#find(name);
      if (!(txn instanceof Txn)) {
        if (isEmpty(txn) || txn.state === 'COMMITTED') return answerOf(txn, true);
        throw alreadyDecided(txn);
      }
      const startedMs = this.engine.env.clock.monotonicMs();
      if (txn.state === 'OPEN') {
        if (options.onePhase !== true) {
          throw new TransactionException(
            'NOT_PREPARED',
            `transaction ${txn.facts.label} is OPEN: prepare it first, or commit with one_phase`,
            { status: txn.status() },
          );
        }
        await this.#fences.check(txn.facts.producer, txn.facts.epoch);
        if (txn.cells === 0) {
          await this.decider.abort(txn, 'EMPTY');
          return answerOf(txn.status());
        }
        await this.#sealThen(txn, async () => {
          if (txn.staged !== null) {
            await this.decider.prepare(txn, txn.facts.preparedTimeoutMs);
            await this.#stager.prepared(txn);
          }
          await this.decider.commit(txn, by);
        });
      } else await this.decider.commit(txn, by);
      this.metrics.commitLatency.observe(this.engine.env.clock.monotonicMs() - startedMs);
      return answerOf(txn.status());
    });
  }

  // ---- rollback -----------------------------------------------------------------------------------------------------

  async rollback(
    name: TransactionName,
    options: RollbackOptions = {},
    by: DecidedBy = 'other',
  ): Promise<RollbackAnswer> {
    checkCall(TRANSACTIONS_CHECKS, 'rollback', [name, options], this.#options);
    [name, options] = copyArgument([name, options] as const);
    return this.#named(name, async () => {
      let txn: Txn | TransactionStatus;
      try {
        txn = await this.#find(name);
      } catch (error) {
        const isAbsent = error instanceof TransactionException && error.code === 'TXN_NOT_FOUND';
        if (!isAbsent) throw error;
        const status = options.tombstone === true ? await this.#tombstone(name) : null;
        return { notFound: status === null, already: false, empty: false, status };
      }
      if (!(txn instanceof Txn)) {
        if (txn.state === 'COMMITTED') throw alreadyDecided(txn);
        return { notFound: false, already: true, empty: isEmpty(txn), status: txn };
      }
      await this.decider.abort(txn, 'USER', by);
      return { notFound: false, already: false, empty: false, status: txn.status() };
    });
  }

  async #tombstone({ label, namespace }: TransactionName): Promise<TransactionStatus> {
    if (label === undefined) throw badRequest('a tombstone needs a label');
    const { first: id } = await this.engine.oracle.allocate(1);
    const asked = checkBegin({ label, namespace: namespace ?? 'default' }, this.#knobs);
    const txn = new Txn({ ...asked, id, startTso: null, createdMs: this.engine.oracle.nowMs() });
    this.registry.add(txn);
    await this.decider.abort(txn, 'TOMBSTONE');
    return txn.status();
  }

  /**
   * Stops or resumes loads (XA's end and resume). Throws TXN_SEALED if the transaction is prepared,
   * or already in that state.
   */
  async end(name: TransactionName, isEnded: boolean): Promise<void> {
    await this.#named(name, async () => {
      const txn = await this.#find(name);
      if (!(txn instanceof Txn)) throw alreadyDecided(txn);
      if (txn.state !== 'OPEN' || txn.isEnded === isEnded) throw sealed(txn.status(), txn.isEnded);
      txn.isEnded = isEnded;
    });
  }

  /** Returns whether the transaction is OPEN and takes loads. */
  isActive({ label, namespace }: TransactionName): boolean {
    const txn = this.registry.active(namespace ?? 'default', label ?? '');
    return txn !== undefined && txn.state === 'OPEN' && !txn.isEnded;
  }

  /** Drops the record of a decided transaction. Throws NOT_PREPARED for one that is not decided. */
  async forget(name: TransactionName): Promise<void> {
    await this.#named(name, async () => {
      const txn = await this.#find(name);
      if (txn instanceof Txn) {
        throw new TransactionException(
          'NOT_PREPARED',
          `transaction ${txn.facts.label} is ${txn.state}: decide it before it is forgotten`,
          { status: txn.status() },
        );
      }
      const record = await this.ledger.byId(txn.txnId);
      if (record !== null) await this.ledger.forget([record]);
      this.registry.forgottenTo = await this.ledger.forgottenTo();
    });
  }

  // ---- questions ----------------------------------------------------------------------------------------------------

  async status(name: TransactionName, ...rest: []): Promise<TransactionStatus> {
    checkCall(TRANSACTIONS_CHECKS, 'status', [name, ...rest], this.#options);
    name = copyArgument(name);
    return this.#named(name, async () => {
      const found = await this.#find(name);
      return found instanceof Txn ? found.status() : found;
    });
  }

  /** Reads a table as an OPEN snapshot transaction sees it. Throws as `load` and `readSnapshot` do. */
  read<T>(name: TransactionName, table: string, read: SnapshotRead<T>): Promise<T> {
    return this.#named(name, async () => {
      const txn = await this.#find(name);
      if (!(txn instanceof Txn)) throw alreadyDecided(txn);
      if (txn.state !== 'OPEN') throw sealed(txn.status(), txn.isEnded);
      txn.lastUsedMs = this.engine.oracle.nowMs();
      return readSnapshot(this.engine, txn, table, read);
    });
  }

  async list(filter: TransactionFilter = {}): Promise<TransactionStatus[]> {
    checkCall(TRANSACTIONS_CHECKS, 'list', [filter], this.#options);
    this.#damage.check();
    return this.engine.track(async () => {
      const found = await this.registry.list(filter);
      // A decision is in memory before it is visible. After a WAL failure the list stays available.
      await this.engine.readPoint.whenReadable(undefined).catch(() => undefined);
      return found;
    });
  }

  /** Returns the heuristically completed XA branches, possibly with repeats. */
  async heuristic(): Promise<TransactionStatus[]> {
    this.#damage.check();
    // A decision is in memory before the ledger can be read for it.
    const deciding = [...this.registry.all()].filter((txn) => txn.isHeuristic);
    const records = await this.engine.track(() => this.ledger.heuristic());
    return [...deciding.map((txn) => txn.status()), ...records.map(statusOfRecord)];
  }

  async fence(producer: string, ...rest: []): Promise<FenceAnswer> {
    checkCall(TRANSACTIONS_CHECKS, 'fence', [producer, ...rest], this.#options);
    return this.#counted(async () => this.#verb(`@${producer}`, () => this.#fence(producer)));
  }

  /** Runs an operation of jobs/job_sinks.ts, which decides the starts of stream jobs. */
  withJobSinks<T>(work: (jobSinks: JobSinks) => Promise<T>): Promise<T> {
    return this.#counted(async () => this.#tracked(() => work(this.#jobSinks)));
  }

  async #fence(producer: string, epochMin?: number): Promise<FenceAnswer> {
    const epoch = await this.#fences.raise(producer, epochMin);
    const aborted: string[] = [];
    for (const txn of this.registry.openOf(producer)) {
      const done = await this.#exclusively(txn, () => this.#abortFenced(txn, epoch));
      if (done) aborted.push(txn.facts.label);
    }
    return { epoch, aborted };
  }

  async #abortFenced(txn: Txn, epoch: number): Promise<boolean> {
    if (txn.state !== 'OPEN' || (txn.facts.epoch ?? 0) >= epoch) return false;
    await this.decider.abort(txn, 'FENCED');
    return true;
  }

  /** Returns the transaction or its final status. Throws TXN_NOT_FOUND and TXN_ID_MISMATCH. */
  async #find(name: TransactionName): Promise<Txn | TransactionStatus> {
    const { label, txnId } = name;
    if (label === undefined) {
      const found = txnId === undefined ? null : await this.registry.find(txnId);
      if (found === null) throw await this.#notFound(name);
      return found;
    }
    const namespace = name.namespace ?? 'default';
    const active = this.registry.active(namespace, label);
    const found = active ?? statusOf(await this.ledger.byLabel(namespace, label));
    const id = found instanceof Txn ? found.facts.id : found?.txnId;
    if (found !== null && (txnId === undefined || txnId === id)) return found;
    const kept = typeof txnId === 'bigint' ? await this.ledger.byId(txnId) : null;
    if (kept?.isExpired === true && kept.namespace === namespace && kept.label === label) {
      return statusOfRecord(kept);
    }
    if (found === null) throw await this.#notFound(name);
    throw new TransactionException(
      'TXN_ID_MISMATCH',
      `label ${label} names transaction ${id}, not ${txnId}`,
      { status: found instanceof Txn ? found.status() : found },
    );
  }

  async #notFound({ label, txnId }: TransactionName): Promise<TransactionException> {
    return new TransactionException(
      'TXN_NOT_FOUND',
      `there is no transaction ${label ?? String(txnId)}`,
      { recordsSince: await this.registry.recordsSince() },
    );
  }
}
