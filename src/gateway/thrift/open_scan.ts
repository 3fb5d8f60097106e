/** A scan that a client reads page by page. */
import type { Result, Scanner } from '../../model/index.ts';
import { Pace } from './pace.ts';
import type { Env } from '../../io/index.ts';

/** Results of one fetch: few enough that other requests do not wait long. */
const FETCH_RESULTS_MAX = 5000;

export class OpenScan {
  /** Thrift 1: whether rows have their columns as a list rather than a map. */
  readonly sortsColumns: boolean;
  readonly #scanner: Scanner;
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  #failure: { readonly error: unknown } | null = null;

  constructor(scanner: Scanner, env: Pick<Env, 'clock' | 'timers'>, sortsColumns = false) {
    this.#scanner = scanner;
    this.#env = env;
    this.sortsColumns = sortsColumns;
  }

  /**
   * Returns `count` results; fewer at the end, or once they have `bytesMax`. After a failure every
   * call throws it again, because an empty page would tell the client that it has all rows.
   */
  async next(count: number, bytesMax: number): Promise<Result[]> {
    if (this.#failure !== null) throw this.#failure.error;
    const page: Result[] = [];
    const pace = new Pace(this.#env);
    try {
      for (let bytes = 0; page.length < count && bytes < bytesMax;) {
        if (page.length > 0) await pace.pause();
        const wanted = Math.min(count - page.length, FETCH_RESULTS_MAX);
        const results = await this.#scanner.nextBatch(wanted);
        if (results.length === 0) break;
        for (const result of results) {
          page.push(result);
          bytes += result.packed.length;
        }
      }
    } catch (error) {
      this.#failure = { error };
      throw error;
    }
    return page;
  }

  close(): Promise<void> {
    return this.#scanner.close();
  }
}
