/**
 * Bounds the memory that the RPC connections of a server take together, by back-pressure.
 *
 * Requests: large and pipelined ones wait in line while `requestBytesMax` is unanswered, or the
 * current iteration of the event loop has spent `ITERATION_MS` on them. A connection that waits is
 * not read, so TCP slows its client. A small request on an idle connection is always read, so reads
 * go on. If it is a batch of many writes, these wait for `WaitingActions`. Writes that wait for the
 * clock do not count (`ParkedCalls`).
 *
 * Buffers (parts of requests, and responses that were not taken): above `bufferBytesMax`, no call
 * begins for a client that has a response to take, and clients that make no progress are dropped.
 * The same holds while calls and responses have more than the server's request memory leaves them.
 */
import type { Pool, RequestMemory } from '../memory/index.ts';
import type { Env, Timer } from '../../io/index.ts';
import type { RpcLimits } from './limits.ts';
import { ParkedCalls } from './parked_calls.ts';
import type { ParkedWrites } from './parked_calls.ts';
import { WaitingActions } from './waiting_actions.ts';

/** A connection, as the budget sees it. */
export interface BudgetUser {
  /** Resumes reading, because the connection is next in line. */
  leaveQueue(): void;
  /** Returns the bytes that wait for the client, and a number that changes when any of them move. */
  measureBuffers(): { readonly bytes: number; readonly progress: number };
  dropStalled(): void;
}

/** About the heap that an unanswered call, or a waiting action of a batch, takes beside its bytes. */
export const CALL_OVERHEAD_BYTES = 2048;
/** Milliseconds after which an iteration of the event loop begins no further bulk request. */
export const ITERATION_MS = 10;
/** A client that buffers less is neither paused nor dropped when the buffers are full. */
export const SMALL_BUFFER_BYTES: number = 128 * 1024;
/** A request that takes longer to arrive loses its reservation: its client may have vanished. */
const RESERVATION_MS = 1000;
const SWEEPS_PER_TIMEOUT = 4;

export class TrafficBudget {
  /** Bytes of requests that are not answered yet. */
  callBytes = 0;
  /** The number of these requests. */
  callCount = 0;
  readonly actions: WaitingActions;
  /** Bytes that have arrived and were not read yet, mostly parts of requests. */
  inputBytes = 0;
  /** Bytes of responses that clients have not taken. */
  outputBytes = 0;
  /** Large frames that are arriving. They have their own reserve, which running calls cannot use up. */
  readonly frames: Pool;
  readonly #calls: Pool;
  /** The part of `callBytes` and `outputBytes` that `#calls` has counted. */
  #countedBytes = 0;
  readonly #env: Pick<Env, 'timers' | 'clock'>;
  readonly #limits: RpcLimits;
  readonly #users: ReadonlySet<BudgetUser>;
  readonly #waiting = new Set<BudgetUser>();
  readonly #arrived = new Set<BudgetUser>();
  readonly #reserved = new Map<BudgetUser, { readonly bytes: number; readonly lapse: Timer }>();
  readonly #stalls = new WeakMap<BudgetUser, { progress: number; sweeps: number }>();
  readonly #parked: ParkedCalls;
  /** The function that resumes each connection that was paused at `callsMax`. */
  readonly #atCallsMax = new Set<() => void>();
  #hasNewParked = false;
  #reservedBytes = 0;
  #iterationEndMs: number | null = null;
  #isWaking = false;
  #sweep: Timer | null = null;

