/** Numbers the row events of a commit, which may reach a formatter in several pieces. */
import type { RowEvent } from './row_events.ts';

/** A row event with its position in its commit. Positions count from 1. */
export interface OrderedEvent {
  readonly event: RowEvent;
  /** Among all events of the commit. */
  readonly totalOrder: number;
  /** Among the commit's events of the same table. */
  readonly tableOrder: number;
  /** Events in the whole commit; null while more pieces of it are to come. */
  readonly eventCount: number | null;
}

export class EventOrder {
  #tso = -1n;
  #total = 0;
  readonly #byTable = new Map<string, number>();

  /**
   * Returns the events, given in feed order, with their positions. `unfinishedTso` names the commit
   * that continues in a later call, if there is one.
   */
  number(events: readonly RowEvent[], unfinishedTso: bigint | null): OrderedEvent[] {
    const counts = new Map<bigint, number>();
    const ordered = events.map((event) => {
      if (event.tso !== this.#tso) {
        this.#tso = event.tso;
        this.#total = 0;
        this.#byTable.clear();
      }
      const tableOrder = (this.#byTable.get(event.table) ?? 0) + 1;
      this.#byTable.set(event.table, tableOrder);
      counts.set(event.tso, ++this.#total);
      return { event, totalOrder: this.#total, tableOrder };
    });
    return ordered.map(({ event, totalOrder, tableOrder }) => {
      const eventCount = event.tso === unfinishedTso ? null : counts.get(event.tso)!;
      return { event, totalOrder, tableOrder, eventCount };
    });
  }
}
