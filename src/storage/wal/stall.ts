/**
 * Retries a write of the WAL that has found the disk full. Segments are filled with zeros in
 * advance, but that reserves no space on a file system that copies on write, such as btrfs or ZFS.
 *
 * The batch cannot be refused: its commits are in the memstores, and those with `ASYNC_WAL` are
 * acknowledged. It is therefore written again, with the same bytes at the same offset, until that
 * succeeds. A crash meanwhile leaves a torn tail, as during any write. Unlike a failed sync, a failed
 * write leaves no doubt about the bytes before it.
 */
import { DiskFullException } from '../../io/index.ts';
import type { Timers } from '../../io/index.ts';

const RETRY_MS = 250;

interface StallDependencies {
  readonly timers: Timers;
  /** Runs the first attempt, and may free space for it. */
  readonly withReserve: (write: () => Promise<void>) => Promise<void>;
  /** Called after each failed attempt, unless it is the last. */
  readonly refuse: (error: DiskFullException) => void;
}

export class Stall {
  /** The error of the last attempt; null unless a batch waits for space, or was given up. */
  error: DiskFullException | null = null;
  isGivenUp = false;
  readonly #deps: StallDependencies;
  #mayWait = true;
  #wake: (() => void) | null = null;

  constructor(deps: StallDependencies) {
    this.#deps = deps;
  }

  /**
   * Repeats a write that has failed with `cause`. Throws any error but DiskFullException, and that
   * too after `stopWaiting`.
   */
  async retry(cause: unknown, write: () => Promise<void>): Promise<void> {
    if (!(cause instanceof DiskFullException)) throw cause;
    this.error = cause;
    for (let isFirst = true; ; isFirst = false) {
      const isLast = !this.#mayWait;
      try {
        await (isFirst || isLast ? this.#deps.withReserve(write) : write());
        this.error = null;
        return;
      } catch (error) {
        if (!(error instanceof DiskFullException)) throw error;
        this.error = error;
        this.isGivenUp = isLast;
        if (isLast) throw error;
        this.#deps.refuse(error);
      }
      if (this.#mayWait) await this.#pause();
    }
  }

  /** Makes the next attempt now, so that no caller is refused after space was freed. */
  hurry(): void {
    this.#wake?.();
  }

  /** Gives a write that lacks space, now or later, one last attempt. */
  stopWaiting(): void {
    this.#mayWait = false;
    this.hurry();
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = (): void => {
        this.#wake = null;
        timer.cancel();
        resolve();
      };
      // The process stays alive, as for any write that is under way.
      const timer = this.#deps.timers.after(RETRY_MS, this.#wake, true);
    });
  }
}
