/**
 * Runs the calls of a shared folder's holder as a client's, but without a socket or an encoding.
 */
import type { TransactRequest } from '../../base/front/index.ts';
import type { ReadSpec } from '../../base/model/index.ts';
import { ConnectionException } from '../../protocol/client/index.ts';
import type { LocalCall } from '../../protocol/client/index.ts';
import { toError } from '../../io/index.ts';
import { dispatch } from './dispatch.ts';
import { TABLE, callMethod } from './methods.ts';
import { ClientSession, createResources } from './session.ts';
import type { SessionDependencies } from './session.ts';

/** `checkRead` throws for a read that could not be sent to another holder. */
type TransactArguments = [
  request: TransactRequest,
  work: (tx: never) => Promise<unknown>,
  checkRead: (read: ReadSpec) => void,
];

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
    if (method === 'transactHere') return this.#transact(...(args as TransactArguments));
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

  /**
   * Runs the work on the engine, as `open` does. `close` does not wait for work, which may itself wait
   * for the next holder. Returns null if the session has ended before the commit.
   */
  async #transact(...[request, work, checkRead]: TransactArguments): Promise<unknown> {
    const { signal } = this.#ended;
    let lost: Error | undefined;
    const check = (read: ReadSpec | null): void => {
      if (signal.aborted)
        throw (lost ??= new ConnectionException('the transaction ended when its store was closed'));
      if (read !== null) checkRead(read);
    };
    const uncounted = async (tx: object): Promise<unknown> => {
      this.#onEnd();
      try {
        return await work(tx as never);
      } finally {
        this.#running++;
      }
    };
    this.#running++;
    try {
      return await this.#session.caller.transactHere(request, uncounted, check);
    } catch (error) {
      if (error === lost && lost !== undefined) return null;
      throw error;
    } finally {
      this.#onEnd();
    }
  }

  readonly #onEnd = (): void => {
    if (--this.#running === 0) this.#whenIdle?.();
  };

  /** Waits for the running calls, then ends the scans, pins, feeds, tasks and transactions. */
  async close(): Promise<void> {
    while (this.#running > 0) await new Promise<void>((resolve) => (this.#whenIdle = resolve));
    this.#ended.abort();
  }
}
