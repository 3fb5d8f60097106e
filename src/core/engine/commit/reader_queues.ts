/**
 * The start queues of rows whose commits wait for the clock, as those of a hot row do if each needs
 * a millisecond of its own (row_times.ts, recent_puts.ts).
 *
 * The store's start queue moves on during such a wait, so that other rows are not delayed. A
 * transaction that then reads the row would conflict for certain, so it queues here first.
 */
import { mapKeyOf } from '../../../base/cell/index.ts';
import { invariant, type Timers } from '../../../io/index.ts';
import type { TableRows } from '../state/row_set.ts';
import type { TableState } from '../state/table_state.ts';
import { StartQueue } from './start_queue.ts';
import type { Starter } from './start_queue.ts';

export class ReaderQueues {
  readonly #timers: Timers;
  readonly #queues = new Map<string, StartQueue>();
  /** The queues that each transaction has entered. */
  readonly #entered = new Map<Starter, Map<string, StartQueue>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Makes readers of the written rows wait for the transaction, at least until `wait` settles. */
  hold(transaction: Starter, written: TableRows, wait: Promise<void>): void {
    for (const [table, { list }] of written) {
      for (const row of list) {
        const key = keyOf(table, row);
        const queue = this.#queues.getOrInsertComputed(key, () => new StartQueue(this.#timers));
        if (!queue.isBusy) void this.#enter(transaction, key, queue);
        queue.hold(transaction, wait);
      }
    }
  }

  /** Returns a promise of the transaction's start, or null if the row has no queue or it has been there. */
  join(transaction: Starter, table: TableState, row: Uint8Array): Promise<void> | null {
    if (this.#queues.size === 0) return null;
    const key = keyOf(table, row);
    const queue = this.#queues.get(key);
    if (queue === undefined || this.#entered.get(transaction)?.has(key) === true) return null;
    invariant(queue.isBusy, "a row's queue ends with its last transaction");
    return this.#enter(transaction, key, queue);
  }

  #enter(transaction: Starter, key: string, queue: StartQueue): Promise<void> | null {
    this.#entered.getOrInsertComputed(transaction, () => new Map()).set(key, queue);
    return queue.enter(transaction);
  }

  /** Idempotent. */
  leave(transaction: Starter): void {
    if (this.#entered.size === 0) return;
    for (const [key, queue] of this.#entered.get(transaction) ?? []) {
      queue.leave(transaction);
      if (!queue.isBusy && this.#queues.get(key) === queue) this.#queues.delete(key);
    }
    this.#entered.delete(transaction);
  }
}

const keyOf = (table: TableState, row: Uint8Array): string => `${table.id}:${mapKeyOf(row)}`;
