/** Durations in options. */
import { IllegalArgumentException } from './errors.ts';
import { UNIT_MS, parseDuration } from './times.ts';
import { fromDuration, type TemporalDuration } from './temporal.ts';

/** Returns the milliseconds of a text, NaN if it is no duration, and otherwise as `fromDuration`. */
export const toMs = (given: number | string | TemporalDuration): number =>
  typeof given === 'string' ? (parseDuration(given) ?? NaN) : fromDuration(given);

/** Throws IllegalArgumentException if a retention of backups has an `m`, which other programs read as months. */
export function refuseMinutes(name: string, text: string): void {
  const [, count] = /(\d+(?:\.\d+)?) ?m(?!s)/.exec(text) ?? [];
  if (count === undefined || parseDuration(text) === null) return;
  throw new IllegalArgumentException(
    `${name} does not take m, which may mean minutes or months: in place of ${count}m, write ${Number(count) * 30}d for months, or ${Number(count) * 60}s for minutes`,
  );
}

const RETENTIONS_IN_SECONDS = ['binlog_ttl_seconds', 'label_keep_max_second'];

/** Returns a setting's value, in seconds if it is a retention and has a unit. */
export function resolveSettingUnit(name: string, given: unknown): unknown {
  if (!RETENTIONS_IN_SECONDS.includes(name)) return given;
  const ms = typeof given === 'string' ? parseDuration(given) : null;
  return ms === null ? fromDuration(given, UNIT_MS.s) : ms / UNIT_MS.s;
}

/** Returns milliseconds in the largest unit that divides them, such as `30d`. */
export function formatDuration(ms: number): string {
  const unit =
    (['d', 'h', 'm', 's'] as const).find((one) => ms >= UNIT_MS[one] && ms % UNIT_MS[one] === 0) ??
    'ms';
  return `${ms / UNIT_MS[unit]}${unit}`;
}
