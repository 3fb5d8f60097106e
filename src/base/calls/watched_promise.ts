/** The promise of a transaction's operation, which knows whether anything handles its rejection. */
import type { KeyedTable } from '../model/shown_keys.ts';
import { naming, namingAsync, namingTable } from '../model/table_errors.ts';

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
  /** The typed table that its error must name. */
  table: KeyedTable | null = null;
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
    if (this.table !== null) namingTable(this.table, error);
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

/**
 * Returns the promise of a typed table's operation, whose error now names the table. A watched one is
 * not chained, because the moment of its rejection decides whether `work` has handled that.
 */
export function namingRejection<T>(table: KeyedTable, promise: Promise<T>): Promise<T> {
  if (promise instanceof FulfilledPromise) return promise as Promise<T>;
  if (!(promise instanceof WatchedPromise)) return namingLater(table, promise);
  promise.table = table;
  return promise as Promise<T>;
}

/** A closure in `namingRejection` would make each of its calls allocate. */
const namingLater = <T>(table: KeyedTable, promise: Promise<T>): Promise<T> =>
  namingAsync(table, () => promise);

/** As `naming`, and also for the rejection of an operation's promise. */
export const namingOperation = <T>(table: KeyedTable, call: () => Promise<T>): Promise<T> =>
  namingRejection(table, naming(table, call));

/** Returns whether this is a native handler, as `await` and `Promise.all` pass to `then`. */
const isBuiltIn = (handler: unknown): boolean =>
  typeof handler === 'function' &&
  handler.name === '' &&
  Function.prototype.toString.call(handler).includes('[native code]');
