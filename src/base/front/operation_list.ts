/**
 * The operations of one attempt of a transaction. They take effect in the order of their calls,
 * whether `work` awaits them or not; only reads overlap. The attempt ends when `work` and all
 * operations have ended, and fails if an operation has failed that `work` did not handle.
 */
import { afterMicrotasks, toError } from '../../io/index.ts';
import { IllegalArgumentException } from '../model/index.ts';
import { FulfilledPromise, WatchedPromise } from './watched_promise.ts';
import type { RejectionListener } from './watched_promise.ts';

/** How an attempt's work has ended. */
export type WorkOutcome<T> = { readonly value: T } | { readonly error: unknown };

interface Rejection {
  readonly promise: WatchedPromise<unknown>;
  readonly error: unknown;
  /**
   * Whether `work` had already returned. Only a helper that it did not await can then see the
   * error.
   */
  readonly isLate: boolean;
}

const ignore = (): void => undefined;

export class OperationList {
  /** Counts the calls of writes that may remove cells or let them expire. */
  removals = 0;
  /** The number of operations whose promises have not settled. */
  #pending = 0;
  /** These resolve once all operations, or all writes, added so far have run. Null when idle. */
  #allRun: Promise<unknown> | null = null;
  #writesRun: Promise<unknown> | null = null;
  #whenIdle: (() => void) | null = null;
  /** Resolves when the failures so far are shown to `work`. */
  #reporting: Promise<void> | null = null;
  #rejections: Rejection[] | null = null;
  #failure: { readonly error: unknown } | null = null;
  #lastSteps: Map<string, () => Promise<void>> | null = null;
  #hasReturned = false;
  #isOver = false;
  #hasPromised = false;

  /** Runs `work`, waits for its operations, and returns the outcome. Never rejects. */
  async runWork<T>(work: () => Promise<T>): Promise<WorkOutcome<T>> {
    let outcome: WorkOutcome<T>;
    try {
      outcome = { value: await work() };
    } catch (error) {
      outcome = { error };
    }
    this.#hasReturned = true;
    do {
      if (this.#pending > 0) await new Promise<void>((resolve) => (this.#whenIdle = resolve));
      // A function that was not awaited may go on with its next operation.
      await afterMicrotasks();
    } while (this.#pending > 0);
    this.#isOver = true;
    if ('error' in outcome) return outcome;
    if (this.#lastSteps !== null) {
      for (const step of this.#lastSteps.values()) this.require(step());
      await new Promise<void>((resolve) => (this.#whenIdle = resolve));
    }
    return this.#failure ?? this.#rejections?.find(isUnhandled) ?? outcome;
  }

  /** Whether later operations wait for a write. */
  get hasWrites(): boolean {
    return this.#writesRun !== null;
  }

  /** Whether `work` has been given the promise of an operation. */
  get hasPromised(): boolean {
    return this.#hasPromised;
  }

  /** Throws IllegalArgumentException once the attempt has ended. */
  checkRunning(): void {
    if (!this.#isOver) return;
    throw new IllegalArgumentException(
      'the transaction is over: its work must await every function that uses tx',
    );
  }

  /**
   * Adds an operation and returns its promise. `prepare` is called at once, to check the arguments.
   * The function that it returns is called when the operation's turn has come.
   */
  add<T>(isWrite: boolean, prepare: () => () => T | Promise<T>): Promise<T> {
    let running: Promise<T>;
    this.#hasPromised = true;
    try {
      this.checkRunning();
      const operation = prepare();
      const before = isWrite ? this.#allRun : this.#writesRun;
      const result = before === null ? operation() : before.then(operation);
      if (!(result instanceof Promise)) return new FulfilledPromise(result, this.#onRejection);
      running = result;
      this.#enter(running, isWrite);
    } catch (error) {
      running = Promise.reject(toError(error));
      if (this.#isOver) return running;
    }
    const reported = running.catch(async (error: unknown) => {
      await (this.#reporting ??= this.#report());
      throw error;
    });
    this.#count(reported);
    return new WatchedPromise(reported, this.#onRejection);
  }

  /** Runs `first` after `wait`, and the operations after that. Neither may fail. Call it on an empty list. */
  delayUntil(wait: Promise<void>, first: () => void): void {
    const running = wait.then(first);
    this.#allRun = this.#writesRun = running;
    this.#count(running);
  }

  /** Adds a write that has no promise. If it must wait and then throws, the attempt fails. */
  addBlind(write: () => void): void {
    if (this.#allRun === null) return write();
    const running = this.#allRun.then(write);
    this.#enter(running, true);
    this.require(running);
  }

  /** Makes the attempt wait for `running`, and fail if that rejects, whatever `work` handles. */
  require(running: Promise<unknown>): void {
    this.#count(running.catch((error: unknown) => (this.#failure ??= { error })));
  }

  /** Runs `step` after all operations, in place of an earlier step of this name. It may fail the attempt. */
  atEnd(name: string, step: () => Promise<void>): void {
    (this.#lastSteps ??= new Map()).set(name, step);
  }

  #enter(running: Promise<unknown>, isWrite: boolean): void {
    const hasRun = running.then(ignore, ignore);
    this.#allRun = isWrite || this.#allRun === null ? hasRun : this.#allRun.then(() => hasRun);
    if (isWrite) this.#writesRun = hasRun;
  }

  #count(promise: Promise<unknown>): void {
    const end = (): void => {
      if (--this.#pending > 0) return;
      this.#allRun = this.#writesRun = null;
      this.#whenIdle?.();
    };
    this.#pending++;
    promise.then(end, end);
  }

  /**
   * Delays rejections until all operations added so far have run. Operations that began together
   * then fail together, and one `try` around their `Promise.all` handles them all, however fast the
   * connection is.
   */
  async #report(): Promise<void> {
    await this.#allRun;
    await afterMicrotasks();
    this.#reporting = null;
  }

  readonly #onRejection: RejectionListener = (promise, error) => {
    // With no attempt left to fail, the error becomes an unhandled rejection of the process.
    if (this.#isOver && !promise.isChained && !promise.isAwaited) throw error;
    (this.#rejections ??= []).push({ promise, error, isLate: this.#hasReturned });
  };
}

const isUnhandled = ({ promise, isLate }: Rejection): boolean =>
  !promise.isChained && (isLate || !promise.isAwaited);
