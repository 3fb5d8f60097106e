/**
 * Sends the calls of one connection in the order in which they were made, also when some must be
 * sent again. A call goes out at once unless an earlier one waits. Each call names the unanswered
 * call before it, and the server refuses it if that one did not get through.
 */
import { inMicrotask, toError, shortLived } from '../../io/index.ts';

/** A call's place in the queue, from `join` to `leave`. */
export interface CallPlace {
  readonly number: number;
  /** Set while it is ready to be sent and waits for an earlier call. */
  send: (() => void) | null;
}

export class CallQueue {
  #count = 0;
  readonly #sent = new Set<CallPlace>();
  #lastSent: CallPlace | null = null;
  /** In the order of their numbers, unless `#hasReturns`. */
  #waiting = new Set<CallPlace>();
  /** A call has come back to be sent again. */
  #hasReturns = false;
  #isDue = false;
  readonly #isLocal: () => boolean;

  /** `isLocal` says whether calls now run in this process, where they must not pass the sent ones. */
  constructor(isLocal: () => boolean) {
    this.#isLocal = isLocal;
  }

  get isEmpty(): boolean {
    return this.#sent.size + this.#waiting.size === 0;
  }

  /** Returns the place of a new call. Call `send` with it in the same synchronous step. */
  join(): CallPlace {
    return { number: ++this.#count, send: null };
  }

  /**
   * Calls `send` once no earlier call waits, with the number of the unanswered call before it or 0,
   * and settles as that does. `bound` limits the wait in the queue.
   */
  send<T>(
    place: CallPlace,
    send: (follows: number) => Promise<T>,
    bound: (ready: Promise<void>) => Promise<void>,
  ): Promise<T> {
    if (this.#waiting.size === 0 && this.#maySend()) return send(this.#markSent(place));
    this.#waiting.add(place);
    this.#advanceSoon();
    return new Promise((resolve, reject) => {
      const ready = new Promise<void>((begin) => {
        place.send = shortLived(() => {
          begin();
          try {
            resolve(send(this.#markSent(place)));
          } catch (error) {
            reject(toError(error));
          }
        });
      });
      bound(ready).catch((error: Error) => {
        // Once it is sent, only the response can say what became of it.
        if (place.send !== null) reject(error);
        place.send = null;
      });
    });
  }

  /** Takes back a call that must be sent again, or later. It holds up all later ones until then. */
  takeBack(place: CallPlace): void {
    this.leave(place);
    this.#waiting.add(place);
    this.#hasReturns = true;
  }

  /** Ends a call's place. Idempotent. */
  leave(place: CallPlace): void {
    this.#sent.delete(place);
    if (this.#lastSent === place) this.#lastSent = null;
    if (this.#waiting.size === 0) return;
    this.#waiting.delete(place);
    this.#advanceSoon();
  }

  #maySend(): boolean {
    return this.#sent.size === 0 || !this.#isLocal();
  }

  #markSent(place: CallPlace): number {
    const follows = this.#lastSent?.number ?? 0;
    place.send = null;
    this.#sent.add((this.#lastSent = place));
    return follows;
  }

  #advanceSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    inMicrotask(() => {
      this.#isDue = false;
      this.#advance();
    });
  }

  #advance(): void {
    if (this.#hasReturns) {
      const sorted = [...this.#waiting].sort((a, b) => a.number - b.number);
      // Those that were sent after a call that came back are about to come back too.
      for (const { number } of this.#sent) if (number > (sorted[0]?.number ?? Infinity)) return;
      this.#waiting = new Set(sorted);
      this.#hasReturns = false;
    }
    for (const place of this.#waiting) {
      if (place.send === null || this.#hasReturns || !this.#maySend()) return;
      this.#waiting.delete(place);
      place.send();
    }
  }
}
