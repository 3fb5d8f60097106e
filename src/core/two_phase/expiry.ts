/**
 * Times out open and prepared transactions, and expires labels, by the oracle's clock. An abort
 * loses data, so time-outs are suspended while that clock has jumped forward by more than
 * `tso_clock_backward_startup_threshold_ms`.
 */
import type { TransactionHost } from '../engine/index.ts';
import { StoreException } from '../../io/index.ts';
import type { Timer } from '../../io/index.ts';
import type { AbortReason } from '../../base/model/index.ts';
import type { Decider } from './decider.ts';
import { findLastCommits } from './jobs/last_commits.ts';
import type { JobSinks } from './jobs/job_sinks.ts';
import type { TransactionKnobs } from './knobs.ts';
import type { Ledger, LedgerRecord } from './ledger.ts';
import type { TransactionMetrics } from './metrics.ts';
import type { Registry } from './registry.ts';
import type { Stager } from './staging/stager.ts';
import type { Txn } from './txn.ts';

const TICK_MS = 500;
/** Decided records are forgotten in batches of this size. */
const SWEEP_RECORDS = 2000;

export interface ExpiryDependencies {
  readonly engine: TransactionHost;
  readonly ledger: Ledger;
  readonly registry: Registry;
  readonly metrics: TransactionMetrics;
  readonly decider: Decider;
  readonly stager: Stager;
  readonly jobSinks: JobSinks;
  readonly knobs: () => TransactionKnobs;
  /** Runs `work` after the earlier operations on the transaction. */
  readonly exclusively: <T>(txn: Txn, work: () => Promise<T>) => Promise<T>;
}

export class Expiry {
  readonly #deps: ExpiryDependencies;
  #timer: Timer | null = null;
  #running: Promise<void> | null = null;
  #isStopped = false;
  #sweeping: Promise<void> | null = null;
  #startWallMs = 0;
  #startMonotonicMs = 0;
  #isSuspended = false;
  /** The number of decided records at open; null until the first sweep has counted them. */
  #keptAtFirst: number | null = null;

  constructor(deps: ExpiryDependencies) {
    this.#deps = deps;
  }

