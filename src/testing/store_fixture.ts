/** An embedded store for the tests of one file, under any runner that has hooks. */
import { Fixtures, open } from '../embedded/index.ts';
import type { StoreConnection, StoreOptions } from '../embedded/index.ts';
import { folderlessEnv } from '../io/index.ts';
import { IllegalArgumentException } from '../base/model/index.ts';
import type { TestHooks } from '../server/index.ts';
import type { TestClock } from './test_clock.ts';

/** The options of {@link storeFixture}. */
export interface StoreFixtureOptions extends Omit<StoreOptions, 'env'> {
  /** Runs once, and makes the tables and rows that every test begins with. */
  readonly setUp?: (db: StoreConnection) => Promise<unknown>;
  /** The store's clock; by default the real one. It is not set back between tests. */
  readonly clock?: TestClock;
}

/** Gives tests the store that {@link storeFixture} manages. */
export interface StoreFixture {
  /** The store. Reading it before `beforeAll` has run throws IllegalArgumentException. */
  readonly db: StoreConnection;
}

const FIXTURE = 'setUp';

/**
 * Opens a store in memory before all tests, returns it to what `setUp` left before each, and closes
 * it after all. Not for concurrent tests.
 */
export function storeFixture(hooks: TestHooks, options: StoreFixtureOptions = {}): StoreFixture {
  const { setUp, clock, ...store } = options;
  let db: StoreConnection | null = null;
  let fixtures: Fixtures | null = null;
  hooks.beforeAll(async () => {
    db = await open(undefined, { ...store, env: folderlessEnv(clock) });
    await setUp?.(db);
    fixtures = new Fixtures(db);
    await fixtures.keep(FIXTURE);
  });
  hooks.beforeEach(async () => fixtures?.reset(FIXTURE));
  hooks.afterAll(async () => db?.close());
  return {
    get db(): StoreConnection {
      if (db !== null) return db;
      throw new IllegalArgumentException('the store is not open yet: use it within a test');
    },
  };
}
