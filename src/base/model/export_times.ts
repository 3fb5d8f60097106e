/** Converts the times in the options of an export, for this process and for a server. */
import { isDate } from '../../io/index.ts';
import { toTimestamp } from './values.ts';
import { fromInstant } from './temporal.ts';

/**
 * Returns the options with their times as bigints. A time may be negative, as in recipes for HBase.
 * Throws IllegalArgumentException for an invalid Date.
 */
export function withExportTimes<T extends object>(given: T): T {
  let options = given;
  for (const name of ['startTime', 'endTime']) {
    const time = fromInstant((given as Readonly<Record<string, unknown>>)[name]);
    if (!isDate(time) && !Number.isSafeInteger(time)) continue;
    const ms = Number(time);
    options = { ...options, [name]: ms < 0 ? BigInt(ms) : toTimestamp(time as Date, name) };
  }
  return options;
}