  start(): void {
    const { engine } = this.#deps;
    this.#startWallMs = engine.oracle.nowMs();
    this.#startMonotonicMs = engine.env.clock.monotonicMs();
    // The tick is for programs that end before the timer's first one.
    engine.maintenance.sweepLabels = (nowMs) =>
      (this.#sweeping = this.tick(nowMs).then(() => this.sweep(nowMs)));
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isStopped) return;
    this.#timer = this.#deps.engine.env.timers.after(TICK_MS, () => {
      this.#running ??= this.tick().finally(() => {
        this.#running = null;
        this.#schedule();
      });
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#deps.engine.maintenance.sweepLabels = null;
    await this.#running;
    await this.#sweeping?.catch(() => undefined); // Maintenance reports the failure.
  }

  /** Aborts the expired transactions. Never rejects: a failure is logged, and retried next time. */
  async tick(nowMs: number = this.#deps.engine.oracle.nowMs()): Promise<void> {
    const { engine, registry } = this.#deps;
    if (this.#clockRan()) return;
    try {
      for (const txn of registry.all()) {
        const reason = dueReason(txn, nowMs);
        if (reason !== null) await this.#end(txn, reason);
        else this.#warnAtHalf(txn, nowMs);
        if (this.#isStopped) return;
      }
      await this.#deps.decider.saveDeadlines();
    } catch (error) {
      if (this.#isStopped || engine.fatal !== null) return;
      const level = error instanceof StoreException && error.retryable ? 'warn' : 'error';
      engine.logger[level]({ err: error }, 'time-outs of transactions could not be applied');
    }
  }

  async #end(txn: Txn, reason: AbortReason): Promise<void> {
    const { exclusively, decider, engine } = this.#deps;
    await exclusively(txn, async () => {
      // An earlier operation in the queue may have decided it or loaded more.
      if (txn.isDecided || dueReason(txn, engine.oracle.nowMs()) === null) return;
      await decider.abort(txn, reason);
      engine.logger.warn(
        { label: txn.facts.label, txnId: String(txn.facts.id), reason },
        'a transaction timed out and was aborted',
      );
    });
  }

  #warnAtHalf(txn: Txn, nowMs: number): void {
    if (txn.state !== 'PREPARED' || txn.warnedAtHalf || txn.preparedMs === null) return;
    if (nowMs < (txn.preparedMs + txn.expiresMs) / 2) return;
    txn.warnedAtHalf = true;
    this.#deps.engine.logger.warn(
      { label: txn.facts.label, txnId: String(txn.facts.id), expiresMs: txn.expiresMs },
      'a prepared transaction is undecided after half of its time-out',
    );
  }

  /** Returns whether the wall clock has jumped ahead by more than the threshold since `start`. */
  #clockRan(): boolean {
    const { engine } = this.#deps;
    // A store in memory follows a faked clock.
    if (engine.isInMemory) return false;
    const wall = engine.oracle.nowMs() - this.#startWallMs;
    const monotonic = engine.env.clock.monotonicMs() - this.#startMonotonicMs;
    const isAhead = wall - monotonic > engine.oracle.knobs.tso_clock_backward_startup_threshold_ms;
    if (isAhead && !this.#isSuspended) {
      engine.logger.warn(
        { aheadMs: Math.round(wall - monotonic) },
        'the clock was set forward: transactions do not time out until it is right, or the store is opened again',
      );
    }
    this.#isSuspended = isAhead;
    return isAhead;
  }

  /** Forgets unused job sinks, and terminal records that are too old or too many, oldest first. */
  async sweep(nowMs: number = this.#deps.engine.oracle.nowMs()): Promise<void> {
    const { ledger, registry, metrics, stager, jobSinks } = this.#deps;
    await stager.sweep();
    await jobSinks.expire(nowMs);
    let kept = new Set<LedgerRecord>();
    for (let after = 0n; ;) {
      const { due, expired } = await this.#dueRecords(after, nowMs);
      const last = due.at(-1);
      if (last === undefined) return;
      after = BigInt(last.id);
      const earlier = [...kept, ...expired.filter(({ id }) => BigInt(id) < after)];
      kept = findLastCommits([...earlier, ...due]);
      const replaced = earlier.filter((record) => !kept.has(record));
      await ledger.forget(
        [...due, ...replaced.map((one) => ({ ...one, isExpired: true as const }))],
        kept,
      );
      registry.forgottenTo = await ledger.forgottenTo();
      metrics.labelsForgotten += due.length;
      if (due.length < SWEEP_RECORDS || this.#isStopped) return;
    }
  }

  /**
   * Returns the next records to forget, by id, and the expired ones that it has passed. The first
   * call also counts all decided records, so it selects only by age.
   */
  async #dueRecords(
    after: bigint,
    nowMs: number,
  ): Promise<Record<'due' | 'expired', LedgerRecord[]>> {
    const { ledger, knobs } = this.#deps;
    const { label_keep_max_second: keep, label_num_threshold: most } = knobs();
    const before = nowMs - keep * 1000;
    const isCount = this.#keptAtFirst === null;
    let surplus = this.#keptAtFirst === null ? 0 : this.#keptAtFirst + this.#keptSince() - most;
    const keptSince = this.#keptSince();
    const due: LedgerRecord[] = [];
    const expired: LedgerRecord[] = [];
    let seen = 0;
    for await (const record of ledger.records(after, true)) {
      if (record.state !== 'COMMITTED' && record.state !== 'ABORTED') continue;
      if (record.isExpired === true) {
        expired.push(record);
        continue;
      }
      seen++;
      if (due.length >= SWEEP_RECORDS || record.heuristic === true) continue;
      const isOld = record.finishedMs !== null && record.finishedMs <= before;
      if (isOld || surplus > 0) {
        due.push(record);
        surplus--;
        if (due.length >= SWEEP_RECORDS && !isCount) break;
      } else if (!isCount && record.createdMs > before) break;
    }
    if (isCount) this.#keptAtFirst = seen - keptSince;
    return { due, expired };
  }

  /** Returns the records decided since the open, minus those forgotten since. */
  #keptSince(): number {
    const { ledger, metrics } = this.#deps;
    let made = metrics.commits;
    for (const count of metrics.aborts.values()) made += count;
    return made - ledger.forgotten;
  }
}

/** Returns why the transaction has expired, or null if it has not. */
function dueReason(txn: Txn, nowMs: number): AbortReason | null {
  if (txn.state === 'PREPARED') return nowMs >= txn.expiresMs ? 'PREPARED_TIMEOUT' : null;
  if (txn.state !== 'OPEN') return null;
  if (nowMs >= txn.expiresMs) return 'TIMEOUT';
  const { idleTimeoutMs } = txn.facts;
  return idleTimeoutMs > 0 && nowMs - txn.lastUsedMs >= idleTimeoutMs ? 'IDLE_TIMEOUT' : null;
}
