/**
 * The store in memory of a test kit's server, whose clock a test may advance. TSOs cannot go back,
 * so a reset to an earlier time opens a new store, which takes over the old one's snapshots.
 */
import { copySnapshots } from '../../embedded/index.ts';
import type { FixtureClock, StoreTime, StoreConnection } from '../../embedded/index.ts';
import { folderlessEnv, forwarding } from '../../io/index.ts';
import type { Clock, Env } from '../../io/index.ts';
import { IllegalArgumentException } from '../../base/model/index.ts';

/** Region ids are times, and HBase's clients find only those of 13 digits, before the year 2286. */
const YEARS_AHEAD_MAX = 100;
const AHEAD_MS_MAX = YEARS_AHEAD_MAX * 365.25 * 86_400_000;

/** The monotonic time moves too, so that the oracle sees elapsed time and not a wrong clock. */
class AheadClock implements Clock {
  readonly #real: Clock;
  aheadMs: number;

  constructor(real: Clock, aheadMs: number) {
    this.#real = real;
    this.aheadMs = aheadMs;
  }

  nowMs(): number {
    return this.#real.nowMs() + this.aheadMs;
  }

  monotonicMs(): number {
    return this.#real.monotonicMs() + this.aheadMs;
  }
}

type Open = (env: Env) => Promise<StoreConnection>;

interface Opened {
  readonly clock: AheadClock;
  readonly store: StoreConnection;
}

export class MovableStore implements FixtureClock {
  /** Always the current store. The caller closes it. */
  readonly connection: StoreConnection = forwarding(() => this.#current.store);
  /** Called when `connection` has become a new store, before the old one is closed. */
  onReplaced: (() => Promise<void>) | null = null;
  readonly #openAhead: (aheadMs: number) => Promise<Opened>;
  #current: Opened;

  private constructor(openAhead: (aheadMs: number) => Promise<Opened>, first: Opened) {
    this.#openAhead = openAhead;
    this.#current = first;
  }

  /** `open` must return a new store in memory at each call. Throws what it throws. */
  static async open(real: Clock, open: Open): Promise<MovableStore> {
    const openAhead = async (aheadMs: number): Promise<Opened> => {
      const clock = new AheadClock(real, aheadMs);
      return { clock, store: await open(folderlessEnv(clock)) };
    };
    return new MovableStore(openAhead, await openAhead(0));
  }

  /** Moves the clock forward; it keeps running. Throws IllegalArgumentException. */
  advance(ms: number): void {
    const { clock } = this.#current;
    if (!Number.isInteger(ms) || ms < 0 || clock.aheadMs + ms > AHEAD_MS_MAX) {
      throw new IllegalArgumentException(
        `the clock moves only forward, by whole milliseconds, and ${YEARS_AHEAD_MAX} years in all`,
      );
    }
    clock.aheadMs += ms;
  }

  now(): StoreTime {
    const { clock, store } = this.#current;
    return { aheadMs: clock.aheadMs, tso: store.service.oracle.snapshot().currentTso };
  }

  async returnTo({ aheadMs, tso }: StoreTime): Promise<void> {
    const old = this.#current;
    if (aheadMs === old.clock.aheadMs) return;
    const next = await this.#openAhead(aheadMs);
    try {
      await copySnapshots(old.store, next.store, tso);
    } catch (error) {
      await next.store.close();
      throw error;
    }
    this.#current = next;
    try {
      await this.onReplaced?.();
    } finally {
      await old.store.close();
    }
  }
}
