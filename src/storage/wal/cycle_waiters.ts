/**
 * Callers that wait for the writer to finish a batch: `sync`, and commits that lack buffer space.
 */
import type { StoreException } from '../../io/index.ts';

interface Waiter {
  readonly cycle: number;
  readonly needsSync: boolean;
  readonly resolve: () => void;
  readonly reject: (error: StoreException) => void;
}

export class CycleWaiters {
  #waiters: Waiter[] = [];

  get count(): number {
    return this.#waiters.length;
  }

  /** Resolves at the end of this cycle or a later one; with `needsSync`, of one that synced. */
  add(cycle: number, needsSync: boolean): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      this.#waiters.push({ cycle, needsSync, resolve, reject });
    });
  }

  /**
   * Wakes the waiters that this cycle has served. Returns whether one still needs a sync: the cycle
   * may have cleared the request of a waiter that came too late for it.
   */
  wake(cycle: number, isSynced: boolean): boolean {
    const waiting: Waiter[] = [];
    let needsSync = false;
    for (const waiter of this.#waiters) {
      if (waiter.cycle <= cycle && (isSynced || !waiter.needsSync)) {
        waiter.resolve();
        continue;
      }
      waiting.push(waiter);
      needsSync ||= waiter.needsSync;
    }
    this.#waiters = waiting;
    return needsSync;
  }

  /** Rejects every waiter. */
  fail(error: StoreException): void {
    for (const waiter of this.#waiters.splice(0)) waiter.reject(error);
  }
}
