/**
 * Encodes absent values in the row key of an index entry (entries.ts). An absent value must sort
 * after all others. No single byte can do that, because values use every byte, and any bytes may
 * follow them. So an absent value is written as a *sentinel*:
 *
 *     32 bytes 0xFF · the number of these that stand for an absent value
 *
 * A sentinel can begin only at the start of a value other than the first. If the values before an
 * absent one have begun a sentinel, as the greatest int does, the absent one fills it up. If values
 * and key fill a sentinel themselves, its number is 0. That keeps the order, and leaves any row
 * without a sentinel as it is.
 */

/** On disk: this never changes. */
const SENTINEL_LENGTH = 32;
const HALF = SENTINEL_LENGTH / 2;

/** Returns false if the row, up to `end`, is sure to have no sentinel. */
export function mayHaveSentinel(row: Uint8Array, end: number = row.length): boolean {
  for (let at = HALF; at + HALF < end; at += HALF)
    if (row[at] === 0xff && row[at + HALF] === 0xff) return true;
  return false;
}

/** Returns the offset after the absent value that begins at `at` with its own sentinel, or -1. */
export function endOfAbsent(row: Uint8Array, at: number): number {
  const end = at + SENTINEL_LENGTH;
  while (at < end && row[at] === 0xff) at++;
  return at === end && row[end] === SENTINEL_LENGTH ? end + 1 : -1;
}

/**
 * Returns the row with its sentinels. `starts` are the offsets of its values after the first, and
 * then that of its key. An absent value has no bytes in `plain`.
 */
export function withSentinels(plain: Uint8Array, starts: readonly number[]): Uint8Array {
  const row = Buffer.allocUnsafe(plain.length + starts.length * (SENTINEL_LENGTH + 1));
  let end = 0;
  for (; end < starts[0]!; end++) row[end] = plain[end]!;
  /** The length of the open sentinel, or -1. */
  let filled = -1;
  for (const [i, from] of starts.entries()) {
    const to = starts[i + 1];
    if (to !== undefined) filled = Math.max(filled, 0);
    if (to === from) {
      row.fill(0xff, end, (end += SENTINEL_LENGTH - filled));
      row[end++] = SENTINEL_LENGTH - filled;
      filled = -1;
    }
    for (let at = from; at < (to ?? plain.length); at++) {
      row[end++] = plain[at]!;
      filled = filled >= 0 && plain[at] === 0xff ? filled + 1 : -1;
      if (filled < SENTINEL_LENGTH) continue;
      row[end++] = 0;
      filled = -1;
    }
  }
  return row.subarray(0, end);
}
