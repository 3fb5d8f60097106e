/**
 * Serves a client's fold (a sum or another aggregation) as a scanner. Its pages have aggregated
 * groups in place of rows.
 */
import type { ScanOptions } from '../../base/model/index.ts';
import { parseFoldSpec, type FoldSpec } from '../../base/model/fold_spec.ts';
import { Groups, type FoldStep } from '../../records/types/groups.ts';
import type { Caller } from '../../core/engine/index.ts';
import type { Pool, RequestMemory } from '../memory/index.ts';

/** A step reads about as many rows as a page of a scan, and its groups take no more memory. */
const STEP_PAGES = 8;
const STEP_BYTES = 2 * 1024 * 1024;
/** A client in this process has no timeout and gets no copy, and longer steps spare it their merging. */
const DIRECT_SCALE = 16;

export class FoldPages {
  hasEnded = false;
  readonly #spec: FoldSpec;
  readonly #scan: ReturnType<Caller['fold']>;
  readonly #pool: Pool;
  readonly #scale: number;

  /** Throws IllegalArgumentException. */
  constructor(
    memory: RequestMemory,
    caller: Caller,
    table: string,
    options: ScanOptions,
    sent: unknown,
    isDirect: boolean = false,
  ) {
    this.#scale = isDirect ? DIRECT_SCALE : 1;
    this.#spec = parseFoldSpec(sent);
    this.#scan = caller.fold(table, options, this.#spec);
    this.#pool = memory.pool('scanners');
  }

  /** Takes one step, which ends early if the request memory is used up. Throws as the scan does. */
  async fetch(): Promise<[FoldStep]> {
    const scan = this.#scan;
    const { groups } = scan.fold;
    let countedBytes = 0;
    try {
      for (let page = 0; page < this.#scale * STEP_PAGES && !this.hasEnded; page++) {
        if ((await scan.pages.next()).done === true) this.hasEnded = true;
        this.#pool.add(groups.bytes - countedBytes);
        countedBytes = groups.bytes;
        if (countedBytes >= this.#scale * STEP_BYTES || this.#pool.freeBytes < 0) break;
      }
    } catch (error) {
      // A stored value that does not fit is the caller's RangeError, and no failure of the server.
      if (scan.fold.refusal === null) throw error;
      this.hasEnded = true;
    } finally {
      this.#pool.add(-countedBytes);
    }
    scan.fold.groups = new Groups(this.#spec);
    const { names, numbers, extremes } = groups;
    const { from, entriesFrom } = scan;
    return [{ names, numbers, extremes, from, entriesFrom, refusal: scan.fold.refusal }];
  }

  asOf(): Promise<bigint> {
    return this.#scan.asOf();
  }

  close(): Promise<unknown> {
    this.hasEnded = true;
    return this.#scan.pages.return();
  }
}
