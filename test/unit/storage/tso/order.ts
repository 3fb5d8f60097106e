/** The checker of an oracle's history. */

/** A run of TSOs, and when it was asked for and received, by one counter of the test. */
export interface Grant {
  readonly first: bigint;
  readonly last: bigint;
  readonly began: number;
  readonly ended: number;
}

/** Lists runs that overlap, and runs below one that was received before they were asked for. */
export function orderViolations(grants: readonly Grant[]): string[] {
  const found: string[] = [];
  let below: Grant | null = null;
  let latest: Grant | null = null;
  for (const grant of [...grants].sort((a, b) => Number(a.first - b.first))) {
    if (below !== null && grant.first <= below.last) found.push(`${grant.first} was given twice`);
    if (latest !== null && grant.ended < latest.began) {
      found.push(`${latest.first} was given after ${grant.first}`);
    }
    below = grant;
    if (latest === null || grant.began > latest.began) latest = grant;
  }
  return found;
}
