/**
 * One process of an oracle that fails over. The master runs an `Oracle` whose state is in the lease
 * cell; a follower watches that cell and takes over when it stops changing.
 *
 * Clocks decide only when to take over. Safety rests on `checkAndMutate`. A new master starts above
 * the window in the cell, and takes over only if the cell is still as it read it. A master returns
 * a TSO only after a later write of its own has succeeded. So a master that was paused and replaced
 * returns no further TSO.
 *
 * The master rewrites the cell four times in each lease period. If a follower takes over and finds
 * its clock too far behind, it releases the lease again. A write without a response confirms
 * nothing: the next write's condition shows its outcome.
 */
import { setMaxListeners } from 'node:events';
import { StoreException, toError } from '../../io/index.ts';
import type { Env, Timer } from '../../io/index.ts';
import { StoreClosedException, TsoNotCalibrated } from '../../base/model/index.ts';
import type { PortableTable } from '../../base/model/index.ts';
import { changeKnob, checkKnobs } from './knobs.ts';
import type { TsoKnobs } from './knobs.ts';
import { LeaseRow, NO_LEASE } from './lease_row.ts';
import type { LeaseHolder, StoredLease } from './lease_row.ts';
import { TsoMetrics } from './metrics.ts';
import { Oracle } from './oracle.ts';
import type { NotCalibratedReason, OracleSnapshot } from './oracle.ts';
import { Term } from './term.ts';

interface FailoverOptions {
  /** Has the family `LEASE_FAMILY`. Its operations should have a time limit. */
  readonly table: PortableTable;
  readonly env: Env;
  readonly self: LeaseHolder;
  readonly knobs?: Partial<TsoKnobs>;
  /** As master, this process gives only TSOs above this one. */
  readonly floor?: bigint;
  /** Logs role changes and failures. */
  readonly warn?: (text: string) => void;
}

/** The master, as a follower knows it. */
interface RemoteMaster extends LeaseHolder {
  /** Aborted when it is known to be master no longer. */
  readonly deposed: AbortSignal;
}

export interface Membership {
  readonly role: 'master' | 'follower';
  readonly term: number;
  /** Null while nobody holds the lease. */
  readonly masterUrl: string | null;
  /** Why the last renewal, poll or takeover failed; null if it did not. */
  readonly problem: string | null;
}

/** The master renews, and followers poll, this often within a lease. */
const STEPS_PER_LEASE = 4;
/** A process that could not calibrate leaves the lease to the others for this many leases. */
const ABSTAIN_LEASES = 2;

export class FailoverOracle {
  /** Accumulated over all terms of this process. */
  readonly metrics: TsoMetrics = new TsoMetrics();
  readonly #options: FailoverOptions;
  readonly #row: LeaseRow;
  #knobs: TsoKnobs;
  #leadership: { readonly term: Term; readonly oracle: Oracle } | null = null;
  #seen: StoredLease = NO_LEASE;
  /** Monotonic time at which `#seen` was first seen. */
  #seenAtMs = 0;
  #deposed: AbortController = sharedController();
  #abstainUntilMs = -Infinity;
  /** Why the last calibration failed, until another process has taken over. */
  #calibrationFailure: { readonly reason: NotCalibratedReason; readonly message: string } | null =
    null;
  #problem: string | null = null;
  #stepping: Promise<void> = Promise.resolve();
  #timer: Timer | null = null;
  #isClosed = false;

  /** Does no I/O. Throws IllegalArgumentException for a bad knob. */
  constructor(options: FailoverOptions) {
    this.#options = options;
    this.#knobs = checkKnobs(options.knobs ?? {});
    this.#row = new LeaseRow(options.table, options.env.clock, (lease) => this.#observe(lease));
  }

