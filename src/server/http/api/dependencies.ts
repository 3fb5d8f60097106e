/** The options and dependencies of the routes of the HTTP API. */
import type { ConnectionOptions } from 'node:tls';
import type { ReadMemory, RequestMemory } from '../../memory/index.ts';
import type { StoreConnection } from '../../../embedded/index.ts';
import type { Env } from '../../../io/index.ts';
import type { AllowedPaths } from '../../access/allowed_paths.ts';
import type { BodyDeadlines } from '../deadlines.ts';
import type { ApiAuth, Authenticator } from '../../access/auth.ts';

/** The settings of the HTTP routes under `/api`. */
export interface ApiOptions {
  /**
   * The users and tokens to accept, unless the server's own option `auth` is given. Default: none.
   */
  readonly auth?: ApiAuth;
  /**
   * /api/tso always responds with 200 and has the real status in the body, as Doris does. Default
   * false.
   */
  readonly dorisStatusCodes?: boolean;
  /** The URL of the server whose oracle `GET /api/tso` shows, unless it has `local=true`. */
  readonly tsoMasterUrl?: string;
  /** /api/admin/reset may destroy the data of a store in a folder. Default: only of one in memory. */
  readonly allowReset?: boolean;
  /** The view on which the console opens, as the fragment of its URL: `#/rows?table=t`. */
  readonly consoleView?: string;
}

/** The dependencies of a store's routes. */
export interface ApiDependencies extends RouteDependencies {
  readonly connection: StoreConnection;
  readonly paths: AllowedPaths;
  /** The server admits none of HBase's clients. */
  readonly needsPassword: boolean;
  readonly deadlines: BodyDeadlines;
  readonly reads: ReadMemory;
}

/** The dependencies that `cellar tso serve`, which has no store, also provides. */
export interface RouteDependencies {
  /** The machine's `Env`, even if the store is in memory. */
  readonly env: Env;
  readonly memory: RequestMemory;
  readonly options: ApiOptions;
  readonly authenticator: Authenticator;
  /** For forwarding a request to another server over HTTPS. Null: Node's defaults. */
  readonly peerTls: ConnectionOptions | null;
}