  /** `users` is the live set of connections. */
  constructor(
    env: Pick<Env, 'timers' | 'clock'>,
    limits: RpcLimits,
    users: ReadonlySet<BudgetUser>,
    memory: RequestMemory,
    parked: Pick<ParkedWrites, 'count' | 'bytes'> = { count: 0, bytes: 0 },
  ) {
    this.frames = memory.pool('rpcFrames');
    this.#calls = memory.pool('rpcCalls');
    this.#parked = new ParkedCalls(parked, this.#calls, CALL_OVERHEAD_BYTES);
    const actionsMax = limits.requestBytesMax / CALL_OVERHEAD_BYTES;
    this.actions = new WaitingActions(() => actionsMax + this.#allowance().count, env.timers);
    this.#env = env;
    this.#limits = limits;
    this.#users = users;
  }

  get hasFullBuffers(): boolean {
    return (
      this.inputBytes + this.outputBytes > this.#limits.bufferBytesMax ||
      this.#calls.ceilingFreeBytes < 0 ||
      this.frames.ceilingFreeBytes < 0
    );
  }

  /**
   * Returns whether a connection with this many unanswered calls may begin another. If not,
   * `resume` is called when more writes have been parked, unless `forget` comes first.
   */
  mayCall(calls: number, resume: () => void): boolean {
    const { callsMax } = this.#limits;
    if (calls < callsMax || calls < callsMax + this.#allowance().count) return true;
    this.#atCallsMax.add(resume);
    return false;
  }

  forget(resume: () => void): void {
    this.#atCallsMax.delete(resume);
  }

  /** Resumes the requests that waited for a write that is now parked. */
  readonly onParked = (): void => {
    if (this.#hasNewParked) return;
    this.#hasNewParked = true;
    this.#env.timers.soon(() => {
      this.#hasNewParked = false;
      const paused = [...this.#atCallsMax];
      this.#atCallsMax.clear();
      for (const resume of paused) resume();
      this.actions.wake();
      this.wake();
    });
  };

  #allowance(): ParkedCalls {
    this.#parked.update(this.callCount + this.actions.count, this.callBytes);
    return this.#parked;
  }

  /** Returns whether a request may be read now. If not, `leaveQueue` is called when it may. */
  admit(user: BudgetUser, isFirstInLine: boolean): boolean {
    const isNext = isFirstInLine || this.#waiting.size + this.#arrived.size === 0;
    if (isNext && !this.#isFull() && this.#hasTime()) return true;
    this.#waiting.add(user);
    this.wake();
    return false;
  }

  /** Counts an admitted request while it arrives, until `release` or for a second. */
  reserve(user: BudgetUser, requestBytes: number): void {
    // One huge request must not stop all others while it arrives.
    const bytes = Math.min(requestBytes, this.#limits.requestBytesMax / 2);
    const lapse = this.#env.timers.after(RESERVATION_MS, () => this.release(user));
    this.#reserved.set(user, { bytes, lapse });
    this.#reservedBytes += bytes;
  }

  /** As `admit`, for an admitted request that has now arrived. It waits only for `#hasTime`. */
  admitArrived(user: BudgetUser, isFirstInLine: boolean): boolean {
    if ((isFirstInLine || this.#arrived.size === 0) && this.#hasTime()) return true;
    this.#reserved.get(user)?.lapse.cancel();
    this.#arrived.add(user);
    this.wake();
    return false;
  }

  /** Ends the connection's reservation and its wait, if it has them. */
  release(user: BudgetUser): void {
    const reservation = this.#reserved.get(user);
    reservation?.lapse.cancel();
    this.#reservedBytes -= reservation?.bytes ?? 0;
    this.#reserved.delete(user);
    this.#waiting.delete(user);
    this.#arrived.delete(user);
    this.wake();
  }

  /** Resumes the waiting connections in order, in a later iteration of the event loop. */
  wake(): void {
    if (this.#isWaking || this.#nextInLine() === undefined) return;
    this.#isWaking = true;
    this.#env.timers.soon(() => {
      for (let user = this.#nextInLine(); user && this.#hasTime(); user = this.#nextInLine()) {
        this.release(user);
        user.leaveQueue();
      }
      this.#isWaking = false;
      this.wake();
    });
  }

  /** Updates the request memory, and starts to look for stalled clients if the buffers are full. */
  checkBuffers(): void {
    this.#allowance();
    const added = this.callBytes + this.outputBytes - this.#countedBytes;
    this.#countedBytes += added;
    if (added !== 0) this.#calls.add(added);
    if (this.#sweep !== null || !this.hasFullBuffers) return;
    const periodMs = this.#limits.overloadTimeoutMs / SWEEPS_PER_TIMEOUT;
    this.#sweep = this.#env.timers.after(periodMs, () => {
      this.#dropStalled();
      this.#sweep = null;
      this.checkBuffers();
    });
  }

  #nextInLine(): BudgetUser | undefined {
    if (this.#arrived.size > 0) return this.#arrived.values().next().value;
    if (this.#waiting.size === 0 || this.#isFull()) return undefined;
    return this.#waiting.values().next().value;
  }

  /** Returns whether this iteration of the event loop has time for another request. */
  #hasTime(): boolean {
    const { clock, timers } = this.#env;
    if (this.#iterationEndMs !== null) return clock.monotonicMs() < this.#iterationEndMs;
    this.#iterationEndMs = clock.monotonicMs() + ITERATION_MS;
    timers.soon(() => (this.#iterationEndMs = null));
    return true;
  }

  #isFull(): boolean {
    const parked = this.#allowance();
    const count = this.callCount + this.actions.count - parked.count;
    const bytes = this.callBytes - parked.bytes + count * CALL_OVERHEAD_BYTES + this.#reservedBytes;
    return bytes >= this.#limits.requestBytesMax;
  }

  /**
   * Drops stalled clients. It counts sweeps, not time, so that a pause of the server stalls no
   * client.
   */
  #dropStalled(): void {
    const stalled: BudgetUser[] = [];
    let holders = 0;
    for (const user of this.#users) {
      const { bytes, progress } = user.measureBuffers();
      if (bytes <= SMALL_BUFFER_BYTES) continue;
      holders++;
      const stall = this.#stalls.get(user);
      if (stall?.progress !== progress) this.#stalls.set(user, { progress, sweeps: 0 });
      else if (++stall.sweeps >= SWEEPS_PER_TIMEOUT) stalled.push(user);
    }
    // A single client takes nothing from others, however large its response is.
    if (holders > 1 && this.hasFullBuffers) for (const user of stalled) user.dropStalled();
  }
}
