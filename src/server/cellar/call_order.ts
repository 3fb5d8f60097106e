/** Begins the calls of one client in the order in which it made them, however long they are. */
import { RemoteException } from '../rpc/exceptions.ts';

const ignore = (): void => undefined;

export class CallOrder {
  /** Settles when all calls so far have begun; null if they have. */
  #backlog: Promise<void> | null = null;
  /** The promise that the call now beginning has passed to `holdLaterCalls`. */
  #held: Promise<unknown> | null = null;
  #lastNumber: unknown = 0;

  /**
   * Calls `prepare`, then `begin` with its result, and returns what that returns. Both are called
   * synchronously, unless `prepare` waits or an earlier call has not begun.
   */
  run<P>(
    prepare: (hasWaited: boolean) => P | Promise<P>,
    begin: (prepared: P) => unknown,
  ): unknown {
    const prepared =
      this.#backlog === null ? prepare(false) : this.#backlog.then(() => prepare(true));
    if (!(prepared instanceof Promise)) {
      const { result, held } = this.#begin(begin, prepared);
      if (held !== null) this.#extendBacklog(held);
      return result;
    }
    const begun = prepared.then((ready) => this.#begin(begin, ready));
    this.#extendBacklog(begun.then(({ held }) => held));
    return begun.then(({ result }) => result);
  }

  /**
   * Delays later calls until `until` settles. A call that begins in parts calls it from `begin`.
   */
  holdLaterCalls(until: Promise<unknown>): void {
    this.#held = until;
  }

  /**
   * Throws a CallDroppedException, which the client retries, unless the call that this one follows
   * was the last to get here. The RPC layer may have refused that one for its size.
   */
  checkFollows(number: unknown, follows: unknown): void {
    if (follows !== 0 && follows !== this.#lastNumber) {
      throw new RemoteException('CallDroppedException', 'the call before this one was not run');
    }
    this.#lastNumber = number;
  }

  #begin<P>(
    begin: (prepared: P) => unknown,
    prepared: P,
  ): { result: unknown; held: Promise<unknown> | null } {
    this.#held = null;
    return { result: begin(prepared), held: this.#held };
  }

  #extendBacklog(until: Promise<unknown>): void {
    const backlog = until.then(ignore, ignore).then(() => {
      if (this.#backlog === backlog) this.#backlog = null;
    });
    this.#backlog = backlog;
  }
}
