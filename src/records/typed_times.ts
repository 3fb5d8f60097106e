/**
 * Checks the options `ts` and `ttl` of a typed write. A `ts` in the future would hide later writes
 * of the record. A `ttl` on only some required fields would end the whole record.
 */
import { LATEST } from '../base/cell/index.ts';
import { IllegalArgumentException, toMs, toTimestamp } from '../base/model/index.ts';
import type { IndexHolder, MutationOptions } from '../base/model/index.ts';
import { AHEAD_MS_MAX } from '../base/model/times.ts';
import { HAS_EXPIRED } from '../base/mutation/index.ts';
import { machineNowMs } from '../io/index.ts';
import { familyTtlMs } from './expiry/expiry_rule.ts';

/** The own table of a connection or of a transaction. That of a program's wrapper has no clock. */
export interface KnowingTime {
  readonly backend: { nowMs?(): number };
}

/**
 * Throws IllegalArgumentException for a `ts` over a second ahead of the clock of `table` and of the
 * machine's, or one that has expired. `lifeMs` is `Records#lifeMs`; a delete has none.
 */
export function checkTypedTs(
  table: KnowingTime,
  options: Pick<MutationOptions, 'ts' | 'ttl'> | undefined,
  lifeMs: number | null = null,
): void {
  if (options?.ts === undefined) return;
  // The table refuses a wrong number, and making a bigint of each would slow a batch.
  const ts = typeof options.ts === 'number' ? options.ts : toTimestamp(options.ts, 'ts');
  // A TestClock stands still while the program's `Date.now()` goes on.
  const isPast = Number(ts) <= machineNowMs() + AHEAD_MS_MAX;
  if (isPast && lifeMs === null) return;
  const nowMs = table.backend.nowMs?.();
  if (nowMs === undefined || ts === LATEST || Number.isNaN(ts)) return;
  // A wrong `ttl` is left to the table to refuse.
  if (lifeMs !== null && ts < nowMs - Math.min(lifeMs, toMs(options.ttl ?? 0) || Infinity))
    throw new IllegalArgumentException(`The ts ${ts} ${HAS_EXPIRED}`);
  if (isPast || ts <= nowMs + AHEAD_MS_MAX) return;
  throw new IllegalArgumentException(
    `The ts ${ts} is ahead of the clock by ${Math.round(Number(ts) - nowMs)} ms, so later writes of the record would be lost: omit ts, and keep that time in a field`,
  );
}

/** Returns the age at which all these families expire a column's newest value, or Infinity. */
export function longestLifeMs(table: IndexHolder, families: readonly string[]): number {
  const keepsNewest = table.families.some(
    ({ name, attributes }) => families.includes(name) && Number(attributes?.['MIN_VERSIONS']) > 0,
  );
  return keepsNewest ? Infinity : Math.max(...families.map((one) => familyTtlMs(table, one)));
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
