/** Completes a store's indexes in the background, whether or not a program declares them. */
import { incompleteIndexesOf } from '../../../base/model/index.ts';
import type { RegionServer } from '../region_server.ts';
import type { TableState } from '../state/table_state.ts';
import { completeIndex } from './index_builds.ts';

/** Starts the work. A store that is only looked at, or being restored, does not call it. */
export function completeInBackground(engine: RegionServer): void {
  const completions = new IndexCompletions(engine);
  engine.schema.onDescribed = (table) => completions.consider(table);
  for (const table of engine.catalog.userTables()) completions.consider(table);
}

class IndexCompletions {
  readonly #engine: RegionServer;
  readonly #running = new Set<TableState>();
  /** The tables whose descriptors have changed during their completion. */
  readonly #changed = new Set<TableState>();

  constructor(engine: RegionServer) {
    this.#engine = engine;
  }

  /** Completes the indexes of a table whose descriptor is new. Never throws. */
  consider(table: TableState): void {
    if (incompleteIndexesOf(table.schema).length === 0) return;
    this.#changed.add(table);
    if (!this.#running.has(table)) void this.#run(table);
  }

  async #run(table: TableState): Promise<void> {
    this.#running.add(table);
    while (this.#changed.delete(table)) {
      for (const { name, family } of incompleteIndexesOf(table.schema)) {
        await this.#complete(table, family).catch((err: unknown) => {
          if (!this.#mayWrite(table)) return;
          this.#engine.logger.warn(
            { err, table: table.name, index: name },
            `failed to complete an index, so its reads scan the table: correct the cause, and run cellar index ${table.name} --rebuild`,
          );
        });
      }
    }
    this.#running.delete(table);
  }

  async #complete(table: TableState, family: string): Promise<void> {
    const engine = this.#engine;
    while (this.#mayWrite(table)) {
      const step = await engine.track(() => completeIndex(engine, table.name, family));
      if (step?.isDone !== false) return;
    }
  }

  #mayWrite({ current, enabled, settings }: TableState): boolean {
    return !this.#engine.isClosed && current.droppedTso === null && enabled && !settings.readOnly;
  }
}
