/**
 * Lets a store take one incremental backup at a time for each target. A backup excludes the others
 * from the choice of its parent until it is recorded. Two backups with one parent would fork the
 * chain, and a merge that sees only one of them would orphan the other.
 */
import { KeyedMutex, within } from '../../../io/index.ts';
import type { Timers } from '../../../io/index.ts';
import { InterruptedIOException } from '../../../base/model/index.ts';

const STOP_POLL_MS = 100;

interface BackupRequest {
  /** The one name of the target, however its path was spelled. */
  readonly target: string;
  /** Ends the wait in the queue. */
  readonly isStopped?: (() => boolean) | undefined;
  /** Returns whether a caller is blocked until this backup has been taken. */
  readonly isUrgent?: () => boolean;
  /** Is called repeatedly while the request waits. */
  readonly onWait?: () => void;
}

export class BackupQueue {
  readonly #timers: Timers;
  readonly #mutex = new KeyedMutex();
  readonly #requests = new Set<BackupRequest>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Runs `backUp` after the earlier requests. Throws its error, or InterruptedIOException. */
  async run<T>(request: BackupRequest, backUp: () => Promise<T>): Promise<T> {
    let release!: () => void;
    const released = new Promise<void>((resolve) => (release = resolve));
    const granted = new Promise<boolean>((grant) => {
      void this.#mutex.run(request.target, () => {
        grant(true);
        return released;
      });
    });
    this.#requests.add(request);
    try {
      while (!(await within(this.#timers, STOP_POLL_MS, granted, false))) {
        if (request.isStopped?.() === true) throw new InterruptedIOException('interrupted');
        request.onWait?.();
      }
      return await backUp();
    } finally {
      this.#requests.delete(request);
      release();
    }
  }

  /** Returns whether an urgent backup to the target is under way or queued. */
  isUrgent(target: string): boolean {
    return [...this.#requests].some((one) => one.target === target && one.isUrgent?.() === true);
  }
}
