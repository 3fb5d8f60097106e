/**
 * The one cell in which the processes of a failover oracle keep the lease and the reserved window.
 * It changes only by `checkAndMutate` on its whole value, and no value is ever written twice.
 *
 * On disk: row `oracle`, column `s:lease`, JSON of format 1 (see `encode`).
 */
import type { Clock } from '../../io/index.ts';
import type { OracleRecord } from '../manifest/index.ts';
import { TsoStateLost } from '../../base/model/index.ts';
import type { PortableTable } from '../../base/model/index.ts';
import { FRESH_ORACLE, checkRecord } from './calibration.ts';

export const LEASE_FAMILY = 's';
const ROW = 'oracle';
const COLUMN = `${LEASE_FAMILY}:lease`;
const FORMAT = 1;

/** A process that holds the lease or may take it. */
export interface LeaseHolder {
  /** New at each start of a process. */
  readonly id: string;
  /** Where the others reach its HTTP API. */
  readonly url: string;
  /** The others take over when the cell has not changed for this long. */
  readonly leaseMs: number;
}

interface MasterLease {
  /** Grows by one at each takeover. */
  readonly term: number;
  /** Null after the master has resigned. */
  readonly holder: LeaseHolder | null;
  readonly oracle: OracleRecord;
}

export interface StoredLease extends MasterLease {
  /** The cell timestamp, which grows with each write. */
  readonly version: number;
  /** The cell's value; null while there is no cell. */
  readonly text: string | null;
}

/** The state before the lease cell is first written. */
export const NO_LEASE: StoredLease = {
  term: 0,
  holder: null,
  oracle: FRESH_ORACLE,
  version: 0,
  text: null,
};

export class LeaseRow {
  readonly #table: PortableTable;
  readonly #clock: Clock;
  readonly #onSeen: (lease: StoredLease) => void;
  #version = 0;

  /** `onSeen` gets each state that is read or written, oldest first. */
  constructor(table: PortableTable, clock: Clock, onSeen: (lease: StoredLease) => void) {
    this.#table = table;
    this.#clock = clock;
    this.#onSeen = onSeen;
  }

  /** Throws TsoStateLost if the cell is unreadable, or gone or older than one seen before. */
  async read(): Promise<StoredLease> {
    const known = this.#version;
    const text = (await this.#table.get(ROW, { columns: [COLUMN] }))?.text(COLUMN) ?? null;
    const lease = text === null ? NO_LEASE : decode(text);
    if (lease === null) {
      throw this.#lost(`is not a lease of format ${FORMAT}`, 'name another table');
    }
    if (lease.version < known) {
      throw this.#lost(
        'was deleted or replaced by an older one',
        'restart every process with a --tso-floor above the last TSO given',
      );
    }
    return this.#see(lease);
  }

  /**
   * Returns the new state, or null if the cell no longer is `old`. If it throws, the write may have
   * been applied or may still be, but not after another write has replaced `old`.
   */
  async replace(old: StoredLease, lease: MasterLease): Promise<StoredLease | null> {
    // With the region server's own timestamp, a clock that is behind could hide the write.
    const version = Math.max(old.version + 1, this.#clock.nowMs());
    const text = encode(lease, version);
    const { processed } = await this.#table.checkAndMutate(
      ROW,
      { column: COLUMN, value: old.text },
      { put: ROW, values: { [COLUMN]: text }, options: { ts: version, durability: 'FSYNC_WAL' } },
    );
    return processed ? this.#see({ ...lease, version, text }) : null;
  }

  #see(lease: StoredLease): StoredLease {
    if (lease.version >= this.#version) {
      this.#version = lease.version;
      this.#onSeen(lease);
    }
    return lease;
  }

  #lost(what: string, remedy: string): TsoStateLost {
    return new TsoStateLost(
      `the oracle's state (table ${this.#table.name}, row ${ROW}, column ${COLUMN}) ${what}; ${remedy}`,
    );
  }
}

interface LeaseJson {
  readonly format: number;
  readonly version: number;
  readonly term: number;
  readonly holder: LeaseHolder | null;
  readonly windowEndMs: number;
  readonly external: boolean;
  readonly cleanCursor: string | null;
}

function encode({ term, holder, oracle }: MasterLease, version: number): string {
  const { windowEndMs, external } = oracle;
  const cleanCursor = oracle.cleanCursor?.toString() ?? null;
  const json = { format: FORMAT, version, term, holder, windowEndMs, external, cleanCursor };
  return JSON.stringify(json satisfies LeaseJson);
}

/** Returns null for anything that `encode` cannot have written. */
function decode(text: string): StoredLease | null {
  try {
    const json = JSON.parse(text) as LeaseJson;
    const { version, term, holder, windowEndMs, external } = json;
    const numbers = [version, term, windowEndMs, holder === null ? 0 : holder.leaseMs];
    if (json.format !== FORMAT || !numbers.every(Number.isSafeInteger)) return null;
    if (typeof external !== 'boolean' || (holder !== null && !URL.canParse(holder.url)))
      return null;
    const cleanCursor = json.cleanCursor === null ? null : BigInt(json.cleanCursor);
    const oracle = checkRecord({ ...FRESH_ORACLE, windowEndMs, external, cleanCursor }, true);
    return { term, holder, oracle, version, text };
  } catch {
    return null;
  }
}
