/** Limits the system calls on folders of backups that run at a time. */

/** Node has four threads for all files. Calls that hang must leave some to the WAL and to reads. */
const CALLS_MAX = 2;

/** Starts a call, and resolves when the system has returned from it. It never rejects. */
type Start = () => Promise<void>;

export class CallLimit {
  /** The oldest first, each with its `isSerial`. */
  readonly #waiting = new Map<Start, boolean>();
  #running = 0;
  #isSerialRunning = false;

  /** Starts a call in its turn. Of those with `isSerial`, only one runs at a time. */
  enqueue(start: Start, isSerial: boolean): void {
    this.#waiting.set(start, isSerial);
    this.#startCalls();
  }

  /** Forgets a call, unless it has started. */
  cancel(start: Start): void {
    this.#waiting.delete(start);
  }

  #startCalls(): void {
    for (const [start, isSerial] of this.#waiting) {
      if (this.#running === CALLS_MAX) return;
      if (!isSerial || !this.#isSerialRunning) void this.#call(start, isSerial);
    }
  }

  async #call(start: Start, isSerial: boolean): Promise<void> {
    this.#waiting.delete(start);
    this.#running++;
    if (isSerial) this.#isSerialRunning = true;
    await start();
    if (isSerial) this.#isSerialRunning = false;
    this.#running--;
    this.#startCalls();
  }
}
