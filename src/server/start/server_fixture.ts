/** A server for the tests of one file, under any runner that has hooks. */
import { IllegalArgumentException } from '../../base/model/index.ts';
import type { Connection } from '../../base/model/index.ts';
import { open } from '../../embedded/index.ts';
import { startServer } from './server.ts';
import type { RunningServer, ServerOptions } from './server_api.ts';

/** The hooks of Vitest or Jest. */
export type TestHooks = Readonly<
  Record<'beforeAll' | 'beforeEach' | 'afterAll', (task: () => Promise<void>) => unknown>
>;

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

const FIXTURE = 'setUp';

/**
 * Registers hooks that start a server before all tests, reset it before each to the state that
 * `setUp` left, and close it after all. The tests must not run concurrently.
 */
export function serverFixture(hooks: TestHooks, options: ServerFixtureOptions = {}): ServerFixture {
  const { setUp, strict = false, ...given } = options;
  let own: Connection | undefined;
  let server: RunningServer | null = null;
  hooks.beforeAll(async () => {
    if (strict && given.connection === undefined)
      own = await open(undefined, { strict, inMemory: true, ...(given.env && { env: given.env }) });
    server = await startServer({ ...given, ...(own && { connection: own }) });
    await setUp?.(server.connection);
    await server.keepFixture(FIXTURE);
  });
  hooks.beforeEach(async () => server?.reset(FIXTURE));
  hooks.afterAll(async () => {
    try {
      await server?.close();
    } finally {
      await own?.close();
    }
  });
  return {
    get server(): RunningServer {
      if (server !== null) return server;
      throw new IllegalArgumentException('the server has not started yet: use it within a test');
    },
  };
}
