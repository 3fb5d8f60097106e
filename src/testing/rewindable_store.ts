/** The connection of `storeFixture`. Its handles outlive the engines that resets replace. */
import { afterQueuedWrites, checkChanges, toChanges } from '../base/front/index.ts';
import { StoreClosedException, mistakesOf, reportingTo } from '../base/model/index.ts';
import type { Change, ChangesOptions } from '../base/model/change.ts';
import { MemoryImage } from '../core/engine/index.ts';
import type { RegionService } from '../core/engine/index.ts';
import { StoreConnection, connectionOf } from '../embedded/index.ts';
import { forwarding, interruptible, nextTurn } from '../io/index.ts';

export class RewindableStore extends StoreConnection {
  override readonly service: RegionService = forwarding(() => this.#now.store.service);
  override readonly onReplaced: Set<() => Promise<void>> = new Set();
  readonly #now: { store: StoreConnection };
  /** The last commit that resets keep. */
  #keptTso = 0n;

  /** Takes over a new store in memory. */
  constructor(first: StoreConnection) {
    const now = { store: first };
    super(
      forwarding(() => now.store.engine),
      forwarding(() => now.store.transactions),
    );
    for (const owner of [this, this.backups]) reportingTo(mistakesOf(first), owner);
    this.#now = now;
  }

  /** Returns a function that returns the store to its present state, any number of times. */
  async mark(): Promise<() => Promise<void>> {
    await this.#settled();
    const image = await MemoryImage.of(this.#now.store.engine);
    this.#keptTso = image.tso;
    let { knobs, version } = this.transactions;
    let isFirst = true;
    return async () => {
      await this.#settled();
      const old = this.#now.store;
      if (isFirst) {
        // No test has run yet, so these are the knobs, pins and TSOs of a later `beforeAll`.
        image.keepSetup(old.engine);
        ({ knobs } = old.transactions);
        isFirst = false;
      }
      if (version === old.transactions.version && image.rewind(old.engine)) return;
      this.#now.store = await image.open((engine) => connectionOf(engine, knobs, mistakesOf(this)));
      version = this.transactions.version;
      for (const renew of this.onReplaced) await renew();
      // The close waits for what the last test has left running, which may never end.
      old.close().catch(() => undefined);
    };
  }

  /** Resolves when the writes that a test has not awaited are applied. */
  #settled(): Promise<void> {
    return afterQueuedWrites(this, async () => {
      const { rows, env } = this.#now.store.engine;
      await rows.settled();
      await nextTurn(env.timers);
    });
  }

  /** A reader that is open during a reset gets a gap, and then the commits that follow the reset. */
  override changes(given: ChangesOptions = {}): AsyncGenerator<Change, void, void> {
    checkChanges(mistakesOf(this), given);
    const options = toChanges(given);
    return interruptible(options.signal, (signal) => this.#follow({ ...options, signal }));
  }

  async *#follow(options: ChangesOptions): AsyncGenerator<Change, void, void> {
    const { store } = this.#now;
    try {
      return yield* store.changes(options);
    } catch (error) {
      if (!(error instanceof StoreClosedException) || store === this.#now.store) throw error;
    }
    const tso = this.#keptTso;
    yield { kind: 'gap', first: tso, last: tso, tables: null };
    yield* this.#follow({ ...options, from: tso + 1n });
  }
}
