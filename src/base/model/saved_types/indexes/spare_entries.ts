/**
 * An indexed value can disappear without a write, as when its TTL ends. The record then needs the
 * index entry in which that value is absent, and no writer is there to add it. So a write adds such
 * *spare* entries in advance. Reads ignore an entry while it does not match its record.
 */

/** Says when an indexed value expires. */
export interface Lifetime {
  readonly ts: number;
  /** Its own TTL: 0 for none, and NaN if it is unknown. */
  readonly ttlMs: number;
  /** A stored marker may hide it from the start. */
  readonly mayBeHidden?: boolean;
}

type State<T> = readonly (T | null)[];

const NONE: readonly never[] = [];

/**
 * Returns each other state that the values of an index can reach without a write, while they have
 * the first. It holds for any TTL of their family, if `hasFamilyTtl` says that there is one.
 */
export function spareStates<T extends Lifetime>(
  values: State<T>,
  hasFamilyTtl: boolean,
): readonly State<T>[] {
  const first = values[0] ?? null;
  if (first === null) return NONE;
  for (let at = 1; at < values.length; at++) {
    const value = values[at] ?? null;
    if (value !== null && !outlasts(value, first, hasFamilyTtl))
      return listStates(values, hasFamilyTtl);
  }
  return NONE;
}

function listStates<T extends Lifetime>(values: State<T>, hasFamilyTtl: boolean): State<T>[] {
  const nameOf = (state: State<T>): string => state.map((one) => Number(one !== null)).join('');
  const states = new Map([[nameOf(values), values]]);
  // The loop also visits the states that it adds.
  for (const state of states.values()) {
    for (const [at, gone] of state.entries()) {
      if (gone === null) continue;
      const next = state.map((one, i) =>
        one === null || i === at || outlasts(gone, one, hasFamilyTtl) ? null : one,
      );
      if (next[0] !== null) states.set(nameOf(next), next);
    }
  }
  return [...states.values()].slice(1);
}

/** Returns true only if `a` is sure to be visible for as long as `b`. */
function outlasts(a: Lifetime, b: Lifetime, hasFamilyTtl: boolean): boolean {
  if (a.mayBeHidden === true) return false;
  if (a.ttlMs === 0) return !hasFamilyTtl || a.ts >= b.ts;
  if (a.ts === b.ts && Object.is(a.ttlMs, b.ttlMs)) return true;
  return a.ts >= b.ts && b.ttlMs > 0 && a.ttlMs >= b.ttlMs;
}
