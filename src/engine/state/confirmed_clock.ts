/**
 * The time by which automatic work deletes. A deletion cannot be taken back, so this time lags
 * behind a wall clock that may be briefly ahead. A wall time is confirmed in one of two ways:
 *
 * - The clock has kept pace with the monotonic clock for ten minutes.
 * - An earlier process saved it or committed at it, and this process was opened an hour later.
 *
 *     setting       value
 *     clock.seen    "SEEN CONFIRMED PAUSE" in milliseconds: the wall time and the confirmed time
 *                   at the save, and how long the store had been unused before that process
 */
import type { Clock, Env } from '../../io/index.ts';
import type { Manifest } from '../../manifest/index.ts';
import type { Oracle } from '../../tso/index.ts';
import type { Logger } from '../logger.ts';

const SETTING = 'clock.seen';
const STEADY_MS = 600_000;
const HOUR_MS = 3_600_000;
/** A smaller step counts as drift. */
const JUMP_MS_MIN = 5000;
const USUAL_PAUSE_MS: number = 36 * HOUR_MS;
/** A pause up to this long is usual if the last one was similar, as for a monthly program. */
const HABIT_MS_MAX: number = 32 * 24 * HOUR_MS;
const PAUSE_GROWTH_MAX = 1.5;

interface ClockDependencies {
  readonly env: Env;
  readonly oracle: Oracle;
  readonly manifest: Manifest;
  readonly logger: Logger;
}

export class ConfirmedClock {
  readonly #oracle: Oracle;
  readonly #clock: Clock;
  readonly #manifest: Manifest;
  readonly #logger: Logger;
  /** Offsets are a time minus the monotonic time. */
  #lastOffsetMs: number;
  #confirmedOffsetMs: number;
  #steadySinceMs: number;
  #seenMs: number;
  readonly #openedMs: number;
  readonly #pauseMs: number;
  /** The offset at open, or when the clock was last steady. */
  #baseOffsetMs: number;
  readonly #isPauseUsual: boolean;

  /** `lastCommitMs` is null for a new store, which has nothing to lose by a wrong clock. */
  constructor(deps: ClockDependencies, lastCommitMs: number | null) {
    const { oracle, manifest } = deps;
    const { clock } = deps.env;
    this.#oracle = oracle;
    this.#clock = clock;
    this.#manifest = manifest;
    this.#logger = deps.logger;
    const nowMs = oracle.nowMs();
    const saved = manifest.get('setting', SETTING)?.value.split(' ').map(Number) ?? [];
    const [seenMs = 0, savedMs = 0, lastPauseMs = 0] = saved.every(Number.isFinite) ? saved : [];
    const ifOld = (ms: number): number => (ms + HOUR_MS <= nowMs ? ms : 0);
    const confirmedMs =
      lastCommitMs === null
        ? nowMs
        : Math.max(savedMs <= nowMs ? savedMs : 0, ifOld(seenMs), ifOld(lastCommitMs));
    this.#seenMs = seenMs;
    this.#openedMs = nowMs;
    this.#steadySinceMs = clock.monotonicMs();
    this.#baseOffsetMs = this.#lastOffsetMs = nowMs - this.#steadySinceMs;
    this.#confirmedOffsetMs = confirmedMs - this.#steadySinceMs;
    this.#pauseMs = nowMs - Math.max(confirmedMs, lastCommitMs ?? 0);
    const habitMs =
      ifOld(seenMs) === 0 ? 0 : Math.min(PAUSE_GROWTH_MAX * lastPauseMs, HABIT_MS_MAX);
    this.#isPauseUsual = this.#pauseMs <= Math.max(USUAL_PAUSE_MS, habitMs);
  }

  /** Returns the latest confirmed time. It is never after the wall clock. */
  confirmedMs(): number {
    const wallMs = this.#oracle.nowMs();
    const monotonicMs = this.#clock.monotonicMs();
    const offsetMs = wallMs - monotonicMs;
    if (offsetMs > this.#lastOffsetMs + JUMP_MS_MIN) this.#steadySinceMs = monotonicMs;
    this.#lastOffsetMs = offsetMs;
    if (monotonicMs - this.#steadySinceMs >= STEADY_MS) {
      this.#confirmedOffsetMs = offsetMs;
      this.#baseOffsetMs = offsetMs;
    }
    return this.#isConfirmed() ? wallMs : Math.floor(monotonicMs + this.#confirmedOffsetMs);
  }

  /**
   * As `confirmedMs`, for a short retention: the ten minutes and the hour that confirm a time are
   * each capped at `waitMs`. `seenMs` are further wall times that earlier processes saw.
   */
  confirmedWithin(waitMs: number, seenMs: readonly number[]): number {
    const confirmedMs = this.confirmedMs();
    const wallMs = this.#oracle.nowMs();
    if (this.#clock.monotonicMs() - this.#steadySinceMs >= waitMs) return wallMs;
    const latestMs = Math.min(this.#openedMs, wallMs) - Math.min(waitMs, HOUR_MS);
    return seenMs.reduce((a, b) => (b <= latestMs ? Math.max(a, b) : a), confirmedMs);
  }

  /**
   * Returns why the wall clock may be ahead, or null: a recent `start` of the process, one after
   * an unusually long `pause` of the store, or a `jump` while it is open. A commit could then take
   * a TSO from the future, and the store would refuse writes once the clock is corrected.
   */
  doubt(): 'start' | 'pause' | 'jump' | null {
    this.confirmedMs();
    if (this.#isConfirmed()) return null;
    if (this.#lastOffsetMs > this.#baseOffsetMs + JUMP_MS_MIN) return 'jump';
    return this.#isPauseUsual ? 'start' : 'pause';
  }

  /** Whether the saved time is from a clock that has been set back since. */
  get isSavedAhead(): boolean {
    return this.#seenMs > this.#oracle.nowMs();
  }

  /**
   * Saves the wall time for a later process to confirm, at most once an hour. Call it when work
   * waits for a confirmed time. A failure is logged, not thrown.
   */
  async save(): Promise<void> {
    const wallMs = this.#oracle.nowMs();
    const isNeeded = wallMs >= this.#seenMs + HOUR_MS && this.confirmedMs() < wallMs;
    if (!(isNeeded || this.isSavedAhead) || this.doubt() === 'jump') return;
    // The last saved time may have become an hour old since the open.
    const confirmedMs = Math.max(this.confirmedMs(), isNeeded ? this.#seenMs : 0);
    this.#seenMs = wallMs;
    await this.#manifest
      .saveSetting(SETTING, `${wallMs} ${confirmedMs} ${this.#pauseMs}`)
      .catch((err: unknown) =>
        this.#logger.warn({ err }, 'failed to save the time for maintenance'),
      );
  }

  #isConfirmed(): boolean {
    return this.#lastOffsetMs <= this.#confirmedOffsetMs + JUMP_MS_MIN;
  }
}
