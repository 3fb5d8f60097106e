/**
 * A scan that a client reads page by page. While the client decodes a large page, the next is read
 * and encoded, so that the two work at the same time. A scan reads one snapshot, so this changes
 * no result.
 */
import type { Hold, Pool } from '../../memory/index.ts';
import { yieldToLoop } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import type { Result, Scanner } from '../../../base/model/index.ts';
import { written } from './codecs.ts';
import type { Codec } from './codecs.ts';
import { Pace } from './pace.ts';
import { T_LIST } from './protocols.ts';
import type { Protocol } from './protocols.ts';
import { Output } from './transports.ts';

/** Results of one fetch: few enough that other requests do not wait long. */
const FETCH_RESULTS_MAX = 5000;
/** A client that asks for fewer results often wants no second page. */
const AHEAD_RESULTS_MIN = 256;
const AHEAD_BYTES_MAX = 1024 * 1024;
/** A page is held as results and encoded. It counts as this much until its size is known. */
const AHEAD_RESERVED_BYTES = 2 * AHEAD_BYTES_MAX;
/** Of all scans of a gateway. */
const AHEAD_PAGES_MAX = 16;
/** Space before an encoded page for the start of its reply, which has at most 33 bytes. */
const HEADROOM_BYTES = 64;

export type ResultsCodec = Codec<unknown, readonly Result[]>;

export interface Page {
  readonly results: readonly Result[];
  readonly codec: ResultsCodec;
  /** The results as this writer encodes them, after the headroom. A reply consumes them. */
  readonly encoded?: { readonly Writer: Protocol['Writer']; readonly output: Output };
}

/** A scanner may be continued on a connection with another protocol. */
export const PAGE: Codec<never, Page> = written(T_LIST, (writer, { results, codec, encoded }) => {
  if (encoded?.Writer !== writer.constructor) codec.write(writer, results);
  else writer.trans.adopt(encoded.output, HEADROOM_BYTES);
});

export interface ScanDependencies {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  /** The scans of the gateway that hold a page ahead. */
  readonly scansAhead: Set<OpenScan>;
  /** Counts those pages in the request memory. */
  readonly aheadPool: Pool;
}

/** Calls must not overlap. */
export class OpenScan {
  /** For the slow log. */
  readonly table: string;
  readonly #scanner: Scanner;
  readonly #codec: ResultsCodec;
  readonly #env: ScanDependencies['env'];
  readonly #scansAhead: Set<OpenScan>;
  readonly #pool: Pool;
  /** Counts a page from when it is read ahead until the client has asked for all of it. */
  readonly #hold: Hold;
  /** Null inside if reading it has failed. */
  #ahead: Promise<Page | null> | null = null;
  /** Results that were read ahead, when the client then asked for another number. */
  #left: Result[] = [];
  #failure: { readonly error: unknown } | null = null;

  constructor(
    scanner: Scanner,
    codec: ResultsCodec,
    { env, scansAhead, aheadPool }: ScanDependencies,
    table: string,
  ) {
    this.table = table;
    this.#scanner = scanner;
    this.#codec = codec;
    this.#env = env;
    this.#scansAhead = scansAhead;
    this.#pool = aheadPool;
    this.#hold = aheadPool.hold();
  }

  /**
   * Returns `count` results; fewer at the end, or once they have `bytesMax`. With a `Writer`, it
   * may read ahead. After a failure every call throws it again, because an empty page would tell
   * the client that it has all rows.
   */
  async next(count: number, bytesMax: number, Writer?: Protocol['Writer']): Promise<Page> {
    let page = await this.#ahead;
    this.#ahead = null;
    if (page?.results.length !== count) {
      if (page !== null) this.#left = [...page.results];
      page = await this.#read(count, bytesMax);
    }
    if (this.#left.length > 0) return page;
    this.#releasePage();
    const isWorthwhile = page.results.length === count && count >= AHEAD_RESULTS_MIN;
    const fits =
      this.#scansAhead.size < AHEAD_PAGES_MAX && this.#pool.freeBytes >= AHEAD_RESERVED_BYTES;
    if (Writer !== undefined && isWorthwhile && fits) {
      this.#hold.set(AHEAD_RESERVED_BYTES);
      this.#scansAhead.add(this);
      this.#ahead = this.#readAhead(count, Math.min(bytesMax, AHEAD_BYTES_MAX), Writer);
    }
    return page;
  }

  #releasePage(): void {
    this.#scansAhead.delete(this);
    this.#hold.set(0);
  }

  async #readAhead(
    count: number,
    bytesMax: number,
    Writer: Protocol['Writer'],
  ): Promise<Page | null> {
    // The current page is sent first.
    await yieldToLoop(this.#env.timers);
    try {
      const page = await this.#read(count, bytesMax);
      this.#hold.set(page.results.reduce((sum, { packed }) => sum + packed.length, 0));
      if (page.results.length < count) return page;
      const output = new Output();
      output.at = HEADROOM_BYTES;
      page.codec.write(new Writer(output), page.results);
      this.#hold.set(this.#hold.bytes + output.at);
      return { ...page, encoded: { Writer, output } };
    } catch (error) {
      this.#failure = { error };
      this.#releasePage();
      return null;
    }
  }

  async #read(count: number, bytesMax: number): Promise<Page> {
    if (this.#failure !== null) throw this.#failure.error;
    const results: Result[] = [];
    const pace = new Pace(this.#env);
    try {
      for (let bytes = 0; results.length < count && bytes < bytesMax;) {
        if (results.length > 0) await pace.pause();
        const wanted = Math.min(count - results.length, FETCH_RESULTS_MAX);
        const more =
          this.#left.length > 0
            ? this.#left.splice(0, wanted)
            : await this.#scanner.nextBatch(wanted);
        if (more.length === 0) break;
        for (const result of more) {
          results.push(result);
          bytes += result.packed.length;
        }
      }
    } catch (error) {
      this.#failure = { error };
      throw error;
    }
    return { results, codec: this.#codec };
  }

  async close(): Promise<void> {
    await this.#ahead;
    this.#releasePage();
    await this.#scanner.close();
  }
}
