/**
 * The store's timestamp oracle. Commits take their TSOs synchronously. TSOs for external use wait
 * until an upper bound on them, the end of the window, is on disk.
 *
 * Invariants: TSOs and the window only grow. No TSO is issued twice, even after a crash. The one
 * exception is a test fixture's `rewind`. Logical 0 is never issued. A TSO from `allocate`, or one
 * that passed `publish`, is below the end of a synced window.
 *
 * The *cursor* is the oracle's current position. Reads advance it with the clock, but that causes
 * no save, and it is undone if the clock turns out to have been far ahead.
 */
import {
  DiskFullException,
  type Env,
  invariant,
  type StoreException,
  type Timer,
} from '../../io/index.ts';
import type { OracleRecord } from '../manifest/index.ts';
import {
  IllegalArgumentException,
  StoreClosedException,
  TsoExhausted,
  TsoNotCalibrated,
} from '../../base/model/index.ts';
import { clockBackward, lastUsedMs, leadWarning, startMs, windowEnd } from './calibration.ts';
import { changeKnob, checkKnobs, type TsoKnobs } from './knobs.ts';
import {
  composeTso,
  highOf,
  LOGICAL_MAX,
  logicalOf,
  lowOf,
  PHYSICAL_LIMIT_MS,
  physicalMsOf,
  tsoAsOf,
} from './layout.ts';
import { TsoMetrics } from './metrics.ts';
import { AWAITED_LEAD_MS_MAX, Pace } from './pace.ts';
import type { OraclePersistence } from './persistence.ts';
import { loadState, type SavedStateOptions } from './saved_state.ts';
import { ClockWatch } from './clock_watch.ts';
import { SteadyClock } from './steady_clock.ts';

interface OracleOptions extends SavedStateOptions {
  readonly env: Env;
  readonly serverId: string;
  readonly knobs?: Partial<TsoKnobs>;
  /** Counters to add to; by default new ones. */
  readonly metrics?: TsoMetrics;
  /** The read point; by default what was saved. */
  readonly committed?: () => bigint;
  /** The durable point, which is saved; by default what was saved. */
  readonly durable?: () => bigint;
}

type StateWriter = Pick<OraclePersistence, 'save'>;

export type NotCalibratedReason = 'CLOCK_BACKWARD' | 'STATE_NOT_SAVED' | 'NOT_MASTER';

/** What `GET /api/tso` shows. */
export interface OracleSnapshot {
  readonly windowEndPhysicalTime: number;
  readonly currentTso: bigint;
  readonly currentTsoPhysicalTime: number;
  readonly currentTsoLogicalCounter: number;
  readonly committedTso: bigint;
  readonly initialized: boolean;
  readonly reason: NotCalibratedReason | null;
  readonly serverId: string;
}

/** Above this logical counter, a tick advances to the next millisecond ahead of the clock. */
const LOGICAL_HALF: number = LOGICAL_MAX >> 1;
const DRIFT_INTERVALS = 3;
/**
 * If reads alone advanced the cursor this far past the last TSO, the clock may have been wrong.
 * Such a cursor is not saved, and may be set back.
 */
const FAR_MS = 1_800_000;

export class Oracle {
  /** The last TSO that `next` issued, as two unsigned 32-bit halves. */
  high = 0;
  low = 0;
  /** Called when a knob has changed. It must not throw. */
  onKnobSet: (() => void) | null = null;
  readonly metrics: TsoMetrics;
  readonly pace: Pace;
  readonly #env: Env;
  readonly #options: OracleOptions;
  #knobs: TsoKnobs;
  #record: OracleRecord;
  #lastMs: number;
  /** The latest millisecond in which a TSO was issued, or that a read has closed. */
  #promisedMs: number;
  readonly #clock: SteadyClock;
  #physicalMs: number;
  #logical: number;
  /** The error that a request for a TSO gets; null while the oracle is serving. */
  #refusal: StoreException | null;
  #reason: NotCalibratedReason | null = null;
  #initialized = false;
  #stopped = false;
  #external = false;
  /**
   * The cursor must be saved at close: since the open, a TSO was issued, a millisecond closed, or
   * the cursor raised.
   */
  #isDirty = false;
  #allocated = false;
  #idle = false;
  /** The cursor does not follow the clock: see `runAt`. */
  #isHeld = false;
  /** An advance by reads alone stays, up to this size, when the clock is set back. */
  #keptAdvanceMs: number = FAR_MS;
  #tickedAtMs = 0;
  readonly #watch: ClockWatch;
  #savedAtMs = 0;
  #saving: Promise<void> | null = null;
  #calibrating: Promise<void> | null = null;
  #timer: Timer | null = null;

