/**
 * How much of a randomized suite runs. `CELLAR_ROUNDS` is 1 by default and 10 in the release check.
 * A suite states its sizes for 10 rounds, and a higher number runs further seeds.
 */
const FULL_ROUNDS = 10;
const ROUNDS = Number(process.env['CELLAR_ROUNDS'] ?? 1);
if (!Number.isSafeInteger(ROUNDS) || ROUNDS < 1) {
  throw new Error('CELLAR_ROUNDS must be a whole number of at least 1');
}

/** Returns the count for this run, given the count for 10 rounds. It is at least 1. */
export const scaled = (count: number) => Math.ceil((count * ROUNDS) / FULL_ROUNDS);

/** Returns the seeds 1, 2, … of this run, given how many 10 rounds have. */
export const seeds = (count: number) => Array.from({ length: scaled(count) }, (_, i) => i + 1);

/** Returns this run's share of a list of cases, evenly spaced. 10 rounds have all. */
export function sampled<T>(cases: readonly T[]): T[] {
  const count = Math.min(cases.length, scaled(cases.length));
  return Array.from({ length: count }, (_, i) => cases[Math.floor((i * cases.length) / count)]!);
}
