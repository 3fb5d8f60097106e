/** A server for the tests of one file, under any runner that has hooks. */
import { IllegalArgumentException } from '../base/model/index.ts';
import type { Connection } from '../base/model/index.ts';
import { openEmbedded } from '../embedded/index.ts';
import type { StoreConnection } from '../embedded/index.ts';
import { RealFs, folderlessEnv } from '../io/index.ts';
import { startServerWith } from '../server/index.ts';
import type { RunningServer, ServerOptions } from '../server/index.ts';
import { Layer } from './layer.ts';
import { MarkedFixtures, SET_UP } from './marked_fixtures.ts';
import { registerFixture } from './outer_fixtures.ts';
import { RewindableStore, closeWithoutWaiting } from './rewindable_store.ts';
import { aroundEachTest } from './runner.ts';
import type { TestHooks } from './runner.ts';

/** The options of {@link serverFixture}. */
export interface ServerFixtureOptions extends ServerOptions {
  /** Runs once, and creates the tables and rows that every test begins with. */
  readonly setUp?: (connection: Connection) => Promise<unknown>;
  /**
   * As the option of `open`, for the server's own `connection`. A client has that of its `connect`,
   * and a connection that is passed in has that of its `open`.
   */
  readonly strict?: boolean;
}

/** Gives tests the server that {@link serverFixture} manages. */
export interface ServerFixture {
  /** The server. Reading it before `beforeAll` has run throws IllegalArgumentException. */
  readonly server: RunningServer;
}

/**
 * Registers hooks that start a server before all tests, reset it before each to the state that
 * `setUp` left, and close it after all. Concurrent tests may only read.
 */
export function serverFixture(hooks: TestHooks, options: ServerFixtureOptions = {}): ServerFixture {
  const { setUp, strict = false, ...given } = options;
  const { connection, env } = given;
  let own: StoreConnection | undefined;
  let layer: Layer | null = null;
  let server: RunningServer | null = null;
  let started: Promise<Connection> | null = null;
  const start = async (): Promise<void> => {
    if (connection === undefined) {
      Layer.setBack(env?.clock);
      // A simulated disk must keep the store's files, so that its faults reach them.
      own = await (env === undefined || env.fs instanceof RealFs
        ? RewindableStore.open({ strict }, env ?? folderlessEnv())
        : openEmbedded(undefined, { strict, inMemory: true, env }));
    }
    const db = connection ?? own!;
    if (db instanceof RewindableStore) {
      layer = new Layer(db, { ownsStore: db === own });
      const fixtures = new MarkedFixtures(db, layer);
      return layer.open(async () => {
        server = await startServerWith(
          { ...given, connection: db },
          { fixtures, isForTests: true },
        );
        await setUp?.(db);
      });
    }
    server = await startServerWith({ ...given, connection: db }, { isForTests: true });
    await setUp?.(db);
    await server.keepFixture(SET_UP);
  };
  hooks.beforeAll(async () => void (await (started = start().then(() => connection ?? own!))));
  aroundEachTest(hooks, async (test) => (layer ? layer.beginTest(test) : server?.reset(SET_UP)));
  hooks.afterAll(async () => {
    started = null;
    try {
      await server?.close();
    } finally {
      if (layer !== null) await layer.close();
      else if (own !== undefined) await closeWithoutWaiting(own);
    }
  });
  const fixture = {
    get server(): RunningServer {
      if (server !== null) return server;
      throw new IllegalArgumentException('the server has not started yet: use it within a test');
    },
  };
  return registerFixture(fixture, () => started);
}
