/** Durations in options, and the probable mistake of giving days in seconds. */
import { IllegalArgumentException } from './errors.ts';
import type { MistakeCode, Mistakes } from './mistakes.ts';
import { UNIT_MS, parseDuration } from './times.ts';

const CODE: MistakeCode = 'CELLAR_DURATION_IN_SECONDS';
const DAY_SECONDS = UNIT_MS.d / UNIT_MS.s;

/** Returns a text's milliseconds, or NaN if it is no duration. Any other value is returned as it is. */
export const toMs = (given: number | string): number =>
  typeof given === 'string' ? (parseDuration(given) ?? NaN) : given;

const RETENTIONS_IN_SECONDS = ['binlog_ttl_seconds', 'label_keep_max_second'];

/** Returns a setting's value, in seconds if it is a retention and has a unit. */
export function resolveSettingUnit(name: string, given: unknown): unknown {
  const ms =
    RETENTIONS_IN_SECONDS.includes(name) && typeof given === 'string' ? parseDuration(given) : null;
  return ms === null ? given : ms / UNIT_MS.s;
}

/** Returns milliseconds in the largest unit that divides them, such as `30d`. */
export function formatDuration(ms: number): string {
  const unit =
    (['d', 'h', 'm', 's'] as const).find((one) => ms >= UNIT_MS[one] && ms % UNIT_MS[one] === 0) ??
    'ms';
  return `${ms / UNIT_MS[unit]}${unit}`;
}

/** Returns whether a retention is a number of whole days in seconds, but not of minutes in ms. */
export const isDaysInSeconds = (given: unknown): given is number =>
  typeof given === 'number' && given % DAY_SECONDS === 0 && given % UNIT_MS.m > 0;

function describeSlip(option: string, ms: number, table?: string): string {
  const [minutes, days] = [(ms / UNIT_MS.m).toFixed(1), ms / DAY_SECONDS];
  const of = table === undefined ? '' : ` of table ${table}`;
  return `${option} ${ms}${of} is ${minutes} minutes and not ${days} day(s), because a number counts milliseconds`;
}

/** Reports a retention that was probably given in seconds. Throws as `Mistakes#report` does. */
export function reportDaysInSeconds(
  mistakes: Mistakes,
  option: string,
  given: unknown,
  table?: string,
): void {
  if (isDaysInSeconds(given))
    mistakes.report(CODE, describeSlip(option, given, table), { table, option });
}

/** Throws IllegalArgumentException if such a retention is shorter than the present one, `keptMs`. */
export function refuseShortening(
  option: string,
  given: unknown,
  keptMs: number,
  table?: string,
): void {
  if (!isDaysInSeconds(given) || given >= keptMs) return;
  const kept = keptMs === Infinity ? 'for ever' : `for ${formatDuration(keptMs)}`;
  const remedy = `Write '${given / DAY_SECONDS}d', or '${formatDuration(given)}' if you mean that`;
  const message = `${describeSlip(option, given, table)}, and would erase data that is now kept ${kept}. ${remedy} (${CODE})`;
  throw Object.assign(new IllegalArgumentException(message), { mistake: CODE });
}
