/** The watches of one store, by table. `records/watch_rows.ts` turns their row keys into events. */
import { NO_STOP, mapKeyOf } from '../../../base/cell/index.ts';
import type { WatchedRows } from '../../../records/index.ts';
import { canonicalTableName } from '../../../base/model/index.ts';
import { checkUserTable } from '../state/catalog.ts';
import { Alarms } from './alarms.ts';
import { WakeQueue } from './wake_queue.ts';
import { Watch } from './watch.ts';
import { WatchedTable } from './watched_table.ts';
import type { DeliveryDependencies } from './watched_table.ts';

export class Watches {
  readonly #deps: DeliveryDependencies;
  readonly #queue: WakeQueue;
  readonly #alarms: Alarms;
  readonly #tables = new Map<string, WatchedTable>();
  #resets = 0;

  /** `nowMs` returns the time by which cells expire. */
  constructor(deps: Omit<DeliveryDependencies, 'running'>, nowMs: () => number) {
    this.#deps = { ...deps, running: new Set() };
    this.#queue = new WakeQueue(deps.env.timers);
    this.#alarms = new Alarms(deps.env.timers, nowMs);
  }

  /** Returns the watches of the table with this canonical name, or undefined if it has none. */
  of(table: string): WatchedTable | undefined {
    return this.#tables.size === 0 ? undefined : this.#tables.get(table);
  }

  /** Returns a watch that gets the keys of all later commits. The caller closes it. */
  open(rows: WatchedRows): Watch {
    const name = checkUserTable(canonicalTableName(rows.table));
    const range = { start: mapKeyOf(rows.start), stop: mapKeyOf(rows.stop) || NO_STOP };
    const table = this.of(name) ?? new WatchedTable(this.#deps);
    const watch: Watch = new Watch(range, {
      alarms: this.#alarms,
      lists: table.lists,
      memory: this.#deps.memory,
      queue: this.#queue,
      onEnd: (isReset) => {
        if (isReset) this.#resets++;
        table.watches.delete(watch);
        if (table.watches.size === 0) this.#tables.delete(name);
      },
    });
    table.watches.add(watch);
    this.#tables.set(name, table);
    return watch;
  }

  /** Returns the entries of `StoreStatus#counters`. */
  counters(): Record<string, number> {
    const tables = [...this.#tables.values()];
    return {
      watches: tables.reduce((sum, { watches }) => sum + watches.size, 0),
      watch_backlog_bytes: tables.reduce((sum, { lists }) => sum + lists.bytes, 0),
      watch_resets: this.#resets,
    };
  }

  /** Makes the reader of every watch read its range again. */
  reset(): void {
    for (const table of this.#tables.values()) table.reset();
  }

  /** Ends every watch at once, and resolves when no file is read for them. Never rejects. */
  async close(): Promise<void> {
    const open = [...this.#tables.values()].flatMap(({ watches }) => watches.all());
    for (const watch of open) watch.close();
    await Promise.all(this.#deps.running);
  }
}
