/** TSOs in the text of errors. */
import { DATE_MS_MAX } from '../../../base/model/index.ts';

/** Bits of a TSO below its milliseconds. */
const LOGICAL_BITS = 18n;

/** A TSO and its time, for people: `465…824 (2026-01-31T12:00:00.000Z)`. */
export function tsoText(tso: bigint): string {
  const ms = tso >> LOGICAL_BITS;
  return ms > DATE_MS_MAX ? `${tso}` : `${tso} (${new Date(Number(ms)).toISOString()})`;
}
