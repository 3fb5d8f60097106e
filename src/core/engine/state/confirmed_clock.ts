/**
 * The clock by which background work deletes expired data. A wall clock that jumps forward by
 * mistake would make it delete too much. This clock therefore follows a jump only once
 * `storage/tso/clock_rule.ts` has confirmed it. The pause between two processes counts as a jump,
 * because it looks like one.
 *
 *     setting       value
 *     clock.seen    "SEEN CONFIRMED" in milliseconds: the wall time and the confirmed time at the
 *                   save. Further numbers are ignored.
 */
import type { Clock, Env } from '../../../io/index.ts';
import type { Manifest } from '../../../storage/manifest/index.ts';
import {
  JUMP_MS_MIN,
  SEEN_WAIT_MS,
  STEADY_MS,
  confirmSeen,
  isConfirmed,
  physicalMsOf,
} from '../../../storage/tso/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import type { Logger } from '../logger.ts';
import type { ReadPoint } from './read_point.ts';

const SETTING = 'clock.seen';

interface ClockDependencies {
  readonly env: Env;
  readonly oracle: Oracle;
  readonly manifest: Manifest;
  readonly readPoint: ReadPoint;
  readonly logger: Logger;
  readonly isInMemory: boolean;
}

export class ConfirmedClock {
  readonly #deps: ClockDependencies;
  readonly #clock: Clock;
  /** The wall time, the monotonic time and the confirmed time at open. */
  readonly #opened: Readonly<Record<'wallMs' | 'monotonicMs' | 'confirmedMs', number>>;
  #seenMs: number;
  #workMs = 0;
  /** The last commit, if only automatic work has committed since the open. */
  #quietTso: bigint;
  #hasWorked = false;
  #isRequested = false;

  constructor(deps: ClockDependencies) {
    this.#deps = deps;
    this.#clock = deps.env.clock;
    this.#quietTso = deps.readPoint.appliedTso;
    const wallMs = deps.oracle.nowMs();
    const saved = deps.manifest.get('setting', SETTING)?.value.split(' ').map(Number) ?? [];
    const [seenMs = 0, savedMs = 0] = saved.every(Number.isFinite) ? saved : [];
    const earlierMs = [seenMs, physicalMsOf(this.#quietTso)];
    // A new store has nothing to lose by a wrong clock.
    const isNew = deps.isInMemory || this.#quietTso === 0n;
    const confirmedMs = isNew
      ? wallMs
      : confirmSeen(latestUpTo([savedMs], wallMs), earlierMs, wallMs);
    this.#opened = { wallMs, monotonicMs: this.#clock.monotonicMs(), confirmedMs };
    this.#seenMs = seenMs;
  }

  /**
   * Returns the latest confirmed time, by which automatic work deletes. It is never after the wall
   * clock. `seenMs` are the times of the store's backups, which outlast its data folder.
   */
  confirmedMs(seenMs: readonly number[] = []): number {
    const { wallMs, monotonicMs, confirmedMs } = this.#opened;
    const steadyMs = this.#deps.oracle.steadyMs();
    const uptimeMs = Math.floor(this.#clock.monotonicMs() - monotonicMs);
    // No backup can be lost by the time of the first.
    const firstMs = seenMs.length === 0 ? 0 : seenMs.reduce((a, b) => Math.min(a, b));
    const knownMs = confirmSeen(latestUpTo([confirmedMs, firstMs], wallMs), seenMs, wallMs);
    const isDrift = steadyMs <= knownMs + uptimeMs + JUMP_MS_MIN;
    const isSteady = isDrift || isConfirmed(wallMs - knownMs, uptimeMs, STEADY_MS);
    return isSteady ? steadyMs : knownMs + uptimeMs;
  }

  /** Whether automatic work must delete nothing: the clock has jumped, and the process only reads. */
  get isInDoubt(): boolean {
    return !this.hasWritten && this.#deps.oracle.hasJumped();
  }

  /**
   * Returns the time at which automatic work expires cells and commits. It is the confirmed time, or
   * that of the last commit or request, and never after the read clock.
   */
  workMs(): number {
    const { oracle, readPoint } = this.#deps;
    // A process that has written has already committed its clock, apart from a later jump.
    const confirmedMs = this.hasWritten ? oracle.steadyMs() : this.confirmedMs();
    const isCurrent = confirmedMs + JUMP_MS_MIN >= oracle.nowMs();
    const knownMs = Math.max(this.#workMs, confirmedMs, physicalMsOf(readPoint.appliedTso));
    oracle.follow();
    return (this.#workMs = Math.min(oracle.physicalMs, isCurrent ? Infinity : knownMs));
  }

  /** Advances `workMs` to `ms`, by default to the clock, for work that a user has requested. */
  trust(ms: number = Infinity): void {
    const { oracle } = this.#deps;
    this.#isRequested = true;
    oracle.follow();
    this.#workMs = Math.max(this.#workMs, Math.min(ms, oracle.physicalMs));
  }

  /** Takes the TSO of automatic work with `takeTso`, at `workMs`, and returns it. */
  takeTso(takeTso: () => bigint): bigint {
    const { hasWritten } = this;
    const tso = this.#deps.oracle.stepAt(this.workMs(), takeTso);
    if (!hasWritten) this.#quietTso = tso;
    this.#hasWorked = true;
    return tso;
  }

  /** As `takeTso`, for the ordinary commits of `work`. No other call may run meanwhile. */
  async runAtWorkTime(work: () => Promise<void>): Promise<void> {
    await this.#deps.oracle.runAt(this.workMs(), work);
    this.#quietTso = this.#deps.readPoint.appliedTso;
  }

  /** Whether anything but automatic work has committed since the open. */
  get hasWritten(): boolean {
    return this.#deps.readPoint.appliedTso > this.#quietTso;
  }

  /** Whether only automatic work has run, so that any flush or compaction follows from it. */
  get isUnattended(): boolean {
    return this.#hasWorked && !this.#isRequested && !this.hasWritten;
  }

  /** Whether the saved time is from a clock that has been set back since. */
  get isSavedAhead(): boolean {
    return this.#seenMs > this.#deps.oracle.nowMs();
  }

  /**
   * Saves the time for a later process to confirm, at most once an hour. Call it when work waits
   * for a confirmed time. A failure is logged, not thrown.
   */
  async save(): Promise<void> {
    const { oracle, manifest, logger } = this.#deps;
    const steadyMs = oracle.steadyMs();
    const isNeeded = steadyMs >= this.#seenMs + SEEN_WAIT_MS && this.confirmedMs() < steadyMs;
    if (!isNeeded && !this.isSavedAhead) return;
    // The last saved time may have become an hour old since the open.
    const confirmedMs = Math.max(this.confirmedMs(), isNeeded ? this.#seenMs : 0);
    this.#seenMs = steadyMs;
    await manifest
      .saveSetting(SETTING, `${steadyMs} ${confirmedMs}`)
      .catch((err: unknown) => logger.warn({ err }, 'failed to save the time for maintenance'));
  }
}

const latestUpTo = (times: readonly number[], limitMs: number): number =>
  times.reduce((latest, ms) => (ms <= limitMs ? Math.max(latest, ms) : latest), 0);
