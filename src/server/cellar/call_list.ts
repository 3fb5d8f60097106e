/**
 * Runs a list of a transaction's operations, and ends it early when its response is large.
 *
 * The size of a result is known only when its read is done, so only a few run at a time. The results
 * count as request memory until their response does.
 */
import { SMALL_REQUEST_BYTES, rowBytesOf } from '../memory/index.ts';
import type { Pool, RequestMemory } from '../memory/index.ts';
import type { Timers } from '../../io/index.ts';
import type { CallOutcome } from '../../protocol/cellar/index.ts';
import type { CallMemory } from './call_memory.ts';

/** No further operation begins when the results have this size. */
const RESPONSE_BYTES = 4 * 1024 * 1024;
/** As many as Node has threads for reading files. */
const RUNNING_MAX = 4;

export class CallLists {
  readonly #pool: Pool;
  readonly #timers: Timers;

  constructor(memory: RequestMemory, timers: Timers) {
    this.#pool = memory.pool('rpcCalls');
    this.#timers = timers;
  }

  /**
   * Begins the calls in their order, the first at once, and returns the outcomes of those that it has
   * begun. `begin` must not throw or reject. `memory` counts the rows of large scans already.
   */
  async run<Call>(
    calls: readonly Call[],
    begin: (call: Call) => Promise<CallOutcome>,
    memory: CallMemory | null,
  ): Promise<CallOutcome[]> {
    const pool = this.#pool;
    const begun: Promise<CallOutcome>[] = [];
    const outcomes: CallOutcome[] = [];
    let bytes = 0;
    let chargedBytes = 0;
    const mayBegin = (): boolean => {
      const running = begun.length - outcomes.length;
      if (pool.freeBytes <= 0) return running === 0 && bytes <= SMALL_REQUEST_BYTES;
      return running < RUNNING_MAX && bytes < RESPONSE_BYTES;
    };
    for (;;) {
      while (begun.length < calls.length && mayBegin()) begun.push(begin(calls[begun.length]!));
      if (outcomes.length === begun.length) break;
      const outcome = await begun[outcomes.length]!;
      outcomes.push(outcome);
      bytes += rowBytesOf(outcome[1]);
      if (bytes <= SMALL_REQUEST_BYTES) continue;
      const unclaimedBytes = Math.max(0, bytes - (memory?.claimedBytes ?? 0));
      pool.add(unclaimedBytes - chargedBytes);
      chargedBytes = unclaimedBytes;
    }
    // By the next iteration of the event loop, the connection counts the response.
    if (chargedBytes > 0) this.#timers.soon(() => pool.add(-chargedBytes));
    return outcomes;
  }
}
