/**
 * Exclusive row locks for read-modify-write. An operation takes a lock only if it has to wait for
 * the disk between its read and its write. A synchronous one needs none, and a blind write only
 * checks that the row is free. The common case therefore costs one check of an empty map.
 *
 * Locks are granted in FIFO order. A write requests all its rows at once, which rules out deadlock.
 */
import { mapKeyOf } from '../../base/cell/index.ts';
import { invariant } from '../../io/index.ts';

export class RowLocks {
  /** The locked rows, each with its queue of waiters. */
  readonly #held = new Map<string, (() => void)[]>();

  get heldCount(): number {
    return this.#held.size;
  }

  isFree(row: Uint8Array): boolean {
    return this.#held.size === 0 || !this.#held.has(mapKeyOf(row));
  }

  /** Takes the row now; false if somebody holds it. */
  tryAcquire(row: Uint8Array): boolean {
    const key = mapKeyOf(row);
    if (this.#held.has(key)) return false;
    this.#held.set(key, []);
    return true;
  }

  /** Waits for the row and takes it. */
  acquire(row: Uint8Array): Promise<void> {
    if (this.tryAcquire(row)) return Promise.resolve();
    return new Promise((resolve) => this.#held.get(mapKeyOf(row))!.push(resolve));
  }

  /** Hands the row to the next in line, or frees it. */
  release(row: Uint8Array): void {
    const key = mapKeyOf(row);
    const waiting = this.#held.get(key);
    invariant(waiting !== undefined, 'a released row lock was held');
    const next = waiting.shift();
    if (next === undefined) this.#held.delete(key);
    else next();
  }
}
