/**
 * Sends a table's reads to the holder while they keep missing the caller's cache, because the holder
 * may have their blocks. An account counts in calls: a local read earns the call that it saves, and
 * a miss costs the read of its block. While an account is in debt, its reads go to the holder.
 *
 * A table has one account for single rows and one for all other reads. A call for one row costs
 * about as much as a miss, but a list can miss for each of its rows.
 */

/** A call costs once more for so many rows. */
const ROWS_PER_CALL = 8;
/** The read of a block from the system's page cache, and the bytes that cost one call more. */
const BLOCK_CALLS = 1 / 8;
const PLAIN_BYTES_PER_CALL = 64 * 1024;
const DECOMPRESSED_BYTES_PER_CALL = 6 * 1024;
/** A read in the holder repays this share of its cost, so a new set of hot rows gets into the cache. */
const REPAID_SHARE = 1 / 8;
/** About one filling of the cache. It bounds credit and debt, and the tables share it as a start. */
const BALANCE_MAX = 4096;
const TABLES_MAX = 4096;

export class MissAccount {
  balance = 0;
  /** The calls that the last local read has saved. */
  #saved = 1;

  /** Returns whether a read may be local. If not, it counts as one in the holder. */
  admits(): boolean {
    if (this.balance >= 0) return true;
    this.balance += REPAID_SHARE * this.#saved;
    return false;
  }

  /** Counts a local read. */
  earn(rows: number): void {
    this.#saved = 1 + rows / ROWS_PER_CALL;
    this.balance = Math.min(this.balance + this.#saved, BALANCE_MAX);
  }
}

interface TableAccounts {
  readonly ofRow: MissAccount;
  readonly ofOthers: MissAccount;
  /** A miss does not name its read, so the table's last local read pays for it. */
  payer: MissAccount;
}

export class MissAccounts {
  readonly #tables = new Map<string, TableAccounts>();
  /** Pays for the first misses, which no read has earned yet. */
  #reserve = BALANCE_MAX;

  /**
   * Returns the account of a read that may be local. Returns null, and counts the read as one in the
   * holder, if that account is in debt. `table` is a canonical name.
   */
  admit(table: string, isOfRow: boolean): MissAccount | null {
    let accounts = this.#tables.get(table);
    if (accounts === undefined) {
      if (this.#tables.size === TABLES_MAX) this.#tables.clear();
      const ofRow = new MissAccount();
      this.#tables.set(table, (accounts = { ofRow, ofOthers: new MissAccount(), payer: ofRow }));
    }
    const account = isOfRow ? accounts.ofRow : accounts.ofOthers;
    return account.admits() ? (accounts.payer = account) : null;
  }

  charge(table: string, plainBytes: number, wasCompressed: boolean): void {
    const account = this.#tables.get(table)?.payer;
    if (account === undefined) return;
    const bytesPerCall = wasCompressed ? DECOMPRESSED_BYTES_PER_CALL : PLAIN_BYTES_PER_CALL;
    const balance = account.balance - BLOCK_CALLS - plainBytes / bytesPerCall;
    const granted = Math.min(Math.max(-balance, 0), this.#reserve);
    this.#reserve -= granted;
    account.balance = Math.max(balance + granted, -BALANCE_MAX);
  }
}
