/**
 * The named fixtures of a `serverFixture` in memory. The reset before each test would delete table
 * snapshots, so each fixture is a `Mark`: an image of the store that is kept outside it.
 */
import { Fixtures } from '../embedded/index.ts';
import { Mutex } from '../io/index.ts';
import type { Layer } from './layer.ts';
import type { Mark, RewindableStore } from './rewindable_store.ts';

/** The name of the fixture with which each test begins. */
export const SET_UP = 'setUp';

export class MarkedFixtures extends Fixtures {
  readonly #layer: Layer;
  readonly #marks = new Map<string, Mark>();
  readonly #mutex = new Mutex();

  constructor(db: RewindableStore, layer: Layer) {
    super(db);
    this.#layer = layer;
  }

  override keep(name: string): Promise<void> {
    return this.#mutex.run(async () => {
      this.#marks.set(name, await this.#layer.save(name === SET_UP));
    });
  }

  override reset(name?: string): Promise<void> {
    return this.#mutex.run(async () => {
      const mark = name === undefined ? undefined : this.#marks.get(name);
      if (mark !== undefined || name === SET_UP) return this.#layer.restore(mark);
      // This empties the store, or throws for the unknown name.
      await super.reset(name);
      this.#marks.clear();
    });
  }
}
