/**
 * Prepares the cells of a record that expires as a whole: adds the cell that holds its deadline,
 * and computes the one TTL that all its cells get.
 */
import { equalBytes, toBytes, toUtf8 } from '../../base/cell/index.ts';
import {
  EXPIRY_QUALIFIER,
  IllegalArgumentException,
  deadlineText,
  parseDeadline,
  toValueBytes,
} from '../../base/model/index.ts';
import type { CellInput } from '../../base/model/index.ts';
import type { ExpiryRule } from './expiry_rule.ts';

export const DEADLINE_QUALIFIER: Uint8Array = toUtf8(EXPIRY_QUALIFIER);

type Value = Pick<CellInput, 'family' | 'qualifier' | 'value'>;

interface SealedRecord {
  /** The values and the deadline cell. Empty if there are no values, or if `hasPassed`. */
  readonly cells: Value[];
  /** The families of the maps that have values. */
  readonly maps: ReadonlySet<string>;
  /** The time until the deadline; Infinity for none. */
  readonly leftMs: number;
  /** The TTL of all cells; undefined for none. */
  readonly ttl: number | undefined;
  /** The values came with a deadline that is over. */
  readonly hasPassed: boolean;
}

export const isDeadlineCell = (rule: ExpiryRule, { family, qualifier }: Value): boolean =>
  family === rule.family && equalBytes(toBytes(qualifier), DEADLINE_QUALIFIER);

export const parseDeadlineCell = (cell: Value | undefined): ReturnType<typeof parseDeadline> =>
  parseDeadline(cell === undefined ? '' : Buffer.from(toValueBytes(cell.value)).toString());

/** Throws IllegalArgumentException for a life that the TTL of the families would cut short. */
export function checkTtl({ ttlMsMax }: ExpiryRule, ttlMs: number): void {
  if (ttlMs <= ttlMsMax) return;
  throw new IllegalArgumentException(
    `Cannot give a record a ttl of ${ttlMs} ms: the TTL of its column families would end it after ${ttlMsMax} ms. To raise that limit, declare the table once with a longer ttl`,
  );
}

/**
 * Returns what is stored at `nowMs` for a record that lives for `lifeMs`, unless a deadline cell among
 * its values says otherwise. Throws as `checkTtl` does for such a cell.
 */
export function sealRecord(
  rule: ExpiryRule,
  values: readonly Value[],
  nowMs: number,
  lifeMs: number,
): SealedRecord {
  const givenMs = parseDeadlineCell(values.findLast((one) => isDeadlineCell(rule, one))).deadlineMs;
  const leftMs = givenMs === null ? lifeMs : givenMs - nowMs;
  if (givenMs !== null) checkTtl(rule, leftMs);
  const hasPassed = givenMs !== null && leftMs < 0;
  const cells = hasPassed ? [] : values.filter((one) => !isDeadlineCell(rule, one));
  const maps = new Set(cells.map(({ family }) => family).filter((one) => one !== rule.family));
  if (cells.length > 0) {
    const value = toUtf8(deadlineText(nowMs + leftMs, maps));
    cells.push({ family: rule.family, qualifier: DEADLINE_QUALIFIER, value });
  }
  const ttl = leftMs === Infinity ? undefined : Math.max(1, leftMs);
  return { cells, maps, leftMs, ttl, hasPassed };
}
