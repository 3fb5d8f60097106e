/** The kinds of field that a declared table has besides optional ones, and the types of its records. */
import { toError } from '../../io/index.ts';
import { IllegalArgumentException } from '../../base/model/errors.ts';
import type { TemporalInstant } from '../../base/model/temporal.ts';
import { encodeToStore, isCodec, type Codec } from '../../base/model/saved_types/codecs.ts';

/** A field that every record has, as {@link required} returns it. */
export interface RequiredField<T> {
  readonly kind: 'required';
  readonly codec: Codec<T>;
}

/** A field with a default, as {@link withDefault} returns it. */
export interface DefaultField<T> {
  readonly kind: 'default';
  readonly codec: Codec<T>;
  /**
   * @internal The encoded default. Each record decodes it again, so that records share no object.
   */
  readonly bytes: Uint8Array;
}

/** A map of values by text keys, as {@link mapOf} returns it. */
export interface MapField<T> {
  readonly kind: 'map';
  readonly codec: Codec<T>;
}

/** A field of any kind but optional. */
export type FieldRule<T = unknown> = RequiredField<T> | DefaultField<T> | MapField<T>;

/** The fields of a declared table by name. A plain codec declares an optional field. */
export type Fields = Readonly<Record<string, Codec<unknown> | FieldRule>>;

/** The type that the codec of a field decodes: for a map, that of one entry. */
export type EntryOf<F> = F extends Codec<infer T> ? T : F extends FieldRule<infer T> ? T : never;

/** The type of a field in a record. */
export type ValueOfField<F> = F extends MapField<infer T> ? Record<string, T> : EntryOf<F>;

/** A value as a call takes it: a `Temporal.Instant` may stand for a `Date`. */
export type ValueInput<T> = T | (T extends Date ? TemporalInstant : never);

/** The type of a field in a write. */
export type InputOfField<F> =
  F extends MapField<infer T> ? Record<string, ValueInput<T>> : ValueInput<EntryOf<F>>;

/** The names of the fields of `C` that are of the kind `Kind`. */
export type NamesOf<C, Kind> = { [N in keyof C]: C[N] extends Kind ? N : never }[keyof C];

/** One object type for an intersection, so that editors show its properties. */
type Flat<T> = { [N in keyof T]: T[N] };

/** A record of a declared table. Only the fields that are plain codecs are optional. */
export type RecordOf<C> = Flat<
  { -readonly [N in keyof C as C[N] extends FieldRule ? N : never]: ValueOfField<C[N]> } & {
    -readonly [N in keyof C as C[N] extends FieldRule ? never : N]?: ValueOfField<C[N]>;
  }
>;

/**
 * Declares a field that every `put` and `replace` must give. A row that lacks it is no record.
 * Throws IllegalArgumentException unless it gets a plain codec.
 */
export function required<T>(codec: Codec<T>): RequiredField<T> {
  return { kind: 'required', codec: checked(codec, 'required') };
}

/**
 * Declares a field that has `value` in the records that lack it. Throws IllegalArgumentException
 * unless it gets a plain codec and a value of its type.
 */
export function withDefault<T>(codec: Codec<T>, value: NoInfer<ValueInput<T>>): DefaultField<T> {
  checked(codec, 'withDefault');
  try {
    return { kind: 'default', codec, bytes: encodeToStore(codec, value) };
  } catch (cause) {
    const text = `Cannot encode a default: ${toError(cause).message}`;
    throw new IllegalArgumentException(text, { cause });
  }
}

/**
 * Declares a field that maps text keys to values. The map is a column family of the field's name,
 * with a column for each key. Throws IllegalArgumentException unless it gets a plain codec.
 */
export function mapOf<T>(codec: Codec<T>): MapField<T> {
  return { kind: 'map', codec: checked(codec, 'mapOf') };
}

/** Returns whether one of the three functions above made this value. */
export const isFieldRule = (field: unknown): field is FieldRule =>
  !isCodec(field) && isCodec((field as Partial<FieldRule> | null | undefined)?.codec);

function checked<T>(codec: Codec<T>, caller: string): Codec<T> {
  if (isCodec(codec)) return codec;
  throw new IllegalArgumentException(
    `${caller} takes a plain codec, such as codecs.text or codecs.json()`,
  );
}
