/** The `ts` and the `ttl` of a typed write, which could each part a value from its record. */
import { LATEST } from '../base/cell/index.ts';
import { PARTS, partsOf } from '../base/calls/transaction_table.ts';
import { IllegalArgumentException, toTimestamp } from '../base/model/index.ts';
import type { Timestamp } from '../base/model/index.ts';
import { AHEAD_MS_MAX, NOW_MS, type KnowingTime } from '../base/model/times.ts';

/**
 * Throws IllegalArgumentException for a `ts` over a second ahead of the clock of `table`, which is
 * that of a connection or of a transaction.
 */
export function checkTypedTs(
  table: object,
  options: { readonly ts?: Timestamp } | undefined,
): void {
  if (options?.ts === undefined) return;
  const ts = toTimestamp(options.ts, 'ts');
  const nowMs =
    PARTS in table ? partsOf(table).backend.nowMs() : (table as KnowingTime)[NOW_MS]?.();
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
