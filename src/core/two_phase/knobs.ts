/** The settings of transactions, named as in Apache Doris and StarRocks. */
import { IllegalArgumentException, resolveSettingUnit } from '../../base/model/index.ts';
import type { TemporalDuration } from '../../base/model/temporal.ts';

/** The settings of two-phase transactions. */
export interface TransactionKnobs {
  /** The most open and prepared transactions in one namespace. Default 10,000. */
  readonly max_running_txn_num_per_db: number;
  /** The most prepared transactions in the server. Default 5000. */
  readonly txn_max_prepared: number;
  /** The maximum size of one transaction. Default 10 GiB. */
  readonly txn_max_bytes: number;
  /** The maximum size of all undecided transactions together. Default 64 GiB. */
  readonly txn_max_staged_bytes: number;
  /** The maximum size of one load. Default 64 MiB. */
  readonly txn_max_request_bytes: number;
  /** The most rows in one load. Default 1,000,000. */
  readonly txn_max_rows_per_request: number;
  /** The seconds allowed from begin to prepare. Default 600. */
  readonly stream_load_default_timeout_second: number;
  /** The seconds allowed after the last load. Default 0: no limit. */
  readonly idle_transaction_timeout: number;
  /** The seconds allowed from prepare to commit or rollback. Default 604,800 (seven days). */
  readonly prepared_transaction_default_timeout_second: number;
  /**
   * The seconds allowed from prepare to commit or rollback for a snapshot transaction, which locks
   * its rows during that time. Default 600.
   */
  readonly txn_snapshot_prepared_timeout_second: number;
  /**
   * Seconds for which the record of a decided transaction is kept. Default 604,800 (seven days).
   */
  readonly label_keep_max_second: number;
  /** The maximum number of records of decided transactions. Default 1,000,000. */
  readonly label_num_threshold: number;
  /** Bytes of cells above which a transaction is staged as files. Default 256 KiB. */
  readonly txn_spill_bytes: number;
  /**
   * Milliseconds that a write waits for a row that a prepared transaction has locked. Default 5000.
   */
  readonly txn_intent_wait_ms: number;
}

/** The settings as a program gives them. */
export type GivenTransactionKnobs = Partial<Omit<TransactionKnobs, 'label_keep_max_second'>> & {
  /** Seconds, or a text with a unit, such as `'7d'`. */
  readonly label_keep_max_second?: number | string | TemporalDuration;
};

export const TRANSACTION_KNOB_DEFAULTS: TransactionKnobs = {
  max_running_txn_num_per_db: 10_000,
  txn_max_prepared: 5_000,
  txn_max_bytes: 10 * 1024 ** 3,
  txn_max_staged_bytes: 64 * 1024 ** 3,
  txn_max_request_bytes: 64 * 1024 ** 2,
  txn_max_rows_per_request: 1_000_000,
  stream_load_default_timeout_second: 600,
  idle_transaction_timeout: 0,
  prepared_transaction_default_timeout_second: 604_800,
  txn_snapshot_prepared_timeout_second: 600,
  label_keep_max_second: 604_800,
  label_num_threshold: 1_000_000,
  txn_spill_bytes: 256 * 1024,
  txn_intent_wait_ms: 5_000,
};

const ZERO_ALLOWED: ReadonlySet<string> = new Set([
  'idle_transaction_timeout',
  'label_keep_max_second',
  'txn_intent_wait_ms',
  'txn_spill_bytes',
]);

/** With defaults filled in. Throws IllegalArgumentException naming the knob. */
export function checkTransactionKnobs(given: GivenTransactionKnobs): TransactionKnobs {
  return Object.entries(given).reduce(
    (knobs, [name, value]) => changeTransactionKnob(knobs, name, resolveSettingUnit(name, value)),
    { ...TRANSACTION_KNOB_DEFAULTS },
  );
}

/** Returns the settings with one changed. Each may change while the store is open. */
export function changeTransactionKnob(
  knobs: TransactionKnobs,
  name: string,
  value: unknown,
): TransactionKnobs {
  checkKnob(name, value);
  return { ...knobs, [name]: value };
}

function checkKnob(name: string, value: unknown): void {
  if (!Object.hasOwn(TRANSACTION_KNOB_DEFAULTS, name)) {
    throw new IllegalArgumentException(`unknown setting ${name}`);
  }
  const least = ZERO_ALLOWED.has(name) ? 0 : 1;
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < least) {
    throw new IllegalArgumentException(
      `${name} must be an integer of at least ${least}, not ${String(value)}`,
    );
  }
}
