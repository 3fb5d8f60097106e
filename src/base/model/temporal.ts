/**
 * Temporal's values in arguments. They are known by their tags, and their types by their members:
 * a runtime or a program's types may lack `Temporal`, and a polyfill has classes of its own.
 */
import { IllegalArgumentException } from './errors.ts';
import { UNIT_MS } from './times.ts';

/** A `Temporal.Instant`. It stands for the `Date` of its millisecond. */
export interface TemporalInstant {
  readonly [Symbol.toStringTag]: 'Temporal.Instant';
  readonly epochMilliseconds: number;
}

/** A `Temporal.Duration`, without months and years. Its days have 24 hours. */
export interface TemporalDuration {
  readonly [Symbol.toStringTag]: 'Temporal.Duration';
  /** Returns its text in ISO 8601. */
  toString(): string;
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

export const isDuration = (value: unknown): value is TemporalDuration =>
  temporalTypeOf(value) === 'Temporal.Duration';

/**
 * Returns a Duration in the unit of `unitMs`, rounded to a millisecond as a text is. Any other value
 * is returned as it is. Throws IllegalArgumentException for months and years.
 */
export function fromDuration<T>(value: T | TemporalDuration, unitMs: number = 1): T | number {
  if (!isDuration(value)) return value;
  const of = (unit: string): number => Reflect.get(value, unit) as number;
  if (of('years') !== 0 || of('months') !== 0)
    throw new IllegalArgumentException(`${value.toString()} has no fixed length: give days`);
  const { w, d, h, m, s } = UNIT_MS;
  const whole = of('weeks') * w + of('days') * d + of('hours') * h + of('minutes') * m;
  const fine = of('milliseconds') + of('microseconds') / 1e3 + of('nanoseconds') / 1e6;
  return (whole + of('seconds') * s + Math.round(fine)) / unitMs;
}
