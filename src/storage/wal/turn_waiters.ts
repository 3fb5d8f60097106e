/**
 * Callers that wait for the writer to finish a batch: `sync`, and commits that lack buffer space.
 */
import type { StoreException } from '../../io/index.ts';

interface Waiter {
  readonly turn: number;
  readonly needsSync: boolean;
  readonly resolve: () => void;
  readonly reject: (error: StoreException) => void;
}

export class TurnWaiters {
  #waiters: Waiter[] = [];

  get count(): number {
    return this.#waiters.length;
  }

  /** Resolves at the end of this turn or a later one; with `needsSync`, of one that synced. */
  add(turn: number, needsSync: boolean): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      this.#waiters.push({ turn, needsSync, resolve, reject });
    });
  }

  /**
   * Wakes the waiters that this turn has served. Returns whether one still needs a sync: the turn
   * may have cleared the request of a waiter that came too late for it.
   */
  wake(turn: number, isSynced: boolean): boolean {
    const waiting: Waiter[] = [];
    let needsSync = false;
    for (const waiter of this.#waiters) {
      if (waiter.turn <= turn && (isSynced || !waiter.needsSync)) {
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
