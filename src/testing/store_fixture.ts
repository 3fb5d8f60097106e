/** An embedded store for the tests of one file, under any runner that has hooks. */
import { open } from '../embedded/index.ts';
import type { StoreConnection, StoreOptions } from '../embedded/index.ts';
import { folderlessEnv } from '../io/index.ts';
import { IllegalArgumentException } from '../base/model/index.ts';
import type { TestHooks } from '../server/index.ts';
import { RewindableStore } from './rewindable_store.ts';
import { TestClock } from './test_clock.ts';

/** The options of {@link storeFixture}. */
export interface StoreFixtureOptions<T = unknown> extends Omit<StoreOptions, 'env' | 'inMemory'> {
  /** Runs once, and makes the tables and rows that every test begins with. */
  readonly setUp?: (db: StoreConnection) => Promise<T>;
  /** The store's clock; by default the real one. Each test begins at the time that `setUp` left. */
  readonly clock?: TestClock;
}

/** Gives tests the store that {@link storeFixture} manages. */
export interface StoreFixture<T = unknown> {
  /** The store. Reading it before `beforeAll` has run throws IllegalArgumentException. */
  readonly db: StoreConnection;
  /** What `setUp` returned, such as its tables. Reading it before then throws as `db` does. */
  readonly value: T;
}

/** For each open fixture whose tests have begun, a function that sets its clock back. */
const RUNNING = new Map<() => void, TestClock | undefined>();

/**
 * Opens a store in memory before all tests, returns it to what `setUp` left before each, and closes
 * it after all. The handles that `setUp` made stay valid. Not for concurrent tests.
 */
export function storeFixture<T = undefined>(
  hooks: TestHooks,
  options: StoreFixtureOptions<T> = {},
): StoreFixture<T> {
  const { setUp, clock, ...store } = options;
  let db: RewindableStore | null = null;
  let ready: { readonly value: T; rewind(): Promise<void> } | null = null;
  let startMs = 0;
  const setClockBack = (): void => {
    if (clock instanceof TestClock) clock.returnTo(startMs);
  };
  hooks.beforeAll(async () => {
    // In a nested `describe`, the clock is where the last test of an outer fixture left it.
    for (const [setBack, other] of RUNNING) if (other === clock) setBack();
    db = new RewindableStore(
      await open(undefined, { ...store, inMemory: true, env: folderlessEnv(clock) }),
    );
    const value = (await setUp?.(db)) as T;
    ready = { value, rewind: await db.mark() };
    startMs = clock?.nowMs() ?? 0;
  });
  hooks.beforeEach(async () => {
    if (ready === null) return;
    RUNNING.set(setClockBack, clock);
    setClockBack();
    await ready.rewind();
  });
  hooks.afterAll(async () => {
    await db?.close().finally(() => RUNNING.delete(setClockBack) && setClockBack());
  });
  return {
    get db(): StoreConnection {
      return db ?? refuseEarlyUse();
    },
    get value(): T {
      return (ready ?? refuseEarlyUse()).value;
    },
  };
}

function refuseEarlyUse(): never {
  throw new IllegalArgumentException('the store is not open yet: use it within a test');
}
