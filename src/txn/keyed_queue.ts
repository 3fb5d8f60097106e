/** A mutex for each key: work on one key runs in call order; other keys run concurrently. */
import { Mutex } from '../io/index.ts';

export class KeyedQueue {
  readonly #mutexes = new Map<string, Mutex>();

  get size(): number {
    return this.#mutexes.size;
  }

  /** Settles when nothing runs. */
  async idle(): Promise<void> {
    while (this.#mutexes.size > 0) {
      await Promise.all([...this.#mutexes.values()].map((mutex) => mutex.settled()));
    }
  }

  /** Runs `work` while it holds all the keys. They are taken in order, so calls cannot deadlock. */
  runAll<T>(keys: readonly string[], work: () => Promise<T>): Promise<T> {
    const sorted = [...new Set(keys)].sort();
    const from = (index: number): Promise<T> =>
      index === sorted.length ? work() : this.run(sorted[index]!, () => from(index + 1));
    return from(0);
  }

  run<T>(key: string, work: () => Promise<T>): Promise<T> {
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
}
