/** Ends a schedule's jobs and its lease within the time of a close. */
import { within } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import type { Job } from './job.ts';
import type { Lease } from './lease.ts';
import type { JobName } from './plan.ts';

/** Half of the ten seconds that platforms commonly leave between a stop and the kill. */
const HOLDER_MS = 5000;
/** The time in which the next process of a shared folder takes the lease on. */
const HAND_OVER_MS = 5000;

interface Dependencies {
  readonly env: Env;
  readonly jobs: Readonly<Record<JobName, Job>>;
  readonly lease: Lease;
  /** Another process goes on with the data folder, and with its lease. */
  readonly hasSuccessor: boolean;
}

/** Resolves when the jobs have ended. The backup must come first, because it starts the others. */
export async function settle(jobs: readonly Job[]): Promise<void> {
  for (const job of jobs) await job.settled();
}

export class Closing {
  readonly #deps: Dependencies;
  readonly #all: readonly Job[];
  readonly #needingLease: readonly Job[];
  #startMs: number;
  #limitMs: number;

  /** `timeoutMs` counts from now. */
  constructor(deps: Dependencies, timeoutMs: number) {
    const { jobs, env } = deps;
    this.#deps = deps;
    this.#all = Object.values(jobs);
    this.#needingLease = [jobs.backup, jobs.mark, jobs.renew];
    this.#startMs = env.clock.monotonicMs();
    this.#limitMs = timeoutMs;
  }

  /**
   * Gives housekeeping time, or a short-lived program would never do it. A holder of the lease ends
   * sooner, because a kill may follow the stop at `stopMs`, and keeps the next holder waiting only
   * for a new chain.
   */
  async awaitHousekeeping(stopMs: number): Promise<void> {
    const { lease, hasSuccessor } = this.#deps;
    if (lease.isHeld && !hasSuccessor && this.#limitMs > HOLDER_MS) {
      this.#startMs = stopMs;
      this.#limitMs = Math.max(HOLDER_MS, this.#limitMs - HOLDER_MS);
      await this.#await(this.#all, HOLDER_MS);
      if (this.#limitMs === HOLDER_MS) return;
      if (await this.#await(this.#needingLease, this.#limitMs)) await lease.release();
    }
    await this.#await(this.#all, this.#limitMs);
  }

  /** Cancels the jobs that still run, and releases the lease. */
  async end(): Promise<void> {
    const { jobs, lease, hasSuccessor } = this.#deps;
    // A later run repeats both, and an overdue check has its own warning.
    for (const job of [jobs.check, jobs.merge]) job.end(null);
    for (const job of this.#all) job.end(`the store closed after waiting ${this.#limitMs} ms`);
    await settle(this.#needingLease);
    await lease.release(hasSuccessor ? HAND_OVER_MS : 0);
    await settle(this.#all);
  }

  /** Returns whether the jobs have ended within `ms` after the start of the close. */
  #await(jobs: readonly Job[], ms: number): Promise<boolean> {
    const { timers, clock } = this.#deps.env;
    const settled = settle(jobs).then(() => true);
    return within(timers, Math.max(0, this.#startMs + ms - clock.monotonicMs()), settled, false);
  }
}
