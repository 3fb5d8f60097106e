/** The request memory of the rows that one call of `connect()` returns. */
import { BYTES_AT_ONCE } from '../../base/calls/index.ts';
import type { ReadMeter } from '../../base/calls/index.ts';
import type { Clock, Env } from '../../io/index.ts';
import { ReadMemory } from '../memory/index.ts';
import type { Claim, RequestMemory } from '../memory/index.ts';
import type { RpcCall } from '../rpc/service.ts';

/** Returns the line in which the calls of one listener wait. */
export const createCallLine = (memory: RequestMemory, { timers }: Env): ReadMemory =>
  new ReadMemory(memory.pool('rpcCalls'), timers, { share: 1 / 4, smallBytes: BYTES_AT_ONCE });

/** The reads of a call share its wait. Once a wait has ended without memory, the call waits no more. */
export class CallMemory implements ReadMeter {
  readonly #claim: Claim;
  readonly #clock: Clock;
  #waitsUntilMs: number;
  #wait: Promise<void> | null = null;
  readonly #listeners: (() => void)[] = [];
  #bytes = 0;

  /** The caller must call `release`. */
  constructor(line: ReadMemory, clock: Clock, { deadlineMs }: Pick<RpcCall, 'deadlineMs'>) {
    this.#claim = line.claim();
    this.#clock = clock;
    // The call goes on without memory rather than time out.
    this.#waitsUntilMs = (clock.monotonicMs() + deadlineMs) / 2;
  }

  /** The bytes that count as request memory: none while the call is small. */
  get claimedBytes(): number {
    return this.#bytes > BYTES_AT_ONCE ? this.#bytes : 0;
  }

  /** Calls `listener` once, as soon as the call waits. */
  onWait(listener: () => void): void {
    if (this.#wait === null) this.#listeners.push(listener);
    else listener();
  }

  add(bytes: number): void {
    this.#claim.set((this.#bytes += bytes));
  }

  whenFits(): Promise<void> | null {
    if (this.#wait !== null || this.claimedBytes === 0) return this.#wait;
    const leftMs = this.#waitsUntilMs - this.#clock.monotonicMs();
    const reserved = leftMs <= 0 || this.#claim.reserve(this.#bytes, leftMs);
    if (reserved === true) return null;
    this.#wait = reserved.then((fits) => {
      this.#wait = null;
      if (!fits) this.#waitsUntilMs = -Infinity;
      // The claim now has the size that it waited for, and running reads may have added to it.
      this.#claim.set(this.#bytes);
    });
    for (const listener of this.#listeners.splice(0)) listener();
    return this.#wait;
  }

  /** Keeps the place in line, but leaves it to the connection to count the response. */
  handOver(): void {
    this.#claim.handOver();
  }

  /** Ends the count and the wait. It may be called twice. */
  release(): void {
    this.#claim.release();
  }
}
