/**
 * Checks the options `ts` and `ttl` of a typed write. A `ts` in the future would hide later writes
 * of the record. A `ttl` on only some required fields would end the whole record.
 */
import { LATEST } from '../base/cell/index.ts';
import { IllegalArgumentException, toTimestamp } from '../base/model/index.ts';
import type { Timestamp } from '../base/model/index.ts';
import { AHEAD_MS_MAX } from '../base/model/times.ts';

/** The own table of a connection or of a transaction. That of a program's wrapper has no clock. */
export interface KnowingTime {
  readonly backend: { nowMs?(): number };
}

/** Throws IllegalArgumentException for a `ts` over a second ahead of the clock of `table`. */
export function checkTypedTs(
  table: KnowingTime,
  options: { readonly ts?: Timestamp } | undefined,
): void {
  if (options?.ts === undefined) return;
  const ts = toTimestamp(options.ts, 'ts');
  const nowMs = table.backend.nowMs?.();
  if (nowMs === undefined || ts === LATEST || ts <= nowMs + AHEAD_MS_MAX) return;
  throw new IllegalArgumentException(
    `The ts ${ts} is ahead of the clock by ${Math.round(Number(ts) - nowMs)} ms, so later writes of the record would be lost: omit ts, and keep that time in a field`,
  );
}

/**
 * Throws IllegalArgumentException if a write with a `ttl` gives only some of the required fields. One
 * that expired alone would end its record.
 */
export function checkTypedTtl(
  required: readonly string[],
  isGiven: (field: string) => boolean,
): void {
  const given = required.filter(isGiven);
  if (given.length === 0 || given.length === required.length) return;
  throw new IllegalArgumentException(
    `Cannot give ${given[0]!} a ttl of its own: the required fields expire together, so write them all`,
  );
}