  private constructor(options: OracleOptions, record: OracleRecord) {
    this.#options = options;
    this.#env = options.env;
    this.metrics = options.metrics ?? new TsoMetrics();
    this.pace = new Pace(options.env, this);
    this.#knobs = checkKnobs(options.knobs ?? {});
    this.#record = record;
    this.#lastMs = lastUsedMs(record, options.largestTso);
    this.#promisedMs = this.#lastMs;
    const warn = (text: string): void => options.warn?.(text);
    this.#clock = new SteadyClock(options.env.clock, warn);
    this.#watch = new ClockWatch(options.env.clock, this.metrics, warn);
    this.#physicalMs = physicalMsOf(options.largestTso);
    this.#logical = logicalOf(options.largestTso);
    this.#refusal = new TsoNotCalibrated('the timestamp oracle is starting');
    if (this.#knobs.tso_time_offset_debug_mode !== 0) this.#warnOfOffset();
  }

  /**
   * Loads the state and calibrates. A clock too far back is no error here: the oracle opens,
   * refuses TSOs with TsoNotCalibrated and tries again at each tick. Throws TsoStateLost.
   */
  static async open(options: OracleOptions): Promise<Oracle> {
    const knobs = checkKnobs(options.knobs ?? {});
    const nowMs = options.env.clock.nowMs() + knobs.tso_time_offset_debug_mode;
    const record = await loadState(options, nowMs, horizonMs(options, knobs, nowMs));
    const oracle = new Oracle(options, record);
    await oracle.#calibrate();
    oracle.#schedule();
    return oracle;
  }

  get initialized(): boolean {
    return this.#initialized;
  }

  get knobs(): TsoKnobs {
    return this.#knobs;
  }

  /** Unix milliseconds of the cursor: the engine's "now". */
  get physicalMs(): number {
    return this.#physicalMs;
  }

  /** Returns the last TSO issued in the current millisecond, or its logical 0 if there is none. */
  cursor(): bigint {
    return composeTso(this.#physicalMs, this.#logical);
  }

  /** Returns the error that `next` throws while the oracle is not serving, otherwise null. */
  refusal(): StoreException | null {
    return this.#refusal;
  }

  // ---- TSOs for commits -------------------------------------------------------------------------

  /**
   * Issues the next TSO into `high` and `low`. Throws TsoNotCalibrated, StoreClosedException or the
   * error passed to `stop`. With `enable_tso_forward_when_counter_full` off it may throw
   * TsoExhausted; check `hasRoom` first.
   */
  next(): void {
    if (this.#refusal !== null) throw this.#refusal;
    this.#followClock();
    if (this.#logical === LOGICAL_MAX && !this.#forward()) throw this.#exhausted();
    this.#issue();
  }

  /** Whether TSOs are refused only because the clock is far behind the last one. */
  get isClockBehind(): boolean {
    return this.#reason === 'CLOCK_BACKWARD' && !this.#stopped;
  }

  /**
   * As `next`, for the checkpoint of a backup or fork, which must work while `isClockBehind`. If
   * only the saved state is ahead, the TSO follows the clock, so that a repair can still reset it.
   */
  nextForCheckpoint(): void {
    if (!this.isClockBehind) return this.next();
    const now = this.nowMs();
    const isDataAhead = this.#physicalMs > horizonMs(this.#options, this.#knobs, now);
    this.#moveTo(Math.max(this.#physicalMs + 1, isDataAhead ? this.#lastMs + 1 : now));
    this.#issue();
  }

  /** The first millisecond in which no TSO was issued yet. */
  get freshMs(): number {
    return this.#physicalMs + (this.#logical === 0 ? 0 : 1);
  }

  /** Returns whether `next` can issue a TSO without exhausting the logical counter. */
  hasRoom(): boolean {
    return (
      this.#logical < LOGICAL_MAX ||
      this.#knobs.enable_tso_forward_when_counter_full ||
      this.nowMs() > this.#physicalMs
    );
  }

  /** Waits until `hasRoom`; TsoExhausted after `tso_max_get_retry_count` intervals. */
  async waitForRoom(): Promise<void> {
    for (let tries = this.#getTries(); !this.hasRoom(); tries--) {
      if (tries === 0) throw this.#exhausted();
      await this.#sleepInterval();
      if (this.#refusal !== null) throw this.#refusal;
    }
  }

  #issue(): void {
    this.#logical++;
    this.high = highOf(this.#physicalMs);
    this.low = lowOf(this.#physicalMs, this.#logical);
    this.#noteAllocation();
    this.#isDirty = true;
    this.#promisedMs = this.#physicalMs;
    this.metrics.tso_clock_get_success++;
  }

  // ---- The cursor and the clock -----------------------------------------------------------------

  /** Advances the cursor to the clock's millisecond, if that is later. Called at each read. */
  follow(): void {
    if (this.#initialized && !this.#stopped) this.#followClock();
  }

  /**
   * Returns the last TSO of millisecond `ms`, and moves the cursor past it so that no later commit
   * falls at or below that TSO. A read as of `ms` is then repeatable.
   */
  closeMillisecond(ms: number): bigint {
    invariant(ms + 1 < PHYSICAL_LIMIT_MS, 'a time in range', ms);
    if (this.#initialized && !this.#stopped) {
      this.#tickIfOverdue(this.nowMs());
      if (ms + 1 > this.#physicalMs) this.#moveTo(ms + 1);
      const leapMs = this.#leapLimitMs();
      if (ms > this.#promisedMs && (leapMs === 0 || ms - this.#promisedMs <= leapMs)) {
        this.#promisedMs = ms;
        this.#isDirty = true;
      }
    }
    return tsoAsOf(ms);
  }

  /**
   * Returns null once the cursor has reached `ms`, else what to wait for before calling again. See
   * `Pace#admitMove`. An oracle that is not serving stays where it is, and returns null.
   */
  tryReach(ms: number, mayLead: boolean): Promise<void> | null {
    if (ms <= this.#physicalMs || this.#refusal !== null) return null;
    const wait = this.pace.admitMove(ms, mayLead);
    if (wait === null) this.closeMillisecond(ms - 1);
    return wait;
  }

  /** Resolves when the cursor has reached `ms`, which must be at most a row's lead ahead of it. */
  async reach(ms: number): Promise<void> {
    if (ms <= this.#physicalMs || this.#refusal !== null) return;
    await this.pace.beforeMove(ms);
    this.closeMillisecond(ms - 1);
  }

  /** Makes sure that the next TSO is above `tso` (a restored backup, replayed log). */
  raiseAbove(tso: bigint): void {
    this.#lastMs = Math.max(this.#lastMs, physicalMsOf(tso));
    this.#promisedMs = Math.max(this.#promisedMs, this.#lastMs);
    if (tso <= this.cursor()) return;
    this.#physicalMs = physicalMsOf(tso);
    this.#logical = logicalOf(tso);
    this.#isDirty = true;
  }

  /**
   * Sets the cursor back to an earlier result of `cursor`, so that the TSOs above it are issued
   * again. Only a store in memory may do so, after it has dropped everything that had such a TSO.
   * From then on, the cursor follows the clock back as far as the issued TSOs allow.
   */
  rewind(cursor: bigint): void {
    this.#physicalMs = this.#promisedMs = physicalMsOf(cursor);
    this.#logical = logicalOf(cursor);
    this.#keptAdvanceMs = 0;
    this.#allocated = false;
    this.#watch.reset();
  }

  #leapLimitMs(): number {
    return this.#knobs.tso_clock_forward_threshold_second * 1000;
  }

  /**
   * Returns the guarded clock: wall time without a leap that is on probation (steady_clock.ts).
   * Everything that expires goes by it.
   */
  nowMs(): number {
    return this.#withOffset(this.#clock.nowMs(this.#leapLimitMs()));
  }

  /** As `nowMs`, without any jump that has yet to be confirmed. */
  steadyMs(): number {
    const steadyMs = this.#withOffset(this.#clock.steadyMs(this.#leapLimitMs()));
    return Math.min(steadyMs, this.nowMs());
  }

  /** Returns whether this process has seen a jump of the clock that has yet to be confirmed. */
  hasJumped(): boolean {
    return this.#clock.hasJumped(this.#leapLimitMs());
  }

  #withOffset(ms: number): number {
    const now = ms + this.#knobs.tso_time_offset_debug_mode;
    return Math.min(Math.max(now, 0), PHYSICAL_LIMIT_MS - 2);
  }

  /**
   * Runs `work` with the cursor set back to `ms`, or as near to it as the TSOs already issued
   * allow. No read may run meanwhile, because it would see expired cells. Throws what `work`
   * throws.
   */
  async runAt(ms: number, work: () => Promise<void>): Promise<void> {
    this.#setBack(ms);
    this.#isHeld = true;
    try {
      await work();
    } finally {
      this.#isHeld = false;
    }
  }

  /** As `runAt`, for one synchronous step, which no read can observe. Returns its result. */
  stepAt<T>(ms: number, step: () => T): T {
    const wasHeld = this.#isHeld;
    const readMs = this.#physicalMs;
    this.#setBack(ms);
    this.#isHeld = true;
    try {
      return step();
    } finally {
      this.#isHeld = wasHeld;
      if (readMs > this.#physicalMs) this.#moveTo(readMs);
    }
  }

  #followClock(): void {
    if (this.#isHeld) return;
    const now = this.nowMs();
    this.#tickIfOverdue(now);
    if (now > this.#physicalMs) this.#moveTo(now);
    else if (this.#physicalMs - now > this.#keptAdvanceMs) this.#undoReadAdvance(now);
  }

  /** After a clock correction, rewinds a cursor that reads alone had advanced. */
  #undoReadAdvance(now: number): void {
    if (this.#physicalMs - this.#promisedMs > this.#keptAdvanceMs) this.#setBack(now);
  }

  #setBack(now: number): void {
    const committedMs = physicalMsOf(this.#options.committed?.() ?? 0n);
    const ms = Math.max(now, this.#promisedMs + 1, committedMs + 1);
    if (ms >= this.#physicalMs) return;
    this.#physicalMs = ms;
    this.#logical = 0;
  }

  #moveTo(physicalMs: number): void {
    invariant(physicalMs > this.#physicalMs && physicalMs < PHYSICAL_LIMIT_MS, 'the cursor grows');
    this.#physicalMs = physicalMs;
    this.#logical = 0;
  }

  /**
   * Advances to the next millisecond when the counter is full. Returns false if that is disabled.
   */
  #forward(): boolean {
    if (!this.#knobs.enable_tso_forward_when_counter_full) return false;
    this.#moveTo(this.#physicalMs + 1);
    return true;
  }

  #exhausted(): TsoExhausted {
    this.metrics.tso_exhausted++;
    return new TsoExhausted(
      `all ${LOGICAL_MAX} TSOs of millisecond ${this.#physicalMs} are used and the clock stands still ` +
        `(enable_tso_forward_when_counter_full is ${this.#knobs.enable_tso_forward_when_counter_full})`,
    );
  }

  // ---- TSOs for external use --------------------------------------------------------------------

  /**
   * Returns `count` consecutive TSOs (1 … 262143) for external use, within a synced window. Throws
   * as `next` does, the error of saving the window, or TsoExhausted after `tso_max_get_retry_count`
   * attempts.
   */
  allocate(count: number): Promise<{ first: bigint; last: bigint }> {
    // In the common case there is nothing to wait for: one promise instead of three.
    if (this.#refusal === null && Number.isInteger(count) && count > 0) {
      this.#followClock();
      if (this.#logical + count <= LOGICAL_MAX && this.#isReserved(this.#physicalMs)) {
        return Promise.resolve(this.#issueRange(count));
      }
    }
    return this.#allocateWaiting(count);
  }

  async #allocateWaiting(count: number): Promise<{ first: bigint; last: bigint }> {
    if (!Number.isInteger(count) || count < 1 || count > LOGICAL_MAX) {
      throw new IllegalArgumentException(`count must be from 1 to ${LOGICAL_MAX}, not ${count}`);
    }
    for (let tries = this.#getTries(); tries > 0; tries--) {
      await this.#reserveCursor();
      if (this.#logical + count > LOGICAL_MAX && this.#knobs.enable_tso_forward_when_counter_full) {
        const wait = this.pace.admitMove(this.#physicalMs + 1, true);
        if (wait !== null) {
          await wait;
          tries++;
          continue;
        }
        if (this.#physicalMs + 1 < this.#record.windowEndMs - 1) this.#moveTo(this.#physicalMs + 1);
        else {
          await this.#reserve(this.#physicalMs + 1);
          continue;
        }
      }
      if (this.#logical + count <= LOGICAL_MAX && this.#isReserved(this.#physicalMs)) {
        return this.#issueRange(count);
      }
      await this.#sleepInterval();
    }
    throw this.#exhausted();
  }

  /**
   * Waits until a synced window covers `tso`, which was already issued. Call it before a TSO that
   * is in no synced WAL record leaves the process.
   */
  async publish(tso: bigint): Promise<void> {
    const ms = physicalMsOf(tso);
    while (!this.#isReserved(ms)) {
      if (this.#refusal !== null) throw this.#refusal;
      await this.#reserve(Math.max(ms, this.#physicalMs));
    }
  }

  #issueRange(count: number): { first: bigint; last: bigint } {
    const first = composeTso(this.#physicalMs, this.#logical + 1);
    this.#logical += count;
    this.#noteAllocation();
    this.#isDirty = true;
    this.#promisedMs = this.#physicalMs;
    this.metrics.tso_clock_get_success++;
    if (this.#refusal !== null) throw this.#refusal;
    return { first, last: composeTso(this.#physicalMs, this.#logical) };
  }

  /** Follows the clock until the cursor is in a synced window. */
  async #reserveCursor(): Promise<void> {
    for (;;) {
      if (this.#refusal !== null) throw this.#refusal;
      this.#followClock();
      if (this.#isReserved(this.#physicalMs)) return;
      await this.#reserve(this.#physicalMs);
    }
  }

  #isReserved(physicalMs: number): boolean {
    return this.#external && physicalMs < this.#record.windowEndMs;
  }

  #getTries(): number {
    return Math.max(1, this.#knobs.tso_max_get_retry_count);
  }

  #sleepInterval(): Promise<void> {
    return this.#env.timers.sleep(this.#knobs.tso_service_update_interval_ms);
  }

  // ---- The durable state ------------------------------------------------------------------------

  /**
   * Saves a window for TSOs from `nextMs` on. If a save is already running, it only waits for that
   * one, so the caller must check the window again.
   */
  async #reserve(nextMs: number): Promise<void> {
    if (this.#saving !== null) return this.#saving;
    const duration = this.#knobs.tso_service_window_duration_ms;
    const end = windowEnd(this.#record.windowEndMs, nextMs, this.nowMs(), duration);
    await this.#save({ windowEndMs: end, external: true, cleanCursor: null });
  }

  async #save(
    change: Partial<OracleRecord>,
    to: StateWriter = this.#options.persistence,
  ): Promise<void> {
    this.#saving = this.#saveWithRetries(to, {
      ...this.#record,
      ...change,
      committedTso: this.#durableTso(),
    });
    try {
      await this.#saving;
    } finally {
      this.#saving = null;
    }
  }

  #durableTso(): bigint {
    const durable = this.#options.durable?.() ?? 0n;
    return durable > this.#record.committedTso ? durable : this.#record.committedTso;
  }

  async #saveWithRetries(to: StateWriter, record: OracleRecord): Promise<void> {
    for (let tries = Math.max(1, this.#knobs.tso_max_update_retry_count); ; tries--) {
      const startedMs = this.#env.clock.monotonicMs();
      try {
        await to.save(record);
        this.#record = record; // Update memory only after the save is durable.
        this.#external = record.external;
        this.#savedAtMs = this.nowMs();
        this.metrics.tso_state_persisted++;
        this.metrics.observePersist(this.#env.clock.monotonicMs() - startedMs);
        return;
      } catch (error) {
        this.metrics.tso_state_persist_failed++;
        if (tries <= 1) throw error;
      }
    }
  }

  // ---- Calibration and ticks --------------------------------------------------------------------

  async #calibrate(): Promise<void> {
    const now = this.nowMs();
    const threshold = this.#knobs.tso_clock_backward_startup_threshold_ms;
    this.#watch.see(now);
    if (this.#lastMs > horizonMs(this.#options, this.#knobs, now)) {
      this.#refuseAs('CLOCK_BACKWARD', clockBackward(this.#lastMs, now, threshold));
      return;
    }
    const next = startMs(this.#lastMs, now);
    const usualLeadMs = AWAITED_LEAD_MS_MAX + this.#knobs.tso_service_window_duration_ms;
    if (this.#reason === null && next - now > usualLeadMs) {
      this.#options.warn?.(leadWarning(next, now));
    }
    if (this.#record.external) {
      try {
        // The saved cursor replaces the window as the upper bound of all external TSOs.
        await this.#save({ external: false, cleanCursor: composeTso(this.#lastMs + 1, 0) });
      } catch (error) {
        const text = 'the state of the timestamp oracle cannot be saved';
        this.#refuseAs('STATE_NOT_SAVED', new TsoNotCalibrated(text, { cause: error }));
        return;
      }
    }
    if (this.#stopped) return;
    if (next > this.#physicalMs) this.#moveTo(next);
    this.#isDirty = false;
    this.#tickedAtMs = now;
    this.#initialized = true;
    this.#reason = null;
    this.#refusal = null;
    this.metrics.tso_clock_calculated++;
  }

  #refuseAs(reason: NotCalibratedReason, refusal: TsoNotCalibrated): void {
    if (this.#stopped) return;
    if (this.#reason !== reason) this.#options.warn?.(refusal.message);
    this.#reason = reason;
    this.#refusal = refusal;
  }

  #noteAllocation(): void {
    this.#allocated = true;
    if (this.#timer === null) this.#schedule();
  }

  /** The timer of an idle oracle stops until the next allocation. */
  #schedule(): void {
    if (this.#stopped) return;
    this.#timer = this.#env.timers.after(this.#knobs.tso_service_update_interval_ms, () => {
      this.#onTimer();
      this.#timer = null;
      // Without these ticks, virtual time would race ahead while a simulation waits for real I/O.
      if (!this.#idle || !this.#initialized || this.#env.timers.isVirtual === true)
        this.#schedule();
    });
  }

  #onTimer(): void {
    if (!this.#initialized) {
      this.#calibrating ??= this.#calibrate().finally(() => {
        this.#calibrating = null;
      });
      return;
    }
    // Skip the tick while idle, to avoid a save every second. The next caller runs it.
    this.#idle = !this.#allocated;
    if (!this.#idle) this.#tick(this.nowMs());
  }

  /** Runs an overdue tick inline, because a busy event loop may delay the timer. */
  #tickIfOverdue(now: number): void {
    const since = now - this.#tickedAtMs;
    if (since >= this.#knobs.tso_service_update_interval_ms || since < 0) this.#tick(now);
  }

  #tick(now: number): void {
    const lag = now - this.#physicalMs;
    this.#tickedAtMs = now;
    this.#allocated = false;
    const late = DRIFT_INTERVALS * this.#knobs.tso_service_update_interval_ms;
    if (lag >= late && !this.#idle) this.metrics.tso_clock_drift_detected++;
    this.#watch.check(now, this.#physicalMs, this.#knobs.tso_service_window_duration_ms);
    this.#idle = false;
    let next = this.#physicalMs;
    if (lag > 1) next = now;
    else if (this.#knobs.enable_tso_forward_when_counter_full && this.#logical > LOGICAL_HALF)
      next++;
    if (this.#windowIsDue(next, now)) {
      // Only count a failure. A caller that needs the window retries and gets its own error.
      this.#reserve(next).then(
        () => this.#advance(next),
        () => this.metrics.tso_clock_update_failed++,
      );
      return;
    }
    this.#advance(next);
  }

  #advance(next: number): void {
    if (next <= this.#physicalMs || this.#stopped || this.#isHeld) return;
    this.#moveTo(next);
    this.metrics.tso_clock_updated++;
  }

  #windowIsDue(next: number, now: number): boolean {
    if (!this.#external || this.#saving !== null || this.#refusal !== null) return false;
    if (this.#record.windowEndMs - next <= 1) return true;
    const age = now - this.#savedAtMs;
    return (
      age >= this.#knobs.tso_service_window_duration_ms &&
      this.#durableTso() > this.#record.committedTso
    );
  }

  // ---- Settings, status and shutdown ------------------------------------------------------------

  /** Changes a knob that may change while open. Throws IllegalArgumentException naming it. */
  setKnob(name: string, value: unknown): void {
    this.#knobs = changeKnob(this.#knobs, name, value);
    if (name === 'tso_time_offset_debug_mode' && value !== 0) this.#warnOfOffset();
    this.onKnobSet?.();
  }

  #warnOfOffset(): void {
    const offset = this.#knobs.tso_time_offset_debug_mode;
    this.#options.warn?.(`tso_time_offset_debug_mode = ${offset} ms is for tests only`);
  }

  /** Returns the oracle's current state, without issuing a TSO. */
  snapshot(): OracleSnapshot {
    if (this.#initialized && !this.#stopped) this.#tickIfOverdue(this.nowMs());
    return {
      windowEndPhysicalTime: this.#external ? this.#record.windowEndMs : this.#physicalMs,
      currentTso: this.cursor(),
      currentTsoPhysicalTime: this.#physicalMs,
      currentTsoLogicalCounter: this.#logical,
      committedTso: this.#options.committed?.() ?? this.#record.committedTso,
      initialized: this.#initialized,
      reason: this.#reason,
      serverId: this.#options.serverId,
    };
  }

  /** Stops issuing TSOs, as when the WAL has failed or the lock is lost. Callers get `refusal`. */
  stop(refusal: StoreException): void {
    this.#stopped = true;
    this.#refusal = refusal;
    this.#timer?.cancel();
  }

  /**
   * Ends the oracle. After a normal run it saves the exact cursor, so that the next open goes on from it; after `stop` it
   * saves nothing. Idempotent. If saving fails, the next open starts as after a crash;
   * that error is thrown unless it is a full disk. `to` replaces the persistence for this save.
   */
  async close(to?: StateWriter): Promise<void> {
    if (this.#stopped) return;
    this.stop(new StoreClosedException('the store is closed'));
    await this.#calibrating;
    await this.#saving?.catch(() => undefined); // Its own caller handles the error.
    const isWorthSaving = this.#isDirty || this.#external;
    if (!this.#initialized || !isWorthSaving) return;
    const isFar = this.#physicalMs - this.#promisedMs > FAR_MS;
    const cleanCursor = isFar ? composeTso(this.#promisedMs + 1, 0) : this.cursor();
    try {
      await this.#save({ external: false, cleanCursor }, to);
    } catch (error) {
      if (!(error instanceof DiskFullException)) throw error;
    }
  }
}

/** Returns the latest millisecond that the last TSO may have for the store to take writes. */
function horizonMs({ persistence }: OracleOptions, knobs: TsoKnobs, nowMs: number): number {
  const acceptedMs = persistence.lead?.load() ?? 0;
  return Math.max(nowMs, acceptedMs) + knobs.tso_clock_backward_startup_threshold_ms;
}
