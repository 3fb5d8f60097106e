/**
 * One long poll for all followers of a connection. A poll for each would use up the server's limit
 * of unanswered calls, and the connection's other calls would wait.
 */
import type { ReadyFeeds } from '../../protocol/cellar/index.ts';

/** Calls the server's `feedWait`. */
type Poll = () => Promise<ReadyFeeds>;

export class FeedWaits {
  /** The feeds that the server has yet to report. */
  readonly #quiet = new Set<string>();
  /** Those of them whose consumers wait. */
  readonly #waiting = new Map<string, () => void>();
  #isPolling = false;
  /** A failed poll may still run on the server, and take reports until the next one arrives. */
  #mayHaveMissed = false;
  /** Of the last poll. It changes with the socket, whose feeds are then lost. */
  #idPrefix = '';

  /** Must precede each request for a page, because the report may overtake the page. */
  expect(id: string): void {
    this.#quiet.add(id);
  }

  /** Resolves when the feed may have a page or has failed. Never rejects. */
  wait(id: string, poll: Poll): Promise<void> {
    if (!this.#quiet.has(id)) return Promise.resolve();
    const woken = new Promise<void>((resolve) => this.#waiting.set(id, resolve));
    if (!this.#isPolling) void this.#run(poll);
    return woken;
  }

  /** Ends the feed's wait, and forgets the feed. */
  wake(id: string): void {
    this.#quiet.delete(id);
    this.#waiting.get(id)?.();
    this.#waiting.delete(id);
  }

  async #run(poll: Poll): Promise<void> {
    this.#isPolling = true;
    try {
      while (this.#waiting.size > 0) {
        const { idPrefix, ids } = await poll();
        for (const id of ids) this.wake(id);
        if (idPrefix === this.#idPrefix && !this.#mayHaveMissed) continue;
        this.#idPrefix = idPrefix;
        for (const id of this.#quiet) {
          if (this.#mayHaveMissed || !id.startsWith(idPrefix)) this.wake(id);
        }
        this.#mayHaveMissed = false;
      }
    } catch {
      this.#mayHaveMissed = true;
      // Each feed meets the failure again in its own call, under its own limits.
      for (const id of this.#quiet) this.wake(id);
    }
    this.#isPolling = false;
  }
}
