/** The timestamp of a typed write. One ahead of the clock would outlast the record's later writes. */
import { LATEST } from '../cell/index.ts';
import { PARTS, partsOf } from '../front/transaction_table.ts';
import { IllegalArgumentException, toTimestamp } from '../model/index.ts';
import type { Timestamp } from '../model/index.ts';
import { AHEAD_MS_MAX, NOW_MS, type KnowingTime } from '../model/times.ts';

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
