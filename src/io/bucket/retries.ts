/**
 * The deadlines and retries of every request to a bucket. A request may arrive several times.
 *
 * A client cannot tell a lost request from a slow server, or from an upload that is still in the
 * network's buffers. So a silent request is sent again early, but the first one is not ended.
 */
import type { Env, Timer, Timers } from '../env.ts';
import { untilAborted } from './bucket.ts';

export const STALL_MS = 20_000;
export const ATTEMPTS = 3;
/** The silences, as shares of `stallMs`, after which an attempt sends another copy of its request. */
const COPY_AFTER: readonly number[] = [0.1, 0.2];
/** The copy of a large upload halves the speed of a slow original, so there is one, and later. */
const COPY_UPLOAD_AFTER: readonly number[] = [0.3];
/** An attempt gets another `stallMs` for each so many bytes that its copies have sent together. */
const BYTES_PER_STALL: number = 2 << 20;
/** How long a request is repeated after its first failure, however many attempts that takes. */
const PATIENCE_MS = 10_000;
const PAUSE_MS_FIRST = 100;
const PAUSE_MS_MAX = 1000;

/** `busy`: the server asks for patience. `broken`: no whole reply came. `final`: no retry helps. */
export type FailureKind = 'busy' | 'broken' | 'final';

/** Broken connections in a row. Requests share its patience, or each would wait for as long again. */
export class Outage {
  #startMs = 0;
  #lastMs = -Infinity;

  /** Records a broken connection, and returns the time at which its outage began. */
  extend(nowMs: number): number {
    if (nowMs - this.#lastMs > PATIENCE_MS) this.#startMs = nowMs;
    this.#lastMs = nowMs;
    return this.#startMs;
  }

  end(): void {
    this.#lastMs = -Infinity;
  }
}

interface RetryOptions {
  readonly classify: (error: unknown) => FailureKind;
  /** Is shared by the requests to one server. */
  readonly outage?: Outage;
  /** Ends the request at once, with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** The silence that ends an attempt. */
  readonly stallMs?: number;
  readonly attempts?: number;
}

/** One copy of a request on the network. */
export interface Transmission {
  /** Is aborted when the copy is no longer needed. The copy that succeeds is left to its caller. */
  readonly controller: AbortController;
  /** Reports that bytes have moved. An upload passes the number that it has sent so far. */
  readonly onProgress: (sentBytes?: number) => void;
}

type Send<T> = (transmission: Transmission) => Promise<T>;

export class StalledError extends Error {
  readonly code = 'ETIMEDOUT';
}

/** Returns the first result of `send`. Throws its last error, StalledError, or the signal's reason. */
export async function sendWithRetries<T>(
  { timers, clock, random }: Pick<Env, 'timers' | 'clock' | 'random'>,
  {
    classify,
    outage = new Outage(),
    signal,
    stallMs = STALL_MS,
    attempts = ATTEMPTS,
  }: RetryOptions,
  send: Send<T>,
): Promise<T> {
  let failedMs: number | undefined;
  for (let count = 1; ; count++) {
    const attempt = new Attempt(timers, stallMs, send);
    try {
      const result = await untilAborted(signal, () => attempt.run());
      outage.end();
      return result;
    } catch (error) {
      signal?.throwIfAborted();
      const kind = error instanceof StalledError ? 'broken' : classify(error);
      if (kind !== 'broken') outage.end();
      if (kind === 'final') throw error;
      const nowMs = clock.monotonicMs();
      failedMs ??= nowMs;
      const sinceMs = kind === 'broken' ? Math.min(failedMs, outage.extend(nowMs)) : failedMs;
      if (count >= attempts && nowMs - sinceMs >= PATIENCE_MS) throw error;
    } finally {
      attempt.end();
    }
    const pauseMs = Math.min(PAUSE_MS_FIRST * 2 ** (count - 1), PAUSE_MS_MAX);
    await pause(timers, 0.75 * pauseMs + random.int(pauseMs / 2), signal);
  }
}

function pause(timers: Timers, ms: number, signal: AbortSignal | undefined): Promise<void> {
  let timer: Timer | undefined;
  const sleep = (): Promise<void> => new Promise((wake) => (timer = timers.after(ms, wake, true)));
  return untilAborted(signal, sleep).finally(() => timer?.cancel());
}

/** The copies of a request that race each other. It fails when all have failed or are silent. */
class Attempt<T> {
  readonly #timers: Timers;
  readonly #stallMs: number;
  readonly #send: Send<T>;
  /** Oldest first. */
  readonly #running: AbortController[] = [];
  #sentCount = 0;
  #sentBytes = 0;
  #timer: Timer | null = null;
  #resolve!: (result: T) => void;
  #reject!: (error: unknown) => void;

  constructor(timers: Timers, stallMs: number, send: Send<T>) {
    this.#timers = timers;
    this.#stallMs = stallMs;
    this.#send = send;
  }

  run(): Promise<T> {
    return new Promise((resolve, reject) => {
      [this.#resolve, this.#reject] = [resolve, reject];
      void this.#transmit();
    });
  }

  end(): void {
    this.#timer?.cancel();
    this.#abortFrom(0);
  }

  async #transmit(): Promise<void> {
    const controller = new AbortController();
    this.#running.push(controller);
    this.#sentCount++;
    this.#awaitSilence();
    let reportedBytes = 0;
    const onProgress = (sentBytes = reportedBytes): void => {
      const index = this.#running.indexOf(controller);
      if (index < 0) return;
      // This copy is alive, so later ones would only take its bandwidth.
      this.#abortFrom(index + 1);
      this.#sentBytes += sentBytes - reportedBytes;
      reportedBytes = sentBytes;
      this.#awaitSilence();
    };
    try {
      const result = await this.#send({ controller, onProgress });
      if (!this.#remove(controller)) return;
      this.end();
      this.#resolve(result);
    } catch (error) {
      // A server may refuse a copy because it is still working on the original.
      if (this.#remove(controller) && this.#running.length === 0) this.#reject(error);
    }
  }

  #awaitSilence(): void {
    const share = (this.#sentBytes > 0 ? COPY_UPLOAD_AFTER : COPY_AFTER)[this.#sentCount - 1];
    const ms = this.#stallMs * (share ?? 1 + this.#sentBytes / BYTES_PER_STALL);
    const onSilence = (): void =>
      share === undefined ? this.#reject(new StalledError()) : void this.#transmit();
    this.#timer?.cancel();
    this.#timer = this.#timers.after(ms, onSilence, true);
  }

  /** Returns false if the copy has been aborted. */
  #remove(controller: AbortController): boolean {
    const index = this.#running.indexOf(controller);
    if (index >= 0) this.#running.splice(index, 1);
    return index >= 0;
  }

  #abortFrom(index: number): void {
    for (const controller of this.#running.splice(index)) controller.abort();
  }
}
