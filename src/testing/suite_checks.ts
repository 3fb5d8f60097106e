/** Reports the probable mistakes of a test suite: concurrent tests, and a seed outside `setUp`. */
import { mistakeError, mistakesOf } from '../base/model/index.ts';
import type { MistakeSubject } from '../base/model/index.ts';
import type { RewindableStore } from './rewindable_store.ts';
import type { RunnerTest } from './runner.ts';

/** The TSOs of the named snapshots, by name. */
type Pins = ReadonlyMap<string, bigint>;

/** The store at the end of a test or a `setUp`. */
interface Accepted {
  readonly tso: bigint;
  readonly tables: ReadonlySet<string>;
  readonly pins: Pins;
  /** That of the test; null after a `setUp`, or if it is unknown. */
  readonly path: RunnerTest['path'];
}

export class SuiteChecks {
  readonly #db: RewindableStore;
  readonly #running = new Set<RunnerTest>();
  readonly #concurrent = new WeakSet<RunnerTest>();
  #stateAtReset = '';
  /** Null while a test may be running. */
  #accepted: Accepted | null = null;

  constructor(db: RewindableStore) {
    this.#db = db;
  }

  /** Notes that no write so far is a mistake. `path` is that of a test that has just ended. */
  accept(path: RunnerTest['path'] = null): void {
    if (this.#running.size > 0) return;
    const { readPoint, catalog } = this.#db.engine;
    const tables = new Set(catalog.userTables().map(({ name }) => name));
    this.#accepted = { tso: readPoint.appliedTso, tables, pins: this.#readPins(), path };
    this.#db.changedKnobs.clear();
  }

  /** Returns the settings that were changed after the last test or `setUp`, if its end is known. */
  knobsOutsideTests(): [name: string, value: unknown][] {
    return this.#accepted === null ? [] : [...this.#db.changedKnobs];
  }

  /**
   * Follows a test until its end, and returns whether it overlaps any but its parents. The end of
   * such a test throws as `checkUnchanged` does.
   */
  begin(test: RunnerTest): boolean {
    for (const other of this.#running) {
      // A runner may skip the hooks after a test that has timed out.
      if (other.path === null || other.context?.signal?.aborted) this.#running.delete(other);
      else if (other.context !== test.context && !startsWith(parentsOf(test), other.path))
        this.#concurrent.add(test).add(other);
    }
    this.#running.add(test);
    test.onEnd(async () => {
      if (!this.#running.has(test)) return;
      await this.#db.settled();
      this.#running.delete(test);
      this.accept(test.path);
      if (this.#concurrent.has(test)) this.checkUnchanged();
    });
    return this.#concurrent.has(test);
  }

  /** Notes that the store has been reset for a test. */
  noteReset(): void {
    this.#stateAtReset = this.#readState();
  }

  /** Throws if a test has written, or has moved the clock, since `noteReset`. */
  checkUnchanged(): void {
    if (this.#readState() === this.#stateAtReset) return;
    const text = 'Tests of one fixture run concurrently, and one has changed the store of all';
    throw mistakeError('CELLAR_CONCURRENT_TESTS', text);
  }

  #readState(): string {
    const { engine, testClock } = this.#db;
    return `${engine.queue.commits} ${engine.catalog.version} ${testClock?.nowMs()}`;
  }

  /** Notes that a `beforeAll` or `afterAll` runs, so a test whose end was not reported is over. */
  endUnknownTests(): void {
    for (const test of this.#running) if (test.path === null) this.#running.delete(test);
  }

  /**
   * Runs `reset`, and reports what it drops that no test or `setUp` has written. Deletes do not count.
   * It throws only before the fixture's first test: a later write may be the clean-up of an `afterAll`.
   */
  async checkDropped(
    next: RunnerTest | null,
    isBeforeFirstTest: boolean,
    reset: () => Promise<void>,
  ): Promise<void> {
    const accepted = this.#accepted;
    this.#accepted = null;
    if (accepted === null || this.#db.engine.isClosed) return reset();
    // No `beforeAll` runs unless a suite begins, so these would be late writes of the last test.
    if (accepted.path !== null && next?.path && startsWith(accepted.path, parentsOf(next)))
      return reset();
    const tables = await this.#findWrittenTables(accepted);
    const pins = this.#readPins();
    await reset();
    const report = (dropped: string, subject: MistakeSubject): void => {
      const text = `A fixture's reset drops what was written outside a test, as in a beforeAll: ${dropped}`;
      if (isBeforeFirstTest) throw mistakeError('CELLAR_DROPPED_SEED', text);
      mistakesOf(this.#db).warn('CELLAR_DROPPED_SEED', text, subject);
    };
    for (const table of tables)
      report(`${accepted.tables.has(table) ? 'rows of' : 'the'} table ${table}`, { table });
    const kept = this.#readPins();
    for (const [name, tso] of pins) {
      const option = `the snapshot ${name}`;
      if (tso !== accepted.pins.get(name) && tso !== kept.get(name)) report(option, { option });
    }
  }

  #readPins(): Pins {
    // Listing the pins would show the store a `Date` that the last test has left faked.
    return new Map(
      [...this.#db.engine.manifest.all('snapshot')].map(({ name, tso }) => [name, tso]),
    );
  }

  async #findWrittenTables({ tso, tables }: Accepted): Promise<string[]> {
    const { readPoint, catalog } = this.#db.engine;
    if (readPoint.appliedTso === tso) return [];
    const written: string[] = [];
    for (const { name, enabled } of catalog.userTables()) {
      if (!tables.has(name) || (enabled && (await this.#hasCellsAfter(name, tso))))
        written.push(name);
    }
    return written;
  }

  async #hasCellsAfter(table: string, tso: bigint): Promise<boolean> {
    for await (const { cells } of this.#db.table(table).scan()) {
      if (cells.some((cell) => cell.tso > tso)) return true;
    }
    return false;
  }
}

const parentsOf = ({ path }: RunnerTest): readonly unknown[] => path?.slice(0, -1) ?? [];

const startsWith = (path: readonly unknown[], start: readonly unknown[]): boolean =>
  start.every((step, i) => step === path[i]);
