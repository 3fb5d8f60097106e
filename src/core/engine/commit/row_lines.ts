/**
 * The start lines of rows whose commits wait for the clock, as those of a hot row do if each needs
 * a millisecond of its own (row_times.ts, recent_puts.ts).
 *
 * The store's start line moves on during such a wait, so that other rows are not delayed. A
 * transaction that then reads the row would conflict for certain, so it queues here first.
 */
import { mapKeyOf } from '../../../base/cell/index.ts';
import type { Timers } from '../../../io/index.ts';
import type { TableRows } from '../state/row_set.ts';
import type { TableState } from '../state/table_state.ts';
import { StartLine } from './start_line.ts';
import type { Starter } from './start_line.ts';

export class RowLines {
  readonly #timers: Timers;
  readonly #lines = new Map<string, StartLine>();
  /** The lines that each transaction has entered. */
  readonly #entered = new Map<Starter, Map<string, StartLine>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Makes readers of the written rows wait for the transaction, at least until `wait` settles. */
  hold(transaction: Starter, written: TableRows, wait: Promise<void>): void {
    for (const [table, { list }] of written) {
      for (const row of list) {
        const key = keyOf(table, row);
        if (!this.#lines.has(key)) this.#lines.set(key, new StartLine(this.#timers));
        const line = this.#lines.get(key)!;
        if (!line.isBusy) void this.#enter(transaction, key, line);
        line.hold(transaction, wait);
      }
    }
  }

  /** Returns a promise of the transaction's start, or null if the row has no line or it has been there. */
  join(transaction: Starter, table: TableState, row: Uint8Array): Promise<void> | null {
    if (this.#lines.size === 0) return null;
    const key = keyOf(table, row);
    const line = this.#lines.get(key);
    if (line === undefined || this.#entered.get(transaction)?.has(key) === true) return null;
    return this.#enter(transaction, key, line);
  }

  #enter(transaction: Starter, key: string, line: StartLine): Promise<void> | null {
    const entered = this.#entered.get(transaction) ?? new Map<string, StartLine>();
    this.#entered.set(transaction, entered.set(key, line));
    return line.enter(transaction);
  }

  /** Idempotent. */
  leave(transaction: Starter): void {
    if (this.#entered.size === 0) return;
    for (const [key, line] of this.#entered.get(transaction) ?? []) {
      line.leave(transaction);
      if (!line.isBusy && this.#lines.get(key) === line) this.#lines.delete(key);
    }
    this.#entered.delete(transaction);
  }
}

const keyOf = (table: TableState, row: Uint8Array): string => `${table.id}:${mapKeyOf(row)}`;
