/** Authenticates each request before its handler runs, and lets the handler require a caller. */
import type { FastifyRequest } from 'fastify';
import { credentialsRefusal } from '../../wire/extension/index.ts';
import { HttpRefusal } from './api/answers.ts';
import type { Authenticator, Caller } from './api/auth.ts';

export class Callers {
  readonly #authenticator: Authenticator;
  readonly #outcomes = new WeakMap<FastifyRequest, Caller | null | Error>();

  constructor(authenticator: Authenticator) {
    this.#authenticator = authenticator;
  }

  /** Never rejects: a failure is kept for `require`, so that each route reports it in its own format. */
  async identify(request: FastifyRequest): Promise<void> {
    const outcome = await this.#authenticator
      .authenticate(request.headers.authorization)
      .catch((error: unknown) => error as Error);
    this.#outcomes.set(request, outcome);
  }

  /** Returns the caller. Throws HttpRefusal 401 or 403, or what `authenticate` threw. */
  require(request: FastifyRequest, needsAdmin: boolean): Caller {
    const caller = this.#outcomes.get(request) ?? null;
    if (caller === null) {
      const message = credentialsRefusal(request.headers.authorization);
      throw new HttpRefusal(401, 'UNAUTHORIZED', message);
    }
    if (!('isAdmin' in caller)) throw caller;
    if (caller.isAdmin || !needsAdmin) return caller;
    throw new HttpRefusal(403, 'FORBIDDEN', `${caller.name} is not an administrator`);
  }
}
