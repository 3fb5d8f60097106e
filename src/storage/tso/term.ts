/**
 * One master's term. Its writes to the lease cell persist the oracle's state and prove that it is
 * still the master.
 */
import { Mutex } from '../../io/index.ts';
import type { OracleRecord } from '../manifest/index.ts';
import { TsoNotCalibrated } from '../../base/model/index.ts';
import type { LeaseHolder, LeaseRow, StoredLease } from './lease_row.ts';
import type { OraclePersistence } from './persistence.ts';

/**
 * This master's own earlier writes can fail the `checkAndMutate` twice: one whose outcome was
 * unknown, and one that was applied late.
 */
const TRIES = 3;

export class Term implements OraclePersistence {
  readonly number: number;
  readonly #row: LeaseRow;
  #stored: StoredLease;
  #holder: LeaseHolder | null;
  #record: OracleRecord;
  /** The write that has not started yet, which callers can still join. */
  #next: Promise<void> | null = null;
  readonly #mutex = new Mutex();

  /** `claimed` is the state that the takeover wrote. */
  constructor(row: LeaseRow, claimed: StoredLease) {
    this.number = claimed.term;
    this.#row = row;
    this.#stored = claimed;
    this.#holder = claimed.holder;
    this.#record = claimed.oracle;
  }

  load(): OracleRecord {
    return this.#record;
  }

  save(record: OracleRecord): Promise<void> {
    this.#record = record;
    return this.confirm();
  }

  /**
   * Renews the lease with a write that starts after this call, so nobody had taken over when the
   * call was made. A read would not prove that: a region server that lost its region during a pause
   * may still answer reads, but its WAL is fenced. Throws TsoNotCalibrated if the term is over, and
   * what the table throws.
   */
  confirm(): Promise<void> {
    this.#next ??= this.#mutex.run(() => {
      this.#next = null;
      return this.#write();
    });
    return this.#next;
  }

  /** Frees the lease, so that the others need not wait for it. Throws as `confirm` does. */
  resign(): Promise<void> {
    this.#holder = null;
    return this.confirm();
  }

  async #write(): Promise<void> {
    for (let tries = 0; tries < TRIES; tries++) {
      const lease = { term: this.number, holder: this.#holder, oracle: this.#record };
      const written = await this.#row.replace(this.#stored, lease);
      if (written !== null) {
        this.#stored = written;
        return;
      }
      const found = await this.#row.read();
      if (found.term !== this.number || found.holder?.id !== this.#stored.holder?.id) break;
      this.#stored = found;
    }
    throw new TsoNotCalibrated(`this process is no longer the master of term ${this.number}`);
  }
}
