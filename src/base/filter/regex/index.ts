import { Automaton } from './automaton.ts';
import { Backtracker } from './backtracker.ts';
import { compileExpression } from './compiler.ts';
import { parseExpression } from './parser.ts';
import { Prefiltered } from './prefilter.ts';

/** A regular expression that finds, in bounded time. For one caller at a time. */
export interface Regex {
  /** Instructions run by the last `find`: what it cost. */
  readonly steps: number;
  /**
   * Returns whether the first `length` code points hold a match. `spent` is the steps of earlier
   * searches on the same cell. Throws DoNotRetryIOException at a limit of `limits.ts`.
   */
  find(points: Uint32Array, length: number, spent?: number): boolean;
}

/** Java's syntax and flags. Throws IllegalArgumentException for what Pattern refuses, and for \G, \X, \N and CANON_EQ. */
export function compileRegex(pattern: string, flags: number): Regex {
  const expression = parseExpression(pattern, flags);
  const program = compileExpression(expression, pattern);
  return program.needsBacktracking
    ? new Prefiltered(new Backtracker(program, pattern), expression)
    : new Automaton(program, pattern);
}
