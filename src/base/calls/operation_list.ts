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

/** An operation that waits for earlier ones. */
interface Queued {
  readonly isWrite: boolean;
  /** Must not throw. */
  readonly start: () => void;
  next: Queued | null;
}

export class OperationList {
  /** Counts the calls of writes that may remove cells or let them expire. */
  removals = 0;
  /**
   * Starts the caller's next transaction. A store in this process calls it once that would see this
   * one's commit, and lets both share a sync.
   */
  onApplied: (() => void) | null = null;
  /** The error of `refuse`. */
  refusal: Error | null = null;
  /** The number of operations whose promises have not settled. */
  #pending = 0;
  /** The number of operations that have started and not ended. A write runs alone. */
  #running = 0;
  /** The number of writes that wait or run. */
  #writes = 0;
  #isWriting = false;
  #first: Queued | null = null;
  #last: Queued | null = null;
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
    if (this.refusal !== null) return { error: this.refusal };
    if ('error' in outcome) return outcome;
    if (this.#lastSteps !== null) {
      for (const step of this.#lastSteps.values()) this.require(step());
      await new Promise<void>((resolve) => (this.#whenIdle = resolve));
    }
    return this.#failure ?? this.#rejections?.find(isUnhandled) ?? outcome;
  }

  /** Whether `work` has returned or thrown. */
  get hasReturned(): boolean {
    return this.#hasReturned;
  }

  /** Whether later operations wait for a write. */
  get hasWrites(): boolean {
    return this.#writes > 0;
  }

  /** Whether an operation has started and not ended. */
  get isRunning(): boolean {
    return this.#running > 0;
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
   * The function that it returns is called when the operation may start.
   */
  add<T>(isWrite: boolean, prepare: () => () => T | Promise<T>): Promise<T> {
    this.#hasPromised = true;
    let operation: () => T | Promise<T>;
    let running: Promise<T> | null = null;
    try {
      this.checkRunning();
      operation = prepare();
      if (this.#mayStart(isWrite)) {
        const result = operation();
        if (!(result instanceof Promise)) return new FulfilledPromise(result, this.#onRejection);
        running = result;
      }
    } catch (error) {
      if (this.#isOver) return Promise.reject(toError(error));
      const failed = this.#newPromise<T>();
      this.#fail(failed, toError(error));
      return failed;
    }
    const promise = this.#newPromise<T>();
    if (running === null) this.#enqueue(isWrite, () => this.#start(isWrite, operation, promise));
    else this.#follow(isWrite, running, promise);
    return promise;
  }

  /** Holds all operations back, and returns the function that lets them run. Call it on an empty list. */
  pause(): () => void {
    this.#pending++;
    this.#begin(true);
    return () => {
      this.#end(true);
      this.#settled();
    };
  }

  /** Adds a write that has no promise. If it must wait and then throws, the attempt fails. */
  addBlind(write: () => void): void {
    if (this.#mayStart(true)) return write();
    this.#pending++;
    this.#enqueue(true, () => {
      try {
        write();
      } catch (error) {
        this.#failure ??= { error };
      }
      this.#settled();
    });
  }

  /** Makes the attempt wait for `running`, and fail if that rejects, whatever `work` handles. */
  require(running: Promise<unknown>): void {
    this.#pending++;
    running.then(
      () => this.#settled(),
      (error: unknown) => {
        this.#failure ??= { error };
        this.#settled();
      },
    );
  }

  /** Fails the attempt, whatever `work` handles or throws. Returns the first such error. */
  refuse(error: Error): Error {
    return (this.refusal ??= error);
  }

  /** Runs `step` after all operations, in place of an earlier step of this name. It may fail the attempt. */
  atEnd(name: string, step: () => Promise<void>): void {
    (this.#lastSteps ??= new Map()).set(name, step);
  }

  #mayStart(isWrite: boolean): boolean {
    return this.#first === null && (isWrite ? this.#running === 0 : this.#writes === 0);
  }

  #enqueue(isWrite: boolean, start: () => void): void {
    const queued: Queued = { isWrite, start, next: null };
    if (isWrite) this.#writes++;
    if (this.#last === null) this.#first = queued;
    else this.#last.next = queued;
    this.#last = queued;
  }

  #start<T>(isWrite: boolean, operation: () => T | Promise<T>, promise: WatchedPromise<T>): void {
    try {
      const result = operation();
      if (result instanceof Promise) return this.#follow(isWrite, result, promise);
      promise.fulfil(result);
      this.#settled();
    } catch (error) {
      this.#fail(promise, error);
    }
  }

  #follow<T>(isWrite: boolean, result: Promise<T>, promise: WatchedPromise<T>): void {
    this.#begin(isWrite);
    result.then(
      (value) => {
        promise.fulfil(value);
        this.#end(isWrite);
        this.#settled();
      },
      (error: unknown) => {
        this.#fail(promise, error);
        this.#end(isWrite);
      },
    );
  }

  #begin(isWrite: boolean): void {
    this.#running++;
    this.#isWriting = isWrite;
    if (isWrite) this.#writes++;
  }

  /** Ends a running operation, and starts those that it has held up. */
  #end(isWrite: boolean): void {
    this.#running--;
    this.#isWriting = false;
    if (isWrite) this.#writes--;
    for (let next = this.#first; next !== null; next = this.#first) {
      if (next.isWrite ? this.#running > 0 : this.#isWriting) return;
      this.#first = next.next;
      if (next.next === null) this.#last = null;
      if (next.isWrite) this.#writes--;
      next.start();
    }
  }

  #newPromise<T>(): WatchedPromise<T> {
    this.#pending++;
    return new WatchedPromise(this.#onRejection);
  }

  #settled(): void {
    if (--this.#pending === 0) this.#whenIdle?.();
  }

  #fail<T>(promise: WatchedPromise<T>, error: unknown): void {
    void (this.#reporting ??= this.#report()).then(() => {
      promise.fail(error);
      this.#settled();
    });
  }

  /**
   * Delays rejections until all operations added so far have run. Operations that began together
   * then fail together, and one `try` around their `Promise.all` handles them all, however fast the
   * connection is.
   */
  async #report(): Promise<void> {
    // The calls that follow the failed one in this tick have begun together with it.
    await Promise.resolve();
    if (!this.#mayStart(true)) await new Promise<void>((resolve) => this.#enqueue(true, resolve));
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