  /**
   * Takes the lease if it is free, and from then on renews or watches it. Throws TsoStateLost and
   * those errors of the table that a retry would not cure.
   */
  async start(): Promise<void> {
    await this.#row.read().catch((error: unknown) => {
      if (!(error instanceof StoreException && error.retryable)) throw error;
    });
    await this.#run();
  }

  get id(): string {
    return this.#options.self.id;
  }

  get knobs(): TsoKnobs {
    return this.#knobs;
  }

  /** Changes a knob of this process. Throws IllegalArgumentException. */
  setKnob(name: string, value: unknown): void {
    this.#knobs = changeKnob(this.#knobs, name, value);
    this.#leadership?.oracle.setKnob(name, value);
  }

  /** Returns null if this process is the master. Throws TsoNotCalibrated if there is none. */
  remoteMaster(): RemoteMaster | null {
    if (this.#leadership !== null) return null;
    const { holder } = this.#seen;
    if (holder === null || holder.id === this.id) throw this.#notMaster();
    return { ...holder, deposed: this.#deposed.signal };
  }

  membership(): Membership {
    return {
      role: this.#leadership === null ? 'follower' : 'master',
      term: this.#seen.term,
      masterUrl: this.#seen.holder?.url ?? null,
      problem: this.#problem ?? this.#calibrationFailure?.message ?? null,
    };
  }

  /** Returns this process's own state, without asking the cluster. A follower has no cursor. */
  localSnapshot(): OracleSnapshot {
    return (
      this.#leadership?.oracle.snapshot() ?? {
        windowEndPhysicalTime: this.#seen.oracle.windowEndMs,
        currentTso: 0n,
        currentTsoPhysicalTime: 0,
        currentTsoLogicalCounter: 0,
        committedTso: 0n,
        initialized: false,
        reason: this.#calibrationFailure?.reason ?? 'NOT_MASTER',
        serverId: this.id,
      }
    );
  }

  /** Returns the master's state, whose cursor never goes back. Throws as `allocate` does. */
  snapshot(): Promise<OracleSnapshot> {
    return this.#asMaster(async (oracle) => {
      const { currentTso, ...rest } = oracle.snapshot();
      await oracle.publish(currentTso);
      const { windowEndPhysicalTime } = oracle.snapshot();
      return { ...rest, currentTso, windowEndPhysicalTime };
    });
  }

  /**
   * Returns a range of TSOs above all that any process returned before this call. Throws
   * TsoNotCalibrated unless the cluster confirms this process as master, and as `Oracle.allocate`.
   */
  allocate(count: number): Promise<{ first: bigint; last: bigint }> {
    return this.#asMaster((oracle) => oracle.allocate(count));
  }

  /** Saves the cursor and frees the lease; if that fails, the lease runs out. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#stepping;
    const leadership = this.#leadership;
    this.#leadership = null;
    try {
      await leadership?.oracle.close();
      await leadership?.term.resign();
    } catch (error) {
      this.#options.warn?.(`the lease could not be freed: ${toError(error).message}`);
    }
  }

  async #asMaster<T>(work: (oracle: Oracle) => Promise<T>): Promise<T> {
    if (this.#leadership === null) throw this.#notMaster();
    const { term, oracle } = this.#leadership;
    try {
      const result = await work(oracle);
      await term.confirm();
      return result;
    } catch (error) {
      // TSOs that were not returned are never used, so the caller can safely ask again.
      if (!(error instanceof StoreException) || error.code !== 'OutcomeUnknownException') {
        throw error;
      }
      throw new TsoNotCalibrated(`the lease could not be confirmed: ${error.message}`, {
        cause: error,
      });
    }
  }

  #notMaster(): StoreException {
    if (this.#isClosed) return new StoreClosedException('the oracle is stopping');
    const why = this.membership().problem ?? 'a takeover is under way; try again';
    return new TsoNotCalibrated(`this process is not the oracle's master: ${why}`);
  }

  #observe(lease: StoredLease): void {
    const before = this.#seen;
    if (lease.version !== before.version) this.#seenAtMs = this.#options.env.clock.monotonicMs();
    this.#seen = lease;
    if (lease.holder?.id !== before.holder?.id) {
      this.#deposed.abort();
      this.#deposed = sharedController();
    }
    if (lease.holder !== null && lease.holder.id !== this.id) this.#calibrationFailure = null;
    if (this.#leadership === null || lease.holder?.id === this.id) return;
    const text = `this process is no longer the master of term ${this.#leadership.term.number}`;
    this.#leadership.oracle.stop(new TsoNotCalibrated(text));
    this.#leadership = null;
    this.#options.warn?.(text);
  }

  #run(): Promise<void> {
    const { env, self, warn } = this.#options;
    this.#stepping = this.#step()
      .then(
        () => null,
        (error: unknown) => toError(error).message,
      )
      .then((problem) => {
        if (problem !== null && this.#problem === null) warn?.(problem);
        this.#problem = problem;
        if (this.#isClosed) return;
        this.#timer = env.timers.after(self.leaseMs / STEPS_PER_LEASE, () => void this.#run());
      });
    return this.#stepping;
  }

  async #step(): Promise<void> {
    if (this.#leadership !== null) return this.#leadership.term.confirm();
    const { env, self } = this.#options;
    // Taken before the read: a pause of this process must not count against the master.
    const nowMs = env.clock.monotonicMs();
    const lease = await this.#row.read();
    const { holder } = lease;
    // This process may be the holder already, after a takeover whose outcome was unknown.
    const isFree =
      holder === null || holder.id === self.id || nowMs - this.#seenAtMs >= holder.leaseMs;
    if (!isFree || nowMs < this.#abstainUntilMs || this.#isClosed) return;
    const claim = { term: lease.term + 1, holder: self, oracle: lease.oracle };
    const claimed = await this.#row.replace(lease, claim);
    if (claimed === null) await this.#row.read();
    else await this.#becomeMaster(new Term(this.#row, claimed));
  }

  async #becomeMaster(term: Term): Promise<void> {
    const { env, self, floor = 0n, warn = (): void => undefined } = this.#options;
    const oracle = await Oracle.open({
      env,
      warn,
      serverId: self.id,
      knobs: this.#knobs,
      metrics: this.metrics,
      persistence: term,
      largestTso: floor,
      dataExists: true,
    });
    const refusal = oracle.refusal();
    if (refusal === null) {
      this.#leadership = { term, oracle };
      this.#calibrationFailure = null;
      warn(`this process is the master of term ${term.number}`);
      return;
    }
    oracle.stop(refusal);
    this.#calibrationFailure = {
      reason: oracle.snapshot().reason ?? 'NOT_MASTER',
      message: refusal.message,
    };
    this.#abstainUntilMs = env.clock.monotonicMs() + ABSTAIN_LEASES * self.leaseMs;
    await term.resign();
  }
}

/** Returns a controller without a listener limit, because every forwarded request listens to it. */
function sharedController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}
