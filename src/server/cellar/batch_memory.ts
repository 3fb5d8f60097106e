/**
 * The request memory that the unfinished actions of `connect()` batches take.
 *
 * `WaitingActions` does not serve here, because it stops the reading of connections until its
 * actions end. These actions may be waiting for a later call on their own connection, such as a
 * commit. So they only delay other batches, and only for a limited time.
 */
import { SMALL_REQUEST_BYTES } from '../memory/index.ts';
import type { Pool, RequestMemory } from '../memory/index.ts';
import type { Timers } from '../../io/index.ts';
import { CALL_OVERHEAD_BYTES } from '../rpc/budget.ts';

/** A part that takes longer may be waiting for a later call of its client, such as a commit. */
export const PART_WAIT_MS = 1000;
/** Batches get this part of the memory that other requests leave. */
const SHARE = 1 / 4;

export class BatchMemory {
  readonly #pool: Pool;
  readonly #timers: Timers;
  /** The function that admits each waiting part, with its number of actions; the oldest first. */
  readonly #line = new Map<() => void, number>();
  #bytes = 0;
  /** The part of `#bytes` that the pool counts. */
  #chargedBytes = 0;

  constructor(memory: RequestMemory, timers: Timers) {
    this.#pool = memory.pool('rpcCalls');
    this.#timers = timers;
  }

  /**
   * Counts actions until `release`. Returns null if they may begin now. Otherwise it returns a
   * promise that resolves when they fit, or after `PART_WAIT_MS`, and counts them from then on.
   */
  admit(count: number): Promise<void> | null {
    const isSmall = count * CALL_OVERHEAD_BYTES <= SMALL_REQUEST_BYTES;
    if (isSmall || (this.#line.size === 0 && this.#fits(count))) {
      this.#add(count);
      return null;
    }
    return new Promise((resolve) => {
      const begin = (): void => {
        timer.cancel();
        this.#line.delete(begin);
        this.#add(count);
        resolve();
      };
      const timer = this.#timers.after(PART_WAIT_MS, begin, true);
      this.#line.set(begin, count);
    });
  }

  /** Releases actions that have ended, and admits the parts that then fit. */
  release(count: number): void {
    this.#add(-count);
    for (const [begin, waiting] of this.#line) {
      if (!this.#fits(waiting)) return;
      begin();
    }
  }

  #shareBytes(): number {
    return Math.max(0, Math.floor(SHARE * (this.#pool.freeBytes + this.#chargedBytes)));
  }

  #fits(count: number): boolean {
    return this.#bytes === 0 || this.#bytes + count * CALL_OVERHEAD_BYTES <= this.#shareBytes();
  }

  /**
   * Actions beyond the share delay other batches, but are not charged to the pool. At the ceiling a
   * large frame closes its connection, which would leave that client's writes in doubt.
   */
  #add(count: number): void {
    this.#bytes += count * CALL_OVERHEAD_BYTES;
    const added = Math.min(this.#bytes, this.#shareBytes()) - this.#chargedBytes;
    this.#chargedBytes += added;
    this.#pool.add(added);
  }
}
