/**
 * Bounds the large requests of a gateway that are decoded or running. A decoded request can take 30
 * times its size in the heap, and keeps that while it yields to other requests.
 *
 * A write to a hot row may be parked for seconds, until the clock catches up with the row's
 * timestamp. Its request would use up the budget of an idle server. The engine does not know whose
 * write it parks, so all requests that run at that time move to a second budget of equal size.
 */
import { SMALL_REQUEST_BYTES } from '../memory/index.ts';
import type { ParkedWrites } from '../rpc/parked_calls.ts';

export const RUNNING_BYTES_MAX: number = 4 * 1024 * 1024;

/** Admits requests up to `RUNNING_BYTES_MAX` in total, or a single one of any size. */
class Budget {
  readonly requests = new Map<object, number>();
  #bytes = 0;

  /** Returns false if the request does not fit. */
  admit(request: object, bytes: number): boolean {
    if (this.requests.size > 0 && this.#bytes + bytes > RUNNING_BYTES_MAX) return false;
    this.requests.set(request, bytes);
    this.#bytes += bytes;
    return true;
  }

  release(request: object): void {
    this.#bytes -= this.requests.get(request) ?? 0;
    this.requests.delete(request);
  }
}

export class RunQueue {
  readonly #running = new Budget();
  readonly #parked = new Budget();
  readonly #waiting: { request: object; bytes: number; start: () => void }[] = [];
  readonly #writes: Pick<ParkedWrites, 'count' | 'watch'> | undefined;
  /** Set while requests wait. */
  #endWatch: (() => void) | undefined;

  constructor(writes?: Pick<ParkedWrites, 'count' | 'watch'>) {
    this.#writes = writes;
  }

  /**
   * Returns null if the request may run at once, and otherwise a promise of its admission. A small
   * request never waits, and one alone always runs. `leave` must follow, after that promise.
   */
  enter(request: object, bytes: number): Promise<void> | null {
    if (bytes <= SMALL_REQUEST_BYTES) return null;
    if ((this.#writes?.count ?? 0) > 0) this.#parkRunning();
    if (this.#waiting.length === 0 && this.#running.admit(request, bytes)) return null;
    this.#endWatch ??= this.#writes?.watch(() => this.#parkRunning());
    return new Promise((start) => this.#waiting.push({ request, bytes, start }));
  }

  /** Does nothing for a request that was not counted. */
  leave(request: object): void {
    this.#running.release(request);
    this.#parked.release(request);
    this.#startWaiting();
  }

  #parkRunning(): void {
    for (const [request, bytes] of this.#running.requests) {
      if (this.#parked.admit(request, bytes)) this.#running.release(request);
    }
    this.#startWaiting();
  }

  #startWaiting(): void {
    for (let next; (next = this.#waiting[0]) !== undefined; this.#waiting.shift()) {
      if (!this.#running.admit(next.request, next.bytes)) return;
      next.start();
    }
    this.#endWatch?.();
    this.#endWatch = undefined;
  }
}
