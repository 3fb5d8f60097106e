/**
 * Decides when a caller opens a secondary for local reads. It needs a new offer from the holder
 * after each flush, which may cost more than the local reads save. The budget counts in calls to
 * the holder: each local read saves one, and each offer costs several. So a caller that gains
 * nothing from its secondaries also loses little.
 */

/** A new replica costs about as much as this many calls, and its next secondary as much as these. */
const REPLICA_CALLS = 256;
const RENEWAL_CALLS = 48;
/** So many bytes of an offer's tables cost one call more, with the readers that follow. */
const OFFER_BYTES_PER_CALL = 128;
/** A renewal that local reads have not paid for adds this share to the cost of the calls before it. */
const RISKED_SHARE = 1 / 8;
/** Savings pay for so many renewals in a row, as for a flush and the compaction that follows it. */
const SAVED_RENEWALS_MAX = 4;
const WAIT_CALLS_MAX = 65_536;

export class OpenBudget {
  /** The price of the tables in the last offer that had all, and in the last one that had not. */
  #allTablesCalls = 0;
  #changesCalls = 0;
  #savedCalls = 0;
  /** The last wait for a new replica, which doubles after each failure. */
  #backoffCalls = REPLICA_CALLS;
  #callsToWait = REPLICA_CALLS;

  /** Counts calls to the holder. Returns whether it is time to ask for an offer. */
  count(calls: number): boolean {
    return (this.#callsToWait -= calls) <= 0;
  }

  offered(tableBytes: number, hasAllTables: boolean): void {
    if (hasAllTables) this.#allTablesCalls = tableBytes / OFFER_BYTES_PER_CALL;
    else this.#changesCalls = tableBytes / OFFER_BYTES_PER_CALL;
  }

  /** Notes that an install has ended a secondary, after so many local reads. */
  retired(reads: number): void {
    const price = RENEWAL_CALLS + this.#changesCalls;
    const saved = Math.min(this.#savedCalls + reads, SAVED_RENEWALS_MAX * price) - price;
    this.#savedCalls = Math.max(saved, 0);
    this.#callsToWait = Math.max(-saved, 0) / RISKED_SHARE;
    if (reads >= REPLICA_CALLS) this.#backoffCalls = REPLICA_CALLS;
  }

  /** Notes that there was no offer, or that a replica could not go on. */
  failed(): void {
    this.#backoffCalls = Math.min(2 * this.#backoffCalls, WAIT_CALLS_MAX);
    this.#callsToWait = this.#backoffCalls + this.#allTablesCalls;
  }

  /** Notes that the replica was given up without a failure. */
  reset(): void {
    this.#backoffCalls = REPLICA_CALLS;
    this.#callsToWait = REPLICA_CALLS + this.#allTablesCalls;
  }
}
