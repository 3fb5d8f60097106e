/**
 * Whether the log may block the thread for a lone waiter. Blocking saves two trips through the event loop (5,000 commits
 * a second instead of 3,500), but on a busy disk one sync was seen to take 179 ms: so only after a run of quick
 * syncs, and not many times before the event loop had its turn. Handing bytes to the system without a sync is always quick,
 * unless the system itself makes writers wait.
 */
import type { Clock } from '../io/index.ts';

const QUICK_MS = 1;
/** A copy to the system takes some 5 us; where it takes this long the system makes writers wait. */
const SLOW_COPY_MS = 5;
const COPIES_AFTER_SLOW = 200;
/** Quick syncs in a row before blocking, after the start and after each slow one. */
const QUICK_SYNCS_MIN = 8;
/** Turns taken in microtasks before one goes through the event loop. */
const MICROTASK_TURNS_MAX = 4;
/** The same of turns without a sync, while the event loop has brought nobody to join them. */
const LONE_COPIES_MAX = 32;
/** The least that a commit with its acknowledgement is taken to cost the thread. */
const COMMIT_MS_MIN = 0.008;
/** A second write and sync cost about this much, which slower commits must make up for. */
const EXTRA_TURN_MS = 0.5;
/** So few writers share one sync; and a turn of fewer commits is not worth its sync. */
const SHARED_WRITERS_MAX = 16;
const EARLY_COMMITS_MIN = 8;
/** How much the last sync counts among those before it. */
const SMOOTHING = 0.125;

export class SyncPace {
  readonly #mayBlock: boolean;
  #quickCount = 0;
  #microtaskTurns = 0;
  /** Writes in a row that were for one commit each. */
  #loneCopies = 0;
  /** Writes still to be made in the background after one that took long. */
  #slowCopies = 0;
  /** How long a sync has taken of late, and how many commits waited for the last one or gathered meanwhile. */
  #syncMs = QUICK_MS;
  #writers = 0;
  /** The thread's time for each commit of late, with whatever its callers do between their writes. */
  #commitMs = COMMIT_MS_MIN;
  #commitsSinceTurn = 0;
  #firstCommitMs = 0;
  readonly #clock: Pick<Clock, 'monotonicMs'>;

  constructor(mayBlock: boolean, clock: Pick<Clock, 'monotonicMs'>) {
    this.#mayBlock = mayBlock;
    this.#clock = clock;
  }

  /** Times the first few commits after each sync, which come from the writers that it has released. */
  noteCommit(): void {
    const count = ++this.#commitsSinceTurn;
    if (count > EARLY_COMMITS_MIN || this.#writers < SHARED_WRITERS_MAX || !this.#mayBlock) return;
    if (count === 1) this.#firstCommitMs = this.#clock.monotonicMs();
    else if (count === EARLY_COMMITS_MIN) {
      const commitMs = (this.#clock.monotonicMs() - this.#firstCommitMs) / (count - 1);
      // A pause of the thread, such as a collection, must not pass for the commits' own time.
      this.#commitMs += (Math.min(commitMs, 2 * this.#commitMs) - this.#commitMs) * SMOOTHING;
    }
  }

  noteSync(elapsedMs: number): void {
    this.#quickCount = elapsedMs < QUICK_MS ? this.#quickCount + 1 : 0;
    this.#syncMs += (elapsedMs - this.#syncMs) * SMOOTHING;
  }

  /** A turn ended with a sync for `flown` commits, while `gathered` arrived. */
  noteTurn(flown: number, gathered: number): void {
    this.#writers = flown + gathered;
    this.#commitsSinceTurn = 0;
  }

  /**
   * Whether a turn starts with these commits although more may come at once. With W writers, a sync of s and c of the thread
   * for a commit, one sync for all gives W commits in s + W c; two halves that overlap, in the longer of 2 s and W c: more
   * whenever s < W c. Where nothing may block, in simulations, the pace does not count.
   */
  startsEarly(commits: number): boolean {
    if (!this.#mayBlock) return commits >= EARLY_COMMITS_MIN;
    const writers = this.#writers;
    if (writers < SHARED_WRITERS_MAX || commits < EARLY_COMMITS_MIN) return false;
    const workMs = Math.max(writers * COMMIT_MS_MIN, writers * this.#commitMs - EXTRA_TURN_MS);
    return commits * 2 >= writers && this.#syncMs < workMs;
  }

  /** Recent syncs were quick. */
  get mayBlock(): boolean {
    return this.#mayBlock && this.#quickCount >= QUICK_SYNCS_MIN;
  }

  noteCopy(elapsedMs: number, commits: number): void {
    this.#loneCopies = commits > 1 ? 0 : Math.min(this.#loneCopies + 1, LONE_COPIES_MAX);
    if (elapsedMs > SLOW_COPY_MS) this.#slowCopies = COPIES_AFTER_SLOW;
  }

  /** Whether bytes may be handed to the system in the thread; counts down after a slow write. */
  takeCopy(): boolean {
    if (!this.#mayBlock) return false;
    if (this.#slowCopies === 0) return true;
    this.#slowCopies--;
    return false;
  }

  /** Whether the next turn, which is a quick one, may start in a microtask; counts it. */
  takeMicrotask(needsSync: boolean): boolean {
    const isAlone = !needsSync && this.#loneCopies === LONE_COPIES_MAX;
    const may = this.#microtaskTurns < (isAlone ? LONE_COPIES_MAX : MICROTASK_TURNS_MAX);
    this.#microtaskTurns = may ? this.#microtaskTurns + 1 : 0;
    return may;
  }
}
