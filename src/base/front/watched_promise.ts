/** The promise of a transaction's operation, which knows whether anything handles its rejection. */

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
  readonly #listener: RejectionListener;

  constructor(source: Promise<T>, listener: RejectionListener) {
    super((resolve, reject) => void source.then(resolve, reject));
    this.#listener = listener;
    void super.then(undefined, (error: unknown) => listener(this, error));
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
    return new WatchedPromise(derived, this.#listener);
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
    return new WatchedPromise(super.then(onValue, onError), this.#listener);
  }
}

// With the constructor of plain promises, `await` takes its fast path, and does not call `then`.
Reflect.deleteProperty(FulfilledPromise.prototype, 'constructor');

/** Returns whether this is a native handler, as `await` and `Promise.all` pass to `then`. */
const isBuiltIn = (handler: unknown): boolean =>
  typeof handler === 'function' && handler.name === '' && /\[native code\]/.test(String(handler));
