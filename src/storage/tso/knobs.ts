/** The oracle's knobs, named as Apache Doris and StarRocks name them. */
import { IllegalArgumentException } from '../../base/model/index.ts';

/**
 * The settings of the timestamp oracle and the change feed. docs/settings.md has their defaults.
 */
export interface TsoKnobs {
  /** Keeps archived log for the change feed. Not changeable while open. */
  readonly enable_feature_binlog: boolean;
  /** How long archived log is kept for the feed, if it is kept. */
  readonly binlog_ttl_seconds: number;
  /** Bytes of archived log that are kept for the feed at most; 0: no bound. */
  readonly binlog_max_bytes: number;
  /** Not changeable while open. */
  readonly tso_service_update_interval_ms: number;
  /** Attempts to save the oracle's state; a value below 1 acts as 1. */
  readonly tso_max_update_retry_count: number;
  /** Attempts of an allocation when the logical counter is exhausted; a value below 1 acts as 1. */
  readonly tso_max_get_retry_count: number;
  readonly tso_service_window_duration_ms: number;
  /** Writes are refused if the clock is further behind the last TSO than this at startup. */
  readonly tso_clock_backward_startup_threshold_ms: number;
  /** A clock that leaps further ahead than this is not followed at once; 0: always followed. */
  readonly tso_clock_forward_threshold_second: number;
  /** Tests only: added to the clock. */
  readonly tso_time_offset_debug_mode: number;
  readonly enable_tso_forward_when_counter_full: boolean;
  /** The longest wait of a read as of a TSO above the read point. */
  readonly change_visible_timeout_ms: number;
}

export const TSO_KNOB_DEFAULTS: TsoKnobs = {
  enable_feature_binlog: false,
  binlog_ttl_seconds: 86_400,
  binlog_max_bytes: 0,
  tso_service_update_interval_ms: 50,
  tso_max_update_retry_count: 3,
  tso_max_get_retry_count: 10,
  tso_service_window_duration_ms: 1000,
  tso_clock_backward_startup_threshold_ms: 1_800_000,
  tso_clock_forward_threshold_second: 90 * 86_400,
  tso_time_offset_debug_mode: 0,
  enable_tso_forward_when_counter_full: true,
  change_visible_timeout_ms: 10_000,
};

/** Knobs with `masterOnly = true` in Doris's `Config`: only the master's value counts. */
export const MASTER_ONLY_KNOBS: ReadonlySet<string> = new Set([
  'tso_service_update_interval_ms',
  'tso_max_update_retry_count',
  'tso_max_get_retry_count',
  'tso_service_window_duration_ms',
  'tso_clock_backward_startup_threshold_ms',
  'enable_tso_forward_when_counter_full',
]);

const FIXED: ReadonlySet<string> = new Set([
  'enable_feature_binlog',
  'tso_service_update_interval_ms',
]);
/** Knobs that may be zero or negative. */
const SIGNED: ReadonlySet<string> = new Set([
  'tso_max_update_retry_count',
  'tso_max_get_retry_count',
  'tso_time_offset_debug_mode',
]);
const ZERO_ALLOWED: ReadonlySet<string> = new Set([
  'binlog_max_bytes',
  'tso_clock_forward_threshold_second',
  'tso_clock_backward_startup_threshold_ms',
  'change_visible_timeout_ms',
]);
const INT_LIMIT: number = 2 ** 31;

/** The knobs with defaults filled in. Throws IllegalArgumentException naming the knob. */
export function checkKnobs(given: Partial<TsoKnobs>): TsoKnobs {
  for (const [name, value] of Object.entries(given)) checkKnob(name, value);
  return { ...TSO_KNOB_DEFAULTS, ...given };
}

/** Returns the settings with one changed at run time. Throws IllegalArgumentException. */
export function changeKnob(knobs: TsoKnobs, name: string, value: unknown): TsoKnobs {
  if (FIXED.has(name)) {
    throw new IllegalArgumentException(`${name} cannot be changed while the store is open`);
  }
  checkKnob(name, value);
  return { ...knobs, [name]: value };
}

function checkKnob(name: string, value: unknown): void {
  if (!Object.hasOwn(TSO_KNOB_DEFAULTS, name)) {
    throw new IllegalArgumentException(`unknown setting ${name}`);
  }
  const wanted = typeof TSO_KNOB_DEFAULTS[name as keyof TsoKnobs];
  if (typeof value !== wanted) throw new IllegalArgumentException(`${name} must be a ${wanted}`);
  if (typeof value !== 'number') return;
  const least = SIGNED.has(name) ? -INT_LIMIT : ZERO_ALLOWED.has(name) ? 0 : 1;
  const most = name.endsWith('_bytes') ? Number.MAX_SAFE_INTEGER : INT_LIMIT - 1;
  if (!Number.isInteger(value) || value < least || value > most) {
    throw new IllegalArgumentException(
      `${name} must be an integer from ${least} to ${most}, not ${value}`,
    );
  }
}
