/** The limits of one search with a regular expression. */
import { DoNotRetryIOException } from '../../model/index.ts';

/** Steps that the expressions of one filter may take on a cell. */
export const REGEX_STEPS_MAX = 5_000_000;
/** Further steps for each character, so that a simple expression can search a cell of any size. */
export const REGEX_STEPS_PER_CHARACTER = 12;
/** Choices and group bounds that a backtracking search may remember, at 8 bytes each. */
export const REGEX_STACK_MAX: number = 4 * 1024 * 1024;

/** Returns the steps that a search of a text may take after `spent` steps on the same cell. */
export const stepsAllowed = (length: number, spent: number): number =>
  Math.max(0, REGEX_STEPS_MAX - spent) + length * REGEX_STEPS_PER_CHARACTER;

/** Returns the error of a search that has reached a limit, e.g. `500 steps`. */
export const givenUp = (pattern: string, limit: string): Error =>
  new DoNotRetryIOException(
    `Regular expression '${pattern}' was given up after ${limit} on one cell: simplify it, or anchor it with ^`,
  );
