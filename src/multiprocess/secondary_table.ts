/**
 * The reads that a secondary answers. They are short, because a secondary ends with the holder's
 * next flush, and only the holder can keep the files of a long read.
 */
import type { Peeked, ScanRequest } from '../base/calls/index.ts';
import type { ReadSpec, Result, SteadyReads } from '../base/model/index.ts';
import { Caller, ReadPointReads, checkUserTable } from '../core/engine/index.ts';
import type { Secondary } from '../core/engine/index.ts';
import type { LocalTable } from '../client/index.ts';
import type { MissAccount } from './miss_accounts.ts';

/** A local read has fewer rows than this, or fewer entries of an index. */
const ROWS_LIMIT = 256;
/** It has no stack of its own, which would cost more than the read. */
const TOO_LONG = new RangeError('the read is too long for a secondary');

/** A scan that turns out long is read twice. So many after it are tried only if their limit is low. */
const SCANS_TO_SKIP = 16;

/** What the reads of one secondary have learned about the caller's scans. */
export interface ScanRecord {
  scansToSkip: number;
}

export class SecondaryTable implements LocalTable {
  readonly #record: ScanRecord;
  readonly #account: MissAccount;
  readonly #engine: Secondary['engine'];
  readonly #name: string;

  /** Throws TableNotFoundException for a system table. */
  constructor(engine: Secondary['engine'], name: string, record: ScanRecord, account: MissAccount) {
    this.#account = account;
    this.#record = record;
    this.#engine = engine;
    this.#name = checkUserTable(name);
  }

  get(row: Uint8Array, spec: ReadSpec): Result | null | Promise<Result | null> {
    this.#account.earn(1);
    return this.#get(row, spec);
  }

  #get(row: Uint8Array, spec: ReadSpec): Result | null | Promise<Result | null> {
    return this.#engine.reads.getPresent(this.#name, row, spec);
  }

  getMany(rows: readonly Uint8Array[], spec: ReadSpec): Promise<(Result | null)[]> {
    if (rows.length >= ROWS_LIMIT) throw TOO_LONG;
    this.#account.earn(rows.length);
    return Promise.all(rows.map(async (row) => this.#get(row, spec)));
  }

  async scan(request: ScanRequest): Promise<Result[]> {
    const record = this.#record;
    if (request.spec.limit > ROWS_LIMIT && record.scansToSkip > 0) {
      record.scansToSkip--;
      throw TOO_LONG;
    }
    const scanner = new Caller({ engine: this.#engine }, 0).scan(this.#name, request);
    try {
      const results = await scanner.withResults('encoded').fetch(ROWS_LIMIT);
      if (!scanner.hasEnded) {
        record.scansToSkip = SCANS_TO_SKIP;
        throw TOO_LONG;
      }
      this.#account.earn(results?.length ?? 0);
      return results ?? [];
    } finally {
      scanner.close();
    }
  }

  peek(request: ScanRequest, limit: number): Peeked | null {
    const most = Math.min(limit, request.spec.limit);
    if (most >= ROWS_LIMIT) return null;
    const all = new Caller({ engine: this.#engine }, 0).peek(this.#name, request, most);
    if (all !== null) this.#account.earn(all.results.length);
    return all;
  }

  async withSteadyReads<T>(read: (reads: SteadyReads) => T | Promise<T>): Promise<T> {
    const reads = new ReadPointReads(this.#engine, this.#name);
    let entries = 0;
    try {
      const result = await read({
        getMany: (rows, options) => reads.getMany(rows, options),
        async scan(options) {
          const found = await reads.scan(options);
          if ((entries += found.length) >= ROWS_LIMIT) throw TOO_LONG;
          return found;
        },
        release: () => undefined,
      });
      this.#account.earn(entries);
      return result;
    } finally {
      reads.release();
    }
  }
}
