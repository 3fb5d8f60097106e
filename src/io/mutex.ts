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
