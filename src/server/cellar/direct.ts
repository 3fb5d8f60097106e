/**
 * The process that holds a shared folder uses the same client API as the others. Its calls run
 * here, in a `ClientSession` without a socket or an encoding.
 */
import type { TransactRequest } from '../../base/calls/index.ts';
import type { ReadSpec } from '../../base/model/index.ts';
import { ConnectionException, type HeldStore } from '../../client/index.ts';
import { toError } from '../../io/index.ts';
import { dispatch } from './dispatch.ts';
import { TABLE, callMethod } from './methods.ts';
import { ClientSession, createResources } from './session.ts';
import type { SessionDependencies } from './session_resources.ts';
import { callWrites } from './writes.ts';

/** `checkRead` throws for a read that could not be sent to another holder. */
type TransactArguments = [
  request: TransactRequest,
  work: (tx: never) => Promise<unknown>,
  checkRead: (read: ReadSpec) => void,
];

export class DirectSession implements HeldStore {
  readonly #deps: SessionDependencies;
  readonly #ended: AbortController = new AbortController();
  readonly #session: ClientSession;
  #running = 0;
  #whenIdle: (() => void) | null = null;

  constructor(deps: SessionDependencies) {
    this.#deps = deps;
    this.#session = new ClientSession(deps, this.#ended.signal, createResources(deps), true);
  }

  readonly call: HeldStore['call'] = (target, method, args, onPart) =>
    method === 'transactHere'
      ? this.#transact(...(args as TransactArguments))
      : this.#count(() => this.#begin(target, method, args, onPart));

  readonly write: HeldStore['write'] = (table, method, write) =>
    this.#count(() => {
      const { backend } = this.#session.caller.table(table);
      return backend.run(method, () => write(backend));
    });

  readonly peek: HeldStore['peek'] = (table, request, limit) =>
    this.#ended.signal.aborted ? null : this.#session.caller.peek(table, request, limit);

  /** Begins a call, for which `close` waits. */
  #count<T>(begin: () => T | Promise<T>): Promise<T> {
    let result: T | Promise<T>;
    try {
      result = begin();
    } catch (error) {
      return Promise.reject(toError(error));
    }
    const answer = Promise.resolve(result);
    this.#running++;
    answer.then(this.#onEnd, this.#onEnd);
    return answer;
  }

  #begin(...[[kind, table], method, args, onPart]: Parameters<HeldStore['call']>): unknown {
    const session = this.#session;
    if (kind === 'table') return callMethod(session.caller.table(table), TABLE, method, args);
    if (kind !== 'writes') return dispatch(this.#deps, session, kind, method, args);
    const parts = { expect: (): void => undefined, send: (part: unknown) => onPart!(part) };
    return callWrites(session, { table, method, args }, parts, true);
  }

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
