/**
 * Temporal's values in arguments. They are known by their tags, and their types by their members:
 * a runtime or a program's types may lack `Temporal`, and a polyfill has classes of its own.
 */

/** A `Temporal.Instant`. It stands for the `Date` of its millisecond. */
export interface TemporalInstant {
  readonly [Symbol.toStringTag]: 'Temporal.Instant';
  readonly epochMilliseconds: number;
}

/** Returns the name of a Temporal value's type, such as `Temporal.Instant`; null for any other. */
export function temporalTypeOf(value: unknown): string | null {
  const tag: unknown = typeof value === 'object' && value && Reflect.get(value, Symbol.toStringTag);
  return typeof tag === 'string' && tag.startsWith('Temporal.') ? tag : null;
}

/** Returns the Date of an instant's millisecond. Any other value is returned as it is. */
export const fromInstant = <T>(value: T | TemporalInstant): T | Date =>
  temporalTypeOf(value) === 'Temporal.Instant'
    ? new Date((value as TemporalInstant).epochMilliseconds)
    : (value as T);
