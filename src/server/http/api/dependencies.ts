/** What the routes of the HTTP API share. */
import type { Readable } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { RequestMemory } from '../../../budget/index.ts';
import type { StoreConnection } from '../../../embedded/index.ts';
import type { Env } from '../../../io/index.ts';
import type { AllowedPaths } from '../../access/allowed_paths.ts';
import type { BodyDeadlines } from '../deadlines.ts';
import type { Answer } from './answers.ts';
import type { ApiAuth, Authenticator, Caller } from './auth.ts';

/** The settings of the HTTP routes under `/api`. */
export interface ApiOptions {
  readonly auth?: ApiAuth;
  /** /api/tso answers 200 whatever happened, with the code in the body, as Doris does. */
  readonly dorisStatusCodes?: boolean;
  /** The server whose oracle /api/tso shows, unless `local=true`: its URL. */
  readonly tsoMasterUrl?: string;
  /** /api/admin/reset may destroy what a store in a folder holds. Default: only one in memory. */
  readonly allowReset?: boolean;
  /** The view on which the console opens, as the fragment of its URL: `#/rows?table=t`. */
  readonly consoleView?: string;
}

/** What the routes of a store share. */
export interface ApiDependencies extends RouteDependencies {
  readonly connection: StoreConnection;
  readonly paths: AllowedPaths;
  readonly deadlines: BodyDeadlines;
}

/** What every route needs, with or without a store. */
export interface RouteDependencies {
  /** The machine's, also where the store is in memory. */
  readonly env: Env;
  readonly memory: RequestMemory;
  readonly options: ApiOptions;
  readonly authenticator: Authenticator;
  /** For forwarding a request to another server over HTTPS. Null: Node's defaults. */
  readonly peerTls: ConnectionOptions | null;
  /** Authenticates the request. It must have settled before `callerOf` is called. */
  identify(request: FastifyRequest): Promise<void>;
  /** Returns the caller. Throws HttpRefusal 401, or 403 if an administrator is needed. */
  callerOf(request: FastifyRequest, needsAdmin: boolean): Caller;
  /** Adds a route for any user. Its errors are answered in JSON. */
  add(
    app: FastifyInstance,
    methods: readonly ('GET' | 'POST' | 'PUT')[],
    path: string,
    handler: (
      request: FastifyRequest,
      caller: Caller,
      reply: FastifyReply,
    ) => Promise<Answer | BinaryAnswer>,
  ): void;
}

export function sendAnswer(reply: FastifyReply, { status, body }: Answer): FastifyReply {
  return reply
    .code(status)
    .header('content-type', 'application/json; charset=utf-8')
    .header('cache-control', 'no-store')
    .send(JSON.stringify(body));
}

/** The result of a read, if it is not JSON. */
export interface BinaryAnswer {
  readonly bytes: Buffer | Readable;
  readonly headers: Readonly<Record<string, string>>;
}

export function sendBytes(reply: FastifyReply, { bytes, headers }: BinaryAnswer): FastifyReply {
  return reply
    .headers({ ...headers, 'content-type': 'application/octet-stream' })
    .header('cache-control', 'no-store')
    .send(bytes);
}
