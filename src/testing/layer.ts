/**
 * The state that one fixture adds to a store. Nested fixtures form a stack of such layers. Each
 * test begins with the state that the `setUp` of the innermost one left.
 */
import { Mutex } from '../io/index.ts';
import type { Mark, RewindableStore } from './rewindable_store.ts';
import type { RunnerTest } from './runner.ts';
import { SuiteChecks } from './suite_checks.ts';

interface LayerOptions {
  /** The layer closes the store at its end, instead of undoing its `setUp`. */
  readonly ownsStore: boolean;
  readonly retryTransactions?: boolean | undefined;
}

interface Stack {
  /** Outermost first. */
  readonly layers: Layer[];
  readonly checks: SuiteChecks;
  /** Runners overlap hooks: those of concurrent tests, and in `node:test` a file's `before` hooks. */
  readonly mutex: Mutex;
}

const STACKS = new WeakMap<RewindableStore, Stack>();
/** The outermost layers whose tests have begun. Several stores may share their TestClock. */
const TESTING = new Set<Layer>();

export class Layer {
  readonly #db: RewindableStore;
  readonly #options: LayerOptions;
  readonly #stack: Stack;
  /** The states before and after `setUp`. The second is null if that has failed. */
  #before: Mark | null = null;
  #after: Mark | null = null;
  /** Only `beforeAll` hooks have run since `setUp`. */
  #isUnused = true;

  constructor(db: RewindableStore, options: LayerOptions) {
    this.#db = db;
    this.#options = options;
    this.#stack = STACKS.get(db) ?? { layers: [], checks: new SuiteChecks(db), mutex: new Mutex() };
    STACKS.set(db, this.#stack);
  }

  /** Sets a clock back from where the last test of an outer fixture has left it. */
  static setBack(clock: object | undefined): void {
    for (const layer of TESTING) {
      if (layer.#db.testClock === clock) layer.#stack.layers.at(-1)!.#setClockBack();
    }
  }

  /** Runs `setUp` on the state of the outer layer. Throws what it throws, and for a mistake. */
  open(setUp: () => Promise<void>): Promise<void> {
    const { layers, checks, mutex } = this.#stack;
    return mutex.run(async () => {
      checks.endUnknownTests();
      const outer = layers.at(-1);
      if (outer !== undefined) {
        await outer.#reset(null);
        this.#before = outer.#after;
      } else if (!this.#options.ownsStore) {
        // Taken anew for each file, whose imports may have declared further tables.
        this.#before = await this.#db.mark();
      }
      layers.push(this);
      this.#db.engine.target.discardsFirstAttempts = false;
      await setUp();
      await this.save(true);
    });
  }

  /** Returns the present state, with which the tests begin from now on if it `isStart`. */
  async save(isStart: boolean): Promise<Mark> {
    const mark = await this.#db.mark();
    if (isStart) this.#after = mark;
    this.#stack.checks.accept();
    return mark;
  }

  /** Returns the store to a result of `save`, by default to the one with which tests begin. */
  async restore(mark: Mark | null = this.#after): Promise<void> {
    if (mark !== null) await this.#db.returnTo(mark);
    this.#stack.checks.accept();
  }

  /** Resets the store for a test. Throws IllegalArgumentException for a mistake. */
  async beginTest(test: RunnerTest): Promise<void> {
    const { layers, checks, mutex } = this.#stack;
    // The outermost hook runs first. A later reset would drop what an outer `beforeEach` writes.
    const isFirst = layers[0] === this;
    const isConcurrent = (isFirst || test.path !== null) && checks.begin(test);
    if (!isFirst) return;
    TESTING.add(this);
    await mutex.run(async () => {
      // Tests that only read share one reset.
      if (isConcurrent) return checks.checkUnchanged();
      await layers
        .at(-1)!
        .#reset(test)
        .finally(() => checks.noteReset());
    });
    const choices = layers.flatMap((layer) => layer.#options.retryTransactions ?? []);
    this.#db.engine.target.discardsFirstAttempts = choices.at(-1) ?? false;
  }

  /** Undoes `setUp` and the tests, or closes the store. It waits for nothing that a test has left. */
  close(): Promise<void> {
    const { layers, checks, mutex } = this.#stack;
    return mutex.run(async () => {
      if (!layers.includes(this)) return;
      if (TESTING.delete(this)) this.#setClockBack();
      // Of two fixtures in one `describe`, Jest and `node:test` end the outer one first.
      layers.splice(layers.indexOf(this));
      checks.endUnknownTests();
      this.#db.engine.target.discardsFirstAttempts = false;
      if (this.#options.ownsStore) return this.#db.abandon();
      if (this.#before !== null) await this.#returnTo(this.#before, checks.knobsOutsideTests());
      checks.accept();
    });
  }

  async #reset(next: RunnerTest | null): Promise<void> {
    if (this.#after === null) return;
    const isUnused = this.#isUnused;
    if (isUnused) {
      this.#isUnused = false;
      await this.#db.settled();
      this.#db.keepSetup(this.#after);
    }
    const { checks } = this.#stack;
    const knobs = checks.knobsOutsideTests();
    await checks.checkDropped(next, isUnused, () => this.#returnTo(this.#after!, knobs));
  }

  /** Returns the store to the mark, and adds these settings to both. */
  async #returnTo(mark: Mark, knobs: readonly [string, unknown][]): Promise<void> {
    await this.#db.returnTo(mark);
    for (const [name, value] of knobs) await this.#db.setKnob(name, value);
    if (knobs.length > 0) this.#db.keepSetup(mark);
  }

  #setClockBack(): void {
    if (this.#after !== null) this.#db.testClock?.returnTo(this.#after.nowMs);
  }
}
