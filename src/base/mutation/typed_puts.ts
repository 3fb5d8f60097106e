/**
 * The puts of typed tables, which can be read once they have resolved. Their option `isTyped` is no
 * part of the API.
 */
import { withOption } from '../model/argument_copy.ts';
import type { PutOptions } from '../model/index.ts';

interface TypedOptions extends PutOptions {
  readonly isTyped?: boolean;
}

/** The options of a typed put that has none of its own. */
export const ONLY_TYPED: TypedOptions = Object.freeze({ isTyped: true });

/** Returns the options of a typed put. Wrong ones are refused here or by the table. */
export function typedPut(options: TypedOptions = ONLY_TYPED): TypedOptions {
  if (options === ONLY_TYPED || options === null) return options;
  // A literal name is several times as fast as the computed one of `withOption`.
  const isLiteral = Object.getPrototypeOf(options) === Object.prototype;
  return isLiteral ? { isTyped: true, ...options } : withOption(options, 'isTyped', true);
}

export const isTypedPut = (options: TypedOptions | undefined): boolean => options?.isTyped === true;

/** Ends the refusal of a `ts` that is older than a TTL. */
export const HAS_EXPIRED: string =
  'has already expired, so no read would return the write: give ts in milliseconds, skip the write, or omit ts and keep that time in a field';
