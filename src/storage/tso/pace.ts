/**
 * Keeps a workload from pushing the oracle's time ahead of the wall clock. A caller that needs a
 * later millisecond waits for the clock. The oracle advances without the clock only if waiting
 * cannot help: the clock stands still, as in tests, or is far behind.
 */
import type { Env } from '../../io/index.ts';

interface PacedOracle {
  readonly physicalMs: number;
  nowMs(): number;
}

/** The oracle is moved ahead of the clock only while it leads by less than this. */
const FREE_LEAD_MS = 10;
/** No workload takes the oracle further ahead of a running clock. */
const LEAD_MS_MAX = 100;
/**
 * The largest lead over the clock that callers wait out. A crash leaves about a second; a clock
 * that was set back may leave far more.
 */
export const AWAITED_LEAD_MS_MAX = 1500;
/** With a larger lead, the oracle advances at most at half speed, so that the clock catches up. */
const SLOWDOWN = 2;
/**
 * The number of 1 ms sleeps before the clock counts as stalled. The first may end before it ticks.
 */
const PROBES = 2;

export class Pace {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #oracle: PacedOracle;
  /** The millisecond at which the clock was last seen stalled; -1 if never. */
  #stalledMs = -1;
  /** The monotonic time at which an oracle that is far ahead may move again. */
  #nextMoveAtMs = 0;

  constructor(env: Pick<Env, 'clock' | 'timers'>, oracle: PacedOracle) {
    this.#env = env;
    this.#oracle = oracle;
  }

  /** Whether a wait has shown that the clock stands still. */
  get isClockStanding(): boolean {
    return this.#stalledMs >= 0 && this.#oracle.nowMs() === this.#stalledMs;
  }

  /** Whether a short wait brings the clock to the oracle's time. Just after a crash it does not. */
  get isWithClock(): boolean {
    return !this.isClockStanding && this.#oracle.physicalMs - this.#oracle.nowMs() <= LEAD_MS_MAX;
  }

  /**
   * Returns null if the caller may now move the oracle to `ms`, else what to wait for before it
   * asks again. With `mayLead`, `ms` may be ahead of a running clock.
   */
  admitMove(ms: number, mayLead: boolean): Promise<void> | null {
    const { physicalMs } = this.#oracle;
    const nowMs = this.#oracle.nowMs();
    if (ms <= Math.max(physicalMs, nowMs) || nowMs === this.#stalledMs) return null;
    if (physicalMs - nowMs <= AWAITED_LEAD_MS_MAX) {
      const untilMs = mayLead ? physicalMs + 1 - FREE_LEAD_MS : ms;
      return untilMs <= nowMs ? null : this.sleepUntil(untilMs);
    }
    const monotonicMs = this.#env.clock.monotonicMs();
    const waitMs = Math.ceil(this.#nextMoveAtMs - monotonicMs);
    if (waitMs > 0) return this.sleepUntil(nowMs + waitMs);
    this.#nextMoveAtMs = monotonicMs + SLOWDOWN * (ms - physicalMs);
    return null;
  }

  /**
   * Resolves when the caller may make a one-off move of the oracle to `ms`. It waits only long
   * enough to keep the lead from growing, so a close just after a crash does not stall.
   */
  async beforeMove(ms: number): Promise<void> {
    const { physicalMs } = this.#oracle;
    const throttledUntilMs = this.#oracle.nowMs() + SLOWDOWN * (ms - physicalMs);
    if (!this.isClockStanding)
      await this.sleepUntil(Math.min(physicalMs + 1 - FREE_LEAD_MS, throttledUntilMs));
  }

  /** Resolves when the clock has reached `ms`, stands still or was set back. */
  async sleepUntil(ms: number): Promise<void> {
    let lastMs = this.#oracle.nowMs();
    // The first sleep is short, so that a clock that stands still is found at once.
    for (let sleepMs = 1, probes = 0; lastMs < ms;) {
      await this.#env.timers.sleep(sleepMs);
      const nowMs = this.#oracle.nowMs();
      probes = nowMs === lastMs ? probes + 1 : 0;
      if (probes === PROBES) this.#stalledMs = nowMs;
      if (probes === PROBES || nowMs < lastMs) return;
      sleepMs = probes > 0 ? 1 : ms - nowMs;
      lastMs = nowMs;
    }
  }
}
