/**
 * Runs the calls of a shared folder's holder as a client's, but without a socket or an encoding.
 */
import type { LocalCall } from '../../protocol/client/index.ts';
import { toError } from '../../io/index.ts';
import { dispatch } from './dispatch.ts';
import { TABLE, callMethod } from './methods.ts';
import { ClientSession, createResources } from './session.ts';
import type { SessionDependencies } from './session.ts';

export class DirectSession {
  readonly #deps: SessionDependencies;
  readonly #ended: AbortController = new AbortController();
  readonly #session: ClientSession;
  #running = 0;
  #whenIdle: (() => void) | null = null;

  constructor(deps: SessionDependencies) {
    this.#deps = deps;
    this.#session = new ClientSession(deps, this.#ended.signal, createResources(deps), true);
  }

  /** Begins the method before it returns, as an embedded store does. */
  readonly call: LocalCall = (target, method, args) => {
    let result: unknown;
    try {
      result =
        target[0] === 'table'
          ? callMethod(this.#session.caller.table(target[1]), TABLE, method, args)
          : dispatch(this.#deps, this.#session, target[0], method, args);
    } catch (error) {
      return Promise.reject(toError(error));
    }
    const answer = Promise.resolve(result);
    this.#running++;
    answer.then(this.#onEnd, this.#onEnd);
    return answer;
  };

  readonly #onEnd = (): void => {
    if (--this.#running === 0) this.#whenIdle?.();
  };

  /** Waits for the running calls, then ends the scans, pins, feeds, tasks and transactions. */
  async close(): Promise<void> {
    if (this.#running > 0) await new Promise<void>((resolve) => (this.#whenIdle = resolve));
    this.#ended.abort();
  }
}
