/** Parses arguments of the command line: numbers, columns, times and time ranges. */
import { fromStringBinary } from '../../base/cell/index.ts';
import { realEnv } from '../../io/index.ts';
import { TIME_FORMS, parseDuration, parseTime } from '../../base/model/index.ts';
import type { Column, TimeRange } from '../../base/model/index.ts';
import { UsageError } from '../runtime/context.ts';

/** A 64-bit number in decimal digits. */
export function parseInteger(text: string): bigint {
  if (!/^[+-]?\d{1,19}$/.test(text)) throw new UsageError(`'${text}' is not an integer`);
  return BigInt(text);
}

/** An integer from `min` up. */
export function parseCount(text: string, min: number = 0): number {
  const number = Number(text);
  if (!/^\d{1,15}$/.test(text) || number < min) {
    throw new UsageError(`'${text}' is not an integer of at least ${min}`);
  }
  return number;
}

/** Returns the milliseconds of a positive duration with a unit. Throws UsageError. */
export function parseTtl(text: string): number {
  const ms = parseDuration(text);
  if (ms !== null && ms > 0) return ms;
  throw new UsageError(
    `'${text}' is not a time to live: give a number and its unit (ms, s, m, h, d or w), such as 30d`,
  );
}

/** As `parseTtl`, for a time limit, where a number alone is milliseconds. */
export function parseTimeout(text: string): number {
  const ms = /^\d{1,15}$/.test(text) ? Number(text) : parseDuration(text);
  if (ms !== null && ms > 0) return ms;
  throw new UsageError(`'${text}' is not a time limit: give milliseconds, or a time such as 20s`);
}

/** `ALL` or an integer from 1 up. */
export function parseVersions(text: string): number {
  return text.toUpperCase() === 'ALL' ? 0x7fffffff : parseCount(text, 1);
}

/** `MIN,MAX`: [MIN, MAX); one of them may be left out. */
export function parseTimeRange(text: string): TimeRange {
  const parts = text.split(',');
  const [min, max] = parts.map((part) => part.trim());
  if (parts.length !== 2 || (min === '' && max === ''))
    throw new UsageError(`'${text}' is not a time range: MIN,MAX`);
  return {
    ...(min === '' ? {} : { min: parseInteger(min!) }),
    ...(max === '' ? {} : { max: parseInteger(max!) }),
  };
}

/** Parses a TSO or a time, which is local unless it has a zone. Throws UsageError. */
export function parseAsOf(text: string): bigint | Date | 'now' {
  const time = parseTime(text, realEnv().clock.nowMs(), 'local');
  if (time !== null) return time;
  throw new UsageError(`'${text}' is neither a TSO nor a time: give ${TIME_FORMS}`);
}

/** `fam:qual` with `\xNN` in the qualifier; `fam` alone stays as it is (the whole family where that makes sense). */
export function parseColumn(text: string): Column {
  const colon = text.indexOf(':');
  if (colon < 0 || !text.includes('\\x')) return text;
  return [text.slice(0, colon), fromStringBinary(text.slice(colon + 1))];
}
