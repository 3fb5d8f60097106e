/** Registers the routes that need a caller, each behind the access check of its declaration. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { credentialsRefusal } from '../../protocol/cellar/index.ts';
import { ROUTES, addRoute } from './routes.ts';
import { HttpRefusal, ok, shownError } from './api/answers.ts';
import type { Answer } from './api/answers.ts';
import type { Authenticator, Caller } from '../access/auth.ts';
import { checkQuery, readParameters } from './api/request.ts';
import type { Parameters } from './api/request.ts';

type Handler = (request: FastifyRequest, reply: FastifyReply, caller: Caller) => unknown;
type JsonHandler = (
  parameters: Parameters,
  request: FastifyRequest,
  caller: Caller,
) => object | Promise<object | void>;

export class Router {
  readonly scope: FastifyInstance;
  readonly #authenticator: Authenticator;
  readonly #serverId: (() => string) | undefined;

  /** `serverId` is needed by the routes that take `server_id`. */
  constructor(scope: FastifyInstance, authenticator: Authenticator, serverId?: () => string) {
    this.scope = scope;
    this.#authenticator = authenticator;
    this.#serverId = serverId;
  }

  /**
   * Adds a route whose handler sends the response. `onError` sends the response to a refused caller
   * and to an error of the handler.
   */
  add(
    name: string,
    handler: Handler,
    onError: (reply: FastifyReply, error: unknown) => FastifyReply = sendError,
  ): void {
    const checked = async (request: FastifyRequest, reply: FastifyReply): Promise<unknown> => {
      try {
        const caller = await this.#admit(name, request, reply);
        checkQuery(request);
        return await handler(request, reply, caller);
      } catch (error) {
        return onError(reply, error);
      }
    };
    addRoute(this.scope, name, checked, { isChecked: true });
  }

  /** Adds a route whose handler gets the declared parameters and returns the members of a success. */
  addJson(name: string, handler: JsonHandler): void {
    this.add(name, async (request, reply, caller) => {
      const parameters = await readParameters(request, this.#serverId?.());
      return sendAnswer(reply, ok((await handler(parameters, request, caller)) ?? {}));
    });
  }

  /** Returns the caller. Throws HttpRefusal 401 or 403, and what `authenticate` throws. */
  async #admit(name: string, { headers }: FastifyRequest, reply: FastifyReply): Promise<Caller> {
    const caller = await this.#authenticator.authenticate(headers.authorization);
    if (caller === null) {
      reply.header('www-authenticate', 'Basic realm="cellar"');
      throw new HttpRefusal(401, 'UNAUTHORIZED', credentialsRefusal(headers.authorization));
    }
    if (caller.isAdmin || ROUTES[name]!.access === 'user') return caller;
    throw new HttpRefusal(403, 'FORBIDDEN', `${caller.name} is not an administrator`);
  }
}

function sendError(reply: FastifyReply, error: unknown): FastifyReply {
  const answer = shownError(error);
  if (answer.status >= 500) reply.log.error(error, 'request failed');
  return sendAnswer(reply, answer);
}

export const sendAnswer = (reply: FastifyReply, { status, body }: Answer): FastifyReply =>
  sendAs(reply.code(status), JSON_TYPE, JSON.stringify(body));

export const JSON_TYPE = 'application/json; charset=utf-8';
export const LINES_TYPE = 'application/x-ndjson; charset=utf-8';
export const BYTES_TYPE = 'application/octet-stream';

/** Sends a payload of this content type, which no cache may store. */
export const sendAs = (reply: FastifyReply, type: string, payload: unknown): FastifyReply =>
  reply.header('content-type', type).header('cache-control', 'no-store').send(payload);
