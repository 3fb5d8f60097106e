/** Serializes asynchronous work within one thread. */

const ignore = (): void => undefined;

/** Runs calls one at a time, in call order. Not reentrant: work that awaits its own mutex hangs. */
export class Mutex {
  #last: Promise<void> = Promise.resolve();

  /**
   * Runs `work` after the earlier calls have settled, never synchronously, and returns its result.
   * A failure reaches only this caller; later calls run regardless.
   */
  run<T>(work: () => T | Promise<T>): Promise<T> {
    const done = this.#last.then(work);
    this.#last = done.then(ignore, ignore);
    return done;
  }

  /** Resolves when the calls made so far have settled. Never rejects. */
  settled(): Promise<void> {
    return this.#last;
  }
}

/** A mutex for each key: work on one key runs in call order; other keys run concurrently. */
export class KeyedMutex<Key = string> {
  readonly #mutexes = new Map<Key, Mutex>();

  /** The number of keys that have work. */
  get size(): number {
    return this.#mutexes.size;
  }

  /** As `Mutex#run`, among the calls with this key. */
  run<T>(key: Key, work: () => Promise<T>): Promise<T> {
    const mutex = this.#mutexes.get(key) ?? new Mutex();
    this.#mutexes.set(key, mutex);
    const done = mutex.run(work);
    const settled = mutex.settled();
    void settled.then(() => {
      // If a later call has replaced the promise, that call drops the key.
      if (mutex.settled() === settled) this.#mutexes.delete(key);
    });
    return done;
  }

  /** Runs `work` while it holds all the keys. They are taken in order, so calls cannot deadlock. */
  runAll<T>(keys: readonly (Key & string)[], work: () => Promise<T>): Promise<T> {
    const sorted = [...new Set(keys)].sort();
    const from = (index: number): Promise<T> =>
      index === sorted.length ? work() : this.run(sorted[index]!, () => from(index + 1));
    return from(0);
  }

  /** Resolves when the calls made so far have settled: those with `key`, or all. Never rejects. */
  async settled(key?: Key): Promise<void> {
    if (key !== undefined) await this.#mutexes.get(key)?.settled();
    else await Promise.all(Array.from(this.#mutexes.values(), (mutex) => mutex.settled()));
  }

  /** Resolves when nothing runs. */
  async idle(): Promise<void> {
    while (this.#mutexes.size > 0) await this.settled();
  }
}
