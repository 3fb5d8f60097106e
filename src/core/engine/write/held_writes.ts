/** Plain writes that wait for the end of a transaction's turn, in the order of their calls. */
import { invariant, toError } from '../../../io/index.ts';
import type { Timers } from '../../../io/index.ts';
import { TURN_LEASE_MS_MAX } from '../commit/turns.ts';
import type { Turns } from '../commit/turns.ts';
import { rowSetOf } from '../state/row_set.ts';
import type { TableRows } from '../state/row_set.ts';
import type { TableState } from '../state/table_state.ts';

/**
 * Above this many held writes, the turns of remote clients stop blocking writes. A server with too
 * many pending calls stops reading requests, including those of the client that has the turn.
 */
const HELD_FOR_CLIENTS_MAX = 400;

interface HeldWrite {
  readonly table: TableState;
  readonly rows: readonly Uint8Array[];
  readonly start: () => void;
}

export class HeldWrites {
  readonly #turns: Turns;
  readonly #timers: Timers;
  #writes: HeldWrite[] = [];
  /** A write of several rows holds back the later writes of all of them. */
  readonly #rows: TableRows = new Map();

  constructor(turns: Turns, timers: Timers) {
    this.#timers = timers;
    this.#turns = turns;
    turns.onRelease = () => this.#resume();
  }

  /** Returns whether a write of this row may skip `hold`. */
  isFree(table: TableState, row: Uint8Array): boolean {
    const turns = this.#turns;
    if (turns.isIdle) return true;
    // The work of a turn must not queue after a write that waits for this very turn.
    const isHeld = turns.isCalledInTurn() ? turns.isHeld(table, row) : this.#isHeld(table, row);
    return !isHeld && turns.findInvalidated(table, row) === null;
  }

  /**
   * Returns null if a new write of these rows may go on. Otherwise it calls `start` later, and
   * settles as that does. Throws as `Turns#checkOwnWrite` does.
   */
  hold<T>(
    table: TableState,
    rows: readonly Uint8Array[],
    start: () => Promise<T>,
  ): Promise<T> | null {
    if (rows.every((row) => this.isFree(table, row))) return null;
    for (const row of rows) this.#turns.checkOwnWrite(table, row);
    return new Promise((resolve, reject) => {
      // Turns that overlap in time could otherwise hold it back for longer than any one lasts.
      const limit = this.#timers.after(TURN_LEASE_MS_MAX, () => this.#resume(true));
      const settle = (): void => {
        limit.cancel();
        try {
          resolve(start());
        } catch (error) {
          reject(toError(error));
        }
      };
      this.#keep({ table, rows, start: settle });
      if (this.#writes.length > HELD_FOR_CLIENTS_MAX) this.#turns.stopHoldingForClients();
    });
  }

  #isHeld(table: TableState, row: Uint8Array): boolean {
    return this.#turns.isHeld(table, row) || this.#rows.get(table)?.has(row) === true;
  }

  #keep(write: HeldWrite): void {
    this.#writes.push(write);
    for (const row of write.rows) rowSetOf(this.#rows, write.table).add(row);
  }

  /** Starts the unblocked writes, or all, synchronously, so that no new write overtakes them. */
  #resume(all: boolean = false): void {
    const writes = this.#writes;
    this.#writes = [];
    this.#rows.clear();
    for (const write of writes) {
      if (!all && write.rows.some((row) => this.#isHeld(write.table, row))) this.#keep(write);
      else write.start();
    }
    invariant(!this.#turns.isIdle || this.#writes.length === 0, 'no write is held without a turn');
  }
}
