/**
 * Bounds the large requests of a gateway that are decoded or running. A decoded request can take 30
 * times its size in the heap, and keeps that while it yields to other requests.
 */
import { SMALL_REQUEST_BYTES } from '../../budget/index.ts';

export const RUNNING_BYTES_MAX: number = 4 * 1024 * 1024;

export class RunQueue {
  readonly #running = new Map<object, number>();
  readonly #waiting: { request: object; bytes: number; start: () => void }[] = [];
  #runningBytes = 0;

  /**
   * Returns null if the request may run at once, and otherwise a promise of its turn. A small request
   * never waits, and one alone always runs. `leave` must follow, after that promise.
   */
  enter(request: object, bytes: number): Promise<void> | null {
    if (bytes <= SMALL_REQUEST_BYTES) return null;
    if (this.#waiting.length === 0 && this.#admit(request, bytes)) return null;
    return new Promise((start) => this.#waiting.push({ request, bytes, start }));
  }

  /** Does nothing for a request that was not counted. */
  leave(request: object): void {
    const bytes = this.#running.get(request);
    if (bytes === undefined) return;
    this.#running.delete(request);
    this.#runningBytes -= bytes;
    for (let next = this.#waiting[0]; next && this.#admit(next.request, next.bytes);) {
      this.#waiting.shift();
      next.start();
      next = this.#waiting[0];
    }
  }

  #admit(request: object, bytes: number): boolean {
    if (this.#running.size > 0 && this.#runningBytes + bytes > RUNNING_BYTES_MAX) return false;
    this.#running.set(request, bytes);
    this.#runningBytes += bytes;
    return true;
  }
}
