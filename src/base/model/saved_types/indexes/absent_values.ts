/**
 * The form of absent values in the row of an entry (entries.ts). An absent value sorts after all
 * others, but those use every byte, and any bytes may follow them. So the form is a *run*:
 *
 *     32 bytes 0xFF · the number of these that stand for an absent value
 *
 * A run begins where a value after the first does. If the values before an absent one have begun a
 * run, as the greatest int does, the absent one fills it up. If values and key fill a run themselves,
 * its number is 0. That keeps the order, and leaves any row without a run as it is.
 */

/** On disk: this never changes. */
const RUN_LENGTH = 32;
const HALF = RUN_LENGTH / 2;

/** Returns false if the row, up to `end`, is sure to have no run. */
export function mayHaveRun(row: Uint8Array, end: number = row.length): boolean {
  for (let at = HALF; at + HALF < end; at += HALF)
    if (row[at] === 0xff && row[at + HALF] === 0xff) return true;
  return false;
}

/** Returns the offset after the absent value that begins at `at` with a run of its own, or -1. */
export function endOfAbsent(row: Uint8Array, at: number): number {
  const end = at + RUN_LENGTH;
  while (at < end && row[at] === 0xff) at++;
  return at === end && row[end] === RUN_LENGTH ? end + 1 : -1;
}

/**
 * Returns the row with its runs. `starts` are the offsets of its values after the first, and then that
 * of its key. An absent value has no bytes in `plain`.
 */
export function withRuns(plain: Uint8Array, starts: readonly number[]): Uint8Array {
  const row = Buffer.allocUnsafe(plain.length + starts.length * (RUN_LENGTH + 1));
  let end = 0;
  for (; end < starts[0]!; end++) row[end] = plain[end]!;
  /** The length of the open run, or -1. */
  let run = -1;
  for (const [i, from] of starts.entries()) {
    const to = starts[i + 1];
    if (to !== undefined) run = Math.max(run, 0);
    if (to === from) {
      row.fill(0xff, end, (end += RUN_LENGTH - run));
      row[end++] = RUN_LENGTH - run;
      run = -1;
    }
    for (let at = from; at < (to ?? plain.length); at++) {
      row[end++] = plain[at]!;
      run = run >= 0 && plain[at] === 0xff ? run + 1 : -1;
      if (run < RUN_LENGTH) continue;
      row[end++] = 0;
      run = -1;
    }
  }
  return row.subarray(0, end);
}
