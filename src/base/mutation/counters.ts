/** The increments of typed tables, whose sums are exact. Their option `isExact` is no part of the API. */
import { copyArgument } from '../model/argument_copy.ts';
import type { IncrementOptions } from '../model/index.ts';

interface SumOptions extends IncrementOptions {
  readonly isExact?: boolean;
}

const ONLY_EXACT: SumOptions = Object.freeze({ isExact: true });

/** Returns the options of an increment that refuses to overflow. The table refuses wrong ones. */
export function exactly(options: IncrementOptions | undefined): IncrementOptions {
  if (options === undefined) return ONLY_EXACT;
  if (typeof options !== 'object' || options === null) return options;
  return Object.assign(copyArgument(options), ONLY_EXACT);
}

export const isExact = (options: SumOptions | undefined): boolean => options?.isExact === true;

/** Returns whether these are the options of a typed increment that had none of its own. */
export const isOnlyExact = (options: SumOptions): boolean =>
  options === ONLY_EXACT || (isExact(options) && Object.keys(options).length === 1);
