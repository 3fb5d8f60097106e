/**
 * The settings of the oracle and of transactions in one list. docs/settings.md has their sources
 * and is generated from it.
 */
import { IllegalArgumentException, shown, resolveSettingUnit } from '../base/model/index.ts';
import { MASTER_ONLY_KNOBS, TSO_KNOB_DEFAULTS, checkKnobs } from '../storage/tso/index.ts';
import type { TsoKnobs } from '../storage/tso/index.ts';
import { TRANSACTION_KNOB_DEFAULTS, checkTransactionKnobs } from '../core/two_phase/index.ts';
import type { TransactionKnobs } from '../core/two_phase/index.ts';

/** Describes a setting of the timestamp oracle or of transactions. */
export interface KnobDescription {
  readonly name: string;
  readonly type: 'bool' | 'int';
  /** The unit of the value. It is empty for a count or a boolean. */
  readonly unit: string;
  readonly default: boolean | number;
  /** Whether `setKnob` can change the setting while the store is open. */
  readonly changeable: boolean;
  /** Among `tso serve` processes only the master's value counts, and a change goes to it. */
  readonly masterOnly: boolean;
  /** A short description of the setting. */
  readonly what: string;
}

/** A setting with its current value. */
export interface KnobValue extends KnobDescription {
  readonly value: boolean | number;
}

export interface KnobSet {
  readonly oracle: Partial<TsoKnobs>;
  readonly transactions: Partial<TransactionKnobs>;
}

/** In the manifest's settings. */
export const KNOB_SETTING = 'knob.';

type Row = readonly [unit: string, changeable: boolean, what: string];

const TSO_ROWS: Readonly<Record<keyof TsoKnobs, Row>> = {
  enable_feature_binlog: ['', false, 'archive the WAL for the change feed'],
  binlog_ttl_seconds: ['s', true, 'retention of the WAL for the change feed'],
  binlog_max_bytes: ['bytes', true, 'maximum WAL kept for the change feed; 0: no limit'],
  tso_service_update_interval_ms: ['ms', false, 'interval of the oracle’s clock updates'],
  tso_max_update_retry_count: ['', true, 'attempts to save the oracle’s state'],
  tso_max_get_retry_count: ['', true, 'attempts to allocate when the counter is full'],
  tso_service_window_duration_ms: ['ms', true, 'how far ahead TSOs are reserved on the disk'],
  tso_clock_backward_startup_threshold_ms: [
    'ms',
    true,
    'writes are refused if the clock is this far behind',
  ],
  tso_clock_forward_threshold_second: [
    's',
    true,
    'a larger clock leap is ignored for 10 minutes; 0: off, which is the default in memory',
  ],
  tso_time_offset_debug_mode: ['ms', true, 'added to the clock; tests only'],
  enable_tso_forward_when_counter_full: [
    '',
    true,
    'move to the next millisecond when the counter is full',
  ],
  change_visible_timeout_ms: ['ms', true, 'longest wait of a read as of a later TSO'],
};

const TXN_ROWS: Readonly<Record<keyof TransactionKnobs, Row>> = {
  max_running_txn_num_per_db: ['', true, 'maximum undecided transactions in a namespace'],
  txn_max_prepared: ['', true, 'maximum prepared transactions'],
  txn_max_bytes: ['bytes', true, 'maximum size of a transaction'],
  txn_max_staged_bytes: ['bytes', true, 'maximum size of all undecided transactions'],
  txn_max_request_bytes: ['bytes', true, 'maximum size of a load'],
  txn_max_rows_per_request: ['', true, 'maximum rows of a load'],
  stream_load_default_timeout_second: ['s', true, 'time-out from begin to prepare'],
  idle_transaction_timeout: ['s', true, 'time-out since the last load; 0: off'],
  prepared_transaction_default_timeout_second: ['s', true, 'time-out from prepare to the decision'],
  txn_snapshot_prepared_timeout_second: ['s', true, 'time-out of a prepared snapshot transaction'],
  label_keep_max_second: ['s', true, 'how long the label of a decided transaction stays taken'],
  label_num_threshold: ['', true, 'maximum labels of decided transactions'],
  txn_spill_bytes: ['bytes', true, 'size above which a transaction is written to files'],
  txn_intent_wait_ms: [
    'ms',
    true,
    'how long a write waits for a row that a prepared transaction has locked',
  ],
};

/** Every setting, the oracle's first. */
export const KNOBS: readonly KnobDescription[] = [
  ...describe(TSO_ROWS, TSO_KNOB_DEFAULTS),
  ...describe(TXN_ROWS, TRANSACTION_KNOB_DEFAULTS),
];

function describe<K extends string>(
  rows: Readonly<Record<K, Row>>,
  defaults: Readonly<Record<K, boolean | number>>,
): KnobDescription[] {
  return (Object.keys(rows) as K[]).map((name) => {
    const [unit, changeable, what] = rows[name];
    const value = defaults[name];
    const type = typeof value === 'boolean' ? 'bool' : 'int';
    const masterOnly = MASTER_ONLY_KNOBS.has(name);
    return { name, type, unit, default: value, changeable, masterOnly, what };
  });
}

export const isTsoKnob = (name: string): boolean => Object.hasOwn(TSO_KNOB_DEFAULTS, name);

/** Throws IllegalArgumentException. */
export function findKnob(name: string): KnobDescription {
  const found = KNOBS.find((knob) => knob.name === name);
  if (found === undefined) throw new IllegalArgumentException(`unknown setting ${name}`);
  return found;
}

/** A knob's value from text or JSON. Throws IllegalArgumentException. */
export function knobValue(name: string, given: unknown): boolean | number {
  const { type } = findKnob(name);
  if (type === 'bool') {
    const word = typeof given === 'string' ? given.toLowerCase() : given;
    if (word === true || word === 'true' || word === '1') return true;
    if (word === false || word === 'false' || word === '0') return false;
    throw new IllegalArgumentException(`${name} is true or false, not ${shown(given)}`);
  }
  const number =
    typeof given === 'string' && /^-?\d{1,15}$/.test(given)
      ? Number(given)
      : resolveSettingUnit(name, given);
  if (typeof number === 'number' && Number.isSafeInteger(number)) return number;
  throw new IllegalArgumentException(`${name} is a whole number, not ${shown(given)}`);
}

/** Knobs of several sources, the later over the earlier. Throws IllegalArgumentException naming the knob. */
export function knobSet(sources: readonly Readonly<Record<string, unknown>>[]): KnobSet {
  const oracle: Record<string, unknown> = {};
  const transactions: Record<string, unknown> = {};
  for (const source of sources) {
    for (const [name, given] of Object.entries(source)) {
      (isTsoKnob(name) ? oracle : transactions)[name] = knobValue(name, given);
    }
  }
  checkKnobs(oracle);
  checkTransactionKnobs(transactions);
  return { oracle, transactions };
}

/** The knobs that environment variables name. */
export function knobsOfEnvironment(
  variables: Readonly<Record<string, string | undefined>>,
): Record<string, unknown> {
  const found: Record<string, unknown> = {};
  for (const { name } of KNOBS) {
    const value = variables[`CELLAR_${name.toUpperCase()}`];
    if (value !== undefined && value !== '') found[name] = value;
  }
  return found;
}
