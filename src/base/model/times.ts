/**
 * Times as people write them, for the command line, HTTP, REST and the console. The console bundles
 * this file, so it imports nothing.
 */

/** How to read a time that has no zone. A date alone is always midnight UTC, as in JavaScript. */
type DefaultZone = 'local' | 'utc';

/** The forms of `parseTime`, for error messages. */
export const TIME_FORMS =
  'now, a TSO, milliseconds, a time such as 2024-05-01T12:00:00Z, or a time ago such as -5m (ms, s, m, h, d, w)';

/** The latest time that a `Date` can hold. */
export const DATE_MS_MAX = 8.64e15;

/** Smaller numbers are milliseconds (until the year 5138); larger ones are TSOs (from 1970 on). */
const MILLISECONDS_END = 100_000_000_000_000n;
const TSO_END = 1n << 63n;

type DurationUnit = 'ms' | 's' | 'm' | 'h' | 'd' | 'w';

/** The units of every duration. Months and years have no fixed length. */
export const UNIT_MS: Readonly<Record<DurationUnit, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};
const SPAN = /(\d+(?:\.\d+)?) ?(ms|[smhdw])/gy;

/** The forms of `parseDuration`, for help texts and error messages. */
export const DURATION_FORMS = 'a duration such as 30d (ms, s, m for minutes, h, d, w)';

/** A space may stand for the + of a zone: that is how it arrives if a URL does not escape it. */
const ISO_TIME =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(?:(Z|UTC|GMT)|([+-]| (?=\d\d:))(\d\d):?(\d\d)?)?)?$/i;

/**
 * Returns `now`, a TSO or a time; null if the text is none of TIME_FORMS. A time ago counts back
 * from `nowMs`. With the local zone, the other forms of `Date`, such as RFC 2822, are read too.
 */
export function parseTime(
  given: string,
  nowMs: number,
  zone: DefaultZone,
): bigint | Date | 'now' | null {
  const text = given.trim();
  if (text === 'now') return text;
  if (/^\d+$/.test(text)) {
    const digits = BigInt(text);
    if (digits < MILLISECONDS_END) return new Date(Number(digits));
    return digits < TSO_END ? digits : null;
  }
  const ms = text.startsWith('-')
    ? parseTimeAgo(text, nowMs)
    : (parseIsoTime(text, zone) ?? (zone === 'local' ? parseDate(text) : null));
  return ms === null ? null : new Date(ms);
}

/** Returns the milliseconds of a time in ISO 8601, with a T or a space; null for other text. */
export function parseIsoTime(text: string, zone: DefaultZone): number | null {
  const [, day, time, utc, sign, hours, minutes = '00'] = ISO_TIME.exec(text) ?? [];
  if (day === undefined) return null;
  if (time === undefined) return parseDate(day);
  if (sign !== undefined)
    return parseDate(`${day}T${time}${sign.trim() || '+'}${hours}:${minutes}`);
  return parseDate(`${day}T${time}${utc !== undefined || zone === 'utc' ? 'Z' : ''}`);
}

function parseTimeAgo(text: string, nowMs: number): number | null {
  const ms = parseDuration(text.slice(1));
  return ms === null ? null : Math.max(0, nowMs - ms);
}

/** Returns the whole milliseconds of a text such as `30d`, `1.5h` or `1h30m`; null for any other. */
export function parseDuration(text: string): number | null {
  const spans = [...text.matchAll(SPAN)];
  if (text === '' || spans.map(([span]) => span).join('') !== text) return null;
  let ms = 0;
  for (const [, count, unit] of spans) ms += Number(count) * UNIT_MS[unit as DurationUnit];
  return Math.round(ms);
}

/** As `Date.parse`, but returns null where that guesses. */
function parseDate(text: string): number | null {
  const ms = Date.parse(text);
  // Date finds a day of 2001 in almost any text without a year, such as '1.5' or 'last 5'.
  return Number.isNaN(ms) || !/\d{4}/.test(text) || hasImpossibleDay(text) ? null : ms;
}

/**
 * Date takes 30 February for a day in March, in any spelling. A number in the text is the day if
 * adding one to it adds a day, and the middle of the month then shows the month in every zone.
 */
function hasImpossibleDay(text: string): boolean {
  return [...text.matchAll(/(?<!\d)(?:29|30|31)(?!\d)/g)].some(({ 0: number, index }) => {
    const parseWith = (day: number): number =>
      Date.parse(`${text.slice(0, index)}${day}${text.slice(index + 2)}`);
    if (Math.round((parseWith(16) - parseWith(15)) / UNIT_MS.d) !== 1) return false;
    const middle = new Date(parseWith(15));
    const last = new Date(Date.UTC(middle.getUTCFullYear(), middle.getUTCMonth() + 1, 0));
    return Number(number) > last.getUTCDate();
  });
}

/** A write waits for a cell that is this far ahead of the clock, as a hot counter may be. */
export const AHEAD_MS_MAX = 1000;
