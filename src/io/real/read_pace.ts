/**
 * Whether a small read of a file is made in the calling thread. What the system has in its page cache it hands over in some 10
 * microseconds, a tenth of the way through Node's pool of threads and back; what it has to fetch would hold up everybody. Nobody
 * can ask which it will be, so the reads before tell: after a slow one the pool takes over, for longer each time that it happens again.
 */

/** A block of a store file, not a run of them. */
const BYTES_MAX = 160 * 1024;
const SLOW_MS = 0.25;
/** After so many reads in a row, or so long, the next goes through the event loop, so that others have their turn. */
const RUN_MAX = 256;
const RUN_MS = 2;
/** Reads that go to the pool at the start and after a slow one. */
const REST_MIN = 8;
const REST_MAX = 8192;

/** One a file. */
export class ReadPace {
  #restLeft = REST_MIN;
  #nextRest = REST_MIN;
  #run = 0;
  #runMs = 0;

  /** Whether this read is made in the thread; then its time is `note`d. */
  isQuick(bytes: number): boolean {
    return bytes <= BYTES_MAX && this.#restLeft === 0;
  }

  /** A read that is not quick goes to the pool. */
  rest(bytes: number): void {
    if (bytes <= BYTES_MAX) this.#restLeft--;
  }

  note(elapsedMs: number): void {
    this.#runMs += elapsedMs;
    if (elapsedMs > SLOW_MS) {
      this.#restLeft = this.#nextRest;
      this.#nextRest = Math.min(4 * this.#nextRest, REST_MAX);
      this.#run = this.#runMs = 0;
    } else if (++this.#run === RUN_MAX || this.#runMs >= RUN_MS) {
      this.#restLeft = 1;
      this.#nextRest = Math.max(this.#nextRest / 2, REST_MIN);
      this.#run = this.#runMs = 0;
    }
  }
}
