/** Chooses the durability of programs in which the store closes or changes hands. */
import { uses } from './program.ts';
import type { Program } from './program.ts';

const CHOICES = ['SKIP_WAL', 'ASYNC_WAL', 'SKIP_WAL', null] as const;

/** Gives most such programs a durability that only a crash can show. `--without weak` gives none. */
export function weaken<P extends Omit<Program, 'steps'>>(
  program: P,
  seed: number,
  without: string[],
): P {
  // The parity of a seed decides its clock.
  const weak = CHOICES[Math.floor(seed / 2) % CHOICES.length];
  const has = (...kinds: string[]) => kinds.some((kind) => uses(program, kind));
  const mayWeaken = has('reopen', 'handOver') && !has('crash', 'kill');
  return weak && mayWeaken && !without.includes('weak') ? { ...program, weak } : program;
}
