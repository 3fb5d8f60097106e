/** Writes slow requests to a logger, for a server and for an embedded store. */
import type { Clock } from '../../io/index.ts';
import { IllegalArgumentException } from '../model/index.ts';

/** Under overload every request is slow, and logging them all would make it worse. */
const LINES_PER_SECOND_MAX = 10;

interface Warner {
  warn(fields: object, message: string): void;
}

/** Throws IllegalArgumentException unless the option is absent or a threshold. */
export function checkSlowRequestMs(ms: unknown = 0): void {
  if (typeof ms === 'number' && ms >= 0) return;
  throw new IllegalArgumentException('slowRequestMs must be a number of milliseconds, 0 or more');
}

export class SlowLog {
  readonly #clock: Clock;
  readonly #logger: Warner | undefined;
  #second = NaN;
  #lines = 0;
  #unlogged = 0;

  constructor(clock: Clock, logger: Warner | undefined) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Logs a request, or counts it in the next line's `skipped`. */
  write(request: { operation: string; table: string | null; durationMs: number }): void {
    const second = Math.floor(this.#clock.monotonicMs() / 1000);
    if (second !== this.#second) [this.#second, this.#lines] = [second, 0];
    if (++this.#lines > LINES_PER_SECOND_MAX) {
      this.#unlogged++;
      return;
    }
    const skipped = this.#unlogged === 0 ? {} : { skipped: this.#unlogged };
    this.#unlogged = 0;
    const durationMs = Math.round(request.durationMs);
    this.#logger?.warn({ ...request, durationMs, ...skipped }, 'slow request');
  }
}

/** The option `logger` of each connection that has one, for the warnings of the layers above it. */
export const CONNECTION_LOGGERS: WeakMap<object, Warner> = new WeakMap();
