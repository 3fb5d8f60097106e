/**
 * The promises of a transaction's operations, which record whether `work` handles their rejection.
 *
 * Suppose that an increment fails in a transaction. If `work` catches that, with `catch` or with
 * `try` around its `await`, the manual promises that only the increment is left out. If `work`
 * has ignored the promise, or has returned while a helper still awaits it, the transaction must
 * abort. A plain promise does not show which has happened, so these subclasses observe the calls of
 * `then`, and `OperationList` decides by what they have seen.
 *
 * That relies on two behaviours of the JavaScript engine, which test/interop/runtimes checks on
 * Node, Bun and Deno:
 *
 * - `await` and `Promise.all` pass `then` a nameless native function. They are thus distinguished
 *   from a program's handler by the text `[native code]` in the function's source.
 * - `await` calls `then` only if the promise's `constructor` is not `Promise`. An operation that
 *   has already succeeded cannot fail, so its class deletes that property, and is awaited faster.
 */

/** Receives the rejection of a watched promise, or of one derived from it by `then` or `catch`. */
export type RejectionListener = (promise: WatchedPromise<unknown>, error: unknown) => void;

/** `await` calls the `then` of a subclass, which it does not do for a plain promise. */
export class WatchedPromise<T> extends Promise<T> {
  /**
   * Whether `then`, `catch` or `finally` has derived a promise, which is then watched in its place.
   */
  isChained = false;
  /**
   * Whether it is awaited, alone or through `Promise.all` and the like. Whether the awaiting code
   * catches the error cannot be observed.
   */
  isAwaited = false;
  /** Is called with the error before any handler sees it. It does not count as a handler. */
  beforeRejection: ((error: unknown) => void) | null = null;
  readonly #listener: RejectionListener;

  readonly #reject: (error: unknown) => void;
  readonly #resolve: (value: never) => void;

  constructor(listener: RejectionListener) {
    let resolve!: (value: T) => void;
    let reject!: (error: unknown) => void;
    super((onValue, onError) => {
      resolve = onValue;
      reject = onError;
    });
    this.#listener = listener;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  /** Returns a watched promise that settles as `source` does. */
  static of<T>(source: Promise<T>, listener: RejectionListener): WatchedPromise<T> {
    const watched = new WatchedPromise<T>(listener);
    source.then(
      (value) => watched.fulfil(value),
      (error: unknown) => watched.fail(error),
    );
    return watched;
  }

  fulfil(value: T): void {
    this.#resolve(value as never);
  }

  fail(error: unknown): void {
    this.beforeRejection?.(error);
    void super.then(undefined, () => this.#listener(this, error));
    this.#reject(error);
  }

  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const derived = super.then(onValue, onError);
    if (!isBuiltIn(onError)) return this.#chain(derived);
    this.isAwaited = true;
    return derived;
  }

  override finally(onEnd?: (() => void) | null): Promise<T> {
    return this.#chain(super.then().finally(onEnd));
  }

  #chain<U>(derived: Promise<U>): Promise<U> {
    this.isChained = true;
    return WatchedPromise.of(derived, this.#listener);
  }
}

// Derived promises are made as plain ones, because the constructor takes no executor.
void Object.defineProperty(WatchedPromise, Symbol.species, { value: Promise });

/** The promise of an operation that has succeeded at once. Only what is chained to it can fail. */
export class FulfilledPromise<T> extends Promise<T> {
  readonly #listener: RejectionListener;

  constructor(value: T, listener: RejectionListener) {
    super((resolve) => resolve(value));
    this.#listener = listener;
  }

  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    return WatchedPromise.of(super.then(onValue, onError), this.#listener);
  }
}

// With the constructor of plain promises, `await` takes its fast path, and does not call `then`.
Reflect.deleteProperty(FulfilledPromise.prototype, 'constructor');

/** Returns whether this is a native handler, as `await` and `Promise.all` pass to `then`. */
const isBuiltIn = (handler: unknown): boolean =>
  typeof handler === 'function' &&
  handler.name === '' &&
  Function.prototype.toString.call(handler).includes('[native code]');
