/**
 * Rows that prepared snapshot and serializable transactions will write. Other writes and prepares
 * wait until the transaction is decided. Readers and commits of prepared transactions never wait.
 */
import type { Timers } from '../../../io/index.ts';
import { compareBytes, mapKeyOf } from '../../../base/cell/index.ts';
import { RowLockedByTransaction, shownRecord, type KeyedTable } from '../../../base/model/index.ts';
import type { SortedRows } from './sorted_rows.ts';

/** A transaction's hold on rows. */
export interface Intent {
  readonly label: string;
  readonly txnId: bigint;
}

interface Held {
  readonly intent: Intent;
  readonly released: Promise<void>;
  readonly release: () => void;
}

function hold(intent: Intent): Held {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => (release = resolve));
  return { intent, released, release };
}

/** The intents on one table's rows. */
export class RowIntents {
  readonly #held = new Map<string, Held>();
  /** The rows of staged transactions, which are too many for `#held`. */
  readonly #staged = new Map<SortedRows, Held>();
  readonly #table: KeyedTable;
  readonly #timers: Timers;
  readonly #waitMs: () => number;

  constructor(table: KeyedTable, deps: { readonly timers: Timers; readonly waitMs: () => number }) {
    this.#table = table;
    this.#timers = deps.timers;
    this.#waitMs = deps.waitMs;
  }

  /** Returns the intent on the row, or null. */
  of(row: Uint8Array): Intent | null {
    return this.#held.size + this.#staged.size === 0 ? null : (this.#find(row)?.intent ?? null);
  }

  #find(row: Uint8Array): Held | undefined {
    for (const [rows, held] of this.#staged) if (rows.has(row)) return held;
    return this.#held.get(mapKeyOf(row));
  }

  /** Returns at least one row of each transaction with intents from `first` to `last`, inclusive. */
  within(first: Uint8Array, last: Uint8Array): Uint8Array[] {
    return [
      ...[...this.#held.keys()].map((key) => Buffer.from(key, 'latin1')),
      ...[...this.#staged.keys()].flatMap((rows) => rows.ceiling(first) ?? []),
    ].filter((row) => compareBytes(row, first) >= 0 && compareBytes(row, last) <= 0);
  }

  /** Puts an intent on the row, which has none. */
  put(row: Uint8Array, intent: Intent): void {
    this.#held.set(mapKeyOf(row), hold(intent));
  }

  /** Puts an intent on all these rows, until `removeStaged` gets the same object. */
  putStaged(rows: SortedRows, intent: Intent): void {
    this.#staged.set(rows, hold(intent));
  }

  removeStaged(rows: SortedRows): void {
    this.#staged.get(rows)?.release();
    this.#staged.delete(rows);
  }

  /** Takes away the intent of this transaction, if the row has it. */
  remove(row: Uint8Array, txnId: bigint): void {
    const key = mapKeyOf(row);
    const held = this.#held.get(key);
    if (held === undefined || held.intent.txnId !== txnId) return;
    this.#held.delete(key);
    held.release();
  }

  /** Waits, `txn_intent_wait_ms` at most, until the row has no intent. Throws RowLockedByTransaction. */
  async free(row: Uint8Array): Promise<void> {
    let hasTimedOut = false;
    let onTimeout: () => void = () => undefined;
    const timeout = new Promise<void>((resolve) => (onTimeout = resolve));
    const timer = this.#timers.after(
      this.#waitMs(),
      () => {
        hasTimedOut = true;
        onTimeout();
      },
      true,
    );
    try {
      for (let held = this.#find(row); held !== undefined; held = this.#find(row)) {
        if (hasTimedOut) {
          throw new RowLockedByTransaction(
            `row ${shownRecord(this.#table, row)} is locked by the prepared transaction ${held.intent.label}`,
          );
        }
        await Promise.race([held.released, timeout]);
      }
    } finally {
      timer.cancel();
    }
  }
}
